"""The TLS handshake between nodes. When it fails, both sides learn why."""

import ssl
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, Literal, cast

import trio

from host.api import HandshakeLog, handshake_failure

ALERT_S: Final = 0.5
"""How long a node that refuses another waits for that node to read the reason and hang up."""


class TlsFailed(trio.BrokenResourceError):
    """A handshake has failed. The message says why and what to check, and "it" is the other node."""


def tls_failure(error: BaseException, side: Literal["client", "server"]) -> TlsFailed | None:
    """The failed handshake that has caused an error, if any."""
    reason = handshake_failure(error, side)
    return TlsFailed(_with_advice(reason)) if reason else None


def _with_advice(reason: str) -> str:
    return f"TLS failed, because {reason}. Check --tls-cert and --tls-ca on both nodes"


class Answerer:
    """Begins TLS with callers, and logs each reason of a failure once per address."""

    def __init__(self, context: ssl.SSLContext, log: Callable[[str], None]) -> None:
        self._context = context
        self._failures = HandshakeLog(
            write=lambda address, reason: log(f"a call from {address}: {_with_advice(reason)}")
        )

    async def shake_hands(self, stream: trio.abc.Stream) -> trio.abc.Stream:
        """Raises trio.BrokenResourceError."""
        address = "an unknown address"
        if isinstance(stream, trio.SocketStream):
            with suppress(OSError):
                address = stream.socket.getpeername()[0]
        try:
            return await shake_hands(stream, self._context)
        except TlsFailed as failure:
            self._failures.note(address, failure)
            raise


class _AlertKeeper:
    """Stands for a context, and keeps the buffer into which OpenSSL writes. Trio would not send an alert from it."""

    def __init__(self, context: ssl.SSLContext) -> None:
        self._context = context
        self.outgoing = ssl.MemoryBIO()

    def wrap_bio(self, incoming: ssl.MemoryBIO, outgoing: ssl.MemoryBIO, **named: Any) -> ssl.SSLObject:
        self.outgoing = outgoing
        return self._context.wrap_bio(incoming, outgoing, **named)


async def shake_hands(stream: trio.abc.Stream, context: ssl.SSLContext, host: str | None = None) -> trio.abc.Stream:
    """Begin TLS as the caller of `host`, or else as the answerer. Raises TlsFailed, trio.BrokenResourceError."""
    keeper = _AlertKeeper(context)
    encrypted = trio.SSLStream(
        stream, cast(ssl.SSLContext, keeper), server_hostname=host, server_side=host is None, https_compatible=True
    )
    try:
        await encrypted.do_handshake()
    except trio.BrokenResourceError as error:
        failure = tls_failure(error, "server" if host is None else "client")
        if failure is None:
            raise
        await _send_alert(stream, keeper.outgoing.read())
        raise failure from error
    return encrypted


async def _send_alert(stream: trio.abc.Stream, alert: bytes) -> None:
    if not alert:
        return
    with trio.move_on_after(ALERT_S), suppress(trio.BrokenResourceError):
        await stream.send_all(alert)
        # Closing with unread bytes would reset the connection, and the alert could be lost.
        while await stream.receive_some():
            pass
