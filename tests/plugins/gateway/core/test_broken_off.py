"""Answers that end early, and usage that comes in unusual places. The SDKs' types list neither."""

import json
from pathlib import Path
from typing import Any

import pytest

from plugins.gateway.core.usage import Usage, usage_of_gemini, usage_of_openai
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.recorded import open_recorded
from tests.plugins.gateway.sdk_types.gateway import CLIENTS, Target, received

GROQ = Target("groq", "any")
USAGE = {"prompt_tokens": 10, "completion_tokens": 5}
CUT_CALL = {"id": "a", "type": "function", "function": {"name": "write", "arguments": '{"path": "a", "text": "un'}}


def chunk(delta: dict[str, Any], reason: str | None = None, **more: Any) -> tuple[str, Any]:
    return "", {"id": "a", "choices": [{"index": 0, "delta": delta, "finish_reason": reason}], **more}


def completion(message: dict[str, Any], reason: str | None) -> dict[str, Any]:
    return {"choices": [{"index": 0, "message": message, "finish_reason": reason}], "usage": USAGE}


@pytest.mark.parametrize("client", CLIENTS)
def test_groqs_error_member_ends_a_stream_with_an_error_and_its_usage(client: str) -> None:
    last = chunk({}, "stop", x_groq={"error": "over_capacity", "usage": USAGE})
    got = received(GROQ, client, [chunk({"content": "The dose is 1"}), last, ("", "[DONE]")])
    assert "over_capacity" in str(got.error)
    assert got.usage == Usage(10, 5)


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize("end", [[], [("", "[DONE]")]])
def test_a_stream_that_is_broken_off_without_usage_ends_with_an_error(client: str, end: Any) -> None:
    assert "abort" in str(received(GROQ, client, [chunk({"content": "a"}), chunk({}, "abort"), *end]).error)


@pytest.mark.parametrize("client", CLIENTS)
def test_an_answer_without_a_reason_arrives_but_is_not_cached(client: str) -> None:
    for answer in (completion({"content": "a"}, None), [chunk({"content": "a"}), ("", "[DONE]")]):
        got = received(GROQ, client, answer)
        assert (got.error, got.is_cached) == (None, False)


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize("delta", [{}, {"content": "c"}])
def test_an_error_in_a_choice_ends_a_stream_with_that_error_and_its_usage(client: str, delta: Any) -> None:
    failed, usage = chunk(delta), ("", {"id": "a", "choices": [], "usage": USAGE})
    failed[1]["choices"][0]["error"] = {"code": 502, "message": "cut"}
    head: dict[str, Any] = {"object": "chat.completion.chunk", "created": 1, "model": "m"}
    # Regular chunks of one shape, so that the reader is on its fast path.
    texts = [chunk({"content": text}, **head) for text in "aabb"]
    got = received(GROQ, client, [*texts, ("", failed[1] | head), texts[0], usage, ("", "[DONE]")])
    assert (str(got.error), got.usage) == ("cut", Usage(10, 5))


def test_a_stream_of_completions_reports_errors_and_caches_known_reasons_only() -> None:
    def stream(**more: Any) -> Any:
        return received(Target("openai", "any"), "completions", [("", {"choices": [more]}), ("", "[DONE]")])

    assert str(stream(error={"message": "cut"}).error) == "cut"
    assert stream(finish_reason="stop").is_cached
    unknown = stream(finish_reason="repetition")
    assert (unknown.error, unknown.is_cached) == (None, False)


@pytest.mark.parametrize(
    ("provider", "answer"),
    [
        ("gemini", {"candidates": [{"content": {"parts": [{"text": "a"}]}}]}),
        ("anthropic", {"content": [{"type": "text", "text": "a"}], "stop_reason": None}),
        ("bedrock", {"output": {"message": {"content": [{"text": "a"}]}}}),
        ("bedrock", {"output": {"message": {"content": [{"text": "a"}]}}, "stopReason": None}),
    ],
)
def test_a_whole_answer_without_the_reason_that_its_api_always_gives_is_refused(provider: str, answer: Any) -> None:
    assert received(Target(provider, "any"), "chat", answer).error is not None


@pytest.mark.parametrize("client", CLIENTS)
@pytest.mark.parametrize("is_stream", [False, True])
def test_a_finish_reason_is_translated_passed_on_or_refused(client: str, is_stream: bool) -> None:
    def ending(reason: str) -> Any:
        stream = [chunk({"content": "a"}), chunk({}, reason, usage=USAGE), ("", "[DONE]")]
        return received(GROQ, client, stream if is_stream else completion({"content": "a"}, reason))

    for synonym, known in (("normal", "stop"), ("END_OF_TURN", "stop"), ("max_length", "length")):
        assert ending(synonym) == ending(known)
    for reason in ("engine_error", "Aborted", "timeout", "canceled", "tool_failure", "over_capacity"):
        assert reason in str(ending(reason).error)
    unknown = ending("Repetition")
    assert (unknown.is_cached, unknown.usage, unknown.error is None) == (False, Usage(10, 5), client == "chat")
    assert "Repetition" in str(unknown.error or unknown.text)


