"""One attempt at one target.

An attempt lasts until the first token of a stream, or the last byte of any other answer. Until then a failure raises
`AttemptFailed`, and another target can take over.
"""

import math
import time
from codecs import BOM_UTF8
from collections.abc import Awaitable, Callable
from dataclasses import replace
from functools import lru_cache, partial
from secrets import token_hex
from typing import Any, Final

import httpx
import trio

from host.api import Clocks, Reply, Timer, TrioTransport, clock_of
from plugins.gateway.config.settings import ClockSettings
from plugins.gateway.core.cache_markers import add_cache_markers
from plugins.gateway.core.deployments import request_for
from plugins.gateway.core.dialects.forwarded_messages import ForwardedMessagesCodec
from plugins.gateway.core.dialects.relayed import RelayedEvents, stream_of
from plugins.gateway.core.errors import ApiError, Failure, failure_of_clock
from plugins.gateway.core.fitting import fit
from plugins.gateway.core.issued.members import CHAT_PATH, sign_calls
from plugins.gateway.core.overrides import overridden_request
from plugins.gateway.core.reading import Codec, Malformed, Outgoing, Seed, UpstreamError, read_whole
from plugins.gateway.core.sse import EventTooLarge
from plugins.gateway.core.traces import provider_request_id_in
from plugins.gateway.core.translation.codec import READERS, TranslatingCodec
from plugins.gateway.core.usage import CHARACTERS
from plugins.gateway.large_work import LARGE_BYTES, computed
from plugins.gateway.providers.lessons import Lessons
from plugins.gateway.providers.targets import Target, Targets
from plugins.gateway.upstream.billing import charge_for, cost_so_far, note_unused
from plugins.gateway.upstream.calls import RELAYED as RELAYED
from plugins.gateway.upstream.calls import Attempt, AttemptFailed, Call, Meta, Outcome, Sink
from plugins.gateway.upstream.client_headers import with_client_headers
from plugins.gateway.upstream.continuation import Continuation
from plugins.gateway.upstream.cost_bounds import output_max
from plugins.gateway.upstream.embedding_batches import batches_for, embed_in_batches
from plugins.gateway.upstream.issuing import issuing_of
from plugins.gateway.upstream.learning import Learning
from plugins.gateway.upstream.overriding import overridden_body, overridden_names, overrides_of
from plugins.gateway.upstream.provider_models import ProviderModels
from plugins.gateway.upstream.refusals import read_failure
from plugins.gateway.upstream.response import UpstreamResponse, failure_of, read_body
from plugins.gateway.upstream.response_ways import ask_for_response, first_way
from plugins.gateway.upstream.silence import attempt_timeout_s, silences_of
from plugins.gateway.upstream.vertex import ask_vertex, for_vertex
from plugins.gateway.upstream.withholding import Withheld, ask_with_own_state, home_account, withheld_from

ANSWER_BYTES_MAX: Final = 64 * 2**20
"""One answer, or one event of a stream: images come as base64 in one piece."""
_Send = Callable[[Withheld | None], Awaitable[UpstreamResponse]]


