"""Shared code for translating responses, both complete and streamed.

A `Reader` takes the events of one upstream stream and returns frames: bytes as they go to the client, each a complete
server-sent event in the format of the endpoint that the client called.
"""

import json
import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any, Final, Protocol

from pydantic_core import from_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.usage import Usage, reported_by_openai, reported_in
from plugins.gateway.core.vectors import LONG_BYTES, parse_with_vectors

WITH_USAGE: Final = b',"stream_options":{"include_usage":true}}'
"""The end of a Chat Completions request that asks for the usage of its stream."""


class Malformed(Exception):
    """The upstream's answer breaks its own format, or is not whole. `usage` is what it reported all the same."""

    usage: Usage | None = None


class UpstreamError(Exception):
    """The upstream reported an error inside an answer that had begun with 200. `usage` is what it reported for that
    answer."""

    def __init__(
        self, message: str, *, code: str | None = None, type: str = "", status: int = 502, usage: Usage | None = None
    ) -> None:
        super().__init__(message)
        self.message = message
        self.code = code
        self.type = type
        self.status = status
        self.usage = usage


# Every request creates these three records, and frozen ones take several times as long to create.
@dataclass(slots=True)
class Seed:
    """Defaults for response fields that the upstream omits: id, creation time in seconds, and model. Also holds the
    client's request, its embedding encoding, and the `aliases` of the outgoing request."""

    id: str
    created: int
    model: str
    encoding: str = "float"
    body: Mapping[str, Any] | None = None
    aliases: Mapping[str, str] | None = None
    prompt_tokens: int = 0
    """The gateway's estimate."""
    members: set[str] = field(default_factory=set)
    """The reader of Chat Completions adds the names of the members that the provider's messages have."""
    earlier_parts: list[bytes] = field(default_factory=list)
    """The bodies before the last, if the provider has sent a whole answer in several parts."""


@dataclass(slots=True)
class Outgoing:
    """A request to an upstream: path and query under its base URL, body, and headers of its dialect. `left_out` names
    hints of the client that have no place in it. A translated request has `names`: the client's names for its
    parameters, and `aliases`: those for its tools."""

    path: str
    content: bytes
    headers: tuple[tuple[bytes, bytes], ...] = ()
    left_out: tuple[str, ...] = ()
    names: Mapping[str, str] | None = None
    aliases: Mapping[str, str] | None = None


@dataclass(slots=True)
class Whole:
    """A complete answer in the format of the endpoint. `is_final` says that it ended by itself, and may be kept."""

    body: bytes
    usage: Usage | None
    is_final: bool = True
    content_type: bytes = b"application/json"


class Reader(Protocol):
    """Reads one upstream stream.

    `has_started`: the first token has come, so that the answer can no longer be another's. `is_done`: the stream has
    said that it is over, and no event after that matters. `output_bytes` counts what was generated, to estimate its
    tokens. `usage_frame` goes before `trailer` for clients that asked for the usage; both are valid once it is done.
    """

    @property
    def usage_frame(self) -> bytes: ...
    @property
    def trailer(self) -> bytes: ...
    @property
    def has_started(self) -> bool: ...
    @property
    def is_done(self) -> bool: ...
    @property
    def is_final(self) -> bool: ...
    @property
    def usage(self) -> Usage | None: ...
    @property
    def output_bytes(self) -> int: ...

    def feed(self, name: str, data: bytes) -> list[bytes]:
        """The frames that an event makes. Raises `Malformed` or `UpstreamError`; the reader is of no more use then."""

    def end(self) -> list[bytes]:
        """The connection ended in good order: the last frames. Raises `Malformed` when the answer is not whole."""


class ReaderState:
    """The attributes of a `Reader`, for readers that keep them themselves."""

    __slots__ = ("has_started", "is_done", "is_final", "output_bytes", "trailer", "usage", "usage_frame")

    def __init__(self, trailer: bytes = b"") -> None:
        self.has_started = self.is_done = self.is_final = False
        self.usage: Usage | None = None
        self.output_bytes = 0
        self.usage_frame = b""
        self.trailer = trailer


class Codec(Protocol):
    """Speaks for one endpoint of ours to one dialect of an upstream. `streams` says that it has a stream to read."""

    streams: bool

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        """Build the upstream request. `raw` is the rest of a form; a JSON request is written from `body`.

        Raises:
            ApiError: the request asks for what the upstream cannot do.
        """

    def whole(self, content: bytes, seed: Seed) -> Whole:
        """The answer in the endpoint's format. Raises `Malformed` or `UpstreamError`."""

    def reader(self, seed: Seed) -> Reader:
        """A reader of one stream."""


class WholeCodec:
    """The base of codecs that read only whole answers."""

    streams = False

    def reader(self, seed: Seed) -> Reader:
        """Must not be called, because `streams` is false."""
        raise AssertionError("this codec reads no stream")


