"""A client connection that pipelines and batches commands."""

import ssl
from collections.abc import Sequence
from dataclasses import replace

import trio

from quartet_raft.network.directory import Address, Directory
from quartet_raft.network.handshake import Greeting, call, new_nonce
from quartet_raft.network.transport import connect, receive_some
from quartet_raft.network.wire import PIECE, Frames, Told, decode_answers, encode_commands, encode_read, framed

READ_BYTES = 96 * 1024
"""From 128 KiB on, the C library may map new memory for each read."""


class Lane:
    """A connection to one node. If it breaks, it raises trio.BrokenResourceError, and the outcome of unanswered
    requests is unknown."""

    def __init__(self, stream: trio.abc.Stream) -> None:
        self._stream = stream
        self._frames = Frames()
        self._pieces: list[bytes] = []

    @classmethod
    async def open(
        cls,
        address: Address,
        node: int,
        secret: bytes = b"",
        tls: ssl.SSLContext | None = None,
        own: Directory | None = None,
    ) -> "Lane":
        """Connect to a node. A node that forwards commands gives its `own` directory, and reaches only its own group.

        Raises OSError; WireError when the node serves no clients yet, or has another secret or group.
        """
        greeting = Greeting(kind="client", to=node, nonce=new_nonce())
        if own is not None:
            greeting = replace(greeting, member=own.member, group=own.group, identity=own.identity)
        stream = await connect(str(address), tls)
        try:
            await call(stream, greeting, secret)
        except BaseException:
            await trio.aclose_forcefully(stream)
            raise
        return cls(stream)

    async def send(self, items: Sequence[tuple[int, bytes]]) -> None:
        """Send commands, each with a tag of one's own."""
        await self._stream.send_all(framed(encode_commands(tuple(items))))

    async def send_read(self, tag: int, key: bytes) -> None:
        """Ask for a linearizable read."""
        await self._stream.send_all(framed(encode_read(tag, key)))

    async def receive(self) -> list[Told]:
        """Wait for some answers. Raises trio.EndOfChannel when the node is gone."""
        while True:
            data = await receive_some(self._stream, READ_BYTES)
            if not data:
                raise trio.EndOfChannel("the node closed the connection")
            found = []
            for payload in self._frames.feed(data):
                for told in decode_answers(payload):
                    if told.outcome == PIECE:
                        self._pieces.append(told.value)
                    elif self._pieces:
                        found.append(told._replace(value=b"".join([*self._pieces, told.value])))
                        self._pieces = []
                    else:
                        found.append(told)
            if found:
                return found

    async def aclose(self) -> None:
        """Close the connection."""
        await trio.aclose_forcefully(self._stream)
