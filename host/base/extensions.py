"""The side of a hook that its owner sees: which plugins implement it, and what they have returned."""

from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from typing import Any, Final, Generic, NoReturn, Protocol, TypeVar

import trio

from host.base.errors import ServiceUnavailable

T = TypeVar("T")
_WAIT_S: Final = 60.0


class _Supervisor(Protocol):
    def is_coming(self, name: str, hook: str) -> bool: ...
    def is_self_contained(self, name: str) -> bool: ...
    async def wait_for(self, holds: Callable[[], bool]) -> None: ...


def _nobody(plugin: str, hook: str) -> NoReturn:
    raise ServiceUnavailable(f"plugin {plugin!r} does not run in this process")


class Extensions(Generic[T]):
    """The implementations of one hook. It follows starts, stops and reloads, so its owner may keep it."""

    def __init__(
        self,
        hook: str,
        names_by_hook: Mapping[str, tuple[str, ...]] | None = None,
        use: Callable[[str, str], AbstractContextManager[Any]] = _nobody,
        supervisor: _Supervisor | None = None,
    ) -> None:
        self._hook = hook
        self._names_by_hook = {} if names_by_hook is None else names_by_hook
        self._use = use
        self._supervisor = supervisor

    @property
    def names(self) -> tuple[str, ...]:
        """The loaded plugins that implement the hook, whether they are up or down, sorted."""
        return self._names_by_hook.get(self._hook, ())

    def is_coming(self, plugin: str) -> bool:
        """Whether the plugin starts or restarts now."""
        return self._supervisor is not None and self._supervisor.is_coming(plugin, self._hook)

    def may_keep(self, plugin: str) -> bool:
        """Whether the extension still works after its plugin's stop, because that has no tasks or services."""
        return self._supervisor is not None and self._supervisor.is_self_contained(plugin)

    async def wait(self, plugin: str) -> None:
        """Wait while the plugin starts or restarts, for up to a minute. Called before `use`, it hides a reload."""
        if self._supervisor is not None and self.is_coming(plugin):
            with trio.move_on_after(_WAIT_S):
                await self._supervisor.wait_for(lambda: not self.is_coming(plugin))

    def use(self, plugin: str) -> AbstractContextManager[T]:
        """Lend what the plugin's hook returned for the block, which is cancelled when that plugin ends.

        Raises:
            ServiceUnavailable: the plugin is not up, or does not implement the hook; nothing was done.
            OutcomeUnknown: the plugin ended during the block.
        """
        return self._use(plugin, self._hook)