class Upstreams:
    """Makes attempts over one transport.

    Once connected, a whole answer may take until the call's deadline, and `upstream.silence` limits a stream's
    silences. `upstream.overdue` decides when another target is asked meanwhile.
    """

    def __init__(self, transport: TrioTransport, clocks: ClockSettings, targets: Targets, lessons: Lessons) -> None:
        self.lists = ProviderModels(transport, targets)
        self._transport = transport
        self._clocks = clocks
        self._lessons = lessons

    async def attempt(self, call: Call, target: Target, attempt: Attempt | None = None) -> UpstreamResponse:
        """Ask the target. Raises `AttemptFailed` when there is no answer, or none that can be used.

        A cancellation closes the connection at once.
        """
        attempt = attempt or Attempt(target, trio.current_time(), trio.current_time())
        if attempt.began_s >= target.list_due_s and call.endpoint in READERS:
            await self.lists.read_for(target)
        if call.endpoint == "embeddings" and (batches := batches_for(call, target)):
            return await embed_in_batches(call, batches, attempt, self.attempt)
        body = await computed(call.is_large, overridden_body, call, target) if call.route.overrides else call.body
        if body is not call.body:
            attempt.overridden = overridden_names(call, target, body)
            # A relayed call is not copied, because `_ask` sets its `expects_events`.
            call = call if call.endpoint in RELAYED else replace(call, body=body, raw=b"")
        if call.state is not None:
            account = target.provider.accounts[attempt.account].name
            return await ask_for_response(call, target, partial(self._ask, attempt), account)
        codec = target.codec(call.endpoint, body)
        assert codec is not None, "targets that do not speak for the endpoint are not planned"
        try:
            return await self._ask(attempt, call, target, codec, body)
        except AttemptFailed as failed:
            # A proxy in front of such a provider may pass on only OpenAI's paths.
            if failed.status not in (404, 405) or not isinstance(codec, ForwardedMessagesCodec):
                raise
        return await self._ask(attempt, call, target, TranslatingCodec("messages", "chat"), body)

    def _ask(
        self, attempt: Attempt, call: Call, target: Target, codec: Codec, body: dict[str, Any]
    ) -> Awaitable[UpstreamResponse]:
        ask: _Send = partial(self._send, attempt, call, target, codec, body)
        if target.provider.vertex is not None:
            ask = partial(_ask_vertex, ask, call, target)
        if call.origins is None:
            return ask(None)

        def write(withheld: Withheld) -> Outgoing:
            return _outgoing(call, target, attempt.codec or codec, body, withheld)

        return ask_with_own_state(call, target, attempt.account, ask, write)

    def _send(
        self,
        attempt: Attempt,
        call: Call,
        target: Target,
        codec: Codec,
        body: dict[str, Any],
        withheld: Withheld | None,
    ) -> Awaitable[UpstreamResponse]:
        write = partial(_outgoing_or_failure, call, target, body, withheld)
        send = partial(self._exchange, attempt, call, target, body)
        return Learning(self._lessons, call, target, write, send).ask(codec)

    def _post(self, attempt: Attempt, target: Target, outgoing: Outgoing, timer: Timer) -> Awaitable[Reply]:
        try:
            template = target.template(outgoing.path, attempt.account)
        except ApiError as error:
            raise _unwritable(error) from None
        post = self._transport.call
        if target.provider.signer is None and target.provider.lease is None:
            return post(template, outgoing.content, timer, outgoing.headers)
        return _post_signed(partial(post, template, outgoing.content, timer), target, outgoing)

    async def _post_again(self, attempt: Attempt, target: Target, timer: Timer, outgoing: Outgoing) -> Reply:
        """Ask for the next part of an answer. Raises `AttemptFailed`."""
        attempt.heard_s = trio.current_time()
        if (failure := await target.provider.renew_credentials()) is not None:
            raise AttemptFailed(failure)
        reply = await self._post(attempt, target, outgoing, timer)
        if 200 <= reply.status < 300:
            return reply
        try:
            raise AttemptFailed(await read_failure(target.provider, reply), reply.status)
        finally:
            reply.close()

    async def _exchange(
        self, attempt: Attempt, call: Call, target: Target, body: dict[str, Any], codec: Codec, outgoing: Outgoing
    ) -> UpstreamResponse:
        is_stream = call.stream and codec.streams
        attempt.codec = codec
        lease = target.provider.lease
        if lease is not None and (failure := await lease.renew()) is not None:
            raise AttemptFailed(failure)
        if outgoing.left_out or call.shortened:
            call.shortened[target.name] = outgoing.left_out, len(outgoing.content)
        encoding = call.body.get("encoding_format") or "float"
        # Responses can be asked for again by their id, which nobody must guess.
        unique = token_hex(24) if call.state is not None else call.request_id
        # Stored turns may have loaded tools.
        asked = call.body if call.state is None else call.body | {"input": body.get("input")}
        seed = Seed(f"chatcmpl-{unique}", int(time.time()), target.published[1], encoding, asked, outgoing.aliases)
        seed.prompt_tokens = call.prompt_tokens
        reader = codec.reader(seed) if is_stream else None
        timeout_s = attempt_timeout_s(call, target, self._clocks)
        before_s = silences_of(call, target, self._clocks)[0] if is_stream or call.expects_events else timeout_s
        timer = Timer(_clocks_of(self._clocks.connect, before_s), call.deadline_s)
        opened: UpstreamResponse | None = None
        began_ns = time.perf_counter_ns()
        try:
            reply = await self._post(attempt, target, outgoing, timer)
            if (trace := attempt.trace) is not None:
                trace.status = reply.status
                id_header = target.provider.described.request_id_header
                trace.provider_request_id = provider_request_id_in(reply.headers, id_header)
            opened = UpstreamResponse(target, reply, began_ns, reader, outgoing.left_out)
            if attempt.overridden:
                opened.left_out = tuple(dict.fromkeys((*attempt.overridden, *outgoing.left_out)))
            if not 200 <= reply.status < 300:
                raise AttemptFailed(await read_failure(target.provider, reply), reply.status)
            opened.issuing = issuing_of(call, attempt, seed, outgoing.path)
            if target.wire_format == "gemini" and codec.streams:
                post = partial(self._post_again, attempt, target, timer)
                opened.continuation = Continuation(outgoing, post, output_max(call, target, body))
            if call.endpoint in RELAYED and (relayed := stream_of(reply.header(b"content-type") or b"")) is not None:
                opened.reader, opened.content_type = relayed, relayed.content_type
                call.expects_events = isinstance(relayed, RelayedEvents)
            if opened.reader is not None:
                before_s, after_s = silences_of(call, target, self._clocks)
                timer.clocks = _clocks_of(self._clocks.connect, before_s)
                await opened.open_stream(ANSWER_BYTES_MAX, math.inf, call.deadline_s, attempt)
                timer.clocks = _clocks_of(self._clocks.connect, after_s)
                return opened
            content = (await read_body(reply, ANSWER_BYTES_MAX)).removeprefix(BOM_UTF8)
            if opened.continuation is not None:
                content = await opened.read_last_part(content, seed.earlier_parts, ANSWER_BYTES_MAX)
            whole = await computed(len(content) > LARGE_BYTES, read_whole, codec, content, seed)
            if call.endpoint in RELAYED:
                whole = replace(whole, content_type=reply.header(b"content-type") or b"application/octet-stream")
            elif not whole.is_final:
                whole = replace(whole, body=target.provider.without_secrets(whole.body.decode()).encode())
            opened.whole = whole
            return opened
        except BaseException as error:
            note_unused(call, target, opened, began_ns, error)
            if opened is not None:
                await opened.aclose()
            if not isinstance(error, Malformed | UpstreamError | EventTooLarge | httpx.HTTPError):
                raise
            if clock_of(error) == "total":
                silent = failure_of_clock(target.provider.name, "first_token" if is_stream else "total")
                raise AttemptFailed(replace(silent, verdict="final", counts=True)) from None
            if clock_of(error) in ("first_byte", "between_chunks"):
                silent = failure_of_clock(target.provider.name, "first_token")
                # An SDK retries after its own timeout. The default limit is too long to wait for twice.
                is_retried = before_s in (call.client_timeout_s, timeout_s)
                raise AttemptFailed(silent if is_retried else replace(silent, verdict="fallback")) from None
            raise AttemptFailed(failure_of(target.provider, error)) from None


