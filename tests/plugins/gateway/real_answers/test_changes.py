"""Requests that the gateway must change. The header names each change, and stays away if nothing changes."""

import json

import pytest

from plugins.gateway.core.errors import ApiError
from tests.plugins.gateway.real_answers.arrival import unnamed_changes
from tests.plugins.gateway.real_answers.changes import TARGETS, changes
from tests.plugins.gateway.real_answers.stage import open_stage
from tests.plugins.gateway.sdk_types.gateway import Target, sent

MODELS = (
    *(name for name in TARGETS if not name.startswith("vertex/")),
    *("openai/gpt-5.6", "anthropic/claude-sonnet-4-5", "anthropic/claude-opus-5-5", "anthropic/minimax-m2"),
    *("gemini/gemini-2.5-flash", "gemini/gemini-2.5-pro", "gemini/gemini-3-pro-preview", "gemini/gemini-flash-latest"),
    *("bedrock/openai.gpt-oss-120b-1:0", "groq/qwen/qwen3-32b", "together/openai/gpt-oss-20b", "xai/grok-4-0709"),
)
EFFORTS = ("none", "minimal", "low", "medium", "high", "xhigh", "max")
HELLO = {"role": "user", "content": "Hello"}
FINE = {"role": "assistant", "content": "Fine"}
RULE = {"role": "system", "content": "Be brief"}
MORE = {"role": "user", "content": "More"}
PLAIN = {
    "chat": {"messages": [HELLO]},
    "responses": {"input": [HELLO]},
    "messages": {"messages": [HELLO], "max_tokens": 8000},
}
SCHEMA = {"type": "object", "properties": {"age": {"type": "integer", "minimum": 3}}}
MARKER = {"cache_control": {"type": "ephemeral", "ttl": "1h"}}
PDF = "data:application/pdf;base64,AAAA"
ODD_ID = "functions.look:0|1"


def text(words, **more):
    return {"type": "text", "text": words, **more}


def user(*parts):
    return {"role": "user", "content": list(parts)}


def assistant(*parts):
    return {"role": "assistant", "content": list(parts)}


def function(name="look", **more):
    return {"type": "function", "function": {"name": name, "parameters": SCHEMA, **more}}


def calling(call_id="abcdefghi", **more):
    call = {"id": call_id, "type": "function", "function": {"name": "look", "arguments": '{"age":4}'}}
    return [HELLO, {"role": "assistant", "tool_calls": [call], **more}, result(call_id)]


def result(call_id):
    return {"role": "tool", "tool_call_id": call_id, "content": "Found"}


def using(call_id, *found):
    call = {"type": "tool_use", "id": call_id, "name": "look", "input": {"age": 4}}
    return [HELLO, assistant(call), user({"type": "tool_result", "tool_use_id": call_id, "content": list(found)})]


LOOK = {"name": "look", "input_schema": SCHEMA}
FORMAT = {"name": "person", "schema": SCHEMA, "strict": True, "description": "A person"}
ALLOWED = {"mode": "auto", "tools": [{"type": "function", "function": {"name": "look"}}]}
ONLY_LOOK = {"type": "allowed_tools", "allowed_tools": ALLOWED}
TEXT_FILE = {"type": "text", "media_type": "text/plain", "data": "Words"}
THOUGHT = {"type": "reasoning", "summary": [{"type": "summary_text", "text": "Hmm"}]}
CHANGED = {
    "chat": [
        *({"reasoning_effort": effort} for effort in EFFORTS),
        {"reasoning_effort": "high", "max_tokens": 2000},
        {"reasoning_effort": "max", "thinking": {"type": "enabled", "budget_tokens": 2000}},
        {"max_tokens": 100, "max_completion_tokens": 200},
        {"max_tokens": 900_000, "temperature": 1.9, "seed": 0},
        {"user": "ann", "safety_identifier": "bob"},
        {"messages": [HELLO, FINE, RULE, MORE]},
        {"messages": [HELLO, FINE | {"reasoning_content": "Hmm", "annotations": [{"url": "u"}]}, MORE]},
        {"messages": [user(text("Hello", **MARKER), text(" "), text("More", cited="here"))]},
        {
            "messages": [
                user({"type": "image_url", "image_url": {"url": "data:image/png;base64,AAAA", "detail": "original"}})
            ]
        },
        {"messages": [user(text("Read"), {"type": "file", "file": {"file_data": PDF, "filename": "my_file.pdf"}})]},
        {"messages": calling(ODD_ID, reasoning_content="Hmm"), "tools": [function()]},
        {"messages": calling(), "tools": [function(description="Looks")], "tool_choice": "none"},
        {"tools": [function("look.up", strict=True)], "parallel_tool_calls": False},
        {"tools": [function(), function("other")], "tool_choice": ONLY_LOOK},
        {"response_format": {"type": "json_schema", "json_schema": FORMAT}},
        {
            "response_format": {"type": "json_schema", "json_schema": FORMAT},
            "tools": [function()],
            "tool_choice": "required",
        },
    ],
    "responses": [
        *({"reasoning": {"effort": effort}} for effort in EFFORTS),
        *({"reasoning": {"effort": "low", "summary": summary}} for summary in ("auto", "detailed")),
        {"input": [HELLO, THOUGHT, FINE | {"phase": "commentary"}, MORE]},
        {"input": [HELLO, THOUGHT | {"encrypted_content": "gAAAA"}, FINE, MORE]},
        {"include": ["message.output_text.logprobs"], "max_output_tokens": 900_000},
        {"tools": [{"type": "function", "name": "look", "parameters": SCHEMA, "defer_loading": True}]},
        {"text": {"format": {"type": "json_schema", **FORMAT}}},
    ],
    "messages": [
        *({"output_config": {"effort": effort}} for effort in EFFORTS[2:]),
        *(
            {"thinking": {"type": "enabled", "budget_tokens": tokens}, "max_tokens": 32_000}
            for tokens in (2000, 31_999)
        ),
        {"thinking": {"type": "adaptive", "display": "summarized"}, "output_config": {"effort": "max"}},
        {"thinking": {"type": "disabled"}, "output_config": {"effort": "high"}},
        {"metadata": {"user_id": "u" * 150}},
        {"messages": [user(text("Hello"), text(""), text("\n"))]},
        {"messages": [HELLO, FINE, RULE, MORE]},
        {"messages": [HELLO, assistant(text("Fine", citations=[{"url": "u", "encrypted_index": ""}])), MORE]},
        {"messages": [HELLO, assistant({"type": "thinking", "thinking": "Hmm", "signature": ""}, text("Fine")), MORE]},
        {"messages": [user({"type": "document", "source": TEXT_FILE, "citations": {"enabled": True}})]},
        {"messages": using(ODD_ID, text("Found", **MARKER), text(" ")), "tools": [LOOK]},
        {"tools": [LOOK | MARKER | {"strict": True, "defer_loading": True, "eager_input_streaming": True}]},
        {"tools": [LOOK], "tool_choice": {"type": "any", "disable_parallel_tool_use": True}},
        {"output_config": {"format": {"type": "json_schema", "schema": SCHEMA}}},
    ],
}
"""The members that each request has besides the plain ones."""


