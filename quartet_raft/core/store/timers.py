"""The timers of leases and of keys with a lifetime, and the replicated clock on which they run.

The clock moves only by `Advance`, so it lags behind the true time. A timer that counted from the lagging clock would
end early. A renewed timer therefore waits without a deadline until the next `Advance` starts it.
"""

import struct
from collections.abc import Iterator
from itertools import islice, takewhile
from typing import Final

from quartet_raft.core.blocks import Block, Blocks

EXPIRED_MAX: Final = 2000
"""The most timers that one command starts, and the most that it ends."""
TIMER_OVERHEAD_BYTES: Final = 400
"""An estimate of the memory that a timer takes beside its owner's name."""

TIMER: Final = struct.Struct("<qqq")
"""Its lifetime, its deadline, and the number of its renewal while it waits for its start (else 0)."""
_OFFSET: Final = 1 << 63


def _sort_key(number: int, owner: bytes) -> bytes:
    return (number + _OFFSET).to_bytes(8, "big") + owner


def _in_order(queue: Blocks) -> Iterator[tuple[int, bytes]]:
    return ((int.from_bytes(key[:8], "big") - _OFFSET, key[8:]) for key, _ in queue.items_from(b""))


def _up_to(queue: Blocks, number: int) -> list[bytes]:
    return [owner for _, owner in islice(takewhile(lambda pair: pair[0] <= number, _in_order(queue)), EXPIRED_MAX)]


def timer_bytes(owner: bytes) -> int:
    """What a timer counts towards the quota."""
    return TIMER_OVERHEAD_BYTES + 2 * len(owner)


class Timers:
    """Timers by the name of their owner."""

    __slots__ = ("_loaded", "_running", "_timers", "_waiting", "advances", "clock_ms", "renewals", "size_bytes")

    def __init__(self, clock_ms: int = 0, advances: int = 0, renewals: int = 0) -> None:
        self._timers = Blocks()
        self._running = Blocks()
        self._waiting = Blocks()
        self._loaded: tuple[list[bytes], list[bytes]] = ([], [])
        self.clock_ms = clock_ms
        self.advances = advances
        self.renewals = renewals
        self.size_bytes = 0

    def __len__(self) -> int:
        return len(self._timers)

    @property
    def has_waiting(self) -> bool:
        """Whether a timer waits for its start."""
        return len(self._waiting) > 0

    @property
    def is_behind(self) -> bool:
        """Whether the last advance left timers that are due, or more waiting ones than one advance can start."""
        return len(self._waiting) >= EXPIRED_MAX or any(
            at <= self.clock_ms for at, _ in islice(_in_order(self._running), 1)
        )

    @property
    def next_deadline_ms(self) -> int | None:
        """The earliest deadline; None when no timer runs."""
        return next((deadline for deadline, _ in _in_order(self._running)), None)

    def get(self, owner: bytes) -> tuple[int, int, int] | None:
        """The fields of an owner's `TIMER`, if it has one."""
        packed = self._timers.get(owner)
        return None if packed is None else TIMER.unpack(packed)

    def owners(self, prefix: bytes) -> Iterator[bytes]:
        """The owners whose name has a prefix, in order."""
        return takewhile(lambda owner: owner.startswith(prefix), (key for key, _ in self._timers.items_from(prefix)))

    def set(self, owner: bytes, ttl_ms: int, deadline_ms: int, renewal: int = 0) -> None:
        """Give an owner this timer in place of the one that it has."""
        self.cancel(owner)
        self._timers.put(owner, TIMER.pack(ttl_ms, deadline_ms, renewal))
        (self._waiting if renewal else self._running).put(_sort_key(renewal or deadline_ms, owner), b"")
        self.size_bytes += timer_bytes(owner)

    def load(self, timers: Block) -> None:
        """Take the packed timers of new owners. `finish_loading` must follow. Raises struct.error."""
        running, waiting = self._loaded
        for owner, packed in timers.items():
            _, deadline_ms, renewal = TIMER.unpack(packed)
            (waiting if renewal else running).append(_sort_key(renewal or deadline_ms, owner))
        self.size_bytes += sum(map(timer_bytes, timers))
        self._timers.extend(timers)

    def finish_loading(self) -> None:
        """Put the loaded timers in the order of their deadlines and renewals."""
        self._running, self._waiting = map(Blocks.of_names, self._loaded)
        self._loaded = ([], [])

    def renew(self, owner: bytes, ttl_ms: int) -> None:
        """Let an owner live for `ttl_ms` from the next advance on."""
        self.renewals += 1
        self.set(owner, ttl_ms, 0, self.renewals)

    def cancel(self, owner: bytes) -> None:
        """Remove an owner's timer, if it has one."""
        packed = self._timers.pop(owner)
        if packed is not None:
            _, deadline_ms, renewal = TIMER.unpack(packed)
            (self._waiting if renewal else self._running).pop(_sort_key(renewal or deadline_ms, owner))
            self.size_bytes -= timer_bytes(owner)

    def advance(self, elapsed_ms: int, renewal: int) -> None:
        """Move the clock, and start the timers that were renewed up to `renewal`."""
        self.advances += 1
        self.clock_ms += elapsed_ms
        for owner in _up_to(self._waiting, renewal):
            timer = self.get(owner)
            assert timer is not None
            self.set(owner, timer[0], self.clock_ms + timer[0])

    def due(self, now_ms: int) -> list[bytes]:
        """The first owners whose deadline is `now_ms` or earlier."""
        return _up_to(self._running, now_ms)

    def freeze(self) -> tuple[Block, ...]:
        """All timers by owner, as they are now."""
        return self._timers.freeze()
