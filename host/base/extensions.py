"""The side of a hook that its owner sees: which plugins implement it, and what they have returned."""

from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from typing import Any, Generic, NoReturn, TypeVar

from host.base.errors import ServiceUnavailable

T = TypeVar("T")


def _nobody(plugin: str, hook: str) -> NoReturn:
    raise ServiceUnavailable(f"plugin {plugin!r} does not run in this process")


class Extensions(Generic[T]):
    """The implementations of one hook. It follows starts, stops and reloads, so its owner may keep it."""

    def __init__(
        self,
        hook: str,
        names_by_hook: Mapping[str, tuple[str, ...]] | None = None,
        use: Callable[[str, str], AbstractContextManager[Any]] = _nobody,
    ) -> None:
        self._hook = hook
        self._names_by_hook = {} if names_by_hook is None else names_by_hook
        self._use = use

    @property
    def names(self) -> tuple[str, ...]:
        """The loaded plugins that implement the hook, whether they are up or down, sorted."""
        return self._names_by_hook.get(self._hook, ())

    def use(self, plugin: str) -> AbstractContextManager[T]:
        """Lend what the plugin's hook returned for the block, which is cancelled when that plugin ends.

        Raises:
            ServiceUnavailable: the plugin is not up, or does not implement the hook; nothing was done.
            OutcomeUnknown: the plugin ended during the block.
        """
        return self._use(plugin, self._hook)
