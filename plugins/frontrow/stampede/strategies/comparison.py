"""Tries every strategy on the same trace, one after the other, and keeps what became of each.

A trial has seats of its own and touches nobody else's. One comparison runs at a time on a host. It belongs to the
plugin, not to the request that started it; cancelled, its scratch seats stay behind with a trial without a result,
which the next comparison deletes.
"""

import secrets
import time
from collections import Counter as Count
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from typing import Any, Final

import structlog
import trio
from psycopg import errors as sql_error
from psycopg.types.json import Jsonb

from host.api import HttpProblem, Postgres, Redis, ServiceError, ServiceUnavailable
from plugins.frontrow.core.history import spread_of
from plugins.frontrow.core.trace import SeatRequest, still_possible, trace_of, trace_sha256
from plugins.frontrow.seats.box_office import BoxOffice
from plugins.frontrow.seats.claims import BatchedClaims
from plugins.frontrow.seats.holds import SeatHolds
from plugins.frontrow.settings import Settings
from plugins.frontrow.stampede.retention import surplus
from plugins.frontrow.stampede.run_store import add_seats
from plugins.frontrow.stampede.strategies import sellers
from plugins.frontrow.stampede.strategies.sellers import BOOKED, GAVE_UP, REJECTED, Counter, Seller

ROUNDS_MAX: Final = 3
"""Maximum rounds in total. Rejected buyers try again if their seats turn out to be free."""
TRIALS_KEPT: Final = 50
VISITORS_TRIALS_KEPT: Final = 3
"""Comparisons that are kept of one visitor."""
TRANSACTIONS_MAX: Final = 6
"""Maximum concurrent transactions per trial. The plugin's other connections stay free for customers."""
UNSERVED: Final = "unserved"
"""Still waiting when the time was up, or the database went away."""

_BEGIN: Final = "INSERT INTO frontrow.trials (id, visitor) VALUES (%s, %s)"
_SEATS: Final = """
INSERT INTO frontrow.trial_seats (trial_id, strategy, position) SELECT %s, %s, generate_series(0, %s - 1)
"""
_EVENT: Final = "INSERT INTO frontrow.events (name, trial_id) VALUES (%s, %s) RETURNING id"
_SOLD_SCRATCH: Final = "SELECT position FROM frontrow.trial_sales WHERE trial_id = %s AND strategy = %s"
_SOLD_EVENT: Final = """
SELECT seat.position FROM frontrow.booking_seats AS sale JOIN frontrow.seats AS seat ON seat.id = sale.seat_id
 WHERE seat.event_id = %s AND sale.released_at IS NULL
"""
_SAVE: Final = "UPDATE frontrow.trials SET result = %s WHERE id = %s"
_FORGET_SCRATCH: Final = "DELETE FROM frontrow.trial_seats WHERE trial_id = %s"
# A recent comparison without a result may be running on another host.
_PRUNE: Final = f"""
DELETE FROM frontrow.trials
 WHERE result IS NULL AND started_at < clock_timestamp() - interval '1 hour' OR id IN ({surplus("frontrow.trials")})
"""
_LATEST: Final = (
    "SELECT result FROM frontrow.trials WHERE result IS NOT NULL ORDER BY started_at DESC, id DESC LIMIT %s"
)
_FIND: Final = "SELECT result FROM frontrow.trials WHERE id = %s"


@dataclass(frozen=True, slots=True)
class Strategy:
    """A row of the comparison. `is_flushed`: Redis forgets everything once half of the seats are sold."""

    name: str
    title: str
    idea: str
    is_flushed: bool = False


