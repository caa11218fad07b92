"""Providers get requests at the addresses, and by the rules, that their makers document. All are simulated."""

import json

import pytest

from plugins.gateway.config.providers import ProviderSettings
from plugins.gateway.core.dialects.anthropic import MessagesReader
from plugins.gateway.providers.provider import provider_of
from tests.plugins.gateway.clients.standbys.recordings import recorded
from tests.plugins.gateway.scripted import HELLO, open_scripted
from tests.plugins.gateway.sdk_types.gateway import Target, sent

PROVIDERS = {"a": {"like": "deepseek", "responses": "auto"}, "b": {"like": "openrouter", "responses": "auto"}}
TOOL = {"name": "ls", "input_schema": {"type": "object"}}
FUNCTION = {"type": "function", "function": {"name": "ls"}}
TEXT = {"type": "text", "text": "Hello"}
OF_DEEPSEEK = {"type": "thinking", "thinking": "A greeting.", "signature": "0a1b2c3d-0000-4000-8000-0123456789ab"}
OF_OPENROUTER = {"type": "redacted_thinking", "data": "openrouter.reasoning:e30="}
PICTURE = {"type": "image", "source": {"type": "base64", "media_type": "image/png", "data": "AAAA"}}


def turns(said):
    return [*HELLO, {"role": "assistant", "content": said}, *HELLO]


async def answer(asked):
    if not asked.path.endswith("messages"):
        return await asked.answer()
    usage = {"input_tokens": 9, "output_tokens": 3, "cost": 0.25}
    return await asked.whole(200, {"type": "message", "content": [TEXT], "stop_reason": "end_turn", "usage": usage})


async def deepseek(asked):
    """DeepSeek's "Thinking Mode", "Create Chat Completion" and "Messages API"."""
    body, choice = asked.body, asked.body.get("tool_choice", "auto")
    if body.get("thinking", {}).get("type") != "disabled" and body.get("tools"):
        if choice not in ("auto", {"type": "auto"}):
            return await asked.error(400, "no forced call in thinking mode")
        said = [json.dumps(each) for each in body["messages"] if each["role"] == "assistant"]
        if not all('"reasoning_content"' in each or '"thinking"' in each for each in said):
            return await asked.error(400, "the thoughts must be passed back")
    for each in body["messages"] if asked.path.endswith("messages") else ():
        kinds = {block["type"] for block in each["content"] if isinstance(block, dict)}
        if each["role"] == "system" or kinds - {"text", "image", "thinking", "tool_use", "tool_result"}:
            return await asked.error(400, "unknown variant")
    return await answer(asked)


@pytest.fixture
async def site(tmp_path):
    async with open_scripted(tmp_path, PROVIDERS) as (house, providers):
        providers.scripts = {"a": deepseek, "b": answer}

        async def ask(model, path="messages", **body):
            return await house.http.post(
                f"/v1/{path}", json={"max_tokens": 9, "messages": HELLO} | body | {"model": model}
            )

        yield ask, providers


async def test_messages_are_forwarded_and_billed_as_reported(site):
    ask, providers = site
    body = {
        "messages": [*turns([OF_DEEPSEEK, TEXT]), {"role": "user", "content": [PICTURE]}],
        "tools": [TOOL],
        "new": 1,
    }
    for name, model, path in (("a", "deepseek-flash", "anthropic/v1/messages"), ("b", "z-ai/glm-5", "messages")):
        answered = await ask(f"{name}/{model}", **body)
        assert (providers.asked[-1].path, providers.asked[-1].body) == (path, body | {"model": model, "max_tokens": 9})
    assert float(answered.headers["x-quartet-cost-usd"]) == 0.25


async def test_deepseek_continues_any_conversation_and_takes_a_forced_call(site):
    ask, _ = site
    code = recorded("claude-code")[1]
    for path, body in (
        ("messages", code["changed"] | {"messages": code["added"], "stream": False}),
        ("messages", {"messages": turns("Hello"), "tools": [TOOL]}),
        ("messages", {"messages": turns([{"type": "redacted_thinking", "data": "AAAA"}, TEXT]), "tools": [TOOL]}),
        ("messages", {"tools": [TOOL], "tool_choice": {"type": "tool", "name": "ls"}}),
        ("chat/completions", {"messages": turns("Hello"), "tools": [FUNCTION]}),
        ("chat/completions", {"tools": [FUNCTION], "tool_choice": "required"}),
        ("chat/completions", {"tools": [FUNCTION], "tool_choice": FUNCTION}),
    ):
        answered = await ask("a/deepseek-flash", path, **{name: body[name] for name in body if name != "model"})
        assert answered.status_code == 200, answered.text
        assert "tool_choice" not in body or answered.headers["x-quartet-left-out"] == "thinking"


