"""Calls to the gateway in the other worker processes of this host."""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from copy import copy
from typing import Any, Final

from host.api import HttpProblem, OutcomeUnknown, PluginContext

_ROLL_CALL: Final = "roll call"
_REPEATS: Final = 2
"""How often a change is sent again. A busy worker may need longer for it than the host waits for one answer."""


class Workers:
    """Calls handlers by name, with JSON arguments and results. A single-process host has no peers to call."""

    def __init__(self, ctx: PluginContext | None = None) -> None:
        """Without a context there are no other workers."""
        self._siblings = None if ctx is None else ctx.siblings
        self._handlers: dict[str, Callable[..., Awaitable[Any]]] = {_ROLL_CALL: _answer_roll_call}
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

    async def require_all(self) -> None:
        """Call this before an administrator's change. Raises `HttpProblem` 503 unless every worker answers."""
        try:
            await self._ask_every([_ROLL_CALL])
        except OutcomeUnknown as error:
            raise HttpProblem(503, f"{error} Nothing has changed. Try again in a minute.") from None

    async def change_others(self, name: str, *arguments: Any) -> list[Any]:
        """Like `call_others`, but raises `HttpProblem` 503 if a worker does not confirm. The handler may run twice."""
        call = [self._prefix + name, *arguments]
        for _ in range(_REPEATS):
            with suppress(OutcomeUnknown):
                return await self._ask_every(call)
        try:
            return await self._ask_every(call)
        except OutcomeUnknown as error:
            raise HttpProblem(503, f"{error} The change was made, but may not apply there yet. Repeat it.") from None

    async def change_all(self, name: str, *arguments: Any) -> list[Any]:
        """Call a handler in this worker and in all others, if all of them answer. Raises `HttpProblem` 503."""
        await self.require_all()
        own = await self._handlers[self._prefix + name](*arguments)
        return [own, *await self.change_others(name, *arguments)]

    async def _ask_every(self, call: list[Any]) -> list[Any]:
        return [] if self._siblings is None else await self._siblings.ask_every(call)

    async def _handle(self, call: list[Any]) -> Any:
        name, *arguments = call
        return await self._handlers[name](*arguments)


async def _answer_roll_call() -> None:
    """That the call returns is the answer."""
