"""A request whose input or effects the cache cannot see always reaches its provider."""

import pytest

from plugins.gateway.api.parsed_request import parse_request
from plugins.gateway.config.settings import CacheSettings, Settings
from plugins.gateway.core.estimate import media_parts
from plugins.gateway.providers.targets import Targets
from tests.plugins.gateway.scripted import HELLO, open_scripted

URL = "https://example.org/webcam.png"
SEARCHING = {"targets": ["openai/m"], "overrides": {"set": {"web_search_options": {"search_context_size": "low"}}}}
PROVIDERS = {name: {} for name in ("openai", "groq", "openrouter")}
SETTINGS = {"providers_from_environment": False, "providers": PROVIDERS, "models": {"searching": SEARCHING}}


def showing(part, member="messages"):
    return {member: [{"role": "user", "content": [part]}]}


def reason_for(endpoint, body, model="openai/m"):
    route = Targets(Settings.model_validate(SETTINGS), ()).resolve(model)
    body = {"model": model, **body}
    media = media_parts(body)
    parsed = parse_request(endpoint, "a", model, route, body, {}, CacheSettings(), wants_repeats=True, media=media)
    return parsed.bypass_reason


@pytest.mark.parametrize(
    ("endpoint", "body"),
    [
        *(("responses", {"tools": [{"type": kind}]}) for kind in ("mcp", "web_search", "file_search", "clock", "new")),
        ("responses", {"input": [{"type": "additional_tools", "tools": [{"type": "mcp"}]}]}),
        ("responses", {"prompt": {"id": "pmpt_1"}}),
        ("responses", {"prompt_cache_options": {"prewarm": True}}),
        ("responses", showing({"type": "input_image", "image_url": URL}, "input")),
        ("responses", showing({"type": "input_file", "file_id": "file-1"}, "input")),
        ("messages", {"tools": [{"type": "web_fetch_20260318", "name": "web_fetch"}]}),
        ("messages", {"mcp_servers": [{"url": URL}]}),
        ("messages", {"resumption": {"type": "enabled"}}),
        ("messages", showing({"type": "document", "source": {"type": "url", "url": URL}})),
        ("chat", {"web_search_options": {}}),
        ("chat", {"search_parameters": {"mode": "on"}}),
        ("chat", {"plugins": [{"id": "web"}]}),
        ("chat", {"store": True}),
        ("chat", showing({"type": "image_url", "image_url": {"url": URL}})),
        ("chat", showing({"type": "audio_url", "audio_url": {"url": URL}})),
        ("moderations", {"input": [{"type": "image_url", "image_url": {"url": URL}}]}),
        ("embeddings", {"input": [{"image": URL}]}),
        ("rerank", {"query": "?", "documents": [{"image": URL}]}),
    ],
)
def test_a_request_with_an_unseen_part_bypasses_the_cache(endpoint, body):
    assert reason_for(endpoint, body) == "unseen"


@pytest.mark.parametrize(
    "model",
    ["searching", "openai/gpt-5-search-api", "groq/compound", "openrouter/a/b:online", "openrouter/perplexity/sonar"],
)
def test_a_model_that_searches_by_itself_bypasses_the_cache(model):
    assert reason_for("chat", {"messages": HELLO}, model) == "unseen"


@pytest.mark.parametrize(
    ("endpoint", "body"),
    [
        ("chat", {"tools": [{"type": "function", "function": {"name": "f"}}], "store": False}),
        ("chat", showing({"type": "image_url", "image_url": {"url": "data:image/png;base64,AAAA"}})),
        ("messages", {"tools": [{"name": "f"}, {"type": "bash_20250124", "name": "bash"}]}),
        ("responses", {"input": URL, "store": True}),
        ("embeddings", {"input": [URL, {"text": URL}]}),
    ],
)
def test_a_request_that_holds_all_its_input_is_cached(endpoint, body):
    assert reason_for(endpoint, body) == ""


async def test_the_provider_gets_each_of_two_equal_requests_with_a_picture_at_a_url(tmp_path):
    body = {"model": "a/m", "temperature": 0, **showing({"type": "image_url", "image_url": {"url": URL}})}
    async with open_scripted(tmp_path) as (house, scripted):
        for _ in range(2):
            answer = await house.http.post("/v1/chat/completions", json=body)
    assert answer.headers["x-quartet-cache-reason"] == "unseen"
    assert scripted.names == ["a", "a"]
