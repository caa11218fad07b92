"""Shares the places for watchers of seat maps between addresses.

One address may use all places that nobody else wants, because a proxy or a school has many buyers behind it.
"""

from collections.abc import Iterator
from contextlib import contextmanager

import trio

from host.api import HttpProblem


class WatcherPlaces:
    """When all places are taken, a newcomer gets one from the address that has the most. It belongs to one worker."""

    def __init__(self, places_max: int) -> None:
        self._free = places_max
        self._taken: dict[str, set[trio.CancelScope]] = {}

    @contextmanager
    def take(self, address: str) -> Iterator[trio.CancelScope]:
        """Keep a place for the block. The watcher enters the scope, which is cancelled if the place goes to another.

        Raises:
            HttpProblem: 503, all places are taken and this address has its share of them.
        """
        if not self._free:
            largest, places = max(self._taken.items(), key=lambda item: len(item[1]), default=("", set()))
            # With a difference of one, two addresses would take the same place from each other for ever.
            if len(places) <= len(self._taken.get(address, ())) + 1:
                raise HttpProblem(503, "too many watch the maps now", headers={"Retry-After": "5"})
            evicted = next(iter(places))
            evicted.cancel("another address needs the place")
            self._give_back(largest, evicted)
        place = trio.CancelScope()
        self._free -= 1
        self._taken.setdefault(address, set()).add(place)
        try:
            yield place
        finally:
            if not place.cancel_called:
                self._give_back(address, place)

    def _give_back(self, address: str, place: trio.CancelScope) -> None:
        self._free += 1
        self._taken[address].remove(place)
        if not self._taken[address]:
            del self._taken[address]
