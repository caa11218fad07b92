"""Runs a stampede: all buyers start at one moment ("the gun"), and each gets one verdict.

Workers carry the buyers, several each. All workers are spawned and parked before the gun; the clock runs from the gun
to the last verdict. Each buyer asks for a hold on the seat that its seed made it want, with its own command. A worker
sends the commands of all its buyers before it reads a reply, whatever other buyers have heard by then. A buyer who has
more to do than to leave continues in its own task, so nobody waits for another's booking.

A buyer with a hold books at once. One who is turned away looks at the map and tries the next seat that nobody was told
is taken. Nobody leaves while the map shows a free seat, so as many are sold as there are buyers or seats. Those turned
away come back, for `ROUNDS_MAX` rounds in all, when a holder could not book and gave a seat back: a failed winner
leaves no seat unsold that somebody wants.

The seed decides who wants which seat, and in which order the gun releases the buyers. Trio runs the workers of a wave
forwards or backwards on purpose, so the order in which they get through is in the history, not in the seed.
"""

import gc
import time
import uuid
from collections.abc import Awaitable, Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Final

import trio

from host.api import ServiceUnavailable
from plugins.frontrow.core import outcome
from plugins.frontrow.core.arrivals import arrival_order, first_choices
from plugins.frontrow.core.crowd_map import CrowdMap
from plugins.frontrow.core.history import History
from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.seats import box_office
from plugins.frontrow.seats.box_office import BoxOffice, new_nonce
from plugins.frontrow.seats.claims import Claim
from plugins.frontrow.seats.holds import GRANTED, TAKEN, HoldRequest
from plugins.frontrow.stampede.gate import Gate
from plugins.frontrow.stampede.run_store import NewRun

ROUNDS_MAX: Final = 3
MIDWAY_AT: Final = 5
"""A fault between two waves strikes after 1/`MIDWAY_AT` of the buyers."""
SPAWN_BATCH: Final = 500
"""Tasks spawned, and buyers made, between two checkpoints: the host stays responsive while a large crowd gathers."""
WORKERS_PER_WAVE: Final = 2
"""Workers that start at the same moment, and race each other."""
PASSES_PER_WAVE: Final = 5
"""Passes of Trio's scheduler between two waves. A buyer needs about so many from one answer to its next request."""
CARRIED_MAX: Final = 500
"""The most buyers of one worker. Their commands take it about a millisecond."""

_OUTCOME_OF: Final = {
    box_office.BOOKED: outcome.BOOKED,
    box_office.SOLD: outcome.SOLD,
    box_office.GONE: outcome.HELD,
    box_office.UNKNOWN: outcome.UNKNOWN,
    box_office.UNAVAILABLE: outcome.UNAVAILABLE,
}

_now_ns = time.perf_counter_ns