@pytest.mark.parametrize(("code", "kind"), [("server_error", ""), ("invalid_image_url", "model_error")])
def test_a_failed_response_is_an_error_that_says_whose_fault_it_is(code: str, kind: str) -> None:
    failed = {"status": "failed", "output": [], "error": {"code": code, "message": "no"}, "usage": USAGE}
    for answer in (failed, [("", {"type": "response.failed", "response": failed})]):
        got = received(Target("openai", "any"), "responses", answer)
        assert (getattr(got.error, "type", None), got.usage) == (kind, Usage(10, 5))


def test_a_call_that_the_token_limit_cut_is_marked() -> None:
    whole = completion({"tool_calls": [CUT_CALL]}, "length")
    assert received(GROQ, "messages", whole).documents[0]["stop_reason"] == "max_tokens"
    assert received(GROQ, "responses", whole).documents[0]["output"][0]["status"] == "incomplete"
    events = received(GROQ, "responses", [chunk({"tool_calls": [CUT_CALL]}, "length")]).documents
    assert events[-2]["item"]["status"] == "incomplete"
    unusable = received(GROQ, "messages", completion({"tool_calls": [CUT_CALL]}, "tool_calls"))
    assert (unusable.documents, unusable.usage) == ([], Usage(10, 5))


def test_mistrals_calls_without_ids_get_one_each() -> None:
    calls = [{"id": "null", "index": index, "function": {"name": "look", "arguments": {}}} for index in range(2)]
    [whole] = received(GROQ, "chat", completion({"tool_calls": calls}, "tool_calls")).documents
    [first, _] = received(GROQ, "chat", [chunk({"tool_calls": calls}, "tool_calls")]).documents
    for message in (whole["choices"][0]["message"], first["choices"][0]["delta"]):
        assert len({call["id"] for call in message["tool_calls"]}) == 2


def test_a_custom_call_and_a_name_in_pieces_pass_or_fail() -> None:
    custom = {"type": "custom", "custom": {"name": "sh", "input": ""}}, {"custom": {"input": "ls"}}
    pieces = (
        {"type": "function", "function": {"name": "run", "arguments": ""}},
        {"function": {"name": "_all", "arguments": "{}"}},
    )
    for first, second in (custom, pieces):
        calls = [{"index": 0, "id": "c", **first}, {"index": 0, **second}]
        stream = [*(chunk({"tool_calls": [call]}, None) for call in calls), chunk({}, "tool_calls")]
        passed = received(GROQ, "chat", stream).documents[:2]
        assert [each["choices"][0]["delta"]["tool_calls"][0] for each in passed] == calls
        assert "malformed_tool_name" in str(received(GROQ, "messages", stream).error)


def test_what_cannot_reach_the_client_is_an_error() -> None:
    nameless = chunk({"tool_calls": [{"id": "c", "function": {"arguments": "{}"}}]}, "tool_calls")
    assert "no name" in str(received(GROQ, "chat", [nameless]).error)
    assert "images" in str(received(GROQ, "messages", [chunk({"images": [{"type": "image_url"}]}, "stop")]).error)
    cut_after_a_finish = [chunk({"content": "a"}, "stop"), chunk({"content": "b"}, None)]
    assert "without a finish_reason" in str(received(GROQ, "chat", cut_after_a_finish).error)


def test_the_usage_of_message_start_is_known_when_the_stream_breaks() -> None:
    start = {"type": "message_start", "message": {"usage": {"input_tokens": 10, "output_tokens": 1}}}
    assert received(Target("anthropic", "any"), "chat", [("message_start", start)]).usage == Usage(10, 1)


@pytest.mark.parametrize(
    ("more", "output_tokens", "cost_nano_usd"),
    [
        ({"total_tokens": 15, "completion_tokens_details": {"reasoning_tokens": 3}}, 5, None),
        # xAI
        ({"total_tokens": 18, "completion_tokens_details": {"reasoning_tokens": 3}, "cost_in_usd_ticks": 70}, 8, 7),
        # OpenRouter
        ({"cost": 0.002}, 5, 2_000_000),
        ({"cost": 0.001, "is_byok": True, "cost_details": {"upstream_inference_cost": 0.02}}, 5, 21_000_000),
        ({"cost": float("inf")}, 5, None),
        ({"cost": -1}, 5, None),
    ],
)
def test_reasoning_and_reported_costs_are_read(more: Any, output_tokens: int, cost_nano_usd: int | None) -> None:
    usage = usage_of_openai(USAGE | more)
    assert usage is not None
    assert (usage.output_tokens, usage.cost_nano_usd) == (output_tokens, cost_nano_usd)


def test_geminis_metadata_without_counts_is_no_usage() -> None:
    assert usage_of_gemini({"trafficType": "ON_DEMAND"}) is None


async def test_another_target_answers_for_one_that_broke_off(tmp_path: Path) -> None:
    answers = {
        False: ("application/json", json.dumps(completion({"content": "The dose is 1"}, "error"))),
        True: ("text/event-stream", f"data: {json.dumps(chunk({}, 'error')[1])}\n\ndata: [DONE]\n\n"),
    }
    async with open_recorded() as recorded:
        providers = {"cut": {"base_url": f"http://127.0.0.1:{recorded.port}"}}
        async with open_house(tmp_path, providers=providers, models={"both": ["cut/m", "simulated/echo"]}) as house:
            for stream, (kind, text) in answers.items():
                recorded.answer, recorded.asked = (200, kind, text.encode()), []
                answer = await house.chat("whole", "both", stream=stream)
                assert recorded.asked
                assert (answer.status_code, "whole" in answer.text, "dose" in answer.text) == (200, True, False)
