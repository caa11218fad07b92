"""A provider's turn reaches that provider again as it was, and no other provider."""

import json

import pytest

from plugins.gateway.core.accepted import accepted_by
from plugins.gateway.core.dialects.table import codec_of
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.fitting import fit
from plugins.gateway.core.reading import UpstreamError
from tests.plugins.gateway.core.kit import sent
from tests.plugins.gateway.kit import events_of
from tests.plugins.gateway.next_turn import turns
from tests.plugins.gateway.next_turn.kit import ASK, ESTIMATE, FIRST, THANKS, assembled, next_request, translated
from tests.plugins.gateway.next_turn.turns import CLAUDE, COMPATIBLE, GEMINI, PROVIDERS, QUERY, TURNS
from tests.plugins.gateway.scripted import open_scripted

both_forms = pytest.mark.parametrize("stream", [False, True])
every_api = pytest.mark.parametrize("endpoint", FIRST)
every_turn = pytest.mark.parametrize(
    ("name", "endpoint"), [(name, endpoint) for name in TURNS for endpoint in FIRST if endpoint != TURNS[name][0].api]
)


def after(endpoint, provider, turn, stream=False):
    return next_request(endpoint, translated(endpoint, provider, turn, stream=stream))


@both_forms
@every_turn
def test_a_provider_gets_its_turn_back(name, endpoint, stream):
    provider, turn = TURNS[name]
    returned = provider.returned(sent(endpoint, provider.api, after(endpoint, provider, turn, stream), provider.model))
    if provider is COMPATIBLE:
        returned.pop("reasoning_content", None)
    if stream and endpoint == "messages" and provider is GEMINI and turn[-1] == turns.GEMINI_TEXT:
        # Claude Code needs the text as the last block, and this signature arrives after it.
        turn = [*turn[:-1], {"text": turn[-1]["text"]}]
    assert returned == turn


@every_turn
def test_a_standby_gets_no_own_part_of_another_provider(name, endpoint):
    provider, turn = TURNS[name]
    body = after(endpoint, provider, turn)
    for other in set(PROVIDERS) - {provider}:
        if other.api == endpoint:
            codec = codec_of("anthropic" if other is CLAUDE else "openai", endpoint)
            written = codec.request(body, b"", other.model, stream=False).content.decode()
        else:
            written = json.dumps(sent(endpoint, other.api, body, other.model))
        assert "quartet" not in written, other.api
        assert QUERY not in written, other.api


@every_api
def test_results_have_the_ids_of_their_calls_and_a_content_of_their_own(endpoint):
    body = after(endpoint, GEMINI, [turns.GEMINI_CALL, turns.GEMINI_SECOND_CALL])
    body["input" if endpoint == "responses" else "messages"].append(THANKS)
    *_, results, thanks = sent(endpoint, "gemini", body, GEMINI.model)["contents"]
    assert [part["functionResponse"]["id"] for part in results["parts"]] == ["q7w8e9", "r1t2z3"]
    assert thanks == {"role": "user", "parts": [{"text": "Thank you."}]}


def test_an_id_that_the_gateway_invented_reaches_only_models_that_need_one():
    body = after("chat", GEMINI, [{"functionCall": {"name": "look"}}])
    assert '"id"' not in json.dumps(sent("chat", "gemini", body, "gemini-2.5-flash"))
    assert json.dumps(sent("chat", "gemini", body, "gemini-3.5-flash")).count('"id"') == 2


def test_earlier_searches_reach_only_a_gemini_that_takes_them():
    body = after("chat", GEMINI, [*turns.GEMINI_SEARCH, turns.GEMINI_CALL])
    assert sent("chat", "gemini", body, GEMINI.model)["toolConfig"]["includeServerSideToolInvocations"]
    assert QUERY not in json.dumps(sent("chat", "gemini", body, "gemini-2.5-flash"))


@pytest.mark.parametrize(
    ("model", "role"),
    [
        *((model, "user") for model in ("3.6-flash", "3.5-flash-lite", "3.10-pro", "4-pro", "flash-latest")),
        *((model, "model") for model in ("3.5-flash", "3-flash-preview", "2.5-pro")),
    ],
)
def test_a_conversation_ends_with_the_model_only_where_gemini_allows_it(model, role):
    body = {"messages": [ASK, {"role": "assistant", "content": "It is at"}]}
    assert sent("chat", "gemini", body, f"gemini-{model}")["contents"][-1]["role"] == role


@pytest.mark.parametrize(("model", "left_out"), [("helium", ("temperature",)), ("3.1-flash-lite", ())])
def test_the_sampling_that_a_gemini_ignores_is_left_out_by_name(model, left_out):
    body = {"messages": [ASK], "temperature": 0.2, "presence_penalty": 1, "seed": 4}
    outgoing = codec_of("gemini", "chat").request(body, b"", f"gemini-{model}", stream=False)
    fit(outgoing, accepted_by("gemini", f"gemini-{model}"))
    assert outgoing.left_out == left_out
    assert len(json.loads(outgoing.content)["generationConfig"]) == 3 - len(left_out)


