"""A client that speaks HTTP/2 by h2, and may do so badly."""

import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import h2.config
import h2.connection
import h2.events
import trio

from tests.host.http.serving import CERTIFICATE, Server


class H2Peer:
    """One connection. `body` is what all streams have brought, `statuses` the answers in their order."""

    def __init__(self, stream: Any) -> None:
        self.stream = stream
        self.connection = h2.connection.H2Connection(h2.config.H2Configuration(header_encoding="utf-8"))
        self.connection.initiate_connection()
        self.body = b""
        self.headers: dict[str, str] = {}
        self.events: list[Any] = []

    async def ask(self, path: str, *more: tuple[str, str], method: str = "GET", is_end: bool = True) -> int:
        """Begin a request; the number of its stream."""
        number = self.connection.get_next_available_stream_id()
        headers = [(":method", method), (":scheme", "https"), (":authority", "localhost"), (":path", path), *more]
        # Pseudo-headers come first.
        headers.sort(key=lambda header: not header[0].startswith(":"))
        self.connection.send_headers(number, headers, end_stream=is_end)
        await self.flush()
        return number

    async def get(self, path: str) -> None:
        """Ask with a GET."""
        await self.ask(path)

    async def send(self, number: int, data: bytes, *, is_end: bool = False) -> None:
        """Send data on a stream."""
        self.connection.send_data(number, data, end_stream=is_end)
        await self.flush()

    async def flush(self) -> None:
        """Send the frames that h2 has made."""
        await self.stream.send_all(self.connection.data_to_send())

    async def until(self, kind: type[Any], *, stream: int | None = None, acknowledge: bool = True) -> Any:
        """Read until an event of that kind came, of that stream if one is given."""
        with trio.fail_after(60):
            while True:
                while self.events:
                    event = self.events.pop(0)
                    if isinstance(event, h2.events.ResponseReceived):
                        self.headers = dict(event.headers)  # type: ignore[arg-type]
                    if isinstance(event, h2.events.DataReceived):
                        self.body += event.data
                        if acknowledge:
                            self.connection.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
                    if isinstance(event, kind) and stream in (None, getattr(event, "stream_id", None)):
                        return event
                await self.flush()
                data = bytes(await self.stream.receive_some())
                assert data, "the server closed"
                self.events.extend(self.connection.receive_data(data))

    async def to_end(self) -> None:
        """Read until the server closes."""
        with trio.fail_after(60):
            while await self.stream.receive_some():
                pass


@asynccontextmanager
async def h2_connected(server: Server) -> AsyncIterator[H2Peer]:
    """A client over TLS that has agreed on HTTP/2."""
    context = ssl.create_default_context(cafile=CERTIFICATE.certfile)
    context.set_alpn_protocols(["h2"])
    stream = trio.SSLStream(
        await trio.open_tcp_stream("127.0.0.1", server.port),
        context,
        server_hostname="localhost",
        https_compatible=True,
    )
    await stream.do_handshake()
    assert stream.selected_alpn_protocol() == "h2"
    try:
        yield H2Peer(stream)
    finally:
        await trio.aclose_forcefully(stream)


async def status_of(peer: H2Peer, path: str, *headers: tuple[str, str], method: str = "GET") -> str:
    """Ask, and read the answer to its end; its status."""
    number = await peer.ask(path, *headers, method=method)
    await peer.until(h2.events.StreamEnded, stream=number)
    return peer.headers[":status"]