STRATEGIES: Final = (
    Strategy("naive", "Read, then write", "Check that the seat is free, take the money, write the owner."),
    Strategy("row_lock", "Row lock", "SELECT … FOR UPDATE, held across the payment."),
    Strategy("optimistic", "Optimistic version", "Pay first, write only if nothing has changed meanwhile."),
    Strategy("advisory_lock", "Advisory lock", "One lock for the whole sale, held across the payment."),
    Strategy("redis_only", "Redis only", "SET NX decides, the database writes it down."),
    Strategy("redis_only_flushed", "Redis only, flushed", "The same, but Redis is emptied halfway.", True),
    Strategy("two_layers", "Redis and Postgres", "SET NX decides who waits, a conditional UPDATE decides who owns."),
    Strategy("two_layers_flushed", "Redis and Postgres, flushed", "The same, but Redis is emptied halfway.", True),
)
_ON_SCRATCH: Final[dict[str, Seller]] = {
    "naive": sellers.naive,
    "row_lock": sellers.row_lock,
    "optimistic": sellers.optimistic,
    "advisory_lock": sellers.advisory_lock,
}


@dataclass(slots=True, eq=False)
class LiveComparison:
    """A comparison under way. `document` grows by a strategy at a time; `changed` is set at each, and replaced."""

    document: dict[str, Any]
    is_over: bool = False
    error: str = ""
    changed: trio.Event = field(default_factory=trio.Event)

    def notify(self) -> None:
        """Wake all followers."""
        changed, self.changed = self.changed, trio.Event()
        changed.set()

    async def finished(self) -> None:
        """Return when it is over."""
        while not self.is_over:
            await self.changed.wait()


@dataclass(frozen=True, slots=True)
class Terms:
    """The parameters of a comparison: the trace and the payment duration."""

    seed: int
    buyers: int
    seats: int
    party: int
    payment_ms: float
    spread_ms: float


