"""Nested fields that coding agents and SDKs send also arrive, or the client is told that they do not."""

import json
from typing import Any

import pytest

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import Seed, make_request
from plugins.gateway.core.translation.codec import TranslatingCodec
from tests.plugins.gateway.core.kit import SCHEMA, sent
from tests.plugins.gateway.kit import events_of


def asking(*parts: dict[str, Any], **more: Any) -> dict[str, Any]:
    return {"messages": [{"role": "user", "content": list(parts) or "Hi"}], **more}


@pytest.mark.parametrize("namespace", ["mcp__maps", "long" * 16])
def test_a_tool_keeps_its_namespace_through_a_provider_without_namespaces(namespace: str) -> None:
    tool = {"type": "function", "name": "look", "parameters": SCHEMA}
    body = {"input": "Hi", "tools": [tool, {"type": "namespace", "name": namespace, "tools": [tool]}]}
    plain, nested = [each["function"]["name"] for each in sent("responses", "chat", body)["tools"]]
    assert plain == "look" != nested
    assert len(nested) <= 64
    message = {
        "tool_calls": [{"index": 0, "id": "c1", "type": "function", "function": {"name": nested, "arguments": "{}"}}]
    }

    def answer(member: str) -> bytes:
        return json.dumps({"choices": [{"index": 0, member: message, "finish_reason": "tool_calls"}]}).encode()

    codec, seed = TranslatingCodec("responses", "chat"), Seed("id", 1, "m", body=body)
    [item] = json.loads(codec.whole(answer("message"), seed).body)["output"]
    assert (item["namespace"], item["name"]) == (namespace, "look")
    reader = codec.reader(seed)
    stream = b"".join(reader.feed("", answer("delta")) + reader.feed("", b"[DONE]")).decode()
    assert events_of(stream)[-2]["item"] == item
    assert nested not in stream
    [repeated] = sent("responses", "chat", body | {"input": [item]})["messages"]
    assert repeated["tool_calls"][0]["function"]["name"] == nested


def test_a_web_search_keeps_its_domains_or_is_refused() -> None:
    location = {"type": "approximate", "city": "Oslo"}
    tool = {"type": "web_search", "filters": {"allowed_domains": ["a.example"]}, "user_location": location}
    body = {"input": "news?", "tools": [tool | {"search_context_size": "low"}]}
    outgoing = make_request(TranslatingCodec("responses", "messages"), body, b"", "m", stream=False)
    assert outgoing.left_out == ("tools.web_search.search_context_size",)
    assert sent("messages", "responses", json.loads(outgoing.content))["tools"] == [tool]
    with pytest.raises(ApiError, match="allowed_domains"):
        sent("responses", "gemini", body)


def test_a_text_block_without_citations_omits_the_member() -> None:
    answer = b'{"choices": [{"index": 0, "message": {"content": "Hi"}, "finish_reason": "stop"}]}'
    whole = TranslatingCodec("messages", "chat").whole(answer, Seed("id", 1, "m"))
    assert json.loads(whole.body)["content"] == [{"type": "text", "text": "Hi"}]


def test_a_long_user_id_is_replaced_by_its_digest() -> None:
    users = [sent("messages", "responses", asking(metadata={"user_id": "x" * size}))["user"] for size in (3, 150, 151)]
    assert [len(user) for user in users] == [3, 64, 64]
    assert users[1] != users[2]


def test_the_older_name_of_anthropics_structured_output_is_translated() -> None:
    request = sent("messages", "chat", asking(output_format={"type": "json_schema", "schema": SCHEMA}))
    assert request["response_format"]["json_schema"]["schema"] == SCHEMA


def test_a_text_file_reaches_anthropic_as_text() -> None:
    request = sent("chat", "messages", asking({"type": "file", "file": {"file_data": "data:text/csv;base64,YSxi"}}))
    assert request["messages"][0]["content"][0]["source"] == {"type": "text", "media_type": "text/plain", "data": "a,b"}


def test_a_document_keeps_its_images() -> None:
    image = {"type": "image", "source": {"type": "base64", "media_type": "image/png", "data": "AAAA"}}
    document = {"type": "document", "source": {"type": "content", "content": [{"type": "text", "text": "A"}, image]}}
    [message] = sent("messages", "chat", asking(document))["messages"]
    assert [part["type"] for part in message["content"]] == ["text", "image_url"]


def test_the_result_of_a_custom_tool_has_the_type_of_its_call() -> None:
    call = {"id": "c1", "type": "custom", "custom": {"name": "patch", "input": "x"}}
    messages = [{"role": "assistant", "tool_calls": [call]}, {"role": "tool", "tool_call_id": "c1", "content": "ok"}]
    items = sent("chat", "responses", {"messages": messages})["input"]
    assert [item["type"] for item in items] == ["custom_tool_call", "custom_tool_call_output"]


def test_the_name_of_a_speaker_is_reported_as_left_out() -> None:
    body = {"messages": [{"role": "user", "name": "ann", "content": "Hi"}]}
    assert make_request(TranslatingCodec("chat", "messages"), body, b"", "m", stream=False).left_out == (
        "messages.name",
    )
