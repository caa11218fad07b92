"""Calls to the gateway in the other worker processes of this host."""

from collections.abc import Awaitable, Callable
from copy import copy
from typing import Any

from host.api import PluginContext


class Workers:
    """Calls handlers by name, with JSON arguments and results. A single-process host has no peers to call."""

    def __init__(self, ctx: PluginContext | None = None) -> None:
        """Without a context there are no other workers."""
        self._siblings = None if ctx is None else ctx.siblings
        self._handlers: dict[str, Callable[..., Awaitable[Any]]] = {}
        self._prefix = ""
        if self._siblings is not None:
            self._siblings.answer(self._handle)

    def below(self, prefix: str) -> "Workers":
        """The same workers, for handlers whose names are taken already."""
        view = copy(self)
        view._prefix = f"{self._prefix}{prefix}."
        return view

    def register(self, name: str, handler: Callable[..., Awaitable[Any]]) -> None:
        """Let the other workers call `handler` by this name."""
        self._handlers[self._prefix + name] = handler

    async def call_others(self, name: str, *arguments: Any) -> list[Any]:
        """Call a handler in every other worker and return the results. A worker that is down or late is left out."""
        return [] if self._siblings is None else await self._siblings.ask([self._prefix + name, *arguments])

    async def call_all(self, name: str, *arguments: Any) -> list[Any]:
        """Like `call_others`, but call this worker's handler first."""
        return [await self._handlers[self._prefix + name](*arguments), *await self.call_others(name, *arguments)]

    async def _handle(self, call: list[Any]) -> Any:
        name, *arguments = call
        return await self._handlers[name](*arguments)
