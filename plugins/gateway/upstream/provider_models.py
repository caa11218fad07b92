"""Fetches the model lists of providers that have none in the configuration."""

from collections.abc import Mapping
from typing import Any, Final

import httpx
import trio

from host.api import Clocks, RequestTemplate, Timer, TrioTransport
from plugins.gateway.core.reading import Malformed, parse_object
from plugins.gateway.providers.provider import Provider
from plugins.gateway.upstream.response import read_body

KEPT_S: Final = 600.0
RETRY_S: Final = 30.0
"""When a provider is asked again that did not say."""
TIMEOUT_S: Final = 5.0
LIST_BYTES_MAX: Final = 8 * 2**20
_PATHS: Final = {"openai": "/models", "anthropic": "/models?limit=1000", "gemini": "/models?pageSize=1000"}
"""Azure lists models and not deployments, and Bedrock has its list at another service."""


class ProviderModels:
    """The lists of providers that have none in the configuration. Who does not answer keeps the last one."""

    def __init__(self, transport: TrioTransport, providers: Mapping[str, Provider]) -> None:
        self.found: dict[str, tuple[str, ...]] = {}
        self._transport = transport
        self._asked = [each for each in providers.values() if each.dialect in _PATHS and _is_listed_by_itself(each)]
        self._due_at: dict[str, float] = {}

    async def refresh(self) -> None:
        """Ask those whose lists are old, all at once."""
        async with trio.open_nursery() as nursery:
            for provider in self._asked:
                if trio.current_time() >= self._due_at.get(provider.name, 0.0):
                    self._due_at[provider.name] = trio.current_time() + RETRY_S
                    nursery.start_soon(self._ask, provider)

    async def _ask(self, provider: Provider) -> None:
        try:
            url = httpx.URL(provider.address() + _PATHS[provider.dialect])
            template = RequestTemplate("GET", url, provider.auth_headers())
            reply = await self._transport.call(template, b"", Timer(Clocks(), trio.current_time() + TIMEOUT_S), ())
            try:
                if reply.status == 200:
                    document = parse_object(await read_body(reply, LIST_BYTES_MAX))
                    self.found[provider.name] = _names_in(document)
                    self._due_at[provider.name] = trio.current_time() + KEPT_S
            finally:
                reply.close()
        except (Malformed, httpx.HTTPError):
            # Its models can be asked for all the same.
            return


def _is_listed_by_itself(provider: Provider) -> bool:
    return not provider.is_simulated and not provider.models


def _names_in(document: dict[str, Any]) -> tuple[str, ...]:
    """The ids of a list, in OpenAI's and Anthropic's form or in Gemini's."""
    items = document.get("data") or document.get("models")
    items = items if isinstance(items, list) else []
    names = [item.get("id") or item.get("name") for item in items if isinstance(item, dict)]
    return tuple(name.removeprefix("models/") for name in names if isinstance(name, str))
