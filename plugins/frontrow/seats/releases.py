"""Keeps the releases of holds that Redis may not have: those that it missed, and those that a failover may undo.

Redis replicates asynchronously, so a promoted replica can still have a hold that was released. The hold would block its
seats until it expires, so the release is repeated after a lost connection.

The same owner may hold the seats again by then, through another worker. So a release leaves a receipt in Redis, and a
repeat does nothing while the receipt is there. A failover that loses the release loses its receipt too.
"""

from collections import OrderedDict
from collections.abc import Awaitable, Callable
from typing import Final, NamedTuple

WAITING_MAX: Final = 100_000
"""Maximum releases queued while Redis is unavailable. Further holds are left to expire."""
REMEMBERED_MAX: Final = 100_000
"""Maximum owners whose releases are remembered. The oldest make room."""
REMEMBERED_S: Final = 60.0
"""Longer than a replica lags and a failover takes."""
RECEIPT_MS: Final = round(2 * REMEMBERED_S * 1000)
"""A receipt outlasts every repeat of its release."""


def with_receipt(script: str) -> str:
    """Wrap a script that returns how much it released.

    KEYS: the receipt, then the script's keys. ARGV: the owner, the receipt's lifetime or 0 for none, 1 for a repeat.
    """
    return f"""
if ARGV[3] == '1' and redis.call('EXISTS', KEYS[1]) == 1 then return 0 end
local function release(KEYS)
{script}
end
local keys = {{}}
for at = 2, #KEYS do keys[at - 1] = KEYS[at] end
local released = release(keys)
if released > 0 and ARGV[2] ~= '0' then redis.call('SET', KEYS[1], '', 'PX', ARGV[2]) end
return released
"""


class Release(NamedTuple):
    """The script that removes what `owner` holds under `keys`."""

    event_id: int
    script: str
    keys: tuple[str, ...]
    owner: str
    is_repeat: bool = False

    @property
    def receipt(self) -> str:
        """The key that shows that Redis has this release. It is in the slot of `keys`."""
        return f"{self.keys[0]}:released:{self.owner}"


class Releases:
    """Queues releases per event, so that a failed shard delays only its own. Times are seconds of one clock."""

    def __init__(self) -> None:
        self._waiting: dict[int, OrderedDict[Release, None]] = {}
        self._waiting_count = 0
        self._done: OrderedDict[str, tuple[float, set[Release]]] = OrderedDict()

    def add(self, release: Release) -> None:
        """Queue a release, unless it waits already. Repeats take no room from first releases."""
        if release.is_repeat or self._waiting_count < WAITING_MAX:
            self._queue(release)

    def remember(self, release: Release, now_s: float) -> None:
        """Redis has carried out a release."""
        _, releases = self._done.pop(release.owner, (0.0, set()))
        self._done[release.owner] = now_s, releases | {release._replace(is_repeat=True)}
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
            while waiting:
                release, _ = waiting.popitem(last=False)
                self._waiting_count -= not release.is_repeat
                is_forgotten = release.is_repeat and release.owner not in self._done
                if not is_forgotten and not await send_one(release):
                    self._queue(release)
                    waiting.move_to_end(release, last=False)
                    break
            if not waiting:
                del self._waiting[event_id]

    def _queue(self, release: Release) -> None:
        waiting = self._waiting.setdefault(release.event_id, OrderedDict())
        if release not in waiting:
            waiting[release] = None
            self._waiting_count += not release.is_repeat
