"""One client request, and the data recorded about it for metrics and logs."""

import math
import time
from collections.abc import Callable, Sequence
from typing import Final

import trio

from host.api import ClientDisconnected, Message, Receive, Scope, Send
from plugins.gateway.api.allowance_headers import AllowanceHeaders
from plugins.gateway.api.http_input import headers_by_name
from plugins.gateway.api.parsed_request import ParsedRequest
from plugins.gateway.api.sending import EVENTS, Header, as_comments, begin_stream, error_frame, joined
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.key_ids import name_of
from plugins.gateway.core.key_refusals import KeyRefusedError
from plugins.gateway.core.labels import NO_LABELS
from plugins.gateway.core.usage import Usage
from plugins.gateway.filters.chain import Guard
from plugins.gateway.media_types import is_event_stream
from plugins.gateway.telemetry.counters import Record
from plugins.gateway.upstream.calls import Call, Meta

SEND_NOW: Final = "quartet.send_now"
"""The key of a body's message under which the native engine puts a function that sends without waiting."""


class Exchange:
    """One request. `has_begun`: a part of its answer, as a stream, has gone out. `key` is its key's id.

    For `api.keepalive`: `call` is what the client waits for, or None when no comment may be sent. `quiet_s` is the time
    since its last bytes, and `comment` is set while a comment is being sent.
    """

    status = attempts = 0
    stream = is_form = has_begun = has_early_head = False
    is_stranger = True
    """Until the request has shown a valid key, or has proved to be the administrator's."""
    cache = "bypass"
    error = model = provider = upstream_model = key = team = bypass_reason = ""
    raw = b""
    cost_nano_usd = 0
    content_type = EVENTS
    first_token_us = keepalive_s = 0.0
    call: Call | None = None
    served_by: Call | None = None
    """The call behind the answer. Unlike `call`, it stays for the request log."""
    usage: Usage | None = None
    labels = NO_LABELS
    allowance: AllowanceHeaders | None = None
    unfiltered_send: Send | None = None
    """While a filter reads the answer: the `send` that goes past the filters."""
    guards: tuple[Guard, ...] = ()
    """The filters that `raw` has yet to pass. Until then it must not be logged."""

    def __init__(self, scope: Scope, receive: Receive, send: Send, endpoint: str, request_id: str) -> None:
        self.began_ns = time.perf_counter_ns()
        self.scope = scope
        self.receive = receive
        self.send = send
        self.endpoint = endpoint
        self.request_id = request_id
        self.headers = headers_by_name(scope["headers"])
        # Every chunk reads these, and CPython reads an attribute more slowly if the class has a default for it.
        self.quiet_s = 0.0
        self.comment: tuple[trio.CancelScope, trio.Event] | None = None
        self.send_now: Callable[[bytes], bool] | None = None
        self.has_null_usage = False
        """Whether every chunk says that the usage is still to come."""

    def set_request(self, parsed: ParsedRequest) -> None:
        """Record the parsed request's model, its stream flag and why it bypasses the cache."""
        self.model = parsed.model
        self.stream = parsed.stream
        self.bypass_reason = parsed.bypass_reason
        self.has_null_usage = parsed.include_usage and self.endpoint in ("chat", "completions")

    async def begin(self, headers: Sequence[Header], content_type: bytes = EVENTS) -> None:
        """Begin the answer's stream. If the head has gone out already, the headers follow as comments."""
        if self.comment is not None:
            await self.comment[1].wait()
        if self.has_early_head:
            await self.send_part(self.fitted(as_comments(headers)))
            return
        self.has_begun, self.content_type, self.quiet_s = True, content_type, -math.inf
        await begin_stream(self.send, headers, content_type)

    def fitted(self, comment: bytes) -> bytes:
        """A comment in a form that this client survives."""
        if self.headers.get(b"x-stainless-lang") == b"go":
            # Before 3.43, openai-go takes the empty line for an event.
            return comment[:-1]
        # go-openai takes comments for the beginning of a later error.
        return b"\n" if self.headers.get(b"user-agent", b"").startswith(b"Go-http-client") else comment

    async def send_part(self, data: bytes, *, is_last: bool = False) -> None:
        """Send a part of the stream. No comment is sent beside it, or after the last part."""
        if self.comment is not None:
            await self.comment[1].wait()
        self.quiet_s = -math.inf
        message: Message = {"type": "http.response.body", "body": data, "more_body": not is_last, SEND_NOW: None}
        await self.send(message)
        if not is_last:
            self.quiet_s, self.send_now = 0.0, message[SEND_NOW]

    def frames_now(self, frames: list[bytes]) -> list[bytes]:
        """Send frames without waiting, if possible. See `FramesNow` for the result."""
        send_now = self.send_now
        if send_now is None or self.comment is not None:
            return frames
        self.quiet_s = 0.0
        is_plain = len(frames) == 1 and not self.has_null_usage
        # An empty part waits until a slow client has taken the rest.
        return [] if send_now(frames[0] if is_plain else joined(frames, null_usage=self.has_null_usage)) else [b""]

    def answered_by(self, meta: Meta) -> None:
        """Record the target that answers the request."""
        self.provider = meta.target.provider.name
        self.upstream_model = meta.target.model
        self.first_token_us = meta.first_token_us

    def failed(self, error: ApiError) -> None:
        """Record the error that the client gets in place of the response or its remainder."""
        self.status, self.error = error.status, error.code or error.type
        if isinstance(error, KeyRefusedError):
            self.key = error.key_id
            self.team = self.team or error.team
            self.error = error.reason

    @property
    def paid_call(self) -> Call | None:
        """The call whose cost is this request's. A request that joins another's call pays nothing."""
        return None if self.cache == "coalesced" else self.served_by

    def record(self, ended_ns: int = 0) -> Record:
        """The complete record of an exchange that has finished now, or at `ended_ns`."""
        call = self.paid_call
        usage = (call and call.usage) or self.usage
        return Record(
            self.request_id,
            self.endpoint,
            self.model[:128],
            self.provider,
            self.status or 500,
            self.cache,
            self.stream,
            self.attempts,
            ((ended_ns or time.perf_counter_ns()) - self.began_ns) / 1e3,
            self.first_token_us,
            0 if usage is None else usage.input_tokens,
            0 if usage is None else usage.output_tokens,
            name_of(self.key),
            self.error,
            time.time(),
            self.team,
            f"{self.provider}/{self.upstream_model}" if self.provider else "",
            self.cost_nano_usd if call is None else call.cost_nano_usd,
            self.labels,
            self.began_ns,
            () if call is None else call.traces,
        )


async def abort_stream(exchange: Exchange, error: ApiError) -> None:
    """End a stream that failed: an error event, where it is one of events, and no end of the body."""
    exchange.failed(error)
    if not is_event_stream(exchange.content_type):
        return
    exchange.call = None
    event = error_frame(error, exchange.endpoint, exchange.request_id)
    if exchange.headers.get(b"user-agent", b"").lower().startswith(b"langchain4j"):
        # Java's HTTP client discards the unread part of an unfinished body. LangChain4j raises an event of this name.
        await exchange.send_part(b"event: error\n" + event.removeprefix(b"event: error\n"), is_last=True)
    else:
        await exchange.send_part(event)


def is_leaving(error: BaseException) -> bool:
    """Whether nothing but a cancellation, or the client's leaving, is behind it."""
    if isinstance(error, BaseExceptionGroup):
        return error.split((trio.Cancelled, ClientDisconnected))[1] is None
    return isinstance(error, trio.Cancelled | ClientDisconnected)