# What reading a value of another type than the format says runs into, in code that reads JSON.
_SHAPE_ERRORS: Final = (AttributeError, TypeError, KeyError, IndexError, ValueError)
_FIELD: Final = re.compile(r"'[A-Za-z_]{1,24}'")


def read_event(reader: Reader, name: str, data: bytes) -> list[bytes]:
    """`reader.feed`, where any surprise in the shape of an event is the upstream's fault. Raises like it."""
    try:
        frames = reader.feed(name, data)
        if name == "error" and not reader.is_done:
            raise_if_error({"error": parse_object(data) or name})
        return frames
    except _SHAPE_ERRORS as error:
        raise Malformed(f"a malformed event ({_shape_fault(error)})") from None


def read_end(reader: Reader) -> list[bytes]:
    """`reader.end` likewise."""
    try:
        return reader.end()
    except _SHAPE_ERRORS as error:
        raise Malformed(f"a malformed event ({_shape_fault(error)})") from None


def read_whole(codec: Codec, content: bytes, seed: Seed) -> Whole:
    """`codec.whole` likewise."""
    try:
        return codec.whole(content, seed)
    except (Malformed, *_SHAPE_ERRORS) as error:
        malformed = error if isinstance(error, Malformed) else Malformed(f"a malformed body ({_shape_fault(error)})")
        with suppress(Malformed):
            malformed.usage = reported_in(parse_object(content))
        raise malformed from None


def make_request(codec: Codec, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
    """`codec.request`, where any surprise in the shape of the body is the client's fault.

    Raises:
        ApiError: 400.
    """
    try:
        return codec.request(body, raw, model, stream=stream)
    except _SHAPE_ERRORS as error:
        raise _invalid_request(error) from None


@contextmanager
def reading_client_input() -> Iterator[None]:
    """In here a surprise in the shape of a value is the client's fault: `ApiError` 400."""
    try:
        yield
    except _SHAPE_ERRORS as error:
        raise _invalid_request(error) from None


def _invalid_request(error: Exception) -> ApiError:
    return ApiError(400, None, f"The request is malformed: {_shape_fault(error)}.")


def _shape_fault(error: Exception) -> str:
    """One of the `_SHAPE_ERRORS` in words. Its own text speaks of Python, and may quote a prompt."""
    if isinstance(error, KeyError) and _FIELD.fullmatch(str(error)):
        return f"the field {error} is missing"
    return "a field is missing or has the wrong type"


def parse_object(data: bytes) -> dict[str, Any]:
    """A JSON object. Raises `Malformed` for anything else."""
    try:
        document = from_json(data) if len(data) < LONG_BYTES else parse_with_vectors(data)
    except ValueError as error:
        raise Malformed(f"not JSON: {str(error)[:100]}") from None
    if not isinstance(document, dict):
        raise Malformed("not a JSON object")
    return document


def object_in(data: bytes) -> dict[str, Any]:
    """A JSON object, or an empty one for anything else."""
    try:
        return parse_object(data)
    except Malformed:
        return {}


def parse_with_list(content: bytes, member: str, complaint: str) -> dict[str, Any]:
    """A whole answer whose `member` is a list. Raises `UpstreamError`, or `Malformed` with the complaint."""
    document = parse_object(content)
    raise_if_error(document)
    if not isinstance(document.get(member), list):
        raise Malformed(complaint)
    return document


def has_content(value: Any) -> bool:
    """Whether a member says anything. Some providers write every member, filled with empty texts and zeros."""
    if isinstance(value, dict):
        return any(map(has_content, value.values()))
    if isinstance(value, list):
        return any(map(has_content, value))
    return bool(value)


def members_besides(holder: Mapping[str, Any], known: Collection[str], prefix: str = "") -> tuple[str, ...]:
    """The names of the members of a request that a translation does not read, for `Outgoing.left_out`."""
    return tuple(prefix + name for name, value in holder.items() if name not in known and value is not None)


def is_json(text: str) -> bool:
    """Whether a text is a complete JSON object or array."""
    if not text.rstrip().endswith(("}", "]")):
        return False
    try:
        json.loads(text)
    except ValueError, RecursionError:
        return False
    return True


def raise_if_error(document: dict[str, Any]) -> None:
    """Raise `UpstreamError` when the document is an error in the shape of OpenAI or one near to it."""
    error = document if document.get("object") == "error" and "error" not in document else document.get("error")
    if not error or (document.get("choices") and not has_content(error)):
        return
    if not isinstance(error, dict):
        raise UpstreamError(str(error)[:2000])
    code = error.get("code")
    # Some servers have the status in a member of its own.
    given = error.get("status_code", code)
    status = given if isinstance(given, int) and 400 <= given < 600 else 502
    text = code if isinstance(code, str) else None
    raise UpstreamError(
        str(error.get("message") or "the upstream failed")[:2000],
        code=text,
        type=str(error.get("type") or ""),
        status=status,
        usage=reported_by_openai(document),
    )
