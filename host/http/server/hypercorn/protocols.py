"""Hypercorn's protocols, without HTTP/2 in clear text, and with an end for an answer that the app left unfinished."""

import contextlib
from typing import override

import h2.errors
import h2.exceptions
import h11
from hypercorn.events import Closed
from hypercorn.protocol.events import Event, StreamClosed
from hypercorn.protocol.h2 import H2Protocol
from hypercorn.protocol.h11 import H11Protocol
from hypercorn.protocol.http_stream import HTTPStream


class Http1(H11Protocol):
    @override
    async def _check_protocol(self, event: h11.Request) -> None:
        """Never switch to HTTP/2. After `Upgrade: h2c`, a proxy would pass all requests on without its checks."""

    @override
    async def stream_send(self, event: Event) -> None:
        """Close the connection when the app ends before its answer or its request does. Hypercorn would wait."""
        states = {self.connection.our_state, self.connection.their_state}
        is_reusable = states <= {h11.DONE, h11.IDLE}
        await super().stream_send(event)
        if isinstance(event, StreamClosed) and not is_reusable:
            await self.can_read.set()
            await self.send(Closed())


class Http2(H2Protocol):
    @override
    async def stream_send(self, event: Event) -> None:
        """Reset a stream whose app ends before its answer does, so that the client stops waiting for the rest."""
        if isinstance(event, StreamClosed) and self._is_unfinished(event.stream_id):
            with contextlib.suppress(h2.exceptions.ProtocolError):
                self.connection.reset_stream(event.stream_id, h2.errors.ErrorCodes.INTERNAL_ERROR)
            await self._close_stream_buffer(event.stream_id)
            await self._flush()
        await super().stream_send(event)

    def _is_unfinished(self, stream_id: int) -> bool:
        buffer = self.stream_buffers.get(stream_id)
        return isinstance(self.streams.get(stream_id), HTTPStream) and buffer is not None and not buffer.complete
