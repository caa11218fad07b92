"""Connects commands to the running host, as its administrator."""

import ssl
from typing import TYPE_CHECKING, Any

from host.base.addresses import reachable
from host.base.blocking_client import BlockingClient
from host.sign_in.admin.token import read_token

if TYPE_CHECKING:
    import httpx

    from host.config.essentials import Essentials, Server
    from host.config.settings import ServerSettings, Settings


def open_host_client(settings: "Settings", **options: Any) -> "httpx.AsyncClient":
    """A client of the host that runs with these settings, which shows the admin token. `options` are httpx's."""
    # Loading an HTTP client takes a while, and most commands need none.
    from host.http.client.transport import open_client

    server = settings.server
    if "headers" not in options:
        options["headers"] = bearer(read_token(settings))
    if tls := _tls_of(server):
        options["verify"] = tls
    if unix_socket := _unix_socket_of(server):
        options["uds"] = unix_socket
    return open_client(base_url=listener_url(server), **options)


def blocking_host_client(settings: "Settings | Essentials", token: str = "") -> BlockingClient:
    """The same for a command without Trio. `token` replaces the site's own."""
    server = settings.server
    headers = bearer(token or read_token(settings))
    return BlockingClient(listener_url(server), headers, _tls_of(server), _unix_socket_of(server))


def bearer(token: str) -> dict[str, str]:
    return {"authorization": f"Bearer {token}"} if token else {}


def listener_url(server: "ServerSettings | Server") -> str:
    """The address at which this machine reaches the host. For a unix socket, only its scheme counts."""
    scheme = "http" if server.certfile is None else "https"
    if _unix_socket_of(server):
        return f"{scheme}://localhost"
    return f"{scheme}://{reachable(server.host)}:{server.port}"


def _unix_socket_of(server: "ServerSettings | Server") -> str:
    return server.host.removeprefix("unix:") if server.host.startswith("unix:") else ""


def _tls_of(server: "ServerSettings | Server") -> ssl.SSLContext | None:
    if server.certfile is None:
        return None
    from host.base.tls.contexts import tls_context

    # It names the site, and this machine is asked: so the very certificate is expected, whatever it names.
    return tls_context(checks="authority", authority=server.certfile, logs_failures=False)
