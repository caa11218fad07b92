"""Builds every TLS context, so that all connections follow the same rules on every version of Python."""

import os
import ssl
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, Literal

from host.base.tls.failures import HandshakeLog, Side

Checks = Literal["name", "authority", "nothing"]

# With TLS 1.2, HTTP/2 takes no others (RFC 9113 §9.2.2); those of TLS 1.3 are all good.
_SERVER_CIPHERS: Final = "ECDHE+AESGCM:ECDHE+CHACHA20"
_FAILED_CALLS: Final = HandshakeLog(side="client")


def tls_context(
    side: Side = "client",
    *,
    checks: Checks | None = None,
    authority: str | Path | None = None,
    authority_pem: str | None = None,
    authority_folder: str | Path | None = None,
    certfile: str | Path | None = None,
    keyfile: str | Path | None = None,
    password: str | None = None,
    protocols: Iterable[str] = (),
    logs_failures: bool = True,
) -> ssl.SSLContext:
    """A context for one side of TLS connections. Raises OSError or ValueError if a file cannot be used.

    `checks` says what the other side's certificate must prove: the server's "name" and its authority, only its
    "authority", or "nothing". By default, a client checks the name, and a server nothing.

    `authority` is a PEM file, `authority_pem` the text of such a file, and `authority_folder` a folder as for
    `SSL_CERT_DIR`. Each certificate in them is trusted, also an intermediate authority without its root. Without any, a
    client trusts the operating system's authorities, and a server none.

    `certfile` is this side's own chain. It holds the key too, unless `keyfile` does. `protocols` are offered by ALPN.

    A client's context logs each reason of a failed handshake once per server. A caller that reports the reason itself
    passes `logs_failures=False`. A server's context does not know the client's address, so its listener logs.

    Since plugin API 1.8.
    """
    checks = checks or ("name" if side == "client" else "nothing")
    context = _server(checks) if side == "server" else _client(logs_failures)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    context.check_hostname = checks == "name"
    context.verify_mode = ssl.CERT_NONE if checks == "nothing" else ssl.CERT_REQUIRED
    # As in etcd and other programs in Go.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if authority or authority_folder or authority_pem:
        context.load_verify_locations(authority, authority_folder, authority_pem)
    elif side == "client" and checks != "nothing":
        context.load_default_certs()
    if certfile is not None:
        # A function, because without a password OpenSSL would ask the terminal.
        context.load_cert_chain(certfile, keyfile, lambda: password or "")
    if offered := list(protocols):
        context.set_alpn_protocols(offered)
    return context


def _server(checks: Checks) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.options |= ssl.OP_NO_RENEGOTIATION
    context.set_ciphers(_SERVER_CIPHERS)
    if checks != "nothing":
        # A resumed session skips the check, so it would outlive its certificate and its authority.
        context.options |= ssl.OP_NO_TICKET
        context.num_tickets = 0
    return context


def _client(logs_failures: bool) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # As Python's default context does, for those who read their own traffic in Wireshark.
    if key_log := os.environ.get("SSLKEYLOGFILE"):
        context.keylog_filename = key_log
    if logs_failures:
        context.sslobject_class = _LoggingObject
        context.sslsocket_class = _LoggingSocket
    return context


@contextmanager
def _noting_failure(server: str | None) -> Iterator[None]:
    try:
        yield
    except ssl.SSLWantReadError, ssl.SSLWantWriteError:
        raise
    except ssl.SSLError as error:
        _FAILED_CALLS.note(server or "unknown", error)
        raise


class _LoggingObject(ssl.SSLObject):
    """Logs a failed handshake, whichever library makes the connection.

    Since TLS 1.3, a client learns only at its first read that the server has refused its certificate.
    """

    _has_read = False

    def do_handshake(self) -> None:
        with _noting_failure(self.server_hostname):
            super().do_handshake()

    def read(self, len: int = 1024, buffer: Any = None) -> bytes:
        if self._has_read:
            return ssl.SSLObject.read(self, len, buffer)
        with _noting_failure(self.server_hostname):
            data = super().read(len, buffer)
        self._has_read = True
        return data


class _LoggingSocket(ssl.SSLSocket):
    """The same for libraries that block."""

    _has_read = False

    def do_handshake(self, block: bool = False) -> None:
        with _noting_failure(self.server_hostname):
            super().do_handshake(block)

    def read(self, len: int = 1024, buffer: Any = None) -> bytes:
        if self._has_read:
            return super().read(len, buffer)
        with _noting_failure(self.server_hostname):
            data = super().read(len, buffer)
        self._has_read = True
        return data
