"""Finds the connector of a kind of provider, and the providers that the environment configures."""

from collections.abc import Mapping
from fnmatch import fnmatchcase
from typing import Final
from urllib.parse import urlsplit

from host.api import Secret
from plugins.gateway.config.access import Connector
from plugins.gateway.config.aws import secret_of
from plugins.gateway.config.azure import AzureConnector
from plugins.gateway.config.bedrock import BedrockConnector
from plugins.gateway.config.vertex import VertexConnector
from plugins.gateway.core.catalog import KNOWN

CLOUDS: Final[Mapping[str, Connector]] = {
    "azure": AzureConnector(),
    "bedrock": BedrockConnector(),
    "vertex": VertexConnector(),
}
"""The kinds that have settings of their own. Their code reads secrets, so it cannot stand in `core.providers`."""
_PLAIN: Final = Connector()


def connector_of(kind: str) -> Connector:
    return CLOUDS.get(kind, _PLAIN)


def diverting_variable(name: str, environment: Mapping[str, str]) -> str:
    """The variable that sends a known provider's SDKs to another server, or "".

    The key beside such a variable is that server's, for example a key of this gateway. The provider must not get it.
    """
    known = KNOWN[name]
    own_host = _host_of(known.base_url).replace("{region}", "*")
    for variable in (f"{name.upper()}_BASE_URL", f"{name.upper()}_API_BASE", *known.address_variables):
        address = environment.get(variable, "").strip()
        if address and not fnmatchcase(_host_of(address), own_host):
            return variable
    return ""


def _host_of(address: str) -> str:
    try:
        return urlsplit(address).hostname or ""
    except ValueError:
        return ""


def known_environment(environment: Mapping[str, str]) -> Mapping[str, Secret | None]:
    """The known providers that the environment alone configures, each with its key. A cloud may need no key."""
    found = {}
    for name, known in KNOWN.items():
        key = secret_of(environment, known.key_variable) or secret_of(environment, known.other_variable)
        if connector_of(known.dialect).is_in_environment(key, environment):
            found[name] = key
    return found
