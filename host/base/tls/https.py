"""The TLS context of a client of HTTP, from httpx's arguments."""

import os
import ssl
from typing import Any

import certifi

from host.base.tls.contexts import tls_context


def https_context(
    verify: ssl.SSLContext | str | bool = True,
    cert: Any = None,
    *,
    trust_env: bool = True,
    with_system: bool = False,
    logs_failures: bool = True,
) -> ssl.SSLContext:
    """The context that `open_client` uses for these arguments of httpx. Since plugin API 1.8.

    By default it trusts the authorities in `SSL_CERT_FILE`, or else in `SSL_CERT_DIR`, or else in Mozilla's list.
    `with_system` adds the operating system's authorities to that list. Raises OSError or ValueError if a file cannot be
    used.
    """
    if isinstance(verify, ssl.SSLContext):
        context = verify
    elif verify is False:
        context = tls_context(checks="nothing", logs_failures=logs_failures)
    elif verify is not True and os.path.isdir(verify):
        context = tls_context(authority_folder=verify, logs_failures=logs_failures)
    elif verify is not True:
        context = tls_context(authority=verify, logs_failures=logs_failures)
    elif trust_env and (file := os.environ.get("SSL_CERT_FILE")):
        context = tls_context(authority=file, logs_failures=logs_failures)
    elif trust_env and (folder := os.environ.get("SSL_CERT_DIR")):
        context = tls_context(authority_folder=folder, logs_failures=logs_failures)
    else:
        context = tls_context(authority=certifi.where(), logs_failures=logs_failures)
        if with_system:
            context.load_default_certs()
    if isinstance(cert, str | os.PathLike):
        context.load_cert_chain(cert)
    elif cert:
        context.load_cert_chain(*cert)
    return context
