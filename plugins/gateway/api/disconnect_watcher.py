"""Cancels a request when its client disconnects.

A task that waits for a disconnect costs as much as parsing and routing a request. The native HTTP/1 engine needs none,
because it cancels the handler itself. Elsewhere the watcher starts one for requests that last longer than
`WATCH_AFTER_S`, and notices earlier disconnects at that point.
"""

from collections.abc import Awaitable, Callable
from typing import Final

import structlog
import trio

from host.api import ClientDisconnected
from plugins.gateway.api.exchange import Exchange, abort_stream, is_leaving
from plugins.gateway.api.keepalive import KeepAlive
from plugins.gateway.core.errors import ApiError
from plugins.gateway.upstream.calls import RELAYED

CANCEL_AT_DISCONNECT: Final = "quartet.cancel_at_disconnect"
"""In the scope: a function that has the engine cancel the handler as soon as the client leaves."""
WATCH_AFTER_S: Final = 0.01
FAREWELL_S: Final = 0.5
"""How long a stream that is cut by the stop of the gateway may take to say so."""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class DisconnectWatcher:
    """Watches the clients of one run of the plugin; `run` must run. `draining` is set when the gateway stops."""

    def __init__(self, draining: trio.Event) -> None:
        self._draining = draining
        self._new: list[_WatchedRequest] = []
        self._has_new = trio.Event()
        self._keepalive = KeepAlive()

    async def run(self) -> None:
        """Watch long-running requests for disconnects until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._keepalive.run)
            while True:
                await self._has_new.wait()
                while self._new:
                    stays, self._new = self._new, []
                    await trio.sleep(WATCH_AFTER_S)
                    for stay in stays:
                        if not stay.is_over:
                            nursery.start_soon(stay.watch)
                self._has_new = trio.Event()

    async def during(self, exchange: Exchange, run: Callable[[], Awaitable[None]]) -> None:
        """Run until it ends or the client leaves, whichever is first. Raises what `run` raises.

        Cancelled because the gateway stops, a stream that has begun still gets its error event.

        Raises:
            ClientDisconnected: the client left.
        """
        if exchange.stream or exchange.endpoint in RELAYED:
            self._keepalive.add(exchange)
        try:
            if (cancel_at_disconnect := exchange.scope.get(CANCEL_AT_DISCONNECT)) is None:
                await self._watch(exchange, run)
            else:
                cancel_at_disconnect()
                await run()
        except ClientDisconnected:
            raise
        except BaseException as error:
            if is_leaving(error) and self._draining.is_set() and exchange.has_begun:
                farewell = ApiError(503, "shutting_down", "the gateway is stopping", retry_after_s=1.0)
                with trio.move_on_after(FAREWELL_S, shield=True):
                    await abort_stream(exchange, farewell)
            raise
        finally:
            self._keepalive.remove(exchange)
            exchange.call = None
            if exchange.comment is not None:
                await _finish_comment(*exchange.comment)

    async def _watch(self, exchange: Exchange, run: Callable[[], Awaitable[None]]) -> None:
        stay = _WatchedRequest(exchange)
        self._new.append(stay)
        self._has_new.set()
        try:
            with stay.scope:
                await run()
        finally:
            stay.end()
        if stay.is_left and not exchange.status:
            raise ClientDisconnected("the client left before its answer was complete")


async def _finish_comment(scope: trio.CancelScope, sent: trio.Event) -> None:
    """Wait for the comment that is being sent, so that it does not outlive its request."""
    scope.relative_deadline = FAREWELL_S
    with trio.CancelScope(shield=True):
        await sent.wait()


class _WatchedRequest:
    """One client while it waits for its answer."""

    __slots__ = ("_exchange", "_watch", "is_left", "is_over", "scope")

    def __init__(self, exchange: Exchange) -> None:
        self.scope = trio.CancelScope()
        self.is_left = self.is_over = False
        self._exchange = exchange
        self._watch: trio.CancelScope | None = None

    async def watch(self) -> None:
        """Wait for its leaving, and cancel what runs for it."""
        with trio.CancelScope() as self._watch:
            if self.is_over:
                return
            try:
                while (await self._exchange.receive())["type"] != "http.disconnect":
                    pass
            except Exception:
                # One request's fault: it must end no other's watch.
                log.exception("watching for a disconnect failed", request_id=self._exchange.request_id)
            if not self.is_over:
                self.is_left = True
                self.scope.cancel("the client has left")

    def end(self) -> None:
        """Stop watching: the request has been answered or never will be."""
        self.is_over = True
        if self._watch is not None:
            self._watch.cancel("answered")
