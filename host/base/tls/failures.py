"""Says why a TLS handshake failed, and logs each reason once."""

import ssl
import threading
import time
from collections.abc import Callable
from typing import Final, Literal

from cachetools import TTLCache

from host.base.loggers import get_logger

log = get_logger("quartet.tls")

Side = Literal["client", "server"]

REFUSALS_MAX: Final = 1000
"""So many pairs of an address and a reason are remembered. Further ones are not logged."""
FORGET_S: Final = 3600.0
"""A refusal is logged again after so long without it."""

_NO_FAILURES: Final = (
    ssl.SSLEOFError,
    ssl.SSLSyscallError,
    ssl.SSLZeroReturnError,
    ssl.SSLWantReadError,
    ssl.SSLWantWriteError,
)
_UNKNOWN_AUTHORITY: Final = "its certificate is from an unknown authority, or lacks an intermediate certificate"
_NO_TLS: Final = "it does not speak TLS"
# The numbers are OpenSSL's X509_V_ERR_ codes.
_BY_VERIFY_CODE: Final = {
    **dict.fromkeys((2, 18, 19, 20, 21), _UNKNOWN_AUTHORITY),
    # OpenSSL tries only one of the authorities that fit a certificate's issuer.
    7: "its certificate is from an unknown authority that has the name of a trusted one. If two trusted authorities "
    "share a name, each certificate needs an authority key identifier",
    9: "its certificate or that of its authority is not valid yet",
    10: "its certificate or that of its authority has expired",
    26: "its certificate is not for {other}s: the extended key usage lacks {other}Auth",
}
_BY_REASON: Final = {
    "PEER_DID_NOT_RETURN_A_CERTIFICATE": "it showed no certificate",
    "HTTP_REQUEST": _NO_TLS,
    "WRONG_VERSION_NUMBER": _NO_TLS,
    "TLSV13_ALERT_CERTIFICATE_REQUIRED": "it requires a client certificate",
    "TLSV1_ALERT_UNKNOWN_CA": "it does not trust the {own}'s certificate",
    "TLSV1_ALERT_DECRYPT_ERROR": "it does not accept the signature of the {own}'s certificate",
    "SSLV3_ALERT_BAD_CERTIFICATE": "it does not accept the {own}'s certificate",
    "SSLV3_ALERT_CERTIFICATE_EXPIRED": "it says that the {own}'s certificate has expired",
    "SSLV3_ALERT_UNSUPPORTED_CERTIFICATE": "it says that the {own}'s certificate is not for {own}s",
}


def handshake_failure(error: BaseException, side: Side) -> str:
    """Why a handshake failed, as `side` saw it. In the text, "it" is the other side. Since plugin API 1.8.

    Returns "" if TLS has not caused `error`, or if the other side only hung up.
    """
    cause: BaseException | None = error
    while cause is not None and not isinstance(cause, ssl.SSLError):
        cause = cause.__cause__ or cause.__context__
    if cause is None or isinstance(cause, _NO_FAILURES):
        return ""
    code = getattr(cause, "reason", None)
    if code == "UNEXPECTED_EOF_WHILE_READING":
        return ""
    if isinstance(cause, ssl.SSLCertVerificationError):
        known = _BY_VERIFY_CODE.get(cause.verify_code)
        unknown = f"its certificate is not valid: {cause.verify_message}"
    else:
        known = _BY_REASON.get(code or "")
        unknown = f"its TLS handshake failed: {code or cause}"
    other = "client" if side == "server" else "server"
    return known.format(own=side, other=other) if known else unknown


class HandshakeLog:
    """Logs each reason of a failed handshake once for each address, although gRPC clients try again for ever.

    With `is_per_address=False` it logs only the first address of a reason. That suits a port that is open to anybody.
    `write(address, reason)` replaces the line in the host's log. Threads may share the object.

    Since plugin API 1.8.
    """

    def __init__(
        self,
        now_s: Callable[[], float] = time.monotonic,
        *,
        side: Side = "server",
        is_per_address: bool = True,
        write: Callable[[str, str], None] | None = None,
    ) -> None:
        self._known: TTLCache[str, None] = TTLCache(REFUSALS_MAX, FORGET_S, now_s)
        self._lock = threading.Lock()
        self._side: Side = side
        self._is_per_address = is_per_address
        self._write = write or self._warn

    def note(self, address: str, error: BaseException) -> None:
        """Note a failed handshake with the other side at `address`."""
        reason = handshake_failure(error, self._side)
        if not reason:
            return
        key = f"{address} {reason}" if self._is_per_address else reason
        with self._lock:
            is_new = key not in self._known
            if is_new and len(self._known) >= REFUSALS_MAX:
                return
            self._known[key] = None
            is_full = len(self._known) == REFUSALS_MAX
        if not is_new:
            return
        self._write(address, reason)
        if is_full:
            log.warning("too many TLS handshakes fail: further ones are not logged for now")

    def _warn(self, address: str, reason: str) -> None:
        event = "a client was refused" if self._side == "server" else "no TLS connection to a server"
        log.warning(event, address=address, reason=reason)
