"""Connects commands to the running host, as its administrator."""

from ipaddress import ip_address
from typing import TYPE_CHECKING, Any

from host.base.tls.contexts import tls_context
from host.config.settings import ServerSettings, Settings
from host.http.server.engine import EVERY_ADDRESS
from host.sign_in.admin.token import read_token

if TYPE_CHECKING:
    import httpx


def open_host_client(settings: Settings, **options: Any) -> "httpx.AsyncClient":
    """A client of the host that runs with these settings, which shows the admin token. `options` are httpx's."""
    # Loading an HTTP client takes a while, and most commands need none.
    from host.http.client.transport import open_client

    server = settings.server
    if "headers" not in options:
        options["headers"] = {"authorization": f"Bearer {read_token(settings)}"}
    if server.certfile is not None:
        # It names the site, and this machine is asked: so the very certificate is expected, whatever it names.
        options["verify"] = tls_context(checks="authority", authority=server.certfile)
    if server.host.startswith("unix:"):
        options["uds"] = server.host.removeprefix("unix:")
    return open_client(base_url=listener_url(server), **options)


def listener_url(server: ServerSettings) -> str:
    """The address at which this machine reaches the host. For a unix socket, only its scheme counts."""
    scheme = "http" if server.certfile is None else "https"
    if server.host.startswith("unix:"):
        return f"{scheme}://localhost"
    return f"{scheme}://{_reachable(server.host)}:{server.port}"


def _reachable(host: str) -> str:
    """The address at which this machine reaches a listener: one on all addresses is on loopback, too."""
    if host == EVERY_ADDRESS:
        return "127.0.0.1"
    try:
        address = ip_address(host.strip("[]"))
    except ValueError:
        return host
    if address.is_unspecified:
        return "127.0.0.1" if address.version == 4 else "[::1]"
    return str(address) if address.version == 4 else f"[{address}]"
