"""Keeps a silent stream alive with comments, so that no proxy between the gateway and the client closes it.

One task checks all streams. A stream that has not begun gets its head with the first comment. From then on its status
is 200, and a failure reaches the client as an error event. Answers that are not streamed get no such bytes, because an
SDK would take an error under status 200 for an answer.
"""

import math
from typing import Final

import structlog
import trio

from host.api import ClientDisconnected
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.api.sending import begin_stream, early_headers
from plugins.gateway.media_types import is_event_stream

CHECK_INTERVAL_S: Final = 0.25
ATTEMPT_SHARE: Final = 1 / 3
"""The head waits until an attempt has been open for this share of the interval. A quick refusal keeps its status."""
INTERVALS_MAX: Final = 5
"""After so many intervals the head goes out even while the call waits for its budget or for its next round. For a
client with a short timeout it goes out earlier."""
COMMENT: Final = b": keep-alive\n\n"

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class KeepAlive:
    """Sends the comments; `run` must run."""

    def __init__(self) -> None:
        self._exchanges: set[Exchange] = set()
        self._idle = trio.lowlevel.ParkingLot()

    def add(self, exchange: Exchange) -> None:
        """Look after a request until it is removed."""
        self._exchanges.add(exchange)
        self._idle.unpark_all()

    def remove(self, exchange: Exchange) -> None:
        """Stop looking after a request."""
        self._exchanges.discard(exchange)

    async def run(self) -> None:
        """Check the streams until cancelled."""
        async with trio.open_nursery() as nursery:
            while True:
                if not self._exchanges:
                    await self._idle.park()
                checked_s = trio.current_time()
                await trio.sleep(CHECK_INTERVAL_S)
                now_s = trio.current_time()
                for exchange in self._exchanges:
                    exchange.quiet_s += now_s - checked_s
                    if exchange.comment is None and _is_due(exchange, now_s):
                        exchange.comment = trio.CancelScope(), trio.Event()
                        nursery.start_soon(_send_comment, exchange, *exchange.comment)


def _is_due(exchange: Exchange, now_s: float) -> bool:
    interval_s, call = exchange.keepalive_s, exchange.call
    if not interval_s or exchange.quiet_s < interval_s or call is None:
        return False
    if exchange.has_begun:
        return is_event_stream(exchange.content_type)
    is_thinking = 0 < call.asked_s <= now_s - interval_s * ATTEMPT_SHARE
    is_stream = exchange.stream or call.expects_events
    patience_s = min(interval_s * INTERVALS_MAX, math.inf if call.asked_s else call.client_timeout_s / 2)
    return is_stream and (is_thinking or exchange.quiet_s >= patience_s)


async def _send_comment(exchange: Exchange, scope: trio.CancelScope, sent: trio.Event) -> None:
    try:
        with scope:
            call = exchange.call
            if call is None:
                return
            if not exchange.has_begun:
                exchange.has_begun = exchange.has_early_head = call.has_head = True
                await begin_stream(exchange.send, early_headers(call.route, exchange.cache, exchange.bypass_reason))
            await exchange.send({"type": "http.response.body", "body": exchange.fitted(COMMENT), "more_body": True})
    except ClientDisconnected, OSError:
        # The request's own task notices that too.
        pass
    except Exception:
        # One request's fault must end no other request's comments.
        log.exception("sending a keep-alive comment failed", request_id=exchange.request_id)
    finally:
        exchange.comment, exchange.quiet_s = None, 0.0
        sent.set()
