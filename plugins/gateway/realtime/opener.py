"""Opens a Realtime session at the first target that accepts it."""

import time
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from functools import cache
from http import HTTPStatus
from typing import Final
from urllib.parse import urlencode, urlsplit

import trio
from trio_websocket import ConnectionRejected, HandshakeError, WebSocketConnection, wrap_client_stream
from wsproto.utilities import LocalProtocolError

from host.api import first_error, https_context
from plugins.gateway.core.dialects.openai import error_of
from plugins.gateway.core.errors import ApiError, Failure, failure_of_clock, failure_of_connection
from plugins.gateway.core.list_headers import merged
from plugins.gateway.core.traces import ANSWERED, Trace, provider_request_id_in
from plugins.gateway.providers.targets import Route, Target

MESSAGE_BYTES_MAX: Final = 16 * 2**20
"""A piece of sound has 15 MiB at most, by the reference of `input_audio_buffer.append`."""
MESSAGES_WAITING_MAX: Final = 16
"""Messages of a provider that its client has not taken; then the provider waits."""
CLOSE_S: Final = 2.0
FORWARDED: Final = (b"openai-beta", b"openai-safety-identifier")
_NOT_SENT: Final = frozenset({b"content-type", b"accept-encoding"})

Connect = Callable[[str, str, int], Awaitable[trio.SocketStream]]


async def connect_directly(scheme: str, host: str, port: int) -> trio.SocketStream:
    """A connection without a proxy."""
    return await trio.open_tcp_stream(host, port)


class SessionOpener:
    """Opens sessions. `connect` may go through a proxy; `connect_s` is for connection and handshake together."""

    def __init__(
        self, connect: Connect, connect_s: Callable[[], float], on_failure: Callable[[Target, Failure], None]
    ) -> None:
        self._connect = connect
        self._connect_s = connect_s
        self._on_failure = on_failure
        self._tls = cache(https_context)

    async def open(
        self,
        nursery: trio.Nursery,
        route: Route,
        query: Mapping[str, str],
        headers: Mapping[bytes, bytes],
        protocols: Sequence[str],
        traces: list[Trace],
    ) -> tuple[WebSocketConnection, Target]:
        """A session at the first target of a route that grants one. Its tasks run in the nursery.

        `traces` gets an entry for each attempt.

        Raises:
            ApiError: nobody does; it is the last one's answer.
        """
        targets = [member.target for member in route.members if member.target.wire_format == "openai"]
        if not targets:
            message = f"{route.name} has no Realtime API: only providers that speak OpenAI's API may have one"
            raise ApiError(400, "unsupported_endpoint", message, param="model")
        forwarded = [(name, headers[name]) for name in FORWARDED if name in headers]
        for target in targets:
            if (lacking := await target.provider.renew_credentials()) is not None:
                self._on_failure(target, failure := lacking)
                continue
            failure = failure_of_clock(target.provider.name, "connect")
            trace = Trace(target.name, time.perf_counter_ns())
            traces.append(trace)
            try:
                with trio.move_on_after(self._connect_s()):
                    session = await nursery.start(self._hold, target, query, forwarded, protocols)
                    _note_handshake(trace, target, HTTPStatus.SWITCHING_PROTOCOLS.value, session.handshake_headers)
                    trace.outcome = ANSWERED
                    return session, target
            except* (OSError, trio.BrokenResourceError, HandshakeError) as errors:
                failure = _failure_of(target, errors)
                if isinstance(rejected := first_error(errors), ConnectionRejected):
                    _note_handshake(trace, target, rejected.status_code, rejected.headers)
            finally:
                trace.ended_ns = time.perf_counter_ns()
            trace.outcome = failure.cause
            self._on_failure(target, failure)
            if failure.verdict == "final":
                break
        raise failure.error

    async def _hold(
        self,
        target: Target,
        query: Mapping[str, str],
        forwarded: list[tuple[bytes, bytes]],
        protocols: Sequence[str],
        *,
        task_status: trio.TaskStatus[WebSocketConnection],
    ) -> None:
        """Open a session and keep its tasks until it is closed or cancelled."""
        provider = target.provider
        base = urlsplit(provider.address())
        host, is_tls = base.hostname or "", base.scheme == "https"
        port = base.port or (443 if is_tls else 80)
        path = provider.entrance.realtime_path
        resource = f"{base.path}{path}?{urlencode({'model': target.model, **query})}"
        socket = await self._connect(base.scheme, host, port)
        stream = trio.SSLStream(socket, self._tls(), server_hostname=host) if is_tls else socket
        own = [(name, value) for name, value in provider.auth_headers() if name not in _NOT_SENT]
        session = None
        try:
            if isinstance(stream, trio.SSLStream):
                # trio-websocket would hide a failure, and wait until the clock runs out.
                await stream.do_handshake()
            async with trio.open_nursery() as tasks:
                session = await wrap_client_stream(
                    tasks,
                    stream,
                    base.netloc.rpartition("@")[2],
                    resource,
                    subprotocols=protocols,
                    extra_headers=list(merged(own + forwarded).items()),
                    message_queue_size=MESSAGES_WAITING_MAX,
                    max_message_size=MESSAGE_BYTES_MAX,
                )
                task_status.started(session)
        except* LocalProtocolError:
            # trio-websocket tries to answer a ping that arrives after our close frame, which wsproto refuses.
            if session is None or not session.closed:
                raise
        finally:
            socket.socket.close()


def _note_handshake(trace: Trace, target: Target, status: int, headers: Iterable[tuple[bytes, bytes]]) -> None:
    trace.status = status
    trace.provider_request_id = provider_request_id_in(headers, target.provider.described.request_id_header)


def _failure_of(target: Target, errors: BaseExceptionGroup[Exception]) -> Failure:
    provider = target.provider
    rejected = first_error(errors)
    if not isinstance(rejected, ConnectionRejected):
        return failure_of_connection(provider.name, refused=True)
    return provider.failure(rejected.status_code, *error_of(rejected.body or b""))
