"""A model's rules hold at every provider, and Bedrock gets what its service model can express."""

import json
from typing import Any

import pytest

from tests.plugins.gateway.sdk_types.gateway import Target, sent
from tests.plugins.gateway.sdk_types.request_types import faults_of

HI: Any = [{"role": "user", "content": "hi"}]
CLAUDE = Target("bedrock", "eu.anthropic.claude-sonnet-4-5-20250929-v1:0")
TOOLS = [{"type": "function", "function": {"name": name, "strict": True}} for name in ("a", "b", "c")]


@pytest.mark.parametrize(
    ("target", "left_out"),
    [
        (Target("gemini", "gemini-3.8-flash"), {"temperature", "top_p", "top_k"}),
        (Target("openrouter", "google/gemini-3.8-flash"), {"temperature", "top_p", "top_k"}),
        (Target("gemini", "gemini-9-flash"), set()),
        (CLAUDE, set()),
        (Target("ollama", "gemini-3.8-flash"), set()),
    ],
    ids=lambda value: " ".join(sorted(value)) if isinstance(value, set) else str(value),
)
def test_a_rule_leaves_out_only_the_sampling_that_a_model_ignores(target: Target, left_out: set[str]) -> None:
    outgoing = sent(target, "chat", {"messages": HI, "temperature": 0.25, "top_p": 0.75, "top_k": 77})
    assert set(outgoing.left_out) == left_out
    for name, value in (("temperature", b"0.25"), ("top_p", b"0.75"), ("top_k", b"77")):
        assert (value in outgoing.content) == (name not in left_out)


@pytest.mark.parametrize("more", [{}, {"tools": TOOLS, "tool_choice": "none"}])
def test_bedrock_reads_a_history_of_tools_that_it_must_not_call(more: dict[str, Any]) -> None:
    call = {"id": "c1", "type": "function", "function": {"name": "weather", "arguments": '{"at":"Oslo"}'}}
    result = {"role": "tool", "tool_call_id": "c1", "content": "sunny"}
    outgoing = sent(CLAUDE, "chat", {"messages": [*HI, {"role": "assistant", "tool_calls": [call]}, result], **more})
    assert not faults_of(CLAUDE, outgoing)
    assert all(word in outgoing.content for word in (b"weather", b"Oslo", b"sunny"))
    assert not any(word in outgoing.content for word in (b"toolConfig", b"toolUse", b"toolResult"))


def test_bedrock_gets_strict_and_allowed_tools_and_metadata() -> None:
    choice = {"type": "allowed_tools", "allowed_tools": {"mode": "required", "tools": TOOLS[:2]}}
    body = {"messages": HI, "tools": TOOLS, "tool_choice": choice, "metadata": {"team": "red"}}
    outgoing = sent(CLAUDE, "chat", body)
    assert not faults_of(CLAUDE, outgoing)
    request = json.loads(outgoing.content)
    specs = [tool["toolSpec"] for tool in request["toolConfig"]["tools"]]
    assert [(spec["name"], spec["strict"]) for spec in specs] == [("a", True), ("b", True)]
    assert (request["toolConfig"]["toolChoice"], request["requestMetadata"]) == ({"any": {}}, {"team": "red"})
    assert "tools.strict" in sent(Target("bedrock", "meta.llama3-3-70b-instruct-v1:0"), "chat", body).left_out