async def _post_signed(post: Callable[..., Awaitable[Reply]], target: Target, outgoing: Outgoing) -> Reply:
    signature = await computed(len(outgoing.content) > LARGE_BYTES, target.signature, outgoing.path, outgoing.content)
    return await post((*outgoing.headers, *signature))


async def _ask_vertex(send: _Send, call: Call, target: Target, withheld: Withheld | None) -> UpstreamResponse:
    return await ask_vertex(partial(send, withheld), call, target)


def rehearse(call: Call, target: Target) -> None:
    """Write the request as an attempt would, and send nothing. Raises `ApiError` if the target cannot take it."""
    if batches := batches_for(call, target):
        call = batches[0]
    if (body := overridden_body(call, target)) is not call.body:
        call = replace(call, body=body, raw=b"")
    codec, body = (target.codec(call.endpoint, call.body), call.body) if call.state is None else first_way(call, target)
    assert codec is not None, "the target serves the endpoint"
    _outgoing(call, target, codec, body, withheld_from(call, target, home_account(call, target) or 0))


async def relay(opened: UpstreamResponse, meta: Meta, call: Call, sink: Sink) -> Outcome:
    """Hand an answer on to its end. Raises `StreamInterrupted`, without `sink.end`, when it does not end well."""
    reader, whole = opened.reader, opened.whole
    if whole is not None or opened.target.price.unit == CHARACTERS:
        usage, cost = charge_for(opened, call)
        if opened.target.price.is_known or usage.cost_nano_usd is not None:
            meta.cost_nano_usd = cost_so_far(call) + cost
    issuing = opened.issuing
    if issuing is not None and whole is not None:
        issuing.read([whole.body])
        if issuing.end():
            await issuing.issuers.share()
    await sink.begin(meta)
    if whole is not None:
        await sink.whole(whole)
        outcome = Outcome(meta, usage, cost, whole.is_final)
        await sink.end(None, outcome)
        return outcome
    assert reader is not None
    frames, frames_now = opened.frames, getattr(sink, "frames_now", None)
    while True:
        if issuing is not None and reader.is_done and issuing.end():
            await issuing.issuers.share()
        if not frames:
            break
        await sink.frames(frames)
        frames = await opened.more(frames_now)
    outcome = Outcome(meta, *charge_for(opened, call), reader.is_final)
    await sink.end(reader, outcome)
    await opened.drain()
    return outcome


