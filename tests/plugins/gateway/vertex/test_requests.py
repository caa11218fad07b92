"""Requests, answers and errors on their way through the gateway to a simulated Vertex AI."""

import itertools

import pytest

from plugins.gateway.core.estimate import has_unseen_input
from tests.plugins.gateway.clients.standbys.recordings import recorded
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.vertex.kit import BODIES, CLAUDE, GEMINI, HELLO, ask
from tests.plugins.gateway.vertex_stand_in import google_error

TOOLS = [{"type": "function", "function": {"name": "weather", "parameters": {"type": "object", "properties": {}}}}]


def with_part(part):
    return [{"role": "user", "content": [part]}]


async def test_gemini_and_claude_answer_through_every_api(house, vertex):
    for model, api, stream in itertools.product((GEMINI, CLAUDE), BODIES, (False, True)):
        answer = await ask(house, api, model, stream=stream)
        assert answer.status_code == 200, answer.text
        assert "hello" in answer.text
    for model, api in itertools.product((GEMINI, CLAUDE), ("messages/count_tokens", "responses/input_tokens")):
        answer = await ask(house, api, model, **BODIES[api.partition("/")[0]])
        assert answer.json()["input_tokens"] > 0
        assert "x-quartet-estimated" not in answer.headers
    assert len(vertex.asked) == 16
    assert vertex.grants == 1


@pytest.mark.parametrize("model", [GEMINI, CLAUDE])
async def test_a_conversation_goes_on_after_a_tool_a_stored_response_and_a_summary(house, vertex, model):
    message = (await house.chat("hello", model, tools=TOOLS)).json()["choices"][0]["message"]
    result = {"role": "tool", "tool_call_id": message["tool_calls"][0]["id"], "content": "sunny"}
    answer = await ask(house, "chat/completions", model, tools=TOOLS, messages=[*HELLO, message, result, *HELLO])
    assert answer.status_code == 200, answer.text
    first = (await ask(house, "responses", model, input="earlier")).json()
    assert (await ask(house, "responses", model, previous_response_id=first["id"])).status_code == 200
    assert "earlier" in str(vertex.asked[-1].body)
    assert (await ask(house, "responses/compact", model, input=HELLO)).status_code == 200


async def test_model_rules_and_overrides_hold_as_at_the_makers(tmp_path, vertex):
    thinking = {"type": "enabled", "budget_tokens": 2000}
    overrides = {
        "claude-sonnet*": {"default": {"thinking": thinking}, "remove": ["stop"]},
        "gemini*": {"set": {"thinking": thinking, "seed": 7, "top_k": 3, "service_tier": "flex", "labels": {"a": "b"}}},
    }
    provider = vertex.provider(tmp_path) | {"overrides": overrides, "cache_markers": "5m"}
    async with open_house(tmp_path, providers={"vertex": provider}) as house:
        for api in BODIES:
            stop = {"stop_sequences" if api == "messages" else "stop": ["x"]}
            assert (await ask(house, api, CLAUDE, **stop)).status_code == 200
            sent = vertex.asked[-1].body
            assert sent["thinking"] == thinking
            assert sent["max_tokens"] > 4096
            assert "stop_sequences" not in sent
            assert "cache_control" in sent["messages"][0]["content"][0]
            assert (await ask(house, api, "vertex/gemini-2.5-flash")).status_code == 200
            sent = vertex.asked[-1].body
            assert sent["generationConfig"].items() >= {"seed": 7, "topK": 3}.items()
            assert sent["generationConfig"]["thinkingConfig"]["thinkingBudget"] == 2000
            assert sent["labels"] == {"a": "b"}
            assert vertex.asked[-1].headers["x-vertex-ai-llm-shared-request-type"] == "flex"
        await house.chat("hello", "vertex/claude-opus-4@20250514", reasoning_effort="low")
        assert vertex.asked[-1].body["thinking"]["type"] == "enabled"
        answer = await house.chat("hello", "vertex/claude-opus-4-7@default", temperature=0.5)
        assert answer.headers["x-quartet-left-out"] == "temperature"


