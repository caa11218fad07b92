"""The side of a hook that its owner sees: which plugins implement it, and what they have returned."""

from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from typing import Any, Final, Generic, NoReturn, Protocol, TypeVar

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
    """The implementations of one hook that a plugin [declares](docs/plugins/extending.md#declare-a-hook).

    The object follows starts, stops and reloads, so the declaring plugin may keep it. If that plugin runs in several
    workers, each implementing plugin needs `workers="every"`, or the host refuses it.

    Since plugin API 1.5.
    """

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
        """The plugins that implement the hook, sorted.

        A plugin stays in this list while it restarts or has failed. It is missing if it is disabled or cannot be
        imported. If your plugin must not work without a certain extension, let the operator name that plugin in your
        settings, and call `use` with that name. The call then fails while the extension is missing.
        """
        return self._names_by_hook.get(self._hook, ())

    def is_coming(self, plugin: str) -> bool:
        """Whether the plugin is about to start, as in a reload. Since plugin API 1.6."""
        return self._supervisor is not None and self._supervisor.is_coming(plugin, self._hook)

    def may_keep(self, plugin: str) -> bool:
        """Whether the plugin has no task or service, so that its extension still works after it has stopped.

        Since plugin API 1.6.
        """
        return self._supervisor is not None and self._supervisor.is_self_contained(plugin)

    async def wait(self, plugin: str) -> None:
        """Wait for up to a minute while the plugin starts or restarts. Call it before `use` to hide a reload.

        Since plugin API 1.6.
        """
        if self._supervisor is not None and self.is_coming(plugin):
            import trio  # The help of a command imports this module, and must be quick.

            with trio.move_on_after(_WAIT_S):
                await self._supervisor.wait_for(lambda: not self.is_coming(plugin))

    def use(self, plugin: str) -> AbstractContextManager[T]:
        """Lend the plugin's extension for a block.

        If that plugin is stopped on purpose, as in a reload, running blocks have 15 s to finish.

        Raises:
            ServiceUnavailable: the plugin is not running, or does not implement the hook. Nothing was done.
            OutcomeUnknown: the plugin ended during the block, so the host cancelled the block.
        """
        return self._use(plugin, self._hook)
