"""A provider's response: a complete answer, or a stream whose first token has arrived."""

import time
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

import httpx
import trio

from host.api import Reply, clock_of
from plugins.gateway.core.allowances import HEADER_PREFIXES
from plugins.gateway.core.chunk_shape import ShapeReader
from plugins.gateway.core.dialects.relayed import NoDecoder
from plugins.gateway.core.errors import Failure, failure_of_answer, failure_of_clock, failure_of_connection
from plugins.gateway.core.reading import Malformed, Reader, UpstreamError, Whole, object_in, read_end, read_event
from plugins.gateway.core.sse import Event, EventDecoder, EventTooLarge
from plugins.gateway.core.surrogates import with_whole_characters
from plugins.gateway.core.translation.codec import TranslatedReader
from plugins.gateway.core.translation.gemini_answers import token_in
from plugins.gateway.core.usage import Usage, usage_of_gemini
from plugins.gateway.media_types import is_event_stream
from plugins.gateway.providers.provider import Provider
from plugins.gateway.providers.targets import Target
from plugins.gateway.upstream.calls import Attempt, AttemptFailed, FramesNow, StreamInterrupted
from plugins.gateway.upstream.continuation import Continuation
from plugins.gateway.upstream.issuing import Issuing

if TYPE_CHECKING:
    from plugins.gateway.upstream.eventstream import EventStreamDecoder

FRAMES_BEFORE_TOKEN_MAX: Final = 10_000
"""Events held back while no token has come; pings count, and may come for ten minutes."""
_PASSED_ON: Final = (
    b"openai-processing-ms",
    b"openai-version",
    b"openai-organization",
    *HEADER_PREFIXES,
)
CLOSE_S: Final = 1.0
_STATUS_OF_TYPE: Final = {"invalid_request_error": 400, "rate_limit_error": 429, "rate_limit_exceeded": 429}
"""For an error inside an answer, which has no status of its own."""