async def test_gemini_gets_the_type_of_each_file_at_a_url(house, vertex):
    for part, media_type in (
        ({"type": "input_image", "image_url": "https://a.example/b.PNG?c=d.pdf"}, "image/png"),
        ({"type": "input_image", "image_url": "https://a.example/b"}, "image/jpeg"),
        ({"type": "input_file", "file_url": "gs://bucket/talk.wav"}, "audio/wav"),
        ({"type": "input_file", "file_url": "https://a.example/2403.05530"}, "application/pdf"),
        ({"type": "input_file", "file_url": "https://a.example/b", "filename": "b.webm"}, "video/webm"),
        ({"type": "input_file", "file_url": "https://youtu.be/abc"}, "video/mp4"),
    ):
        assert (await ask(house, "responses", GEMINI, input=with_part(part))).status_code == 200
        assert vertex.asked[-1].body["contents"][0]["parts"][0]["fileData"]["mimeType"] == media_type


def test_a_budget_does_not_take_a_url_for_a_small_file():
    assert has_unseen_input({"messages": with_part({"type": "file", "file": {"file_data": "gs://bucket/film.mp4"}})})
    assert not has_unseen_input({"messages": with_part({"type": "file", "file": {"file_data": "JVBERi0="}})})


async def test_gemini_searches_beside_functions_without_the_calls_of_the_gemini_api(house, vertex):
    search = {"toolCall": {"toolType": "GOOGLE_SEARCH_WEB", "id": "s"}, "thoughtSignature": "c2lnbmVk"}
    parts = [search, {"functionCall": {"name": "weather", "args": {}, "id": "c"}}]
    candidate = {"content": {"role": "model", "parts": parts}, "finishReason": "STOP"}
    vertex.answer = lambda asked: asked.whole(200, {"candidates": [candidate]})
    members = {"tools": TOOLS, "web_search_options": {}}
    message = (await house.chat("hello", GEMINI, **members)).json()["choices"][0]["message"]
    vertex.answer = vertex.answer_well
    result = {"role": "tool", "tool_call_id": message["tool_calls"][0]["id"], "content": "sunny"}
    answer = await ask(house, "chat/completions", GEMINI, messages=[*HELLO, message, result], **members)
    assert answer.headers["x-quartet-left-out"] == "messages.server_tool_use"
    sent = vertex.asked[-1].body
    assert {"googleSearch": {}} in sent["tools"]
    assert "includeServerSideToolInvocations" not in sent["toolConfig"]
    assert [part["functionCall"]["id"] for part in sent["contents"][1]["parts"]] == ["c"]


async def test_what_vertex_lacks_is_refused_by_name(house, vertex):
    film = with_part({"type": "input_image", "image_url": "gs://bucket/film.mp4"})
    picture = with_part({"type": "input_image", "image_url": "https://a.example/b.png"})
    for api, model, members, words in (
        ("responses", "vertex/meta/llama-4-maas", {}, "llama-4-maas"),
        ("messages", "vertex/mistral-small-2503", {}, "only Gemini, Claude"),
        ("embeddings", CLAUDE, {"input": "a"}, "no embeddings"),
        ("responses", GEMINI, {"input": film}, "as a file"),
        ("responses", CLAUDE, {"input": picture}, "base64"),
        ("messages", CLAUDE, {"inference_geo": "us"}, "google.location"),
        ("messages", CLAUDE, {"headers": {"anthropic-beta": "a`b"}}, "anthropic-beta"),
        ("completions", GEMINI, {"prompt": "a"}, "endpoint"),
    ):
        answer = await ask(house, api, model, **members)
        assert answer.status_code == 400, answer.text
        assert words in answer.text
    assert not vertex.asked


async def test_betas_pass_until_vertex_refuses_them(house, vertex):
    betas = {"anthropic-beta": "context-management-2025-06-27, prompt-caching-scope-2026-01-05"}
    system = [{"type": "text", "text": "Be brief.", "cache_control": {"type": "ephemeral", "scope": "global"}}]
    for _ in range(2):
        answer = await ask(house, "messages", CLAUDE, betas, system=system, context_management={"edits": []})
        assert "anthropic-beta.prompt-caching-scope-2026-01-05" in answer.headers["x-quartet-left-out"]
    assert len(vertex.asked) == 3
    sent = vertex.asked[-1]
    assert sent.headers["anthropic-beta"] == "context-management-2025-06-27"
    assert sent.body["system"][0]["cache_control"] == {"type": "ephemeral"}
    assert "context_management" in sent.body


