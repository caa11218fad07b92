"""Messages between the processes of one host: plain Python values, each behind its length.

Only processes of this host can reach the sockets, which lie in a folder of its own user; so the values are written by
`marshal`, which is the fastest way to copy them, and must not be given a stranger's bytes.
"""

import marshal
import struct
from collections.abc import Iterable, Mapping
from typing import Any, Final

import trio

_LENGTH: Final = struct.Struct("!I")
# Readable by every Python that the host runs on: during an upgrade, two versions speak to each other.
_VERSION: Final = 2
_RECEIVE_BYTES: Final = 65_536


class ChannelClosed(Exception):
    """The other process has closed the channel, or has ended."""


class Frames:
    """One channel. Any number of tasks may send, and one may receive."""

    def __init__(self, stream: trio.SocketStream) -> None:
        self._stream = stream
        self._received = bytearray()
        self._unsent = bytearray()
        self._sending = trio.Lock()

    async def send(self, message: Any) -> None:
        """Send a message. If it is cancelled halfway, the rest goes before the next message.

        Raises:
            ChannelClosed: nobody is there to read it.
        """
        try:
            data = marshal.dumps(message, _VERSION)
        except ValueError:
            data = marshal.dumps(_plain(message), _VERSION)
        try:
            async with self._sending:
                self._unsent += _LENGTH.pack(len(data)) + data
                while self._unsent:
                    del self._unsent[: await self._stream.socket.send(self._unsent)]
        except (OSError, trio.ClosedResourceError) as error:
            raise ChannelClosed from error

    async def receive(self) -> Any:
        """The next message.

        Raises:
            ChannelClosed: there will be none.
        """
        head = await self._take(_LENGTH.size)
        return marshal.loads(await self._take(_LENGTH.unpack(head)[0]))

    async def _take(self, size: int) -> bytes:
        while len(self._received) < size:
            try:
                part = await self._stream.receive_some(_RECEIVE_BYTES)
            except (trio.BrokenResourceError, trio.ClosedResourceError) as error:
                raise ChannelClosed from error
            if not part:
                raise ChannelClosed
            self._received += part
        taken = bytes(self._received[:size])
        del self._received[:size]
        return taken


def _plain(value: Any) -> Any:
    """The value in built-in types. `marshal` refuses subclasses, such as `http.HTTPStatus`."""
    if isinstance(value, bool | bytes | bytearray | memoryview):
        return value
    if isinstance(value, int):
        return int(value)
    if isinstance(value, str):
        return value.encode().decode()
    if isinstance(value, Mapping):
        return {key: _plain(member) for key, member in value.items()}
    return tuple(map(_plain, value)) if isinstance(value, Iterable) else value
