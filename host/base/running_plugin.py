"""Says for which plugin a task works, whatever package its code is from, and gives each plugin its own threads."""

from contextvars import ContextVar
from typing import Final

import trio

RUNNING_PLUGIN: Final = ContextVar("running_plugin", default="host")
"""Set for a plugin's run and for each of its requests. The tasks that they start inherit it."""

_THREADS: Final = trio.lowlevel.RunVar["_DefaultThreads | None"]("default_threads", None)


def separate_threads(plugin: str, threads_min: int) -> None:
    """Count the threads that name no limiter per plugin. This plugin gets Trio's default, or `threads_min` if more."""
    threads = _THREADS.get() or _DefaultThreads()
    _THREADS.set(threads)
    threads.least[plugin] = threads_min


class _DefaultThreads:
    """Splits Trio's default limiter into one per plugin.

    Starlette, Quart, `trio.Path` and name look-ups all use the default, and Trio offers no way to replace it. So this
    takes over the two methods that `trio.to_thread.run_sync` is documented to call on a limiter.
    """

    def __init__(self) -> None:
        self.least: dict[str, int] = {}
        self._limiters: dict[str, trio.CapacityLimiter] = {}
        self._lenders: dict[object, trio.CapacityLimiter] = {}
        self._default = default = trio.to_thread.current_default_thread_limiter()
        default.acquire_on_behalf_of = self._acquire  # type: ignore[method-assign]
        default.release_on_behalf_of = self._release  # type: ignore[method-assign]

    async def _acquire(self, borrower: object) -> None:
        plugin = RUNNING_PLUGIN.get()
        if (limiter := self._limiters.get(plugin)) is None:
            limiter = self._limiters[plugin] = trio.CapacityLimiter(1)
        limiter.total_tokens = max(self._default.total_tokens, self.least.get(plugin, 0))
        await limiter.acquire_on_behalf_of(borrower)
        self._lenders[borrower] = limiter

    def _release(self, borrower: object) -> None:
        # A thread that began before the split has a token of the default limiter.
        trio.CapacityLimiter.release_on_behalf_of(self._lenders.pop(borrower, self._default), borrower)