class Stampede:
    """One stampede on an event of its own. `history` may be read while it runs. Not used twice."""

    def __init__(
        self,
        office: BoxOffice,
        new_run: NewRun,
        wave_size: int,
        leaving: int = 0,
        midway: Callable[[], Awaitable[None]] | None = None,
        *,
        strikes_first: bool = False,
    ) -> None:
        """The first `leaving` winners leave between the commit and the response, which they never receive.

        `midway` is awaited after the first fifth of the buyers has started, and before the others do. With
        `strikes_first` it is awaited before any buyer starts.
        """
        self._midway = midway
        self._strikes_first = strikes_first
        self.new_run = new_run
        self.history = History(new_run.buyers)
        self.order = arrival_order(new_run.seed, new_run.buyers)
        self._wanted = first_choices(new_run.seed, new_run.buyers, len(new_run.seat_ids))
        self._office = office
        self._holds = office.holds
        self.holds_missing = 0
        self._leaving = leaving
        self._wave_size = wave_size
        self._map = CrowdMap(len(new_run.seat_ids))
        self._requests: list[HoldRequest] = []

    async def run(self) -> None:
        """Gather the crowd, fire, and return after the last verdict.

        Cancelled, the buyers stop where they are: those without a verdict stay WAITING, those who asked Postgres
        and heard nothing stay HOLDING; `give_up` says what that means.
        """
        await self._gather()
        buyers: Iterable[int] = self.order
        for _ in range(ROUNDS_MAX):
            await self._round(buyers)
            sent_away = set(self.history.buyers_at(outcome.HELD, outcome.UNAVAILABLE))
            if not self._map.free_count or not sent_away:
                return
            buyers = [buyer for buyer in self.order if buyer in sent_away]

    def give_up(self) -> None:
        """Close the history of a run that was cut short: who had not asked Postgres certainly has no seat."""
        history, now_ns = self.history, _now_ns()
        for buyer in history.buyers_at(outcome.WAITING, outcome.HOLDING):
            is_asked = buyer in history.bookings
            history.outcomes[buyer] = outcome.UNKNOWN if is_asked else outcome.UNAVAILABLE
            history.decided_ns[buyer] = now_ns

    async def _gather(self) -> None:
        """Make what each buyer brings along, its mark and the request for the seat that it wants most, and warm up."""
        event_id, seat_ids = self.new_run.event_id, self.new_run.seat_ids
        for buyer, wanted in enumerate(self._wanted):
            self._requests.append(self._holds.request(Hold(event_id, (seat_ids[wanted],), new_nonce())))
            if buyer % SPAWN_BATCH == 0:
                await trio.lowlevel.checkpoint()
        # This comes last, so that the connection which it has prepared is the one that the pool lends next.
        rehearsal = [Claim(str(uuid.uuid4()), event_id, seat_ids[:1], "rehearsal")]
        with suppress(ServiceUnavailable):
            await self._office.claims.warm_up(min(len(seat_ids), self._office.settings.claims_max), rehearsal)

    async def _round(self, buyers: Iterable[int]) -> None:
        """Let these buyers rush the gate, in this order."""
        queue = list(buyers)
        for buyer in queue:
            self.history.outcomes[buyer] = outcome.WAITING
        is_interrupted = self._midway is not None and not self.history.gun_ns
        cut = len(queue) // MIDWAY_AT if is_interrupted and not self._strikes_first else 0
        early, late = self._groups(queue[:cut]), self._groups(queue[cut:])
        # A worker takes its buyers when it first runs, so they line up in the order of arrival however Trio starts it.
        arrivals, workers, gate = iter(early + late), len(early) + len(late), Gate()
        async with trio.open_nursery() as nursery:
            for spawned in range(workers):
                nursery.start_soon(self._carry, arrivals, gate, nursery)
                if spawned % SPAWN_BATCH == 0:
                    await trio.lowlevel.checkpoint()
            while len(gate) < workers:
                await trio.lowlevel.checkpoint()
            # Collecting the young objects now postpones the next collection, which would delay the buyers.
            gc.collect(0)
            self.history.gun_ns = self.history.gun_ns or _now_ns()
            if self._midway is not None and is_interrupted:
                await _release(gate, len(early))
                await trio.lowlevel.checkpoint()
                await self._midway()
            await _release(gate, len(late))

    def _groups(self, buyers: Sequence[int]) -> list[Sequence[int]]:
        """The buyers of each worker. A crowd that is smaller than a wave is shared out, too."""
        wave = min(self._wave_size, len(buyers))
        size = min(max(wave // WORKERS_PER_WAVE, 1), CARRIED_MAX)
        return [buyers[start : start + size] for start in range(0, len(buyers), size)]

    async def _carry(self, arrivals: Iterator[Sequence[int]], gate: Gate, nursery: trio.Nursery) -> None:
        """Send the first request of each buyer of a group, and hand each its answer."""
        # All that can be looked up before the gun is: the loops after it run a thousand times in some milliseconds.
        buyers = next(arrivals)
        history, crowd_map, wanted = self.history, self._map, self._wanted
        outcomes, invoked_ns, decided_ns = history.outcomes, history.invoked_ns, history.decided_ns
        for buyer in buyers:
            history.seat[buyer] = wanted[buyer]
        requests = [self._requests[buyer] for buyer in buyers]
        seats = {wanted[buyer] for buyer in buyers}

        await gate.wait()
        # The commands of a group leave in one write, and their replies come back together.
        now_ns = _now_ns()
        for buyer in buyers:
            if invoked_ns[buyer]:
                history.retries[buyer] += 1
            else:
                invoked_ns[buyer] = now_ns
        verdicts = await self._holds.hold_each(self.new_run.event_id, requests)
        for seat in seats:
            crowd_map.take(seat)
        now_ns, is_full = _now_ns(), not crowd_map.free_count
        for buyer, verdict in zip(buyers, verdicts, strict=True):
            if verdict == TAKEN and is_full:
                outcomes[buyer] = outcome.HELD
                decided_ns[buyer] = now_ns
            else:
                nursery.start_soon(self._go_on, buyer, verdict)

    async def _go_on(self, buyer: int, verdict: int) -> None:
        """Take a buyer from the answer to its first request to its verdict."""
        history, crowd_map = self.history, self._map
        request, wanted = self._requests[buyer], self._wanted[buyer]
        seat = wanted
        while True:
            if verdict == TAKEN:
                heard = outcome.HELD
            else:
                heard = await self._book(buyer, request.hold, seat, had_hold=verdict == GRANTED)
                if heard not in outcome.REJECTED:
                    break
            if not crowd_map.free_count:
                break
            seat = crowd_map.next_free(wanted)
            history.seat[buyer] = seat
            history.retries[buyer] += 1
            request = self._holds.request(replace(request.hold, seats=(self.new_run.seat_ids[seat],)))
            verdict = await self._holds.hold(request)
            crowd_map.take(seat)
        history.outcomes[buyer] = heard
        history.decided_ns[buyer] = _now_ns()

    async def _book(self, buyer: int, hold: Hold, seat: int, *, had_hold: bool) -> int:
        history = self.history
        history.outcomes[buyer] = outcome.HOLDING
        self.holds_missing += not had_hold
        booking_id = str(uuid.uuid4())
        history.bookings[buyer] = booking_id
        had_passed = buyer in history.passed_ns
        history.passed_ns.setdefault(buyer, _now_ns())
        try:
            verdict = await self._office.book(hold, f"buyer-{buyer}", booking_id, had_hold=had_hold)
        except ServiceUnavailable:
            verdict = box_office.UNAVAILABLE
        if verdict == box_office.GONE and not had_passed:
            # Redis has given the hold to somebody else, so Postgres was never asked.
            del history.passed_ns[buyer]
        if verdict == box_office.BOOKED and self._leaving:
            self._leaving -= 1
            verdict = box_office.UNKNOWN
        if verdict not in (box_office.BOOKED, box_office.UNKNOWN):
            # Certainly no booking of this id: the next attempt has another.
            del history.bookings[buyer]
        if verdict == box_office.UNAVAILABLE:
            await self._holds.release(hold)
            self._map.give_back(seat)
        return _OUTCOME_OF[verdict]


async def _release(gate: Gate, workers: int) -> None:
    """Let so many workers go, wave by wave. A winner's claim gets ahead, so Postgres commits during later waves."""
    for left in range(workers, 0, -WORKERS_PER_WAVE):
        gate.release(min(left, WORKERS_PER_WAVE))
        for _ in range(PASSES_PER_WAVE):
            await trio.lowlevel.checkpoint()
