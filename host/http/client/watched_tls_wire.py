"""The client's TLS. It also works while no watch runs.

OpenSSL works in memory, so a read takes one system call and no task, as without TLS. `trio.SSLStream` can only be read
by a task that waits for it, and each of its calls passes several locks and checkpoints.
"""

import ssl
from contextlib import suppress
from typing import Any, ClassVar

import trio

from host.http.client.plain_wire import READ_BYTES, PlainWire, RaggedEof
from host.http.watched_socket import SocketWatch

# Encrypting happens before sending, so a large body goes piece by piece.
_WRITE_BYTES = 256 * 1024


class WatchedTlsWire(PlainWire):
    """A TLS wire. Do not send or receive until `shake_hands` has returned."""

    is_tls: ClassVar[bool] = True

    def __init__(self, stream: trio.SocketStream, watch: SocketWatch, context: ssl.SSLContext, name: str) -> None:
        """Takes the socket over from `stream`, unless it raises because TLS cannot ask for `name`."""
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=name)
        super().__init__(stream, watch)
        # Encrypted bytes that the kernel has not taken, and how many of the sender's bytes are in them.
        self._unsent = b""
        self._encrypted_bytes = 0
        self._has_close_notify = False
        self._fault: ssl.SSLError | None = None

    async def shake_hands(self) -> None:
        """Do the handshake. Raises `LOST`. After an error or a cancellation, close the wire."""
        is_done = False
        while not is_done:
            try:
                self._tls.do_handshake()
                is_done = True
            except ssl.SSLWantReadError:
                pass
            except ssl.SSLError:
                # The alert tells the server why.
                with suppress(OSError):
                    self._flush()
                raise
            while not self._flush():
                await trio.lowlevel.wait_writable(self.sock)
            if not is_done:
                await self._receive_handshake()
        # More than the handshake may have come with its last read.
        self.may_have_bytes = True

    def send_now(self, data: bytes | memoryview) -> int:
        """Encrypt and send. After 0, the next call must offer the same bytes, which may be encrypted already."""
        if not self._encrypted_bytes:
            self._encrypted_bytes = self._tls.write(memoryview(data)[:_WRITE_BYTES])
        if not self._flush():
            return 0
        sent, self._encrypted_bytes = self._encrypted_bytes, 0
        return sent

    def receive_now(self) -> bytes | None:
        """The decrypted bytes that have arrived: None if there are none, b"" at the end. Raises `LOST`, `RaggedEof`."""
        encrypted = None
        if not (self._has_close_notify or self._fault):
            if encrypted := super().receive_now():
                self._incoming.write(encrypted)
            if data := self._decrypt():
                if encrypted == b"" or self._has_close_notify or self._fault:
                    # The next call reports the end.
                    self.may_have_bytes = True
                return data
        if self._fault is not None:
            raise self._fault
        if self._has_close_notify:
            return b""
        if encrypted == b"":
            raise RaggedEof
        return None

    async def has_surplus(self) -> bool:
        return bool(self._has_close_notify or self._fault or self._incoming.pending)

    def extra_info(self, name: str) -> Any:
        return self._tls if name == "ssl_object" else super().extra_info(name)

    async def _receive_handshake(self) -> None:
        while (data := super().receive_now() if self.may_have_bytes else None) is None:
            await self.wait_for_news()
        if not data:
            raise ssl.SSLEOFError("the server closed the connection")
        self._incoming.write(data)

    def _decrypt(self) -> bytes:
        """Decrypt all complete records, and note the end or a fault behind them."""
        data = b""
        try:
            while self._incoming.pending:
                # A record has at most 16 KiB, so one call empties it.
                if not (part := self._tls.read(READ_BYTES)):
                    self._has_close_notify = True
                    break
                data += part
        except ssl.SSLWantReadError:
            pass
        except ssl.SSLError as error:
            self._fault = error
        if self._outgoing.pending:
            # OpenSSL answers key updates and renegotiations. The next read finds a lost connection.
            with suppress(OSError):
                self._flush()
        return data

    def _flush(self) -> bool:
        """Send what is encrypted, and return whether the kernel has taken all of it."""
        self._unsent += self._outgoing.read()
        if self._unsent:
            self._unsent = self._unsent[super().send_now(self._unsent) :]
        return not self._unsent
