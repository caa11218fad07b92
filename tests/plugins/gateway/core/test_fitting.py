"""What the gateway changes for one model, and what it tells the client. The SDKs' types say only what is allowed."""

import json
from itertools import product
from typing import Any

import pytest

from plugins.gateway.core.accepted import accepted_by
from plugins.gateway.core.dialects.openai import passed_on
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.fitting import LONG_BYTES, fit
from plugins.gateway.core.needs import needs_of
from plugins.gateway.core.reading import Outgoing
from tests.plugins.gateway.sdk_types.gateway import Target, sent

HI = {"role": "user", "content": "hi"}
CALL = {"id": "call_1", "type": "function", "function": {"name": "look", "arguments": "{}"}}
RESULT = {"role": "tool", "tool_call_id": "call_1", "content": "sky"}
OSS, LLAMA, QWEN = "groq/openai/gpt-oss-120b", "groq/llama-3.3-70b-versatile", "groq/qwen/qwen3-32b"


def ask(target: str, client: str = "chat", **body: Any) -> tuple[dict[str, Any], tuple[str, ...]]:
    outgoing = sent(Target(*target.split("/", 1)), client, body if "input" in body else {"messages": [HI]} | body)
    return json.loads(outgoing.content), outgoing.left_out


@pytest.mark.parametrize(
    ("target", "effort", "told", "left_out"),
    [
        (OSS, "none", {"reasoning_effort": "low", "include_reasoning": False}, ("reasoning_effort",)),
        (OSS, "of_tomorrow", {"reasoning_effort": "of_tomorrow"}, ()),
        (QWEN, "none", {"reasoning_effort": "none"}, ()),
        ("mistral/mistral-large-latest", "low", {"reasoning_effort": "low"}, ()),
        ("deepseek/deepseek-v4-pro", "none", {"thinking": {"type": "disabled"}}, ()),
        ("together/zai-org/GLM-5", "none", {"reasoning": {"enabled": False}}, ()),
        ("together/openai/gpt-oss-20b", "none", {"reasoning_effort": "low"}, ("reasoning_effort",)),
        ("xai/grok-build-latest", "low", {"reasoning_effort": "low"}, ()),
        ("openai/gpt-6-sol", "max", {"reasoning_effort": "max"}, ()),
    ],
)
def test_an_effort_passes_unless_a_model_stops_in_its_own_way(
    target: str, effort: str, told: Any, left_out: Any
) -> None:
    body, named = ask(target, reasoning_effort=effort)
    assert ({name: body[name] for name in body.keys() - {"model", "messages"}}, named) == (told, left_out)


def test_what_was_left_out_or_lowered_has_the_clients_name() -> None:
    body, left_out = ask(LLAMA, "messages", max_tokens=64_000, thinking={"type": "adaptive"})
    assert (body["max_tokens"], left_out) == (32_768, ("max_tokens",))
    body, left_out = ask(LLAMA, "responses", input="hi", max_output_tokens=64_000, prompt_cache_key="a")
    assert (body["max_tokens"], left_out) == (32_768, ("max_output_tokens", "prompt_cache_key"))
    assert ask("openai/gpt-4o", max_tokens=32_000)[0]["max_tokens"] == 16_384
    assert "max_completion_tokens" in ask("openai/gpt-nova", max_tokens=9)[0]


def test_groq_gets_no_name_of_a_message() -> None:
    body, left_out = ask(OSS, messages=[HI | {"name": "ann"}])
    assert (body["messages"], left_out) == ([HI], ("messages.name",))


def test_qwens_thoughts_are_parsed_only_for_translated_requests() -> None:
    assert ask(QWEN, "messages", max_tokens=9)[0]["reasoning_format"] == "parsed"
    assert "reasoning_format" not in ask(QWEN)[0]


