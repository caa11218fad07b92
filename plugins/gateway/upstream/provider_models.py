"""Fetches the model lists of providers that have none in the configuration."""

import math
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
PAGES_MAX: Final = 20
"""Of one provider's list. Later pages are not read."""
LIST_PATHS: Final = {"openai": "/models", "anthropic": "/models?limit=1000", "gemini": "/models?pageSize=1000"}
"""By dialect. The others list no deployments, or have their list at another service."""


class ProviderModels:
    """The lists of providers that have none in the configuration. Who does not answer keeps the last one."""

    def __init__(
        self,
        transport: TrioTransport,
        providers: Mapping[str, Provider],
        found: dict[str, tuple[str, ...]] | None = None,
    ) -> None:
        self.found = {} if found is None else found
        self._transport = transport
        real = [each for each in providers.values() if not each.is_simulated]
        self._asked = [each for each in real if each.dialect in LIST_PATHS and not each.models]
        self._tried_at: dict[str, float] = {}
        self._listed_at: dict[str, float] = {}
        self._refreshing = trio.Lock()

    async def refresh(self, age_s_max: float = KEPT_S) -> None:
        """Ask those whose lists are old, all at once. A second caller waits for the first one's lists."""
        async with self._refreshing:
            now_s = trio.current_time()
            due = [
                provider
                for provider in self._asked
                if now_s - self._tried_at.get(provider.name, -math.inf) >= RETRY_S
                and now_s - self._listed_at.get(provider.name, -math.inf) >= age_s_max
            ]
            async with trio.open_nursery() as nursery:
                for provider in due:
                    nursery.start_soon(self._ask, provider)
            self._tried_at |= {provider.name: now_s for provider in due}

    async def _ask(self, provider: Provider) -> None:
        if await provider.renew_credentials() is not None:
            return
        names: list[str] = []
        url = httpx.URL(provider.address() + LIST_PATHS[provider.dialect])
        deadline_s = trio.current_time() + TIMEOUT_S
        try:
            for _ in range(PAGES_MAX):
                template = RequestTemplate("GET", url, provider.auth_headers())
                reply = await self._transport.call(template, b"", Timer(Clocks(), deadline_s), ())
                try:
                    if reply.status != 200:
                        return
                    document = _parsed(await read_body(reply, LIST_BYTES_MAX))
                finally:
                    reply.close()
                names += _names_of(document)
                if not (query := _next_page(document)):
                    break
                url = url.copy_merge_params(query)
        except Malformed, httpx.HTTPError:
            # Its models can be asked for all the same.
            return
        self.found[provider.name] = tuple(dict.fromkeys(names))
        self._listed_at[provider.name] = trio.current_time()


def names_in(content: bytes) -> tuple[str, ...]:
    """The models on one page of a provider's list. Raises `Malformed`."""
    return _names_of(_parsed(content))


def _parsed(content: bytes) -> dict[str, Any]:
    # Some providers answer with a bare list.
    return parse_object(b'{"data":%b}' % content if content.lstrip().startswith(b"[") else content)


def _next_page(document: dict[str, Any]) -> dict[str, str]:
    """The query for the next page at Gemini or Anthropic. Empty on the last page."""
    if token := document.get("nextPageToken"):
        return {"pageToken": str(token)}
    return {"after_id": str(document["last_id"])} if document.get("has_more") and document.get("last_id") else {}


def _names_of(document: dict[str, Any]) -> tuple[str, ...]:
    """The ids of a list, in OpenAI's and Anthropic's form or in Gemini's."""
    items = document.get("data") or document.get("models")
    items = items if isinstance(items, list) else []
    names = [item.get("id") or item.get("name") for item in items if isinstance(item, dict)]
    return tuple(name.removeprefix("models/") for name in names if isinstance(name, str))
