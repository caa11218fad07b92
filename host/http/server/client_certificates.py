"""Lets only clients with a certificate of one authority finish the TLS handshake."""

import re
import ssl
from pathlib import Path
from typing import Any, Final
from weakref import WeakKeyDictionary

from host.base.errors import HostError
from host.base.tls.contexts import tls_context

_PEM_BLOCK: Final = re.compile(r"-----BEGIN ([A-Z0-9 ]+)-----[^-]*-----END \1-----", re.ASCII)


def read_authority(file: Path) -> str:
    """The certificates in a PEM file, such as `client_ca` of `serve`. Since plugin API 1.7.

    Raises `HostError` if the file holds no certificate, a damaged one, or anything else.
    """
    try:
        text = file.read_text(encoding="utf-8-sig", errors="replace")
        certificates = _certificates_in(text)
        tls_context("server", authority_pem=certificates)
    except (OSError, ValueError) as error:
        raise HostError(f"the clients' authority {file} cannot be used: {error}") from error
    return certificates


def certificates_as_der(pem: str) -> set[bytes]:
    """The certificates that `read_authority` has returned."""
    return {ssl.PEM_cert_to_DER_cert(block[0]) for block in _PEM_BLOCK.finditer(pem)}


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


class CheckingListener(ssl.SSLContext):
    """The context of a listener that requires a client certificate in every handshake.

    A resumed session skips that check, so it would outlive its certificate and its authority. Python cannot turn off
    the session cache of TLS 1.2. So each connection begins on a context of its own, whose cache is empty.
    """

    def __init__(self, protocol: int) -> None:
        # OpenSSL may call the first context's `sni_callback` again, after Python has dropped that context.
        self._first_contexts: WeakKeyDictionary[ssl.SSLObject, ssl.SSLContext] = WeakKeyDictionary()

    def wrap_bio(self, *arguments: Any, **named: Any) -> ssl.SSLObject:
        """Begin a connection. `sni_callback` must give it the context with the certificate and the authority."""
        first = tls_context("server", checks="authority")
        first.sni_callback = self.sni_callback
        connection = first.wrap_bio(*arguments, **named)
        self._first_contexts[connection] = first
        return connection
