"""Connects commands to the running host, as its administrator."""

from ipaddress import ip_address
from typing import TYPE_CHECKING, Any

from host.base.tls.contexts import tls_context
from host.config.settings import Settings
from host.http.server.engine import EVERY_ADDRESS

if TYPE_CHECKING:
    import httpx


def open_host_client(settings: Settings, **options: Any) -> "httpx.AsyncClient":
    """A client of the host that runs with these settings, which shows the admin token. `options` are httpx's."""
    # Loading an HTTP client takes a while, and most commands need none.
    from host.http.client.transport import open_client

    server, token = settings.server, settings.admin.token
    if token is not None:
        options.setdefault("headers", {"authorization": f"Bearer {token.reveal()}"})
    if server.certfile is not None:
        # It names the site, and this machine is asked: so the very certificate is expected, whatever it names.
        options["verify"] = tls_context(checks="authority", authority=server.certfile)
    scheme = "http" if server.certfile is None else "https"
    if server.host.startswith("unix:"):
        return open_client(base_url=f"{scheme}://localhost", uds=server.host.removeprefix("unix:"), **options)
    return open_client(base_url=f"{scheme}://{_reachable(server.host)}:{server.port}", **options)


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