@dataclass(slots=True)
class UpstreamResponse:
    """An answer that has begun: `whole` when it is complete, else `frames` so far and where more come from."""

    target: Target
    reply: Reply
    began_ns: int
    reader: Reader | None = None
    left_out: tuple[str, ...] = ()
    first_token_us: float = 0.0
    whole: Whole | None = None
    frames: list[bytes] = field(default_factory=list)
    content_type: bytes = b"text/event-stream"
    issuing: Issuing | None = None
    continuation: Continuation | None = None
    _decoder: EventDecoder | EventStreamDecoder | NoDecoder | None = None
    _parts: AsyncIterator[bytes] | None = None
    _read_known: Callable[[bytes, int], tuple[list[bytes], int]] | None = None
    """Reads a run of events with a known shape. It is None while the decoder holds part of an event."""
    _frames_now: FramesNow | None = None
    _held: list[bytes] = field(default_factory=list)
    """Frames that were read and not handed on. They go out before `_failure`."""
    _failure: Failure | None = None
    _halves: dict[str, str] = field(default_factory=dict)

    def passed_on(self) -> tuple[tuple[bytes, bytes], ...]:
        """Headers of the upstream that clients may see, and the names of hints that it was not given."""
        # A client may give a parameter any name, even one with a line break.
        own = ((b"x-quartet-left-out", ", ".join(self.left_out).encode("unicode_escape")),) if self.left_out else ()
        return own + passed_on_of(self.reply)

    async def aclose(self) -> None:
        """Let go of the connection: it serves again when the answer was read to its end, else it is closed."""
        self.reply.close()
        if self._parts is not None and self._parts is not self.reply:
            await close_parts(self._parts)

    async def more(self, frames_now: FramesNow | None = None) -> list[bytes]:
        """The next frames that `frames_now` does not take, [] once the stream is over.

        Raises:
            StreamInterrupted: it broke off, fell silent, or said that it failed.
        """
        assert self.reader is not None
        if self._failure is not None:
            raise StreamInterrupted(self._failure)
        try:
            while not self.reader.is_done:
                if frames_now is not None and self._parts is self.reply:
                    self._frames_now = frames_now
                    await self.reply.pass_on(self._pass_on)
                    held, self._held = self._held, []
                    if held or self.reader.is_done:
                        return held
                frames = await self._read_on()
                if frames is None:
                    return self._checked(read_end(self.reader))
                if frames:
                    return frames
            return []
        except (Malformed, UpstreamError, EventTooLarge, httpx.HTTPError) as error:
            self._failure = failure_of(self.target.provider, error)
        except AttemptFailed as failed:
            self._failure = failed.failure
        return self._held or await self.more()

    async def open_stream(
        self, event_bytes_max: int, silence_s: float, deadline_s: float, attempt: Attempt | None = None
    ) -> None:
        """Read up to the first token. Raises like `more`, unwrapped.

        Whatever comes meanwhile is a sign of life: models that think for minutes have comments and pings sent. So only
        a silence of `silence_s` ends it, or the call's deadline. The `attempt` learns of each sign of life.
        """
        assert self.reader is not None
        if self.target.wire_format == "converse":
            from plugins.gateway.upstream.eventstream import EventStreamDecoder

            self._decoder = EventStreamDecoder(event_bytes_max)
        else:
            self._decoder = EventDecoder(event_bytes_max) if is_event_stream(self.content_type) else NoDecoder()
        self._parts = self.reply.decoded()
        while not self.reader.has_started:
            frames = await self._read_on()
            now_s = trio.current_time()
            self.reply.timer.total_at = min(deadline_s, now_s + silence_s)
            if attempt is not None:
                attempt.heard_s = now_s
            if frames is None:
                self.frames += self._checked(read_end(self.reader))
                break
            self.frames += frames
            if self.reader.is_done:
                break
            if len(self.frames) > FRAMES_BEFORE_TOKEN_MAX:
                raise Malformed("its stream says nothing")
        if not self.frames:
            raise Malformed("its stream ended before it said anything")
        self.first_token_us = (time.perf_counter_ns() - self.began_ns) / 1e3

    async def read_last_part(self, content: bytes, earlier_parts: list[bytes], bytes_max: int) -> bytes:
        """The last part of a whole answer that begins with `content`. The others are added to `earlier_parts`."""
        continuation = self.continuation
        assert continuation is not None
        while b'"CONTINUATION"' in content:
            document = object_in(content)
            token = token_in(document)
            usage = usage_of_gemini(document.get("usageMetadata")) or Usage(is_estimated=True)
            if not token or not continuation.may_follow(usage):
                break
            continuation.earlier.append(usage)
            earlier_parts.append(content)
            self.reply.close()
            self.reply = await continuation.ask(token)
            content = await read_body(self.reply, bytes_max)
        return content

    async def drain(self) -> None:
        """Briefly read any data after the end of the response, so that the connection can be reused."""
        if self._parts is None:
            return
        timer = self.reply.timer
        timer.total_at = min(timer.total_at, trio.current_time() + CLOSE_S)
        with suppress(httpx.HTTPError):
            async for _ in self._parts:
                pass

    def _pass_on(self, data: bytes) -> bool:
        """Hand the frames of one read on. If some need the call's own task, keep them in `_held` and return False."""
        assert self._frames_now is not None
        frames, at = self._read_known(data, 0) if self._read_known else ([], 0)
        if at < len(data):
            assert self.reader is not None
            self._held = frames
            frames = self._decode(data[at:])
            if self.reader.is_done:
                self._held = frames
                return False
        if not frames:
            return True
        if held := self._frames_now(frames):
            self._held = held
        return not held

    async def _read_on(self) -> list[bytes] | None:
        """The frames of one read, or None at the end of the stream."""
        assert self._decoder is not None
        assert self._parts is not None
        try:
            data = await self._parts.__anext__()
        except StopAsyncIteration:
            self._read(events := self._decoder.end())
            if events:
                return self._take()
            return [] if self.continuation is not None and await self._continue(self.continuation) else None
        return self._decode(data)

    async def _continue(self, continuation: Continuation) -> bool:
        """Open the next part of a stream whose reply has ended. Returns whether there is one."""
        reader = self.reader
        if not isinstance(reader, TranslatedReader) or not (token := reader.continuation_token):
            return False
        usage = reader.usage or Usage(is_estimated=True)
        if not continuation.may_follow(usage):
            return False
        await self.aclose()
        self.reply = await continuation.ask(token)
        self._parts = self.reply.decoded()
        continuation.earlier.append(usage)
        reader.resume()
        return True

    def _decode(self, data: bytes) -> list[bytes]:
        """The frames of these bytes. The decoder gets only the events between the runs of a known shape."""
        reader, decoder = self.reader, self._decoder
        assert decoder is not None
        if not isinstance(decoder, EventDecoder) or not isinstance(reader, ShapeReader | TranslatedReader):
            self._read(decoder.feed(data))
            return self._take()
        at = 0
        while at < len(data):
            if self._read_known:
                known, at = self._read_known(data, at)
                self._held += known
                if at == len(data):
                    break
            end = len(data) if (blank := data.find(b"\n\n", at)) < 0 else blank + 2
            self._read(decoder.feed(data[at:end]))
            self._read_known, at = reader.read_known if decoder.is_between_events else None, end
        return self._take()

    def _read(self, events: Iterable[Event]) -> None:
        assert self.reader is not None
        for name, payload in events:
            data = payload if isinstance(self._decoder, NoDecoder) else with_whole_characters(payload, self._halves)
            self._held += self._checked(read_event(self.reader, name, data))

    def _checked(self, frames: list[bytes]) -> list[bytes]:
        if self._halves and self.reader and self.reader.is_done:
            raise Malformed("its text has half a character")
        if self.issuing is not None:
            self.issuing.read(frames)
        return frames

    def _take(self) -> list[bytes]:
        assert self.reader is not None
        frames, self._held = self._held, []
        if self.reader.is_done and not self.reader.is_final:
            # An event that ends an answer may say why it failed.
            clean = self.target.provider.without_secrets
            frames = [clean(frame.decode()).encode() for frame in frames]
        return frames


