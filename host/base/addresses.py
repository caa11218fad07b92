"""Addresses of listeners and of sites."""

import re
from ipaddress import ip_address
from typing import Final
from urllib.parse import urlsplit

EVERY_ADDRESS: Final = "*"


def reachable(host: str) -> str:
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


def is_url(url: str) -> bool:
    """Whether `url` is an address of HTTP or HTTPS with a host."""
    try:
        parts = urlsplit(url)
        _ = parts.port  # Reading it checks it.
        host = parts.hostname or ""
        host.encode("idna")
    except ValueError:
        return False
    has_host = re.fullmatch(r"[\w.:-]+", host) is not None
    return has_host and parts.scheme in ("http", "https") and url.isprintable() and not url.startswith(" ")
