"""A session of `requests` with the host's rules for TLS, for Google's and OpenTelemetry's libraries.

Import this module only where one of those libraries is installed, because they bring `requests`.
"""

import ssl
from functools import cache
from typing import Any

import requests
from requests.adapters import HTTPAdapter

from host.api import https_context


def open_session() -> requests.Session:
    """A session whose `verify` and `cert` keep their meaning."""
    session = requests.Session()
    session.mount("https://", _Adapter())
    return session


class _Adapter(HTTPAdapter):
    def __init__(self) -> None:
        super().__init__()
        # Only requests with the same context share a connection.
        self._context_for = cache(https_context)

    def build_connection_pool_key_attributes(self, request: Any, verify: Any, cert: Any = None) -> tuple[Any, Any]:
        host, pool = super().build_connection_pool_key_attributes(request, verify, cert)
        context: ssl.SSLContext = self._context_for(verify, cert)
        return host, {**pool, "ssl_context": context}

    def proxy_manager_for(self, proxy: str, **options: Any) -> Any:
        if proxy.lower().startswith("https://"):
            options["proxy_ssl_context"] = self._context_for(with_system=True)
        return super().proxy_manager_for(proxy, **options)
