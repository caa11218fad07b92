"""Choosing among several addresses of Postgres, of which some may be silent, standbys, or a former primary.

Attempts overlap, as in RFC 8305 ("Happy Eyeballs"), so a silent address delays the next one by a moment only. A slow
attempt goes on until another one wins. Each promotion begins a new timeline (PostgreSQL 17, "Continuous Archiving").
So a primary on an earlier timeline than one that we have seen has been replaced, whatever it says of itself.
The exception is the newest primary's own address: an earlier timeline there means that its data was restored.
"""

from collections.abc import Awaitable, Callable, Hashable, Sequence
from dataclasses import dataclass
from math import inf
from typing import Final, Protocol
from weakref import WeakSet

import psycopg
import trio
from psycopg import pq

STAGGER_S: Final = 0.25
"""How long an attempt runs alone before the next one begins. It is the delay that RFC 8305 recommends."""

RIVAL_PATIENCE_S: Final = 1.0
"""How long a finished connection waits for an unfinished attempt that would be preferred."""

PRIMARY_PATIENCE_S: Final = 3.0
"""The same for a connection to a standby, when a primary is preferred. It is below the default `acquire_timeout`."""

RETRY_S: Final = 1.0
"""The pause before an address that refused is tried again, while another is silent: a standby may get promoted."""


@dataclass(frozen=True, slots=True)
class Timeline:
    """Where a primary stands in the history of its data. A primary and its standbys have the same `system`."""

    system: int
    number: int


@dataclass(frozen=True, slots=True)
class Candidate:
    """A finished connection. Its `timeline` is None for a standby, and for a server that does not tell."""

    pgconn: pq.abc.PGconn
    is_second_choice: bool
    timeline: Timeline | None


@dataclass(frozen=True, slots=True)
class Attempt:
    """One way to connect. `address` names it in messages."""

    address: str
    run: Callable[[], Awaitable[Candidate]]


class Follower(Protocol):
    """Somebody who has connections to the servers of a route."""

    def note_failover(self) -> None:
        """A newer primary was found."""


class Route:
    """What one `trio.run` has learned about the servers of one URL. All pools with that URL share it.

    Attributes:
        address: the address that was chosen last; None before the first connection.
        followers: they learn of each failover.
    """

    def __init__(self) -> None:
        self.address: str | None = None
        self.followers: WeakSet[Follower] = WeakSet()
        self._newest: dict[int, int] = {}
        self._seen_at: dict[str, Timeline] = {}

    @classmethod
    def of(cls, servers: Hashable) -> "Route":
        """The route to these servers in the current `trio.run`."""
        _routes.set(routes := _routes.get({}))
        if servers not in routes:
            routes[servers] = cls()
        return routes[servers]

    def note(self, timeline: Timeline | None, address: str) -> None:
        """Remember that the primary at this address is on this timeline."""
        if timeline is None:
            return
        newest = self._newest.setdefault(timeline.system, timeline.number)
        was_newest = self._seen_at.get(address) == Timeline(timeline.system, newest)
        self._seen_at[address] = timeline
        if timeline.number > newest or (timeline.number < newest and was_newest):
            self._newest[timeline.system] = timeline.number
            for follower in list(self.followers):
                follower.note_failover()

    def is_replaced(self, timeline: Timeline | None) -> bool:
        """Whether a primary on a later timeline was seen."""
        return timeline is not None and timeline.number < self._newest.get(timeline.system, 0)


async def choose(attempts: Sequence[Attempt], route: Route, *, asks_all: bool) -> pq.abc.PGconn:
    """Connect by the best attempt; earlier ones are preferred. Cancelled, nothing stays open.

    With `asks_all`, all attempts begin at once and each is waited for briefly, which finds the newer of two primaries.

    Raises:
        psycopg.OperationalError: no attempt succeeded; the message has them all.
    """
    race = _Race(attempts, route, asks_all)
    try:
        async with trio.open_nursery() as nursery:
            place = await race.run(nursery)
            nursery.cancel_scope.cancel("the server is chosen")
        if place is None:
            errors = [race.errors[place] for place in sorted(race.errors)]
            raise type(errors[-1])("; ".join(dict.fromkeys(str(error).strip() for error in errors)))
        route.address = attempts[place].address
        return race.finished.pop(place).pgconn
    finally:
        for candidate in race.finished.values():
            candidate.pgconn.finish()


class _Race:
    """The attempts of one `choose`, by their places in the order of preference."""

    def __init__(self, attempts: Sequence[Attempt], route: Route, asks_all: bool) -> None:
        self.finished: dict[int, Candidate] = {}
        self.errors: dict[int, psycopg.Error] = {}
        self._attempts = attempts
        self._route = route
        self._asks_all = asks_all
        self._news = trio.Event()

    async def run(self, nursery: trio.Nursery) -> int | None:
        """Return the place of the winner, or None when every attempt has failed."""
        places = range(len(self._attempts))
        begun, next_at_s, first_at_s = 0, -inf, inf
        while True:
            now = trio.current_time()
            self._refuse_replaced()
            undecided = [place for place in places if place not in self.finished and place not in self.errors]
            best = min(self.finished, key=lambda place: (self.finished[place].is_second_choice, place), default=None)
            first_at_s = inf if best is None else min(first_at_s, now)
            decide_at_s = first_at_s + self._patience_s(best, undecided)
            if not undecided or now >= decide_at_s:
                return best
            if begun in places and (self._asks_all or now >= next_at_s or undecided[0] == begun):
                nursery.start_soon(self._try, begun)
                begun, next_at_s = begun + 1, now + STAGGER_S
                continue
            with trio.move_on_at(min(decide_at_s, next_at_s if begun in places else inf)):
                await self._news.wait()
            self._news = trio.Event()

    def _patience_s(self, best: int | None, undecided: list[int]) -> float:
        if best is None or not undecided:
            return 0.0
        if self.finished[best].is_second_choice:
            return PRIMARY_PATIENCE_S
        return RIVAL_PATIENCE_S if self._asks_all or undecided[0] < best else 0.0

    def _refuse_replaced(self) -> None:
        for place, candidate in list(self.finished.items()):
            if self._route.is_replaced(candidate.timeline):
                self.finished.pop(place).pgconn.finish()
                self.errors[place] = psycopg.OperationalError(
                    f"the server at {self._attempts[place].address} is a former primary: another was promoted since. "
                    "Make it a standby, or restart Quartet if you went back to its data on purpose"
                )

    async def _try(self, place: int) -> None:
        while True:
            try:
                candidate = self.finished[place] = await self._attempts[place].run()
            except psycopg.Error as error:
                self.errors[place] = error
                self._news.set()
                await trio.sleep(RETRY_S)
            else:
                self._route.note(candidate.timeline, self._attempts[place].address)
                self._news.set()
                return


_routes: trio.lowlevel.RunVar[dict[Hashable, Route]] = trio.lowlevel.RunVar("quartet_postgres_routes")
