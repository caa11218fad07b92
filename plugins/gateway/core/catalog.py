"""The known providers: those that have an address, and so need nothing but a key."""

from collections.abc import Mapping
from typing import Final

from plugins.gateway.core.descriptions import Description
from plugins.gateway.core.providers import descriptions

KNOWN: Final[Mapping[str, Description]] = {name: each for name, each in descriptions().items() if each.base_url}
