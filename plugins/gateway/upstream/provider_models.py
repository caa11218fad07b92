"""Fetches the providers' lists of models: for their names, and for what they say about each model."""

import math
from typing import Any, Final

import httpx
import trio

from host.api import Clocks, RequestTemplate, Timer, TrioTransport
from plugins.gateway.core.providers import described
from plugins.gateway.core.reading import Malformed, parse_object
from plugins.gateway.providers.listed_models import Listed, listed_in
from plugins.gateway.providers.provider import Provider
from plugins.gateway.providers.targets import Target, Targets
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
    """Gives the lists to `targets`. A provider that does not answer keeps its last one."""

    def __init__(self, transport: TrioTransport, targets: Targets) -> None:
        self._transport = transport
        self._targets = targets
        self._asked = [each for each in targets.providers.values() if _is_worth_asking(each)]
        self._tried_at: dict[str, float] = {}
        self._listed_at: dict[str, float] = {}
        self._refreshing = trio.Lock()

    async def read_for(self, target: Target) -> None:
        """Read the list of a target whose `list_due_s` has come."""
        await self.refresh(RETRY_S, only=target.provider.name)
        target.list_due_s = trio.current_time() + KEPT_S
        target.take_listed(self._targets.listed(target.name))

    async def refresh(self, age_s_max: float = KEPT_S, only: str = "") -> None:
        """Ask those whose lists are old, all at once. A second caller waits for the first one's lists."""
        async with self._refreshing:
            now_s = trio.current_time()
            due = [
                provider
                for provider in self._asked
                if only in ("", provider.name)
                and now_s - self._tried_at.get(provider.name, -math.inf) >= RETRY_S
                and now_s - self._listed_at.get(provider.name, -math.inf) >= age_s_max
            ]
            async with trio.open_nursery() as nursery:
                for provider in due:
                    nursery.start_soon(self._ask, provider)
            self._tried_at |= {provider.name: now_s for provider in due}

    async def _ask(self, provider: Provider) -> None:
        if await provider.renew_credentials() is not None:
            return
        models: dict[str, Listed] = {}
        form = provider.described.model_list or described(provider.dialect).model_list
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
                models |= {name: listed_in(item, form) for name, item in _items_of(document).items()}
                if not (query := _next_page(document)):
                    break
                url = url.copy_merge_params(query)
        except Malformed, httpx.HTTPError:
            # Its models can be asked for all the same.
            return
        self._targets.take_list(provider.name, models)
        self._listed_at[provider.name] = trio.current_time()


def _is_worth_asking(provider: Provider) -> bool:
    """A provider with configured `models` is asked only if its list has more than names."""
    has_list = provider.dialect in LIST_PATHS and not provider.is_simulated
    return has_list and (not provider.models or provider.described.model_list is not None)


def names_in(content: bytes) -> tuple[str, ...]:
    """The models on one page of a provider's list. Raises `Malformed`."""
    return tuple(_items_of(_parsed(content)))


def _parsed(content: bytes) -> dict[str, Any]:
    # Some providers answer with a bare list.
    return parse_object(b'{"data":%b}' % content if content.lstrip().startswith(b"[") else content)


def _next_page(document: dict[str, Any]) -> dict[str, str]:
    """The query for the next page at Gemini or Anthropic. Empty on the last page."""
    if token := document.get("nextPageToken"):
        return {"pageToken": str(token)}
    return {"after_id": str(document["last_id"])} if document.get("has_more") and document.get("last_id") else {}


def _items_of(document: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """The models of a list by their ids, in OpenAI's and Anthropic's form or in Gemini's."""
    items = document.get("data") or document.get("models")
    items = items if isinstance(items, list) else []
    named = [(item.get("id") or item.get("name"), item) for item in items if isinstance(item, dict)]
    return {name.removeprefix("models/"): item for name, item in named if isinstance(name, str)}
