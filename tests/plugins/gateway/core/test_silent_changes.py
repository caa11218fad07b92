"""A translation passes a request or an answer on unchanged, refuses it, or names what it has changed."""

import json
from base64 import b64encode
from typing import Any

import pytest

from plugins.gateway.api.file_references import inline_files
from plugins.gateway.core.dialects.bedrock_embeddings import EmbeddingsOverInvokeCodec
from plugins.gateway.core.dialects.gemini import EmbeddingsOverGeminiCodec
from plugins.gateway.core.dialects.openai import EmbeddingsCodec, ModerationsCodec
from plugins.gateway.core.dialects.rerank import RerankCodec, RerankOverInvokeCodec
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import Codec, Malformed, Outgoing, Seed, UpstreamError, make_request
from plugins.gateway.core.translation.codec import TranslatingCodec
from plugins.gateway.core.translation.conversation import Api

HELLO = [{"role": "user", "content": "hello"}]
CHAT: dict[str, Any] = {"messages": HELLO}
MESSAGES: dict[str, Any] = {"messages": HELLO, "max_tokens": 40_000}
RANKING: dict[str, Any] = {"model": "m", "query": "q", "documents": [{"text": "a", "title": "T"}], "top_n": 1}
CLAUDE = "claude-sonnet-4-5"
GRAMMAR = {"type": "custom", "name": "f", "format": {"type": "grammar", "syntax": "regex", "definition": "a+"}}
TEXT = "Müller 5€"


def written(codec: Codec, body: dict[str, Any], model: str = "m") -> Outgoing:
    return make_request(codec, body, b"", model, stream=False)


@pytest.mark.parametrize(
    ("codec", "model", "body", "more", "name"),
    [
        (TranslatingCodec("chat", "messages"), CLAUDE, CHAT | {"temperature": 1}, {"temperature": 1.8}, "temperature"),
        (TranslatingCodec("chat", "converse"), "amazon.nova-pro", CHAT, {"temperature": 1.8}, "temperature"),
        (TranslatingCodec("messages", "responses"), "m", MESSAGES, {"max_tokens": 1}, "max_tokens"),
        (
            TranslatingCodec("messages", "gemini"),
            "gemini-2.5-flash",
            MESSAGES | {"thinking": {"type": "enabled", "budget_tokens": 24_576}},
            {"thinking": {"type": "enabled", "budget_tokens": 30_000}},
            "thinking",
        ),
        (
            TranslatingCodec("messages", "chat"),
            "m",
            MESSAGES | {"output_config": {"effort": "low"}},
            {"output_config": {"task_budget": {"type": "tokens", "total": 9}}},
            "output_config.task_budget",
        ),
        (TranslatingCodec("responses", "chat"), "m", {"input": "x"}, {"tools": [GRAMMAR]}, "tools.format"),
        (TranslatingCodec("responses", "chat"), "m", {"input": "x"}, {"reasoning": {"mode": "pro"}}, "reasoning.mode"),
        (EmbeddingsOverGeminiCodec(), "m", {"input": "x", "dimensions": 8}, {"task_type": "CLUSTERING"}, "task_type"),
        (EmbeddingsOverInvokeCodec(), "titan-embed-text", {"input": "x"}, {"input_type": "query"}, "input_type"),
        (EmbeddingsOverInvokeCodec(), "cohere.embed", {"input": "x", "input_type": "query"}, {"user": "u"}, "user"),
        (RerankCodec(), "m", RANKING | {"return_documents": False}, {"instruction": "x"}, "instruction"),
        (RerankOverInvokeCodec(), "m", RANKING, {"instruction": "x"}, "instruction"),
    ],
)
def test_a_dropped_or_changed_parameter_is_named(
    codec: Codec, model: str, body: dict[str, Any], more: dict[str, Any], name: str
) -> None:
    assert written(codec, body, model).left_out == ()
    assert written(codec, body | more, model).left_out == (name,)


def test_a_ranking_by_other_fields_is_refused() -> None:
    assert written(RerankCodec(), RANKING | {"rank_fields": ["text"]}).left_out == ()
    with pytest.raises(ApiError, match="rank_fields"):
        written(RerankCodec(), RANKING | {"rank_fields": ["title"]})


