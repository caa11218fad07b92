"""Delivers an answer from the cache, from a shared flight, or from the request's own upstream call."""

import trio

from plugins.gateway.api.disconnect_watcher import DisconnectWatcher
from plugins.gateway.api.exchange import Exchange, abort_stream
from plugins.gateway.api.parsed_request import ParsedRequest
from plugins.gateway.api.sending import NO_COST, headers_of, joined, send_stream, send_whole
from plugins.gateway.cache.entries import Entry
from plugins.gateway.cache.flights import Flight, Subscriber
from plugins.gateway.cache.store import Store
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import Reader, Whole
from plugins.gateway.media_types import is_event_stream
from plugins.gateway.responses.copies import ResponseCopy, copy_for
from plugins.gateway.telemetry.counters import Telemetry
from plugins.gateway.upstream.calls import Call, Meta, Outcome, StreamInterrupted
from plugins.gateway.upstream.pipeline import Pipeline
from plugins.gateway.upstream.storing import storing


class Delivery:
    """Carries answers to clients, and keeps the flights. `nursery`, the plugin's, carries the flights."""

    def __init__(
        self,
        pipeline: Pipeline,
        store: Store,
        telemetry: Telemetry,
        disconnects: DisconnectWatcher,
        *,
        entry_bytes_max: int,
        keepalive_s: float = 0.0,
    ) -> None:
        self.flights: dict[bytes, Flight] = {}
        self._pipeline = pipeline
        self._store = store
        self._telemetry = telemetry
        self._disconnects = disconnects
        self._entry_bytes_max = entry_bytes_max
        self._keepalive_s = keepalive_s

    @property
    def nursery(self) -> trio.Nursery | None:
        return self._pipeline.nursery

    @nursery.setter
    def nursery(self, nursery: trio.Nursery | None) -> None:
        self._pipeline.nursery = nursery

    async def hit(
        self,
        exchange: Exchange,
        parsed: ParsedRequest,
        entry: Entry,
        age_ms: int,
        *,
        cosine: float | None = None,
        copy: ResponseCopy | None = None,
    ) -> None:
        """Serve an answer that was kept. `cosine`: to another question, which is as near as that."""
        exchange.cache = "hit"
        telemetry = self._telemetry
        if telemetry.live.is_watched:
            telemetry.live.step(exchange.request_id, "hit")
        exchange.provider, exchange.upstream_model, exchange.usage = entry.provider, entry.model, entry.usage
        telemetry.saved(entry.usage, entry.cost_nano_usd)
        target_headers = [*self._store.headers_of(entry), (b"age", b"%d" % (age_ms // 1000)), NO_COST]
        if cosine is not None:
            target_headers.append((b"x-quartet-similarity", b"%.4f" % cosine))
        exchange.status = 200
        if parsed.stream:
            data = entry.as_stream(include_usage=parsed.include_usage)
            await send_stream(exchange.send, data if copy is None else await copy.of_events(data), target_headers)
        else:
            body = entry.as_body()
            await send_whole(exchange.send, body if copy is None else await copy.of_body(body), target_headers)

    async def solo(self, exchange: Exchange, call: Call, parsed: ParsedRequest) -> None:
        """Run a call that cannot be shared with other requests."""
        sink = ClientSink(exchange, parsed)
        exchange.call, exchange.keepalive_s = call, self._keepalive_s

        async def carry_out() -> None:
            try:
                await self._pipeline.execute(call, storing(call, sink))
                exchange.status = 200
            except StreamInterrupted as broken:
                await abort_stream(exchange, broken.failure.error)

        try:
            await self._disconnects.during(exchange, carry_out)
        finally:
            exchange.attempts, exchange.served_by = call.attempts, call
            if sink.meta is not None:
                exchange.answered_by(sink.meta)
            exchange.usage = call.usage

    async def shared(
        self, exchange: Exchange, key: bytes, call: Call, parsed: ParsedRequest, *, single_flight: bool
    ) -> None:
        """Join the flight that is under way for equal requests, or begin one."""
        flight = self.flights.get(key) if single_flight else None
        copy = None
        if flight is None or not flight.can_be_joined or not flight.can_be(stream=parsed.stream):
            exchange.cache = "miss"
            flight = Flight(key, call, self._entry_bytes_max, on_answer=self._store.keep, on_over=self._land)
            self.flights[key] = flight
            assert self.nursery is not None, "the plugin's task is running"
            self.nursery.start_soon(flight.run, self._pipeline)
        else:
            exchange.cache = "coalesced"
            flight.call.client_timeout_s = max(flight.call.client_timeout_s, call.client_timeout_s)
            copy = copy_for(call.state, call.body)
        await self.follow(exchange, flight.join(), parsed, copy)

    def _land(self, flight: Flight) -> None:
        if self.flights.get(flight.key) is flight:
            del self.flights[flight.key]

    async def follow(
        self, exchange: Exchange, reader: Subscriber, parsed: ParsedRequest, copy: ResponseCopy | None = None
    ) -> None:
        """Read a flight's response, regardless of which request started it."""
        flight = reader.flight
        exchange.call, exchange.keepalive_s = flight.call, self._keepalive_s

        async def read() -> None:
            await reader.wait_begun()
            if flight.call.stream and parsed.stream:
                await _follow_stream(exchange, reader, parsed, copy)
            else:
                await reader.wait_over()
                await _send_finished(exchange, reader, parsed, copy)

        try:
            await self._disconnects.during(exchange, read)
        finally:
            reader.leave()
            exchange.attempts, exchange.served_by = flight.call.attempts, flight.call
            if flight.meta is not None:
                exchange.answered_by(flight.meta)
            if flight.entry is not None:
                exchange.usage = flight.entry.usage
                if exchange.cache == "coalesced" and exchange.status == 200:
                    self._telemetry.saved(flight.entry.usage, flight.entry.cost_nano_usd)


class ClientSink:
    """Hands an answer straight to one client; its slowness is felt by the upstream."""

    def __init__(self, exchange: Exchange, parsed: ParsedRequest) -> None:
        self.meta: Meta | None = None
        self.outcome: Outcome | None = None
        self._exchange = exchange
        self._parsed = parsed
        self._has_begun = False
        self.frames_now = exchange.frames_now

    async def begin(self, meta: Meta) -> None:
        self.meta = meta

    async def whole(self, whole: Whole) -> None:
        assert self.meta is not None
        exchange = self._exchange
        headers = headers_of(self.meta, exchange.cache, exchange.bypass_reason)
        if exchange.allowance is not None and whole.usage is not None:
            exchange.allowance.unbilled_tokens = whole.usage.total_tokens
        if self._has_promised_events():
            # The provider has ignored `stream`. Its answer becomes the only event.
            await exchange.begin(headers)
            lines = b"".join(b"data: %s\n" % line for line in whole.body.splitlines())
            await exchange.send_part(lines + b"\n", is_last=True)
        else:
            await send_whole(exchange.send, whole.body, headers, kind=(b"content-type", whole.content_type))

    async def frames(self, frames: list[bytes]) -> None:
        assert self.meta is not None
        exchange = self._exchange
        if not self._has_begun:
            self._has_begun = True
            if not is_event_stream(self.meta.content_type) and self._has_promised_events():
                message = f"{self.meta.target.provider.name} sent no events. Ask again without a stream."
                raise ApiError(502, "upstream_malformed", message)
            await exchange.begin(headers_of(self.meta, exchange.cache, exchange.bypass_reason), self.meta.content_type)
        data = joined(frames, null_usage=exchange.has_null_usage)
        await exchange.send_part(data)

    async def end(self, reader: Reader | None, outcome: Outcome) -> None:
        self.outcome = outcome
        if reader is not None:
            tail = (reader.usage_frame if self._parsed.include_usage else b"") + reader.trailer
            await self._exchange.send_part(tail, is_last=True)

    def _has_promised_events(self) -> bool:
        """Whether a keep-alive comment has begun a stream. No further comment is sent after this call."""
        self._exchange.keepalive_s = 0.0
        return self._exchange.has_early_head or self._exchange.comment is not None


async def _follow_stream(
    exchange: Exchange, reader: Subscriber, parsed: ParsedRequest, copy: ResponseCopy | None
) -> None:
    flight = reader.flight
    frames = await reader.next_frames()
    if not frames and flight.failure is not None:
        raise flight.failure
    assert flight.meta is not None
    await exchange.begin(headers_of(flight.meta, exchange.cache, exchange.bypass_reason))
    while frames:
        data = joined(frames, null_usage=exchange.has_null_usage)
        await exchange.send_part(data if copy is None else await copy.of_events(data))
        reader.sent(len(data))
        frames = await reader.next_frames(exchange.frames_now if copy is None else None)
    if flight.entry is not None and not reader.is_cut:
        tail = (flight.entry.usage_frame if parsed.include_usage else b"") + flight.entry.trailer
        exchange.status = 200
        await exchange.send_part(tail, is_last=True)
        return
    if reader.is_cut:
        message = (
            "This client read a shared stream too slowly, and others were waiting. "
            "Try again. With Cache-Control: no-store, a request shares no stream."
        )
        error = ApiError(503, "slow_reader", message)
    elif isinstance(flight.failure, ApiError):
        error = flight.failure
    else:
        error = ApiError(502, "upstream_disconnected", "the answer broke off")
    await abort_stream(exchange, error)
    if flight.failure is not None and not isinstance(flight.failure, ApiError):
        raise flight.failure


async def _send_finished(
    exchange: Exchange, reader: Subscriber, parsed: ParsedRequest, copy: ResponseCopy | None
) -> None:
    flight = reader.flight
    if flight.failure is not None:
        raise flight.failure
    entry = flight.entry
    if entry is None or not flight.is_whole or not entry.can_be(stream=parsed.stream):
        raise ApiError(503, "not_shareable", "the answer is too long to be shared; ask again", retry_after_s=1)
    assert flight.meta is not None
    headers = headers_of(flight.meta, exchange.cache, exchange.bypass_reason)
    exchange.status = 200
    if parsed.stream:
        # Only a streamed Responses call serves a stream, so no copy is needed here.
        await exchange.begin(headers)
        await exchange.send_part(entry.as_stream(include_usage=parsed.include_usage), is_last=True)
    else:
        body = entry.as_body()
        await send_whole(exchange.send, body if copy is None else await copy.of_body(body), headers)
