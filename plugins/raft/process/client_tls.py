"""The TLS of the commands that call a node or an etcd: their certificate, and the words for a failed handshake."""

import ssl
import sys
from argparse import Namespace
from typing import Final
from urllib.parse import urlsplit

from host.api import NoAnswer

_GIVE: Final = "Give --cert and --key, with a certificate of the authority that it trusts"
_REJECTED: Final = f"the server refuses this client certificate. {_GIVE}"
_BY_ALERT: Final = {
    "TLSV13_ALERT_CERTIFICATE_REQUIRED": f"the server requires a client certificate. {_GIVE}",
    "SSLV3_ALERT_HANDSHAKE_FAILURE": f"the server refuses the handshake, and may require a client certificate. {_GIVE}",
    "TLSV1_ALERT_UNKNOWN_CA": f"the server does not know the authority of this client certificate. {_GIVE}",
    "SSLV3_ALERT_CERTIFICATE_EXPIRED": "the client certificate has expired. Give a new one as --cert and --key",
    "SSLV3_ALERT_UNSUPPORTED_CERTIFICATE": "the certificate is not for clients. Give --cert and --key with clientAuth",
    "SSLV3_ALERT_BAD_CERTIFICATE": _REJECTED,
    "TLSV1_ALERT_DECRYPT_ERROR": _REJECTED,
    "WRONG_VERSION_NUMBER": "the server does not speak TLS. Begin its URL with http://",
}


def is_https(url: str) -> bool:
    """Whether a URL asks for TLS."""
    return url.lower().startswith("https://")


def show_certificate(context: ssl.SSLContext, given: Namespace, url: str) -> bool:
    """Load `--cert` and `--key`, if given. One file may hold both. Returns False after it has printed an error."""
    if not given.cert and not given.key:
        return True
    try:
        context.load_cert_chain(given.cert or given.key, given.key)
    except OSError as error:
        sys.stderr.write(f"--cert and --key cannot be used: {error}. Give a certificate and its key, both in PEM\n")
        return False
    if not is_https(url):
        sys.stderr.write(f"--cert and --key are ignored for {url}, which does not begin with https://\n")
    return True


def explain_handshake(error: BaseException, authority_option: str) -> str:
    """Why a request failed in the TLS handshake, and which options to give. "" for any other failure."""
    cause: BaseException | None = error
    while cause is not None and not isinstance(cause, ssl.SSLError):
        cause = cause.__cause__ or cause.__context__
    if isinstance(cause, ssl.SSLCertVerificationError):
        return f"the server's certificate is not trusted: {cause}. Check {authority_option} and the host in the URL"
    if isinstance(cause, ssl.SSLError):
        return _BY_ALERT.get(cause.reason, "")
    return ""


def explain_refusal(error: BaseException) -> str:
    """The same for a request to a node. It names the node, which may be the leader that another node sent it to."""
    reason = explain_handshake(error, "--http-ca")
    if not reason or not isinstance(error, NoAnswer):
        return ""
    _, _, address = urlsplit(error.url).netloc.rpartition("@")
    return f"no TLS connection to {address}: {reason}"