class Comparisons:
    """Runs comparisons and keeps their results. `run` must be running."""

    def __init__(
        self,
        postgres: Postgres,
        redis: Redis,
        namespace: str,
        settings: Settings,
        log: "structlog.stdlib.BoundLogger",
    ) -> None:
        """`namespace` keeps this database's keys apart in Redis."""
        self._postgres = postgres
        self._redis = redis
        self._settings = settings
        self._log = log
        self._namespace = namespace
        self._nursery: trio.Nursery | None = None
        self.live: LiveComparison | None = None

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Carry comparisons out until cancelled."""
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            task_status.started()
            try:
                await trio.sleep_forever()
            finally:
                self._nursery = None

    async def start(
        self, terms: Terms, *, visitor: str = "", servers: tuple[Postgres, Redis] | None = None
    ) -> LiveComparison:
        """Begin a comparison and return at once. Its buyers use `servers`, or else the plugin's connections.

        Raises:
            HttpProblem: 429, another one is under way.
            ServiceUnavailable: the database is away, or the plugin is stopping; nothing was begun.
        """
        if self._nursery is None:
            raise ServiceUnavailable("the plugin is not ready for comparisons")
        if self.live is not None and not self.live.is_over:
            raise HttpProblem(429, "another comparison is under way", headers={"Retry-After": "5"})
        trace = trace_of(terms.seed, terms.buyers, terms.seats, terms.party, terms.spread_ms)
        head = {"comparison_id": secrets.token_hex(6), **asdict(terms), "trace_sha256": trace_sha256(trace)}
        self.live = live = LiveComparison({**head, "state": "running", "started_at": time.time(), "strategies": []})
        try:
            await self._postgres.execute(_BEGIN, [head["comparison_id"], visitor])
        except BaseException:
            live.is_over = True
            live.notify()
            raise
        self._nursery.start_soon(self._carry_out, live, terms, trace, servers or (self._postgres, self._redis))
        return live

    async def find(self, comparison_id: str) -> dict[str, Any] | None:
        """The document of a comparison, running or not; None when there is none."""
        if self.live is not None and self.live.document["comparison_id"] == comparison_id:
            return self.live.document
        found: dict[str, Any] | None = await self._postgres.fetch_value(
            _FIND, [comparison_id.replace("\x00", "\ufffd")]
        )
        return found

    async def latest(self, limit: int) -> list[dict[str, Any]]:
        """The newest comparisons that have a result, newest first."""
        return [row[0] for row in await self._postgres.fetch_all(_LATEST, [limit])]

    async def _carry_out(
        self, live: LiveComparison, terms: Terms, trace: Sequence[SeatRequest], servers: tuple[Postgres, Redis]
    ) -> None:
        comparison_id = live.document["comparison_id"]
        try:
            for strategy in STRATEGIES:
                trial = _Trial(*servers, self._namespace, self._settings, comparison_id, strategy)
                live.document["strategies"].append(await trial.run(terms, trace))
                live.notify()
            live.document["state"] = "done"
            await self._postgres.execute(_SAVE, [Jsonb(live.document), comparison_id])
            await self._postgres.execute(_FORGET_SCRATCH, [comparison_id])
            kept = {"kept": TRIALS_KEPT, "kept_each": VISITORS_TRIALS_KEPT}
            await self._postgres.execute(_PRUNE, kept)
        except ServiceError as error:
            live.document["state"] = live.error = "cut short: Postgres or Redis was unavailable"
            self._log.warning("comparison was cut short", comparison=comparison_id, error=str(error))
        except Exception:
            # One comparison's fault must not end the plugin.
            live.document["state"] = live.error = "failed: the log of the host has the reason"
            self._log.exception("comparison failed", comparison=comparison_id)
        finally:
            live.is_over = True
            live.notify()


class _Trial:
    """One strategy on the trace."""

    def __init__(
        self,
        postgres: Postgres,
        redis: Redis,
        namespace: str,
        settings: Settings,
        comparison_id: str,
        strategy: Strategy,
    ) -> None:
        self._postgres = postgres
        self._redis = redis
        self._holds = SeatHolds(redis, f"{namespace}:trial:{comparison_id}", settings)
        self._settings = settings
        self._id = comparison_id
        self._strategy = strategy
        self._claims = BatchedClaims(postgres)
        self._event_id = 0
        self._verdicts: dict[int, str] = {}
        self._waits_ms: dict[int, float] = {}
        self._gun_s = 0.0
        self._keys: list[str] = []
        self._sales = 0
        self._sales_to_flush: int | None = None
        self._flushed_at_ms: float | None = None
        self._is_flush_untested = False

    async def run(self, terms: Terms, trace: Sequence[SeatRequest]) -> dict[str, Any]:
        """Run each buyer's request at its arrival time. Buyers still waiting at the deadline are unserved."""
        seat_ids = await self._make_seats(terms.seats)
        counter = Counter(
            self._id, self._strategy.name, self._postgres, terms.payment_ms / 1e3, trio.Semaphore(TRANSACTIONS_MAX)
        )
        sell = self._seller(seat_ids)
        self._keys = [self._holds.key(self._event_id, seat) for seat in seat_ids]
        self._sales_to_flush = max(terms.seats // (2 * terms.party), 1) if self._strategy.is_flushed else None
        self._gun_s = trio.current_time()
        with trio.move_on_after(self._settings.comparison_timeout):
            asking = trace
            for _ in range(ROUNDS_MAX):
                async with self._claims.running(), trio.open_nursery() as nursery:
                    for request in asking:
                        nursery.start_soon(self._buyer, sell, counter, request)
                asking = still_possible(trace, self._turned_away(), set(await self._sales_of_seats()))
                if not asking and self._is_flush_untested:
                    # On a slow machine everybody has asked before the flush. The last rejected buyer then asks again.
                    rejected = self._turned_away()
                    asking = [request for request in trace if request.buyer in rejected][-1:]
                if not asking:
                    break
        elapsed_ms = (trio.current_time() - self._gun_s) * 1e3
        counter.tally.statements += self._claims.statements_total
        await self._forget_holds()
        return await self._result(counter, trace, elapsed_ms)

    async def _make_seats(self, seats: int) -> tuple[int, ...]:
        """Create the seats to sell. Returns their ids by position if Redis or the real tables identify them."""
        name = self._strategy.name
        if name.startswith("two_layers"):
            async with self._postgres.transaction() as connection:
                row = await (await connection.execute(_EVENT, [f"Trial {self._id}: {name}", self._id])).fetchone()
                assert row is not None
                self._event_id = row[0]
                seat_ids = await add_seats(connection, self._event_id, seats)
            await self._claims.warm_up(seats)
            return seat_ids
        await self._postgres.execute(_SEATS, [self._id, name, seats])
        return tuple(range(seats))

    def _seller(self, seat_ids: tuple[int, ...]) -> Seller:
        name = self._strategy.name
        if name.startswith("two_layers"):
            return sellers.two_layers(BoxOffice(self._holds, self._claims, self._settings), self._event_id, seat_ids)
        if name.startswith("redis_only"):
            return sellers.redis_only(self._holds, self._event_id)
        return _ON_SCRATCH[name]

    async def _buyer(self, sell: Seller, counter: Counter, request: SeatRequest) -> None:
        self._verdicts[request.buyer] = UNSERVED
        comes_s = self._gun_s + request.at_ms / 1e3
        await trio.sleep_until(comes_s)
        self._is_flush_untested = False
        try:
            self._verdicts[request.buyer] = await sell(counter, request)
        except sql_error.DeadlockDetected:
            counter.tally.deadlocks += 1
            self._verdicts[request.buyer] = GAVE_UP
        except ServiceError:
            return
        self._waits_ms[request.buyer] = (trio.current_time() - comes_s) * 1e3
        if self._verdicts[request.buyer] == BOOKED:
            await self._count_sale()

    async def _count_sale(self) -> None:
        """Once half of the seats are sold, simulate FLUSHALL for this trial only."""
        self._sales += 1
        if self._sales == self._sales_to_flush:
            await self._forget_holds()
            self._is_flush_untested = True
            self._flushed_at_ms = round((trio.current_time() - self._gun_s) * 1e3, 3)

    async def _forget_holds(self) -> None:
        # Redis that is away has nothing to forget, and what it finds when it is back lapses by itself.
        with suppress(ServiceError):
            await self._redis.delete(*self._keys)

    def _turned_away(self) -> set[int]:
        return {buyer for buyer, verdict in self._verdicts.items() if verdict in (REJECTED, GAVE_UP)}

    async def _sales_of_seats(self) -> Count[int]:
        """How often each seat was sold, by its position."""
        if self._strategy.name.startswith("two_layers"):
            rows = await self._postgres.fetch_all(_SOLD_EVENT, [self._event_id])
        else:
            rows = await self._postgres.fetch_all(_SOLD_SCRATCH, [self._id, self._strategy.name])
        return Count(position for (position,) in rows)

    async def _result(self, counter: Counter, trace: Sequence[SeatRequest], elapsed_ms: float) -> dict[str, Any]:
        sales = await self._sales_of_seats()
        told = Count(self._verdicts.values())
        in_vain = still_possible(trace, self._turned_away(), sales.keys())

        def waits(*verdicts: str) -> dict[str, float | None]:
            return asdict(spread_of(ms for buyer, ms in self._waits_ms.items() if self._verdicts[buyer] in verdicts))

        return {
            "name": self._strategy.name,
            "title": self._strategy.title,
            "idea": self._strategy.idea,
            "booked": told[BOOKED],
            "rejected": told[REJECTED],
            "gave_up": told[GAVE_UP],
            "unserved": told[UNSERVED],
            "seats_sold": len(sales),
            "oversold": sum(sales.values()) - len(sales),
            "undersold": len({seat for request in in_vain for seat in request.seats}),
            "winners": waits(BOOKED),
            "losers": waits(REJECTED, GAVE_UP),
            "statements_per_sale": round(counter.tally.statements / told[BOOKED], 2) if told[BOOKED] else None,
            **asdict(counter.tally),
            "elapsed_ms": round(elapsed_ms, 3),
            "flushed_at_ms": self._flushed_at_ms,
        }