@lru_cache(maxsize=64)
def _clocks_of(connect_s: float, silence_s: float | None) -> Clocks:
    return Clocks(connect_s=connect_s, write_s=silence_s, first_byte_s=silence_s, between_chunks_s=silence_s)


def _written(call: Call, target: Target, is_stream: bool, codec: Codec, body: dict[str, Any]) -> Outgoing:
    raw = call.raw if body is call.body else b""
    return request_for(codec, body, raw, target.model, target.published[1], stream=is_stream)


def _outgoing_or_failure(
    call: Call, target: Target, body: dict[str, Any], withheld: Withheld | None, codec: Codec
) -> Outgoing:
    try:
        return _outgoing(call, target, codec, body, withheld)
    except ApiError as error:
        raise _unwritable(error) from None


def _unwritable(error: ApiError) -> AttemptFailed:
    """A target with another API may accept what cannot be written for this one."""
    cause = "client_error" if error.code is None else "unsupported"
    return AttemptFailed(Failure(error, "fallback", False, cause))


def _outgoing(call: Call, target: Target, codec: Codec, body: dict[str, Any], withheld: Withheld | None) -> Outgoing:
    """The request as the target gets it. Raises `ApiError` when it cannot be written for this target."""
    if withheld is None:
        outgoing = _adapted(call, target, codec, body)
    else:
        outgoing = withheld.written(call, codec, body, partial(_adapted, call, target, codec))
    if target.needs_signed_calls and outgoing.path == CHAT_PATH:
        sign_calls(outgoing)
    return outgoing


def _adapted(call: Call, target: Target, codec: Codec, body: dict[str, Any]) -> Outgoing:
    is_stream = call.stream and codec.streams
    accepted = None if call.endpoint in RELAYED else target.accepted
    overrides = overrides_of(call, target) if call.route.overrides else None
    if overrides is not None:
        write = partial(_written, call, target, is_stream)
        outgoing = overridden_request(overrides, call.endpoint, codec, body, write, accepted)
    else:
        outgoing = _written(call, target, is_stream, codec, body)
        if accepted is not None:
            fit(outgoing, accepted)
    if target.provider.cache_markers and "claude" in target.traits and call.endpoint in READERS:
        add_cache_markers(outgoing, target.provider.cache_markers)
    if target.provider.vertex is not None:
        return for_vertex(outgoing, call, target, body)
    return with_client_headers(outgoing, call, target) if call.forwarded or target.provider.headers else outgoing
