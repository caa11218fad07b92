"""The codec that translates requests and answers between a client's API and a provider's."""

from collections.abc import Callable, Mapping
from typing import Any, Final
from urllib.parse import quote

from pydantic_core import to_json

from plugins.gateway.core.chunk_shape import ChunkShape
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import Outgoing, Reader, Seed, UpstreamError, Whole, parse_object
from plugins.gateway.core.sse import frame
from plugins.gateway.core.translation.adapting import adapt
from plugins.gateway.core.translation.aliases import AliasWriter
from plugins.gateway.core.translation.answer import AnswerReader, Collector
from plugins.gateway.core.translation.chat_answers import ChatAnswers
from plugins.gateway.core.translation.chat_requests import read_chat, write_chat
from plugins.gateway.core.translation.chat_writer import ChatWriter, completion_of
from plugins.gateway.core.translation.conversation import Api, Conversation
from plugins.gateway.core.translation.converse_answers import ConverseAnswers
from plugins.gateway.core.translation.converse_requests import path_of, write_converse
from plugins.gateway.core.translation.gemini_answers import GeminiAnswers
from plugins.gateway.core.translation.gemini_requests import write_gemini
from plugins.gateway.core.translation.messages_answers import MessagesAnswers
from plugins.gateway.core.translation.messages_requests import read_messages, write_messages
from plugins.gateway.core.translation.messages_writer import MessagesWriter, message_of
from plugins.gateway.core.translation.responses_answers import ResponsesAnswers
from plugins.gateway.core.translation.responses_requests import read_responses, write_responses
from plugins.gateway.core.translation.responses_writer import ResponsesWriter, response_of
from plugins.gateway.core.translation.unread import UNREAD
from plugins.gateway.core.translation.unwritten import in_words_of_client, lost_hints
from plugins.gateway.core.usage import Usage

READERS: Final[Mapping[str, Callable[[dict[str, Any]], Conversation]]] = {
    "chat": read_chat,
    "responses": read_responses,
    "messages": read_messages,
}
"""The requests of clients, by endpoint."""
_WHOLE: Final[Mapping[str, Callable[[Collector, Seed], dict[str, Any]]]] = {
    "chat": completion_of,
    "responses": response_of,
    "messages": message_of,
}
_Writer = ChatWriter | ResponsesWriter | MessagesWriter
_WRITERS: Final[Mapping[str, Callable[[Seed], _Writer]]] = {
    "chat": ChatWriter,
    "responses": ResponsesWriter,
    "messages": MessagesWriter,
}
_ANSWERS: Final[Mapping[Api, Callable[[Seed], AnswerReader]]] = {
    "chat": ChatAnswers,
    "responses": lambda _: ResponsesAnswers(),
    "messages": lambda _: MessagesAnswers(),
    "gemini": lambda seed: GeminiAnswers(seed.id, seed.earlier_parts),
    "converse": lambda _: ConverseAnswers(),
}


class TranslatingCodec:
    """Serves `endpoint` by a provider's `api`."""

    streams = True

    def __init__(self, endpoint: str, api: Api, headers: tuple[tuple[bytes, bytes], ...] = ()) -> None:
        self.endpoint = endpoint
        self.api = api
        self._headers = headers

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        try:
            conversation = READERS[self.endpoint](body)
            path, request = written_for(self.api, conversation, model, stream=stream)
        except ApiError as error:
            if error.param == "messages" and self.endpoint == "responses":
                error.param = "input"
            raise
        lost = conversation.left_out + lost_hints(self.api, conversation)
        named = [*in_words_of_client(lost, conversation.names)] if lost else []
        left_out = tuple(dict.fromkeys(named + UNREAD[self.endpoint](body)))
        return Outgoing(path, normal_form(request), self._headers, left_out, conversation.names, conversation.aliases)

    def whole(self, content: bytes, seed: Seed) -> Whole:
        answer = Collector()
        reader = _ANSWERS[self.api](seed)
        try:
            reader.whole(parse_object(content), AliasWriter(answer, seed.aliases) if seed.aliases else answer)
            document = _WHOLE[self.endpoint](answer, seed)
        except UpstreamError as error:
            error.usage = error.usage or reader.usage
            raise
        return Whole(to_json(document), reader.usage, reader.is_final)

    def reader(self, seed: Seed) -> Reader:
        return TranslatedReader(_ANSWERS[self.api](seed), _WRITERS[self.endpoint](seed), seed.aliases)


def written_for(api: Api, conversation: Conversation, model: str, *, stream: bool) -> tuple[str, dict[str, Any]]:
    """The path and the body of a request to a provider that has this API. Raises `ApiError` 400."""
    adapt(conversation, api, model)
    if api == "chat":
        return "/chat/completions", write_chat(conversation, model, stream=stream)
    if api == "responses":
        return "/responses", write_responses(conversation, model, stream=stream)
    if api == "messages":
        return "/messages", write_messages(conversation, model, stream=stream)
    if api == "gemini":
        method = "streamGenerateContent?alt=sse" if stream else "generateContent"
        return f"/models/{quote(model, safe='')}:{method}", write_gemini(conversation, model)
    return path_of(model, "converse-stream" if stream else "converse"), write_converse(conversation, model)


class TranslatedReader:
    """Reads a stream of one API as the events of another."""

    __slots__ = ("_listener", "_shape", "_source", "_write", "_writer")

    def __init__(self, source: AnswerReader, writer: _Writer, aliases: Mapping[str, str] | None = None) -> None:
        self._source = source
        self._writer = writer
        if isinstance(writer, MessagesWriter):
            writer.reported = lambda: source.usage
        self._listener = AliasWriter(writer, aliases) if aliases else writer
        self._shape = ChunkShape()
        self._write: Callable[[str], None] = self._listener.text

    @property
    def has_started(self) -> bool:
        return self._writer.has_started or self._source.is_done

    @property
    def is_done(self) -> bool:
        return self._source.is_done

    @property
    def is_final(self) -> bool:
        return self._source.is_done and self._source.is_final

    @property
    def usage(self) -> Usage | None:
        return self._source.usage

    @property
    def output_bytes(self) -> int:
        return self._writer.output_bytes

    @property
    def usage_frame(self) -> bytes:
        return self._writer.usage_frame

    @property
    def trailer(self) -> bytes:
        return self._writer.trailer

    @property
    def continuation_token(self) -> str:
        """The token for the answer's next part, if the provider has stopped only because this part is full."""
        return self._source.continuation_token if isinstance(self._source, GeminiAnswers) else ""

    def resume(self) -> None:
        """The next part begins."""
        assert isinstance(self._source, GeminiAnswers)
        self._source.resume()

    def quick(self, framed: bytes) -> list[bytes] | None:
        """See `ShapeReader.quick`."""
        if (text := self._shape.text_of(framed)) is None:
            return None
        self._write(text)
        return self._writer.take()

    def read_known(self, data: bytes, at: int) -> tuple[list[bytes], int]:
        """See `ShapeReader.read_known`."""
        _, texts, end = self._shape.split(data, at)
        for text in texts:
            self._write(text)
        return self._writer.take(), end

    def feed(self, name: str, data: bytes) -> list[bytes]:
        if self._source.is_done:
            return []
        framed = frame(data, name.encode())
        if (frames := self.quick(framed)) is not None:
            return frames
        self._shape.forget()
        if (delta := self._source.feed(name, data, self._listener)) and b"\n" not in data:
            text, member, self._write = delta
            self._shape.learn(framed, text, member)
        return self._writer.take()

    def end(self) -> list[bytes]:
        if self._source.is_done:
            return []
        self._source.end(self._listener)
        return self._writer.take()
