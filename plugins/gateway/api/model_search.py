"""Looks in the providers' lists for a model that the configuration does not explain."""

from typing import Final

import trio
from cachetools import TTLCache

from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.errors import ApiError
from plugins.gateway.providers.targets import Route, Targets
from plugins.gateway.upstream.provider_models import KEPT_S, RETRY_S, ProviderModels

MOVED_MAX: Final = 4096


class ModelSearch:
    """Fetches lists only for a name that has failed, so a name that works keeps its meaning and its speed."""

    def __init__(self, lists: ProviderModels, targets: Targets) -> None:
        self.lists = lists
        self._targets = targets
        self._moved: TTLCache[tuple[str, str], str] | None = None

    async def resolve(self, name: str) -> Route:
        """`Targets.resolve`, with fresh lists if it needs them. Visitors must not get here."""
        try:
            return self._targets.resolve(name)
        except ApiError:
            if name in self._targets.groups or name.partition("/")[0] in self._targets.providers:
                raise
        await self.lists.refresh(RETRY_S)
        return self._targets.resolve(name)

    async def describe(self, name: str) -> None:
        """Read the lists that say more about a model. Raises `ApiError` 404."""
        route = await self.resolve(name)
        for member in route.members:
            if member.target.provider.described.model_list is not None:
                await self.lists.refresh(only=member.target.provider.name)

    def meant(self, tenant: str, name: str) -> str:
        """The name, or the `provider/model` to which it has moved for this key."""
        return name if self._moved is None else self._moved.get((tenant, name), name)

    async def move(self, tenant: str, name: str, error: ApiError) -> bool:
        """Move a name that failed at the provider which it suggests, as an open model `openai/…` does at OpenAI.

        Returns whether it has moved. It moves for one key only, because a request can provoke such an error.
        """
        if (error.status != 404 and error.code != "model_without_price") or name in self._targets.groups:
            return False
        try:
            provider, _, model = self._targets.names.full_name(name).partition("/")
        except ApiError:
            return False
        if provider not in KNOWN or (model not in error.message and "model" not in error.message.lower()):
            return False
        await self.lists.refresh(RETRY_S)
        if (found := self._targets.names.elsewhere(name)) is not None:
            self._moved = self._moved or TTLCache(MOVED_MAX, KEPT_S, trio.current_time)
            self._moved[tenant, name] = found
        return found is not None
