"""An option that the provider's API can express arrives in that API's form. The others are named as left out."""

from typing import Any

import pytest

from plugins.gateway.core.reading import make_request
from plugins.gateway.core.translation.codec import TranslatingCodec
from plugins.gateway.core.translation.conversation import Api
from tests.plugins.gateway.core.kit import SCHEMA, sent

HI: Any = {"messages": [{"role": "user", "content": "Hi"}]}
TOOLS: Any = [{"type": "function", "function": {"name": name, "parameters": SCHEMA, "strict": True}} for name in "abc"]
LOOK: Any = {"name": "look", "input_schema": SCHEMA}


def left_out(endpoint: str, api: Api, body: dict[str, Any], model: str = "m") -> tuple[str, ...]:
    return make_request(TranslatingCodec(endpoint, api), HI | body, b"", model, stream=False).left_out


def allowing(mode: str, tools: list[Any]) -> dict[str, Any]:
    choice = {"type": "allowed_tools", "allowed_tools": {"mode": mode, "tools": tools}}
    return {**HI, "tools": TOOLS, "tool_choice": choice}


def test_gemini_validates_the_calls_of_strict_tools() -> None:
    for choice, mode in ((None, "VALIDATED"), ("auto", "VALIDATED"), ("required", "ANY"), ("none", "NONE")):
        request = sent("chat", "gemini", HI | {"tools": TOOLS, "tool_choice": choice})
        assert request["toolConfig"] == {"functionCallingConfig": {"mode": mode}}


@pytest.mark.parametrize(("mode", "kind"), [("auto", "auto"), ("required", "any")])
def test_claude_gets_only_the_allowed_tools(mode: str, kind: str) -> None:
    request = sent("chat", "messages", allowing(mode, TOOLS[1:]))
    assert ([tool["name"] for tool in request["tools"]], request["tool_choice"]) == (["b", "c"], {"type": kind})


def test_an_empty_list_allows_no_tool() -> None:
    assert sent("chat", "messages", allowing("auto", []))["tool_choice"] == {"type": "none"}


def test_a_list_of_allowed_tools_decides_on_the_web_search() -> None:
    tools = [{"type": "function", "name": "look"}, {"type": "web_search_preview"}]
    for allowed, kind in zip(tools, ("functionDeclarations", "googleSearch"), strict=True):
        choice = {"type": "allowed_tools", "mode": "auto", "tools": [allowed]}
        request = sent("responses", "gemini", {"input": "Hi", "tools": tools, "tool_choice": choice})
        assert [list(tool) for tool in request["tools"]] == [[kind]]


def test_a_forced_web_search_is_not_named_as_a_function() -> None:
    tools = [LOOK, {"type": "web_search_20250305", "name": "web_search"}]
    choice = {"type": "tool", "name": "web_search"}
    request = sent("messages", "responses", HI | {"tools": tools, "tool_choice": choice})
    assert (request["tools"], request["tool_choice"]) == ([{"type": "web_search"}], "required")


def test_a_forced_custom_tool_is_not_named_as_a_function() -> None:
    tool = {"type": "custom", "custom": {"name": "patch"}}
    request = sent("chat", "responses", HI | {"tools": [tool], "tool_choice": tool})
    assert request["tool_choice"] == {"type": "custom", "name": "patch"}


def test_claude_gets_the_cache_markers_of_tools_and_of_the_request() -> None:
    marker = {"cache_control": {"type": "ephemeral", "ttl": "1h"}}
    request = sent("chat", "messages", HI | marker | {"tools": [TOOLS[0] | marker]})
    assert request["tools"][0]["cache_control"] == request["cache_control"] == marker["cache_control"]


def test_a_tier_arrives_where_the_provider_has_it() -> None:
    assert sent("chat", "gemini", HI | {"service_tier": "flex"})["serviceTier"] == "flex"
    assert sent("chat", "messages", HI | {"service_tier": "default"})["service_tier"] == "standard_only"
    assert left_out("chat", "messages", {"service_tier": "flex"}) == ("service_tier",)


def test_claude_is_asked_for_the_summary_of_its_thoughts() -> None:
    body = {"input": "Hi", "reasoning": {"effort": "high", "summary": "auto"}}
    direct = sent("responses", "messages", body, "claude-opus-4-7")
    bedrock = sent("responses", "converse", body, "anthropic.claude-opus-4-7")["additionalModelRequestFields"]
    assert direct["thinking"] == bedrock["thinking"] == {"type": "adaptive", "display": "summarized"}


def test_gemini_gets_no_level_for_a_summary_alone() -> None:
    request = sent("responses", "gemini", {"input": "hi", "reasoning": {"summary": "auto"}}, "gemini-3.8-flash")
    assert request["generationConfig"]["thinkingConfig"] == {"includeThoughts": True}


def test_bedrock_gets_strict_only_for_models_that_take_it() -> None:
    for model in ("us.amazon.nova-2-lite-v1:0", "eu.anthropic.claude-opus-4-7", "mistral.mistral-large-2407-v1:0"):
        assert left_out("chat", "converse", {"tools": TOOLS}, model) == ("tools.strict",)
    for model in ("eu.anthropic.claude-opus-4-6-v1", "mistral.mistral-large-3-675b-instruct", "deepseek.v3.2"):
        assert "tools.strict" not in left_out("chat", "converse", {"tools": TOOLS}, model)


def test_bedrock_gets_a_failure_as_text_for_models_without_a_status() -> None:
    result = {"type": "tool_result", "tool_use_id": "c", "content": "gone", "is_error": True}
    body = {"messages": [{"role": "user", "content": [result]}], "tools": [LOOK]}
    for model, told in (
        ("deepseek.v3.2", {"content": [{"text": "Error:"}, {"text": "gone"}]}),
        ("amazon.nova-pro-v1:0", {"content": [{"text": "gone"}], "status": "error"}),
    ):
        [message] = sent("messages", "converse", body, model)["messages"]
        assert message["content"] == [{"toolResult": {"toolUseId": "c", **told}}]


def test_lost_hints_of_chat_completions_are_named() -> None:
    image = {"type": "image_url", "image_url": {"url": "data:image/png;base64,AAAA", "detail": "low"}}
    form = {"type": "json_schema", "json_schema": {"name": "a", "schema": SCHEMA, "description": "A city."}}
    body = {"messages": [{"role": "user", "content": [image]}], "response_format": form, "reasoning_effort": "none"}
    lost = {"image.detail", "response_format.name", "response_format.description", "response_format.schema"}
    assert set(left_out("chat", "messages", body, "claude-opus-4-5")) == lost
    assert set(left_out("chat", "messages", body, "claude-opus-5-5")) == lost | {"reasoning_effort"}
    assert not left_out("chat", "responses", body)


def test_lost_hints_of_messages_are_named() -> None:
    source = {"type": "base64", "media_type": "application/pdf", "data": "AAAA"}
    document = {"type": "document", "source": source, "citations": {"enabled": True}}
    body = {"messages": [{"role": "user", "content": [document]}], "tools": [LOOK | {"input_examples": [{}]}]}
    assert left_out("messages", "chat", body) == ("document.citations", "tools.input_examples")
