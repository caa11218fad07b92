"""Reads the settings of a provider of the kind `azure`."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from host.api import Remark, Secret, without_effect
from plugins.gateway.config.access import Access, Connector
from plugins.gateway.config.providers import ProviderSettings
from plugins.gateway.core.providers.azure import V1_PATH


class AzureConnector(Connector):
    """Azure has the setting `api_version`."""

    def access(self, name: str, given: ProviderSettings, key: Secret | None, environment: Mapping[str, str]) -> Access:
        access = super().access(name, given, key, environment)
        # Microsoft's guides show the address with this ending.
        return replace(access, base_url=access.base_url.rstrip("/").removesuffix(V1_PATH))

    def review_foreign(self, given: ProviderSettings, below: tuple[str, ...]) -> Iterator[Remark]:
        yield from without_effect(given, "api_version", 'unless kind is "azure"', below=below)
