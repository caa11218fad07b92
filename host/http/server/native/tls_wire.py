"""A wire with TLS (the standard library's `ssl`), between the socket and everything that uses a `Wire`.

OpenSSL works in memory, so that a request takes one `recv` and one `send` of the kernel, as without TLS, and the clocks
see the same socket. What waits for a slow peer is encrypted only when its turn comes.
"""

import os
import socket
import ssl
from collections.abc import Callable
from contextlib import suppress

import trio

from host.base.tls.failures import HandshakeLog
from host.http.server.limits import KIB
from host.http.server.native.wire import Wire
from host.http.watched_socket import RECEIVE_BYTES_MAX

# Encrypted in one go; the others have their turn then.
_PART_BYTES = 256 * KIB

HTTPS_ONLY = (
    b"HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\ncontent-length: 48\r\nconnection: close\r\n\r\n"
    b"This port speaks https: ask for https:// instead"
)


class TlsWire(Wire):
    """A TLS wire. Do not send or receive until `shake_hands` has returned True."""

    scheme = "https"

    def __init__(
        self,
        sock: socket.socket,
        on_lost: Callable[[], None],
        write_stall_s: float,
        context: ssl.SSLContext,
        refusals: HandshakeLog | None = None,
    ) -> None:
        super().__init__(sock, on_lost, write_stall_s)
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_side=True)
        self._refusals = refusals
        # The first in line is what was encrypted already.
        self._is_first_encrypted = False
        # We said that nothing more comes; what the peer still sends is not decrypted any more.
        self._has_said_end = False
        self._has_peer_said_end = False

    @property
    def protocol(self) -> str:
        return self._tls.selected_alpn_protocol() or "http/1.1"

    @property
    def client_authority(self) -> bytes | None:
        """The trusted certificate, in DER, at which the client's chain has ended. None before the handshake's end."""
        chain = self._tls.get_verified_chain() if self._tls.version() else []
        return chain[-1] if chain else None

    async def shake_hands(self) -> bool:
        while True:
            try:
                self._tls.do_handshake()
                if self._tls.version() == "TLSv1.2":
                    self._send_encrypted()
                # Since TLS 1.3 only tickets are left, and go with the first answer.
                return True
            except ssl.SSLWantReadError:
                self._send_encrypted()
            except ssl.SSLError as error:
                self._note_refusal(error)
                self._has_said_end = True
                self._send_encrypted()
                if error.reason == "HTTP_REQUEST":
                    super()._hand_over(HTTPS_ONLY)
                return False
            data = await super().receive()
            if not data:
                return False
            self._incoming.write(data)

    def _note_refusal(self, error: ssl.SSLError) -> None:
        if self._refusals is None:
            return
        try:
            name = self.sock.getpeername()
        except OSError:
            name = None  # The client has reset the connection.
        self._refusals.note(name[0] if isinstance(name, tuple) else "unknown", error)

    async def receive(self) -> bytes:
        data = b""
        if self._incoming.pending:
            # The first request may have come with the end of the handshake.
            await trio.lowlevel.checkpoint()
            data = self._decrypted()
        while not data:
            encrypted = await super().receive()
            if not encrypted or self._has_said_end:
                return encrypted
            self._incoming.write(encrypted)
            data = self._decrypted()
            if not data and self._has_peer_said_end:
                return b""
        return data

    async def pass_on(self, take: Callable[[bytes], bool]) -> bool:
        def decrypt(encrypted: bytes) -> bool:
            self._incoming.write(encrypted)
            data = self._decrypted()
            self._is_stopped |= self._has_peer_said_end
            return (not data or take(data)) and not self._is_stopped

        return not (self._incoming.pending or self._has_said_end) and await super().pass_on(decrypt)

    def send_eof(self) -> None:
        self.say_end()
        super().send_eof()

    def say_end(self) -> None:
        """Tell the peer that nothing is missing (RFC 8446 §6.1), unless something is."""
        if not (self._has_said_end or self.unsent or self.is_lost):
            self._has_said_end = True
            # The peer's own word is not waited for.
            with suppress(ssl.SSLError):
                self._tls.unwrap()
            self._send_encrypted()

    async def _send_file_part(self, file: int, offset: int, size: int) -> int:
        # The kernel alone cannot encrypt it.
        part = os.pread(file, size, offset)
        await self.send(part)
        return len(part)

    def _decrypted(self) -> bytes:
        """Decrypt all available data; return b"" if no record is complete or the peer has closed."""
        parts = []
        try:
            while part := self._tls.read(RECEIVE_BYTES_MAX):
                parts.append(part)
                if not self._incoming.pending:
                    return part if len(parts) == 1 else b"".join(parts)
            self._has_peer_said_end = True
        except ssl.SSLWantReadError:
            pass
        except ssl.SSLError:
            self._has_peer_said_end = True
            self._send_encrypted()
        return b"".join(parts)

    def _hand_over(self, data: bytes | memoryview) -> bool:
        if not self._is_first_encrypted:
            if len(data) > _PART_BYTES:
                self.unsent.appendleft(memoryview(data)[_PART_BYTES:])
                data = memoryview(data)[:_PART_BYTES]
            try:
                # A record at a time.
                done = self._tls.write(data)
                while done < len(data):
                    done += self._tls.write(memoryview(data)[done:])
            except ssl.SSLError:
                self.lose()
                return True
            data = self._outgoing.read()
        has_all = super()._hand_over(data)
        self._is_first_encrypted = not has_all
        return has_all

    def _send_encrypted(self) -> None:
        """Hand over what OpenSSL itself has to say. Behind what waits for a slow peer, it goes with the next bytes."""
        if not self.unsent and (data := self._outgoing.read()):
            self._is_first_encrypted = not super()._hand_over(data)