@pytest.mark.parametrize(
    ("target", "given", "told"),
    [
        (OSS, {"reasoning_content": "hm"}, {"reasoning": "hm"}),
        (LLAMA, {"reasoning": "hm"}, {}),
        ("deepseek/deepseek-v4-pro", {"reasoning": "hm"}, {"reasoning_content": "hm"}),
        ("deepseek/deepseek-v4-pro", {}, {"reasoning_content": ""}),
    ],
)
def test_earlier_reasoning_goes_back_under_the_providers_name(target: str, given: Any, told: Any) -> None:
    said = {"role": "assistant", "content": None, "tool_calls": [CALL]}
    assert ask(target, messages=[HI, said | given, RESULT])[0]["messages"][1] == said | told


def test_qwen_gets_one_system_message_and_codexs_tool_search_is_left_out() -> None:
    rules = {"role": "developer", "content": "b"}
    body, left_out = ask(QWEN, "responses", instructions="a", input=[rules, HI, rules], tools=[{"type": "tool_search"}])
    assert body["messages"] == [{"role": "system", "content": "a\n\nb"}, HI, rules | {"role": "user"}]
    assert left_out == ("tools.tool_search", "input.role")


def test_groqs_own_tools_keep_its_responses_api() -> None:
    row = accepted_by(*OSS.split("/", 1))
    assert row is not None
    assert row.has_hosted_tool({"tools": [7, {"type": "browser_search"}]})
    assert not row.has_hosted_tool({"tools": [{"type": "function"}]})


def test_mistrals_ids_still_join_calls_and_results() -> None:
    messages = ask("mistral/x", messages=[HI, {"role": "assistant", "tool_calls": [CALL]}, RESULT, HI])[0]["messages"]
    assert messages[1]["tool_calls"][0]["id"] == messages[2]["tool_call_id"]
    assert [each["role"] for each in messages] == ["user", "assistant", "tool", "assistant", "user"]


def test_a_parameter_that_would_change_the_answer_is_refused_by_name() -> None:
    with pytest.raises(ApiError) as raised:
        ask(OSS, modalities=["text", "audio"])
    assert (raised.value.code, raised.value.param) == ("unsupported_parameter", "modalities")
    assert ask(OSS, modalities=["text"])[1] == ()


@pytest.mark.parametrize("messages", ["text", [7], [{"role": "assistant", "tool_calls": [7]}], [{"content": [None]}]])
def test_a_malformed_conversation_is_the_clients_fault_or_passes(messages: Any) -> None:
    try:
        status = 200 if ask("mistral/x", messages=messages, user="me") else 0
    except ApiError as error:
        status = error.status
    assert status == (200 if messages == "text" else 400)


@pytest.mark.parametrize("target", [OSS, LLAMA, "openai/gpt-4o", "together/x", "deepseek/x"])
def test_a_plain_request_and_unknown_parameters_pass_as_the_same_bytes(target: str) -> None:
    content = json.dumps({"messages": [HI], "max_tokens": 99, "of_tomorrow": 1}).encode()
    row = accepted_by(*target.split("/", 1))
    assert row is not None
    outgoing = Outgoing("", content)
    fit(outgoing, row)
    assert outgoing.content is content


def test_claude_on_bedrock_gets_no_hint_whose_beta_is_missing() -> None:
    claude = "bedrock/eu.anthropic.claude-sonnet-5"
    edits: dict[str, Any] = {"context_management": {"edits": []}}
    assert ask(claude, "messages", **edits)[1] == ("context_management",)
    assert "context_management" not in ask(claude, "messages", anthropic_beta=["a"], **edits)[0]
    betas = ["context-management-2025-06-27"]
    assert "context_management" in ask(claude, "messages", anthropic_beta=betas, **edits)[0]


def test_claude_on_bedrock_gets_the_effort_of_a_message_only_with_a_beta() -> None:
    claude, effort = "bedrock/eu.anthropic.claude-opus-5", {"output_config": {"effort": "low"}}
    note = {"role": "system", "content": "Be brief."}
    messages = [{"role": "system", "content": [], **effort}, HI, note | effort]
    request, left_out = ask(claude, "messages", messages=messages)
    assert (request["messages"], left_out) == ([HI, note], ("messages.output_config",))
    assert ask(claude, "messages", messages=messages, anthropic_beta=["a"])[0]["messages"] == messages