@pytest.mark.parametrize("api", ["chat", "responses", "gemini", "converse"])
def test_the_title_and_the_context_of_a_document_reach_the_model(api: Api) -> None:
    for source in (
        {"type": "text", "media_type": "text/plain", "data": "words"},
        {"type": "content", "content": "words"},
        {"type": "base64", "media_type": "application/pdf", "data": "AAAA"},
    ):
        document = {"type": "document", "source": source, "title": "TITLE", "context": "CONTEXT"}
        body = MESSAGES | {"messages": [{"role": "user", "content": [document]}]}
        sent = written(TranslatingCodec("messages", api), body).content
        assert b"CONTEXT" in sent
        assert b"TITLE" in sent or source["type"] == "base64"


def file_for_claude(content: bytes) -> Any:
    file = {
        "type": "input_file",
        "filename": "l.txt",
        "file_data": f"data:text/plain;base64,{b64encode(content).decode()}",
    }
    sent = written(TranslatingCodec("responses", "messages"), {"input": [{"role": "user", "content": [file]}]}, CLAUDE)
    return json.loads(sent.content)["messages"][0]["content"][0]["source"]["data"]


async def uploaded_document(content: bytes) -> str:
    async def read_file(tenant: str, file_id: str) -> tuple[str, bytes]:
        return "l.txt", content

    source = {"type": "file", "file_id": "file-1"}
    body = {"messages": [{"role": "user", "content": [{"type": "document", "source": source}]}]}
    await inline_files(body, "", read_file, 1000)
    return source["data"]


async def test_a_text_file_arrives_whole_or_is_refused() -> None:
    for encoding in ("utf-8", "utf-8-sig", "utf-16", "utf-32"):
        assert file_for_claude(TEXT.encode(encoding)) == TEXT
        assert await uploaded_document(TEXT.encode(encoding)) == TEXT
    with pytest.raises(ApiError, match=r"'l\.txt' is not encoded as UTF-8"):
        file_for_claude(TEXT.encode("cp1252"))
    with pytest.raises(ApiError, match=r"'l\.txt' is not encoded as UTF-8"):
        await uploaded_document(TEXT.encode("cp1252"))


def streamed_calls(pieces: list[tuple[int, str]], reason: str) -> bytes:
    """The Messages stream for pieces of arguments, each with the index of its call."""
    reader = TranslatingCodec("messages", "chat").reader(Seed("id", 0, "m"))
    calls = [{"index": at, "id": f"c{at}", "function": {"name": "f", "arguments": text}} for at, text in pieces]
    choices = [*({"delta": {"tool_calls": [call]}} for call in calls), {"delta": {}, "finish_reason": reason}]
    events = [json.dumps({"choices": [{"index": 0, **choice}]}).encode() for choice in choices]
    return b"".join(frame for event in (*events, b"[DONE]") for frame in reader.feed("", event))


def test_a_streamed_call_with_broken_arguments_is_an_error_in_messages() -> None:
    cut = '{"a":1,"b":"de'
    assert b"message_stop" in streamed_calls([(0, '{"a":'), (1, "{}"), (0, "1}"), (2, "")], "tool_calls")
    assert b'"max_tokens"' in streamed_calls([(0, cut)], "length")
    for pieces in ([(0, cut)], [(0, cut), (1, "{}")], [(0, "[1]")]):
        with pytest.raises(UpstreamError, match="not a JSON object"):
            streamed_calls(pieces, "tool_calls")


@pytest.mark.parametrize(
    ("codec", "answer"),
    [
        (EmbeddingsCodec(), {"data": [{"embedding": [1.0]}]}),
        (ModerationsCodec(), {"results": [{"flagged": False}]}),
        (EmbeddingsOverGeminiCodec(), {"embeddings": [{"values": [1.0]}]}),
        (EmbeddingsOverInvokeCodec(), {"embeddings": [[1.0]]}),
    ],
)
def test_an_answer_needs_a_result_for_each_text(codec: Codec, answer: dict[str, Any]) -> None:
    content = json.dumps(answer).encode()
    for one in ("ab", ["a"], [1, 2, 3], [{"type": "text"}, {"type": "image_url"}]):
        assert codec.whole(content, Seed("id", 0, "m", body={"input": one})).is_final
    with pytest.raises(Malformed, match="1 results for 2 inputs"):
        codec.whole(content, Seed("id", 0, "m", body={"input": ["a", "b"]}))