def written(model, api, members):
    return sent(Target(*model.split("/", 1)), api, PLAIN[api] | members)


@pytest.mark.parametrize("api", CHANGED)
def test_each_value_arrives_or_is_named(api):
    unnamed = []
    for model in MODELS:
        for members in CHANGED[api]:
            try:
                outgoing = written(model, api, members)
            except ApiError:
                continue
            header = ", ".join(outgoing.left_out)
            lost = unnamed_changes(PLAIN[api] | members, json.loads(outgoing.content), header, model)
            unnamed += [f"{model}: {each} = {each.value!r} is not in {header!r}" for each in lost]
    assert not unnamed, "\n".join(unnamed)


def test_an_ordinary_conversation_with_a_tool_has_no_header():
    call = {"type": "function_call", "id": "fc_1", "status": "completed", "call_id": "abcdefghi", "name": "look"}
    output = {"type": "function_call_output", "call_id": "abcdefghi", "output": "Found"}
    ordinary = {
        "chat": {"messages": [RULE, *calling(content="", refusal=None)], "tools": [function()], "max_tokens": 100},
        "responses": {
            "input": [RULE, HELLO, call | {"arguments": "{}"}, output],
            "tools": [{"type": "function", "name": "look", "parameters": SCHEMA}],
            "include": ["reasoning.encrypted_content"],
        },
        "messages": {"system": "Be brief", "messages": using("abcdefghi", text("Found")), "tools": [LOOK]},
    }
    for model in MODELS:
        for api, members in ordinary.items():
            assert written(model, api, members).left_out == (), (model, api)


@pytest.mark.parametrize("model", ["gemini-3.1-flash-lite", "gemini-helium", "gemini-flash-latest", "gemma-4-31b-it"])
def test_gemini_gets_the_nearest_level_of_its_api(model):
    for effort, level in zip(EFFORTS, ("minimal", "minimal", "low", "medium", "high", "xhigh", "xhigh"), strict=True):
        outgoing = written(f"gemini/{model}", "chat", {"reasoning_effort": effort})
        assert json.loads(outgoing.content)["generationConfig"]["thinkingConfig"] == {"thinkingLevel": level}
        assert outgoing.left_out == (() if level == effort else ("reasoning_effort",))


@pytest.mark.parametrize(
    ("model", "members"),
    [
        ("anthropic/claude-opus-5-5", {"messages": [HELLO, FINE]}),
        ("bedrock/amazon.nova-pro-v1:0", {"messages": [FINE, HELLO]}),
        ("mistral/mistral-medium-latest", {"messages": [*calling(), MORE]}),
        ("gemini/gemini-2.5-flash", {"messages": [*calling()[:2], MORE, result("abcdefghi")]}),
    ],
)
def test_an_inserted_message_and_a_moved_result_are_named(model, members):
    assert written(model, "chat", members).left_out == ("messages.order",)


def test_the_judge_notices_what_is_not_named():
    asked = {"messages": [HELLO, RULE, user(text(" "))], "tools": [function()], "reasoning_effort": "minimal"}
    got = {"messages": [RULE, HELLO], "tools": [function(parameters={"type": "object"})], "reasoning_effort": "low"}
    lost = ["messages.content.text.text", "tools.function.function.parameters", "reasoning_effort", "messages.order"]
    assert list(map(str, unnamed_changes(asked, got, "temperature", "m"))) == lost
    assert not unnamed_changes(asked, got, "messages.text, tools.parameters, reasoning_effort, messages.order", "m")
    assert not unnamed_changes(asked, asked, "", "m")


def test_the_names_reach_the_client(tmp_path):
    request = PLAIN["messages"] | {"messages": [user(text("Hello"), text(" "))], "output_config": {"effort": "max"}}
    with open_stage(tmp_path, has_keys=False) as stage:
        for model in TARGETS:
            assert not list(changes(stage, "messages", request, model)), model
