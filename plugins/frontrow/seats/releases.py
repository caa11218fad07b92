"""Keeps the releases of holds that Redis may not have: those that it missed, and those that a failover may undo.

Redis replicates asynchronously, so a promoted replica can still have a hold that was released. The hold would block its
seats until it expires. A release compares the owner, so it is safe to send it again.
"""

from collections import OrderedDict, deque
from collections.abc import Awaitable, Callable
from typing import Final, NamedTuple

WAITING_MAX: Final = 100_000
"""Maximum releases queued while Redis is unavailable. Further holds are left to expire."""
REMEMBERED_MAX: Final = 100_000
"""Maximum owners whose releases are remembered. The oldest make room."""
REMEMBERED_S: Final = 60.0
"""Longer than a replica lags and a failover takes."""


class Release(NamedTuple):
    """The script that removes what `owner` holds under `keys`."""

    event_id: int
    script: str
    keys: tuple[str, ...]
    owner: str


class Releases:
    """Queues releases per event, so that a failed shard delays only its own. Times are seconds of one clock."""

    def __init__(self) -> None:
        self._waiting: dict[int, deque[Release]] = {}
        self._waiting_count = 0
        self._done: OrderedDict[str, tuple[float, set[Release]]] = OrderedDict()

    def add(self, release: Release) -> None:
        """Queue a release."""
        if self._waiting_count < WAITING_MAX:
            self._waiting.setdefault(release.event_id, deque()).append(release)
            self._waiting_count += 1

    def remember(self, release: Release, now_s: float) -> None:
        """Redis has carried out a release."""
        _, releases = self._done.pop(release.owner, (0.0, set()))
        self._done[release.owner] = now_s, releases | {release}
        if len(self._done) > REMEMBERED_MAX:
            self._done.popitem(last=False)

    def forget(self, owner: str) -> None:
        """The owner holds something again, which an earlier release must not take away."""
        self._done.pop(owner, None)

    def forget_old(self, now_s: float) -> None:
        """Drop the releases that every replica has by now."""
        while self._done and next(iter(self._done.values()))[0] < now_s - REMEMBERED_S:
            self._done.popitem(last=False)

    def repeat(self) -> None:
        """Queue the remembered releases again."""
        for _, releases in self._done.values():
            for release in releases:
                self.add(release)

    async def send(self, send_one: Callable[[Release], Awaitable[bool]]) -> None:
        """Send each event's releases in order, until `send_one` returns False for one of them. For one task."""
        for event_id, waiting in list(self._waiting.items()):
            while waiting and await send_one(waiting[0]):
                waiting.popleft()
                self._waiting_count -= 1
            if not waiting:
                del self._waiting[event_id]