def passed_on_of(reply: Reply) -> tuple[tuple[bytes, bytes], ...]:
    """The provider's headers that clients may see, such as its rate limits."""
    return tuple([(lower, value) for name, value in reply.headers if (lower := name.lower()).startswith(_PASSED_ON)])


async def read_body(reply: Reply, bytes_max: int) -> bytes:
    """Read the whole body. Raises `Malformed` if it is too long. The reply's owner must close it."""
    parts: list[bytes] = []
    size = 0
    source = reply.decoded()
    try:
        async for part in source:
            size += len(part)
            if size > bytes_max:
                raise Malformed(f"it is larger than {bytes_max} bytes")
            parts.append(part)
    finally:
        if source is not reply:
            await close_parts(source)
    return parts[0] if len(parts) == 1 else b"".join(parts)


async def close_parts(parts: AsyncIterator[bytes]) -> None:
    """Close what unpacked a body. Left to the collector it would be reported as forgotten; it waits for nothing."""
    if isinstance(parts, AsyncGenerator):
        await parts.aclose()


def failure_of(provider: Provider, error: BaseException) -> Failure:
    if isinstance(error, UpstreamError):
        status = _STATUS_OF_TYPE.get(error.type) or _STATUS_OF_TYPE.get(error.code or "")
        status = status if status and error.status == 502 else error.status
        failure = provider.failure(status, error.code, error.message, error.type, None)
        # The model wrote something unusable for this prompt.
        return Failure(failure.error, "fallback", False, "model_error") if error.type == "model_error" else failure
    if isinstance(error, httpx.TimeoutException):
        return failure_of_clock(provider.name, clock_of(error) or "first_byte")
    if isinstance(error, httpx.HTTPError):
        return failure_of_connection(provider.name, refused=isinstance(error, httpx.ConnectError))
    return failure_of_answer(provider.name, provider.without_secrets(str(error)))