def test_another_family_at_the_same_provider_gets_no_own_part():
    of_nova = after("chat", *TURNS["Nova searches and calls"])
    assert "own1" not in json.dumps(sent("chat", "converse", of_nova, "us.anthropic.claude-sonnet-5-5"))
    of_gemini = after("chat", GEMINI, [turns.GEMINI_TEXT])
    assert GEMINI.returned(sent("chat", "gemini", of_gemini, "gemma-3-27b-it")) == [{"text": "High at noon."}]
    assert GEMINI.returned(sent("chat", "gemini", of_gemini, "gemini-2.5-pro")) == [turns.GEMINI_TEXT]


def test_a_waiting_search_is_left_out_once_the_user_has_spoken():
    body = after("chat", CLAUDE, [turns.CLAUDE_SEARCH, turns.CLAUDE_CALL])
    body["messages"].append(THANKS)
    assert CLAUDE.returned(sent("chat", "messages", body)) == [turns.CLAUDE_CALL]


def test_a_count_has_no_thinking_budget_after_another_models_call():
    body = after("messages", GEMINI, [turns.GEMINI_CALL]) | {"thinking": {"type": "enabled", "budget_tokens": 2000}}
    outgoing = codec_of("anthropic", "messages/count_tokens").request(body, b"", "claude-sonnet-4-5", stream=False)
    assert "thinking" not in json.loads(outgoing.content)


def test_a_turn_in_chat_has_at_most_a_thousand_signatures():
    searches = turns.GEMINI_SEARCH * 500
    assert GEMINI.returned(sent("chat", "gemini", after("chat", GEMINI, searches), GEMINI.model)) == searches
    with pytest.raises(ApiError, match="more than 1000"):
        sent("chat", "gemini", after("chat", GEMINI, [*searches, turns.GEMINI_TEXT]), GEMINI.model)


@pytest.mark.parametrize("half", [turns.CLAUDE_SEARCH, turns.CLAUDE_FOUND])
def test_claude_gets_no_half_of_a_search(half):
    body = after("responses", CLAUDE, [half, turns.CLAUDE_TEXT])
    assert CLAUDE.returned(sent("responses", "messages", body)) == [turns.CLAUDE_TEXT]


@both_forms
@pytest.mark.parametrize(("endpoint", "member"), [("messages", "content"), ("responses", "output")])
def test_a_plain_answer_stays_one_block_for_a_client_that_asks_for_no_thoughts(endpoint, member, stream):
    content = translated(endpoint, GEMINI, [turns.GEMINI_TEXT], stream=stream, body={"model": "m"})
    assert len(assembled(endpoint, content)[member]) == 1


@both_forms
def test_empty_members_mean_nothing(stream):
    empty = {
        "audio": {"id": "", "data": "", "expires_at": 0},
        "images": [{}],
        "function_call": {"name": "", "arguments": ""},
        "annotations": [{"type": "url_citation", "url_citation": {"url": "", "start_index": 0, "end_index": 0}}],
    }
    parts = [{"inlineData": {"data": ""}, "executableCode": None}, {"text": "Noon", "functionCall": {"name": ""}}]
    for provider, turn in ((COMPATIBLE, {"content": "Noon", **empty}), (GEMINI, parts)):
        answer = assembled("messages", translated("messages", provider, turn, stream=stream))
        assert [(block["text"], block.get("citations")) for block in answer["content"]] == [("Noon", None)]


def test_an_unknown_part_of_gemini_is_refused_by_name():
    with pytest.raises(UpstreamError, match="hologram"):
        translated("chat", GEMINI, [{"hologram": {"size": 1}}], stream=False)


def test_a_stream_of_messages_begins_with_its_input_tokens():
    def first_usage(provider, turn):
        return events_of(translated("messages", provider, turn, stream=True).decode())[0]["message"]["usage"]

    counted = {"input_tokens": 300, "cache_read_input_tokens": 21, "output_tokens": 0}
    assert first_usage(GEMINI, [{"text": "Noon"}]) == counted
    assert first_usage(COMPATIBLE, {"content": "Noon"}) == {"input_tokens": ESTIMATE, "output_tokens": 0}


async def test_a_translated_stream_begins_with_an_estimate_of_its_input(tmp_path):
    async with open_scripted(tmp_path) as (house, _):
        messages = [{"role": "user", "content": "the " * 1000}]
        body = {"model": "a/m", "max_tokens": 9, "messages": messages, "stream": True}
        answer = await house.http.post("/v1/messages", json=body)
        assert 800 < events_of(answer.text)[0]["message"]["usage"]["input_tokens"] < 1400
