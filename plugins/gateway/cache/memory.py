"""The cached answers in this process's memory."""

from contextlib import suppress
from functools import partial
from typing import NamedTuple

from cachetools import TLRUCache

from plugins.gateway import clock
from plugins.gateway.cache.entries import Entry


class _Slot(NamedTuple):
    entry: Entry
    size_bytes: int
    stored_ms: int


class MemoryCache:
    """The least recently used answers go first. Times are those of `clock.now_ms`."""

    def __init__(self, bytes_max: int, ttl_ms: int) -> None:
        self.bytes_max = bytes_max
        self.ttl_ms = ttl_ms
        self.evicted_count = 0
        self.expired_count = 0
        self._slots = self._no_slots()

    def __len__(self) -> int:
        self._expire()
        return len(self._slots)

    @property
    def bytes_used(self) -> int:
        self._expire()
        return int(self._slots.currsize)

    def configure(self, bytes_max: int, ttl_ms: int) -> None:
        """Apply these limits to the stored answers too."""
        if (bytes_max, ttl_ms) == (self.bytes_max, self.ttl_ms):
            return
        self.bytes_max = bytes_max
        self.ttl_ms = ttl_ms
        before, self._slots = self._slots, self._no_slots()
        with suppress(KeyError):
            while True:
                self._store(*before.popitem())

    def get(self, key: bytes, now_ms: int, age_ms_max: int | None = None) -> tuple[Entry, int] | None:
        """The answer and its age, or None if there is none that is young enough."""
        # `get` would look the key up twice.
        try:
            slot = self._slots[key]
        except KeyError:
            return None
        age_ms = max(0, now_ms - slot.stored_ms)
        return None if age_ms_max is not None and age_ms > age_ms_max else (slot.entry, age_ms)

    def put(self, key: bytes, entry: Entry, stored_ms: int) -> None:
        """Store an answer, unless it would take more than an eighth of the cache."""
        self.remove(key)
        if entry.size_bytes * 8 <= self.bytes_max:
            entry.on_growth = partial(self._grow, key)
            self._store(key, _Slot(entry, entry.size_bytes, stored_ms))

    def remove(self, key: bytes) -> None:
        self._slots.pop(key, None)

    def clear(self) -> int:
        """Forget all answers, and return how many they were."""
        count = len(self)
        self._slots = self._no_slots()
        return count

    def _no_slots(self) -> TLRUCache[bytes, _Slot, int]:
        ttl_ms = self.ttl_ms
        return TLRUCache(
            self.bytes_max, lambda _, slot, __: slot.stored_ms + ttl_ms, clock.now_ms, lambda slot: slot.size_bytes
        )

    def _grow(self, key: bytes, more_bytes: int) -> None:
        if (slot := self._slots.pop(key, None)) is not None:
            self._store(key, slot._replace(size_bytes=slot.size_bytes + more_bytes))

    def _store(self, key: bytes, slot: _Slot) -> None:
        count = len(self)
        if slot.size_bytes <= self.bytes_max:
            self._slots[key] = slot
        self.evicted_count += count + 1 - len(self._slots)

    def _expire(self) -> None:
        self.expired_count += len(self._slots.expire())
