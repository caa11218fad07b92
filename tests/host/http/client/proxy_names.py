"""For the proxy of outbound_proxy.py: every name is this machine, so that providers may have real names."""

from typing import Any

from proxy.http.proxy import HttpProxyBasePlugin


class EveryNameIsLocal(HttpProxyBasePlugin):  # type: ignore[misc]
    """Resolves names without asking anybody."""

    def resolve_dns(self, host: str, port: int) -> tuple[str | None, Any]:
        return "127.0.0.1", None