@pytest.mark.parametrize(("model", "role"), [("claude-sonnet-5", "user"), ("claude-sonnet-5-6", "system")])
def test_a_claude_that_ignores_a_later_system_message_gets_it_from_the_user(model: str, role: str) -> None:
    request, _ = ask(f"anthropic/{model}", "messages", messages=[HI, {"role": "system", "content": "Be brief."}])
    assert request["messages"][-1]["role"] == role


def test_claude_thinks_with_a_budget_only_where_it_can() -> None:
    claude, tools = "bedrock/anthropic.claude-sonnet-4-5", [{"type": "function", "function": {"name": "look"}}]
    assert ask(claude, reasoning_effort="low", tools=tools, tool_choice="required")[1] == ("reasoning_effort",)
    blocks = [{"type": "thinking", "thinking": "hm", "signature": ""}, {"type": "tool_use", "id": "a", "name": "look"}]
    thinking = {"type": "enabled", "budget_tokens": 2000}
    messages = [HI, {"role": "assistant", "content": blocks}]
    assert ask("anthropic/claude-sonnet-4-5", "messages", messages=messages, thinking=thinking)[1] == (
        "messages.thinking",
        "thinking",
    )
    assert ask("anthropic/another-makers-model", "messages", messages=messages)[0]["messages"] == messages


def test_gemini_gets_a_budget_and_a_tool_choice_that_it_takes() -> None:
    given = {"tools": [{"type": "web_search_20250305", "name": "web_search"}], "tool_choice": {"type": "auto"}}
    body, _ = ask("gemini/gemini-2.5-flash", "messages", thinking={"type": "enabled", "budget_tokens": 31_999}, **given)
    assert body["generationConfig"]["thinkingConfig"]["thinkingBudget"] == 24_576
    assert "toolConfig" not in body


def test_a_picture_in_a_tools_result_and_a_schema_of_messages_are_needs() -> None:
    result = {"role": "user", "content": [{"type": "tool_result", "content": [{"type": "image"}]}]}
    body = {"messages": [result], "output_config": {"format": {"type": "json_schema"}}}
    assert needs_of(body) == {"images", "structured_output"}


@pytest.mark.parametrize(
    "target",
    [OSS, "openai/gpt-4o", "openai/gpt-5", "anthropic/claude-sonnet-4-5", "ollama/m", "mistral/m", "xai/grok-4"],
)
def test_setting_a_long_prompt_aside_changes_neither_the_result_nor_the_clients_request(target):
    def result(outgoing):
        try:
            fit(outgoing, accepted_by(*target.split("/", 1)))
        except ApiError as error:
            return error.message
        return outgoing.content, outgoing.left_out

    places = [("/chat/completions", "messages"), ("/messages", "messages"), ("/responses", "input")]
    turns = [{}, {"reasoning": "hm"}, {"tool_calls": [CALL | {"index": 0}]}, {"tool_calls": [CALL]}]
    parameters = [
        {},
        {"max_tokens": 10**6, "temperature": 2, "top_p": 0.5},
        {"reasoning": {"effort": "max"}, "reasoning_effort": "max"},
        {"logit_bias": {"1": 1}, "tools": [{"type": "function", "function": {"name": "look"}}]},
        {"seed": 2**70, "stream_options": {"include_usage": True}},
    ]
    for (path, member), turn, more in product(places, turns, parameters):
        body = {"model": "m", member: [HI, {"role": "assistant", "content": "x" * LONG_BYTES, **turn}], **more}
        before, outgoing = json.dumps(body), passed_on(path, body, "m")
        assert result(Outgoing(path, outgoing.content)) == result(outgoing)
        assert json.dumps(body) == before
