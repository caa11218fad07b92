"""A service that one plugin offers to the others during one run.

Others use it inside a block, which ends no later than the run: nobody holds on to a service that is gone, or waits for
an answer that nobody will give.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

import trio

from host.base.errors import OutcomeUnknown, ServiceUnavailable

_EXTENSION_DRAIN_S: Final = 15.0
"""A stop waits longer for the call of an extension, which is a part of another plugin's request."""


class SharedService:
    """What `quartet_service` and the hooks of other plugins returned, and who uses it now. `owner` is the plugin."""

    def __init__(self, owner: str, service: Any, extensions: Mapping[str, Any] | None = None) -> None:
        self._owner = owner
        self.offers = {"": service, **(extensions or {})}
        self._uses: dict[trio.CancelScope, str] = {}
        self._left = trio.Event()
        self._is_closed = False

    @contextmanager
    def use(self, hook: str = "") -> Iterator[Any]:
        """Lend the service, or the result of `hook`, for the block, which is cancelled when the plugin ends.

        Raises:
            ServiceUnavailable: the plugin is ending already; nothing was done.
            OutcomeUnknown: the plugin ended before the block did.
        """
        if self._is_closed:
            raise ServiceUnavailable(f"plugin {self._owner!r} is stopping")
        if hook not in self.offers:
            raise ServiceUnavailable(f"plugin {self._owner!r} does not implement {hook}")
        with trio.CancelScope() as scope:
            self._uses[scope] = hook
            try:
                yield self.offers[hook]
            finally:
                del self._uses[scope]
                self._left.set()
        if scope.cancelled_caught:
            raise OutcomeUnknown(f"plugin {self._owner!r} ended while it was used")

    async def drain(self, timeout_s: float) -> None:
        """Refuse new users, and wait up to `timeout_s` for current users to finish."""
        self._is_closed = True
        with trio.move_on_after(max(timeout_s, _EXTENSION_DRAIN_S) if any(self._uses.values()) else timeout_s):
            while self._uses:
                self._left = trio.Event()
                await self._left.wait()

    def close(self) -> None:
        """Cancel the blocks of all who still use it."""
        self._is_closed = True
        for scope in self._uses:
            scope.cancel(f"plugin {self._owner!r} has ended")