async def test_claude_codes_tools_arrive_without_the_betas_that_load_them_late(house, vertex):
    turn = recorded("claude-code")[1]
    body = turn["changed"] | {"model": "vertex/claude-opus-5-6", "messages": turn["added"]}
    betas = {"anthropic-beta": "claude-code-20250219,advanced-tool-use-2025-11-20"}
    assert (await ask(house, "messages", headers=betas, **body)).status_code == 200
    assert ["defer_loading" in str(each.body) for each in vertex.asked] == [True, False]
    assert len(vertex.asked[1].body["tools"]) == len(body["tools"])


async def test_a_refusal_takes_no_beta_from_another_key(house, vertex):
    beta = "context-1m-2025-08-07"
    vertex.answer = lambda asked: asked.error(400, f"Unexpected value(s) `{beta}` for the `anthropic-beta` header")
    for name in ("one", "other"):
        key = (await house.http.post("/api/gateway/keys", json={"name": name})).json()["key"]
        await ask(house, "messages", CLAUDE, {"anthropic-beta": beta, "x-api-key": key})
    assert [each.headers.get("anthropic-beta") for each in vertex.asked] == [beta, None, beta, None]


async def test_a_budget_pays_the_regional_price_and_refuses_a_model_without_one(house):
    key = (await house.http.post("/api/gateway/keys", json={"name": "a", "budget_usd": 5})).json()["key"]
    answer = await ask(house, "messages", CLAUDE, {"x-api-key": key})
    usage = answer.json()["usage"]
    usd = (usage["input_tokens"] * 3.3 + usage["output_tokens"] * 16.5) / 1e6
    assert float(answer.headers["x-quartet-cost-usd"]) == pytest.approx(usd)
    assert (await ask(house, "messages", "vertex/gemini-unlisted", {"x-api-key": key})).status_code == 403


async def test_embeddings_go_in_batches_that_the_model_takes(house, vertex):
    for model, lengths, requests in (
        ("gemini-embedding-001", [1, 2, 3], 1),
        ("gemini-embedding-001", [1] * 200 + [2], 3),
        ("text-embedding-005", [1] * 250 + [2], 2),
        ("text-embedding-005", [20_000, 9000, 9001, 9002], 3),
    ):
        vertex.server.asked.clear()
        answer = (await ask(house, "embeddings", f"vertex/{model}", input=["a" * each for each in lengths])).json()
        assert [each["embedding"][0] for each in answer["data"]] == lengths
        assert answer["usage"]["prompt_tokens"] == sum(lengths)
        assert len(vertex.asked) == requests
    vertex.answer = lambda asked: asked.whole(200, {"predictions": []})
    assert (await ask(house, "embeddings", "vertex/text-embedding-005", input="a")).status_code == 502


async def test_an_api_key_needs_no_token_and_reaches_no_claude(tmp_path, vertex):
    provider = vertex.provider_with_key(tmp_path)
    async with open_house(tmp_path, providers={"vertex": provider}) as house:
        assert (await house.chat("hello", GEMINI)).status_code == 200
        assert "service account" in (await house.chat("hello", CLAUDE)).text
    assert vertex.server.names == ["v1beta1"]


@pytest.mark.parametrize(
    ("status", "document", "told"),
    [
        (400, [google_error(400, "INVALID_ARGUMENT", "its words").document], 400),
        (404, google_error(404, "NOT_FOUND", "its words").document, 404),
        (429, [google_error(429, "RESOURCE_EXHAUSTED", "its words").document], 429),
        (403, google_error(403, "PERMISSION_DENIED", "its words: no storage.objects.get access").document, 403),
        (529, {"type": "error", "error": {"type": "overloaded_error", "message": "its words"}}, 503),
    ],
)
async def test_an_error_arrives_in_its_own_words(house, vertex, status, document, told):
    vertex.answer = lambda asked: asked.whole(status, document)
    answer = await house.chat("hello", CLAUDE, stream=True)
    assert answer.status_code == told
    assert "its words" in answer.json()["error"]["message"]
