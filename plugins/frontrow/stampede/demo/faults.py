"""The faults that anybody may strike. Each is real, and reaches only the `Stand` of its own run.

`chaos/faults.py` has those that strike the host's servers, for administrators.
"""

import os
import signal
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

import trio

from host.api import ServiceError
from plugins.frontrow.seats.claims import CLAIM, Claim, Claimed, SeatClaims
from plugins.frontrow.stampede.chaos.faults import LEAVING
from plugins.frontrow.stampede.chaos.trials import STRIKE_AT
from plugins.frontrow.stampede.demo.stand import Stand
from plugins.frontrow.stampede.runs import LiveRun

PAUSE_S: Final = 1.0
CUT_S: Final = 0.5
CLAIMS_ENDED: Final = 2

# The statement ends its own session, so no other session can be hit, not even behind a pooler.
_CLAIM_AND_END: Final = f"{CLAIM} AND pg_terminate_backend(pg_backend_pid())"

Record = dict[str, Any]


@dataclass(frozen=True, slots=True)
class DemoFault:
    """A fault, and a sentence that says what it strikes.

    `strike` runs once a fifth of the buyers have asked Redis, and returns what it did. `ends_claim` says whether to end
    a claim's session, given how many were ended and the seconds since the first.
    """

    name: str
    title: str
    sentence: str
    strike: Callable[[Stand], Awaitable[Record]] | None = None
    has_own_redis: bool = False
    ends_claim: Callable[[int, float], bool] | None = None
    leaving: int = 0


@dataclass(slots=True, eq=False)
class Striker:
    """Strikes one run with one fault, and notes it there. `live` must be set before the run's first buyer asks."""

    fault: DemoFault
    stand: Stand
    live: LiveRun = field(init=False)

    async def midway(self) -> None:
        """Strike between two waves of buyers."""
        if self.fault.strike is not None:
            # The connection answers in order, so the buyers before this have their holds.
            with suppress(ServiceError):
                await self.stand.redis.ping()
            self.note().update(await self.fault.strike(self.stand))
        elif self.fault.leaving:
            self.note().update(winners_leaving=self.fault.leaving)

    def note(self) -> Record:
        """Add a record of the fault to the run."""
        at_ms = round((time.perf_counter_ns() - self.live.stampede.history.gun_ns) / 1e6, 3)
        record = {"name": self.fault.name, "at_ms": at_ms, "in_time": True, "sentence": self.fault.sentence}
        self.live.faults.append(record)
        return record


class EndingClaims(SeatClaims):
    """Claims whose sessions Postgres ends between the UPDATE and the answer, once a fifth of the seats are sold."""

    def __init__(self, striker: Striker, ends_claim: Callable[[int, float], bool]) -> None:
        super().__init__(striker.stand.postgres)
        self._ending = SeatClaims(striker.stand.postgres, sql=_CLAIM_AND_END)
        self._striker = striker
        self._ends_claim = ends_claim
        self._won = self._tried = 0
        self._began_s = 0.0
        self._record: Record = {}

    async def claim(self, claim: Claim, *, is_repeated: bool = False) -> Claimed:
        if not self._is_struck():
            claimed = await super().claim(claim, is_repeated=is_repeated)
            self._won += claimed == "won"
            return claimed
        self._tried += 1
        try:
            return await self._ending.claim(claim, is_repeated=is_repeated)
        except ServiceError:
            self._record["sessions_ended"] += 1
            raise

    def _is_struck(self) -> bool:
        if self._won < self._striker.live.head["seats"] // STRIKE_AT:
            return False
        if not self._record:
            self._began_s, self._record = trio.current_time(), self._striker.note()
            self._record["sessions_ended"] = 0
        return self._ends_claim(self._tried, trio.current_time() - self._began_s)


def _signal(stand: Stand, number: signal.Signals) -> Record:
    if (pid := stand.redis_pid()) is not None:
        with suppress(ProcessLookupError):
            os.kill(pid, number)
    return {"signal": number.name, "pid": pid}


async def _kill(stand: Stand) -> Record:
    return _signal(stand, signal.SIGKILL)


async def _flush(stand: Stand) -> Record:
    assert stand.redis_pid() is not None, "only a Redis of the run's own is flushed"
    with suppress(ServiceError):
        await stand.redis.flushall()
    return {"command": "FLUSHALL"}


async def _pause(stand: Stand) -> Record:
    async def go_on() -> None:
        try:
            await trio.sleep(PAUSE_S)
        finally:
            _signal(stand, signal.SIGCONT)

    stand.nursery.start_soon(go_on)
    return _signal(stand, signal.SIGSTOP) | {"paused_at_most_s": PAUSE_S}


async def _cut(stand: Stand) -> Record:
    stand.redis_link.cancel("a fault cuts the connection")
    await trio.lowlevel.checkpoint()
    return {"connection": "closed"}


DEMO_FAULTS: Final = {
    fault.name: fault
    for fault in (
        DemoFault("redis-kill", "Kill Redis", "SIGKILL to a Redis that was started for this run alone.", _kill, True),
        DemoFault("redis-flush", "Flush Redis", "FLUSHALL on this run’s own Redis: every hold is gone.", _flush, True),
        DemoFault("redis-pause", "Pause Redis", "SIGSTOP to this run’s own Redis for one second.", _pause, True),
        DemoFault("redis-cut", "Cut off Redis", "This run’s connection to Redis is closed for good.", _cut),
        DemoFault(
            "postgres-cut",
            "Cut off Postgres",
            "For half a second, Postgres ends every session in which this run takes a seat.",
            ends_claim=lambda ended, since_s: since_s < CUT_S,
        ),
        DemoFault(
            "claims-end",
            "End claims",
            "Postgres ends two of this run’s sessions between the UPDATE and its answer.",
            ends_claim=lambda ended, since_s: ended < CLAIMS_ENDED,
        ),
        DemoFault(
            "clients-leave",
            "Drop clients",
            f"Up to {LEAVING} winners of this run leave before they get their answer.",
            leaving=LEAVING,
        ),
    )
}
