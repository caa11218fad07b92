"""A socket of a connection, and the bytes that the kernel has not taken from us yet."""

import errno
import os
import socket
import struct
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial

import trio

from host.http.server.limits import KIB
from host.http.server.stalls import StallClock, unacknowledged_bytes
from host.http.watched_socket import WatchedSocket

# One call of sendfile: the loop waits for the disk meanwhile, when the file is not in the kernel's cache.
SENDFILE_BYTES_MAX = 256 * KIB
# Not every file system and kernel can (sendfile(2)).
_NO_SENDFILE_ERRNOS = frozenset({errno.EINVAL, errno.ENOSYS, errno.EOPNOTSUPP})


def ignore_loss() -> None:
    """The `on_lost` of a wire whose user has ended."""


class Wire(WatchedSocket):
    """Sends in order and whole: rather than half of a message, the connection is lost.

    What a cancelled `send` could not hand over stays first in line: the next `send` or `flush` sends it. When the peer
    is lost, `on_lost` is called, and sending does nothing more.
    """

    scheme = "http"

    def __init__(self, sock: socket.socket, on_lost: Callable[[], None], write_stall_s: float) -> None:
        super().__init__(sock)
        self.on_lost = on_lost
        self.is_lost = False
        self.unsent: deque[bytes | memoryview] = deque()
        self._turn: trio.Lock | None = None
        self._stall_clock = StallClock(self.number, write_stall_s)
        self._given_bytes = 0
        # Tasks that wait until the kernel takes more.
        self._blocked = 0
        self._is_stopped = False

    @property
    def protocol(self) -> str:
        """The ALPN name of the negotiated protocol (RFC 7301)."""
        return "http/1.1"

    async def shake_hands(self) -> bool:
        """Do the TLS handshake, if any, and return whether it succeeded. On failure the peer gets the reason."""
        return True

    async def receive(self) -> bytes:
        """Wait for bytes; b"" when the peer has ended, or was lost. A cancellation loses nothing. For one task."""
        if self.may_have_bytes:
            # Others have their turn before this peer has its next.
            await trio.lowlevel.checkpoint()
        while True:
            if not self.may_have_bytes:
                if self._is_stopped:
                    return b""
                try:  # noqa: SIM105  `suppress` would cost each request half a microsecond.
                    await self.wait_for_news()
                except trio.ClosedResourceError:
                    # `stop_receiving`, where no watch runs.
                    pass
            try:
                data = self.receive_now()
            except OSError:
                self.lose()
                return b""
            if data is not None:
                return data

    async def pass_on(self, take: Callable[[bytes], bool]) -> bool:
        """Let the watch give arriving bytes to `take`, under load on its tick, at most until `take` returns False.

        Returns False at once if the caller must `receive` instead. Raises what `take` raises.
        """
        if not self.is_watched or self.may_have_bytes or self._is_stopped:
            return False
        self.on_news = partial(self._pass_now, take)
        await self.wait_for_news()
        return True

    def _pass_now(self, take: Callable[[bytes], bool], now_s: float) -> bool:
        try:
            data = self.receive_now()
        except OSError:
            self.lose()
            return False
        if data == b"":
            # `receive` reports the end.
            self.may_have_bytes = True
        return (not data or take(data)) and not self.may_have_bytes

    def stop_receiving(self) -> None:
        """Make `receive` return EOF once it has no data left; a blocked call returns EOF immediately."""
        self._is_stopped = True
        if self.is_watched:
            self.wake()
        else:
            trio.lowlevel.notify_closing(self.number)

    async def send(self, data: bytes) -> None:
        """Return when the kernel has all of it. No checkpoint when it has it at once."""
        self.send_now(data)
        if self.unsent:
            await self.flush()

    def send_now(self, data: bytes) -> None:
        """Hand over what goes without waiting; the rest is put in line."""
        if data and not self.is_lost:
            if self.unsent:
                self.unsent.append(data)
            else:
                self._hand_over(data)

    async def flush(self) -> None:
        """Wait until the kernel has everything. Several tasks may; what each sent stays in order."""
        self._turn = self._turn or trio.Lock()
        async with self._turn:
            while self.unsent and not self.is_lost:
                await self._writable()
                if self.unsent:
                    self._hand_over(self.unsent.popleft())

    async def send_file(self, file: int, size: int) -> bool:
        """Send the file's first `size` bytes, in the kernel if possible; return False if it is shorter."""
        await self.flush()
        offset = 0
        while offset < size and not self.is_lost:
            await self._writable()
            sent = await self._send_file_part(file, offset, min(size - offset, SENDFILE_BYTES_MAX))
            if sent == 0:
                return False
            offset += sent or 0
        return True

    def lose(self) -> None:
        """The peer is gone: nothing more is sent. May be called again."""
        self.is_lost = True
        self.unsent.clear()
        self.on_lost()

    def abort(self) -> None:
        """Abort the connection: closing sends a reset, and the kernel discards undelivered data."""
        with suppress(OSError):
            self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.lose()

    def close(self) -> None:
        """Close the socket, and drop the callbacks, which refer to the wire's owner."""
        self.sock.close()
        self.on_lost, self.on_ended = ignore_loss, None

    @property
    def holds_bytes(self) -> bool:
        """Whether the peer has not taken everything yet."""
        return bool(self.unsent or unacknowledged_bytes(self.number))

    def has_stalled(self, now_s: float) -> bool:
        """The engine's clock: whether the peer has stopped reading."""
        return not self.is_lost and self._stall_clock.has_stalled(
            now_s, self._given_bytes, is_blocked=self._blocked > 0
        )

    def send_eof(self) -> None:
        """Say that nothing more comes."""
        with suppress(OSError):
            self.sock.shutdown(socket.SHUT_WR)

    def say_end(self) -> None:
        """Tell the peer that it has everything, where the protocol has a word for it. TCP's is the close."""

    async def _writable(self) -> None:
        self._blocked += 1
        try:
            await trio.lowlevel.wait_writable(self.number)
        finally:
            self._blocked -= 1

    async def _send_file_part(self, file: int, offset: int, size: int) -> int | None:
        """How many bytes of the file went; None when the kernel takes none for now."""
        try:
            sent = os.sendfile(self.number, file, offset, size)
        except BlockingIOError:
            return None
        except OSError as error:
            if error.errno not in _NO_SENDFILE_ERRNOS:
                self.lose()
                return None
            part = os.pread(file, size, offset)
            await self.send(part)
            return len(part)
        self._given_bytes += sent
        return sent

    def _hand_over(self, data: bytes | memoryview) -> bool:
        """Write as much as the kernel accepts and queue the rest at the front. Return whether all was written."""
        try:
            sent = self.sock.send(data)
        except BlockingIOError:
            sent = 0
        except OSError:
            self.lose()
            return True
        self._given_bytes += sent
        if sent == len(data):
            return True
        self.unsent.appendleft(memoryview(data)[sent:])
        return False
