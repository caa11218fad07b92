"""Decides where and with which credentials a provider of the kind `vertex` is asked."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field

import httpx

from host.api import Secret
from plugins.gateway.config.access import Access, Connector, Entries
from plugins.gateway.config.aws import secret_of
from plugins.gateway.config.google import A_LOCATION, A_PROJECT, LOCATION, PROJECT
from plugins.gateway.config.providers import ProviderSettings
from plugins.gateway.core.providers.vertex import DESCRIPTION
from plugins.gateway.core.vertex import GLOBAL, Place


@dataclass(frozen=True, slots=True)
class VertexAccess:
    """With `needs_token`, Google's library gets tokens: for `service_account`, or else for the default credentials."""

    base_url: str = field(repr=False)
    place: Place
    key: Secret | None
    needs_token: bool
    service_account: Secret | None


def access_to_vertex(name: str, given: ProviderSettings, environment: Mapping[str, str]) -> VertexAccess:
    """Raises `ValueError` if the settings are incomplete or contradict each other."""
    base_url = re.sub(r"/v1(beta1)?$", "", given.base_url.reveal().rstrip("/"))
    if re.search(r"/(projects|publishers)/", base_url):
        raise ValueError(f"providers.{name}.base_url must end before /v1; set google.project and google.location")
    key = given.first_key
    if key is None and name == "vertex" and not (given.google.is_given or given.credentials):
        key = secret_of(environment, DESCRIPTION.key_variable)
    has_header = "authorization" in map(str.lower, given.headers) or bool(httpx.URL(base_url).username)
    needs_token = not (key or given.credentials or has_header)
    if given.google.service_account and not needs_token:
        raise ValueError(f"providers.{name} has google.service_account and other credentials; remove one of them")
    # As in Google's SDK, an API key does not belong to the project of the environment.
    place = given.google.place({} if key else environment)
    is_express = key is not None and place.location == GLOBAL
    if not (place.project or needs_token or is_express):
        raise ValueError(f"providers.{name} needs google.project")
    return VertexAccess(base_url or place.origin, place, key, needs_token, given.google.service_account)


class VertexConnector(Connector):
    """Vertex AI has the table `google`. The `details` of its access are a `VertexAccess`."""

    def access(self, name: str, given: ProviderSettings, key: Secret | None, environment: Mapping[str, str]) -> Access:
        details = access_to_vertex(name, given, environment)
        return Access(details.base_url, details.key, details=details)

    def check(self, name: str, given: ProviderSettings, environment: Mapping[str, str]) -> None:
        if given.enabled:
            access_to_vertex(name, given, environment)

    def lines(self, entries: Entries) -> list[str]:
        place = entries.place
        if "project" in place and not PROJECT.fullmatch(place["project"]):
            raise ValueError(f"the project must be {A_PROJECT}")
        if "location" in place and not LOCATION.fullmatch(place["location"]):
            raise ValueError(f"the location must be {A_LOCATION}")
        key = Secret(entries.key_variable) if entries.key_variable else None
        given = ProviderSettings.model_validate({"base_url": entries.base_url, "google": place, "api_key": key})
        access_to_vertex(entries.name, given, {})
        return [f'google.{name} = "{value}"' for name, value in place.items()]
