"""Lets only clients with a certificate of one authority finish the TLS handshake, and logs why others do not."""

import re
import ssl
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final
from weakref import WeakKeyDictionary

import structlog
from cachetools import TTLCache

from host.base.errors import HostError

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")

REFUSALS_MAX: Final = 1000
"""So many pairs of an address and a reason are remembered. Further ones are not logged."""
FORGET_S: Final = 3600.0
"""A refusal is logged again after so long without it."""

_PEM_BLOCK: Final = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----[^-]*-----END \1-----", re.ASCII)
_UNKNOWN_AUTHORITY: Final = "its certificate is from an unknown authority, or lacks an intermediate certificate"
_NO_TLS: Final = "it does not speak TLS"
# The numbers are OpenSSL's X509_V_ERR_ codes.
_BY_VERIFY_CODE: Final = {
    **dict.fromkeys((2, 7, 18, 19, 20, 21), _UNKNOWN_AUTHORITY),
    9: "its certificate or that of its authority is not valid yet",
    10: "its certificate or that of its authority has expired",
    26: "its certificate is not for clients: the extended key usage lacks clientAuth",
}
_BY_REASON: Final = {
    "PEER_DID_NOT_RETURN_A_CERTIFICATE": "it showed no certificate",
    "HTTP_REQUEST": _NO_TLS,
    "WRONG_VERSION_NUMBER": _NO_TLS,
    "TLSV1_ALERT_UNKNOWN_CA": "it does not trust the server's certificate",
    "SSLV3_ALERT_BAD_CERTIFICATE": "it does not accept the server's certificate",
}


def read_authority(file: Path) -> str:
    """The certificates in a PEM file. Raises HostError if it holds none, a damaged one, or anything else."""
    try:
        text = file.read_text(encoding="utf-8-sig", errors="replace")
        certificates = _certificates_in(text)
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_verify_locations(cadata=certificates)
    except (OSError, ValueError) as error:
        raise HostError(f"the clients' authority {file} cannot be used: {error}") from error
    return certificates


def _certificates_in(text: str) -> str:
    """OpenSSL alone would skip keys, ignore revocation lists, and overlook a file that ends within a first line."""
    blocks = list(_PEM_BLOCK.finditer(text))
    for block in blocks:
        if block[1] != "CERTIFICATE":
            raise ValueError(f"it holds a block of the kind {block[1]}, and may hold only certificates")
        if not block[0].isascii():
            raise ValueError("a certificate in it is damaged")
    between_blocks = _PEM_BLOCK.sub("", text)
    if re.search("^-|-----", between_blocks, re.MULTILINE):
        raise ValueError("a block in it is incomplete, or is no certificate")
    if not blocks:
        raise ValueError("it holds no certificate in PEM")
    return "\n".join(block[0] for block in blocks)


class Refusals:
    """Logs each reason once for each address, although gRPC clients try again for ever."""

    def __init__(self, now_s: Callable[[], float] = time.monotonic) -> None:
        self._known: TTLCache[str, None] = TTLCache(REFUSALS_MAX, FORGET_S, now_s)

    def note(self, address: str, error: ssl.SSLError) -> None:
        """Note a failed handshake."""
        reason = _reason_of(error)
        key = f"{address} {reason}"
        is_new = key not in self._known
        if is_new and len(self._known) >= REFUSALS_MAX:
            return
        self._known[key] = None
        if not is_new:
            return
        log.warning("a client was refused", address=address, reason=reason)
        if len(self._known) == REFUSALS_MAX:
            log.warning("too many clients are refused: further ones are not logged for now")


def _reason_of(error: ssl.SSLError) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return _BY_VERIFY_CODE.get(error.verify_code, f"its certificate is not valid: {error.verify_message}")
    return _BY_REASON.get(error.reason, f"its TLS handshake failed: {error.reason}")


class CheckingListener(ssl.SSLContext):
    """The context of a listener that requires a client certificate in every handshake.

    A resumed session skips that check, so it would outlive its certificate and its authority. Python cannot turn off
    the session cache of TLS 1.2. So each connection begins on a context of its own, whose cache is empty.
    """

    def __init__(self, protocol: int) -> None:
        self.refusals = Refusals()
        # OpenSSL may call the first context's `sni_callback` again, after Python has dropped that context.
        self._first_contexts: WeakKeyDictionary[ssl.SSLObject, ssl.SSLContext] = WeakKeyDictionary()

    def wrap_bio(self, *arguments: Any, **named: Any) -> ssl.SSLObject:
        """Begin a connection. `sni_callback` must give it the context with the certificate and the authority."""
        first = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        first.minimum_version = self.minimum_version
        first.options = self.options | ssl.OP_NO_TICKET
        first.num_tickets = 0
        first.sni_callback = self.sni_callback
        first.verify_mode = ssl.CERT_REQUIRED
        # As in etcd, an intermediate authority counts without its root.
        first.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        connection = first.wrap_bio(*arguments, **named)
        self._first_contexts[connection] = first
        return connection