async def test_what_a_provider_would_ignore_or_bill_apart_is_refused(site):
    ask, providers = site
    for model in ("a/deepseek-flash", "b/z-ai/glm-5"):
        for body in (
            {"inference_geo": "us"},
            {"mcp_servers": [{"type": "url", "name": "files"}]},
            {"tools": [{"type": "advisor_20260301", "name": "advisor", "model": "claude-opus-5-5"}]},
            {"tools": [{"type": "openrouter:advisor"}]},
            {"tools": [7]},
        ):
            assert (await ask(model, **body)).status_code == 400
    assert not providers.asked


async def test_a_list_of_models_excludes_the_tools_that_call_other_models(tmp_path):
    async with open_scripted(tmp_path, PROVIDERS) as (house, _):
        key = (await house.http.post("/api/gateway/keys", json={"name": "ann", "models": ["b/m"]})).json()["key"]
        for kind, status in (("openrouter:subagent", 403), ("openrouter:datetime", 200)):
            body = {"model": "b/m", "messages": HELLO, "tools": [{"type": kind}]}
            answered = await house.http.post("/v1/chat/completions", json=body, headers={"x-api-key": key})
            assert answered.status_code == status


async def test_a_list_of_models_excludes_the_plugins_that_call_other_models(tmp_path):
    fusion = {"id": "fusion", "model": "dear", "analysis_models": ["dearer"]}
    router = {"id": "auto-router", "allowed_models": ["dear"]}
    ordinary = [{"id": "web"}, {"id": "file-parser"}, fusion | {"enabled": False}]
    async with open_scripted(tmp_path, PROVIDERS) as (house, providers):
        providers.scripts["b"] = answer
        await house.http.put("/api/gateway/teams/few", json={"models": ["b/m"]})
        keys = {}
        for name, limits in {"own": {"models": ["b/m"]}, "team": {"team": "few"}, "free": {}}.items():
            keys[name] = (await house.http.post("/api/gateway/keys", json={"name": name} | limits)).json()["key"]

        async def ask(name, path, plugins):
            body = {"model": "b/m", "messages": HELLO, "max_tokens": 9, "plugins": plugins}
            return await house.http.post(f"/v1/{path}", json=body, headers={"x-api-key": keys[name]})

        for name, path in (("own", "chat/completions"), ("team", "messages"), ("own", "responses")):
            for plugins in ([*ordinary, fusion], [router], [{"id": "fusion"}], [{"id": ["new"]}], ["fusion"], fusion):
                assert (await ask(name, path, plugins)).status_code == 403
        assert not providers.asked
        for name, plugins in (("own", ordinary), ("team", []), ("own", None), ("free", [fusion])):
            assert (await ask(name, "chat/completions", plugins)).status_code == 200
            assert providers.asked[-1].body["plugins"] == plugins


async def test_a_text_document_and_a_proxy_without_the_path_get_a_translation(site):
    ask, providers = site
    document = {"type": "document", "source": {"type": "text", "data": "Notes"}}
    assert (await ask("a/deepseek-flash", messages=[{"role": "user", "content": [document]}])).status_code == 200
    providers.scripts["b"] = lambda asked: asked.error(404, "no route") if asked.path == "messages" else asked.answer()
    assert (await ask("b/z-ai/glm-5")).json()["content"][0]["text"] == "b"
    assert [each.path for each in providers.asked] == ["chat/completions", "messages", "chat/completions"]


def test_a_stream_that_begins_with_zeros_has_reported_no_usage():
    reader = MessagesReader()
    reader.feed("", b'{"type": "message_start", "message": {"usage": {"input_tokens": 0, "output_tokens": 0}}}')
    assert reader.usage is None


@pytest.mark.parametrize("thought", [OF_DEEPSEEK, OF_OPENROUTER])
@pytest.mark.parametrize(
    "target",
    [
        "anthropic/claude-sonnet-5-5",
        "bedrock/us.anthropic.claude-opus-5-5",
        "openai/gpt-6-astra",
        "gemini/gemini-3.5-flash",
    ],
)
def test_their_signatures_reach_no_provider_that_checks_signatures(target, thought):
    outgoing = sent(Target(*target.split("/")), "messages", {"max_tokens": 9, "messages": turns([thought, TEXT])})
    assert thought.get("signature", thought.get("data")).encode() not in outgoing.content
    assert b"Hello" in outgoing.content


@pytest.mark.parametrize("ending", ["", "/", "/openai/v1", "/openai/v1/"])
def test_azure_takes_the_address_of_microsofts_guides(ending):
    given = ProviderSettings(kind="azure", base_url=f"https://west.example{ending}")
    assert provider_of("west", given, None, {}).address() == "https://west.example"
