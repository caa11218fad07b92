"""Requests and answers of stampedes, faults and comparisons."""

from typing import Any, Self

from pydantic import BaseModel, ConfigDict, Field, model_validator

from plugins.frontrow.core.arrivals import SEED_MAX
from plugins.frontrow.models import StrictBody

BUYERS_MAX = 100_000
RUN_SEATS_MAX = 1000


class StampedeRequest(StrictBody):
    """The size of a stampede. With the same seed, the same buyers want the same seats."""

    buyers: int = Field(1000, ge=1, le=BUYERS_MAX)
    seats: int = Field(1, ge=1, le=RUN_SEATS_MAX)
    seed: int | None = Field(None, ge=0, le=SEED_MAX)
    fault: str | None = Field(
        None, min_length=1, max_length=40, description="One of /api/frontrow/faults. It strikes this run alone."
    )


class ChaosRequest(StrictBody):
    """A stampede with a fault in the middle of it."""

    fault: str = Field(min_length=1, max_length=40)
    buyers: int = Field(20_000, ge=100, le=BUYERS_MAX)
    seats: int = Field(500, ge=10, le=RUN_SEATS_MAX)
    seed: int | None = Field(None, ge=0, le=SEED_MAX)


class ComparisonRequest(StrictBody):
    """The trace on which strategies are compared, and how long each payment takes. `party` seats go to one buyer."""

    buyers: int = Field(500, ge=1, le=2000, description="the number of buyers")
    seats: int = Field(20, ge=1, le=200, description="the number of seats")
    party: int = Field(2, ge=1, le=4, description="how many seats each buyer wants")
    payment_ms: float = Field(5.0, ge=0, le=100, description="how long each payment takes")
    spread_ms: float = Field(250.0, ge=0, le=5000, description="the time within which the buyers arrive")
    seed: int | None = Field(None, ge=0, le=SEED_MAX, description="who wants which seats, and when")

    @model_validator(mode="after")
    def _party_fits(self) -> Self:
        if self.party > self.seats:
            raise ValueError("a party cannot have more seats than there are")
        return self


class RunsQuery(BaseModel):
    """Which runs: the newest `limit`, or those older than the run `before`."""

    model_config = ConfigDict(extra="forbid")

    limit: int = Field(20, ge=1, le=100)
    before: str | None = Field(None, min_length=1, max_length=40)


class StrategyAnswer(BaseModel):
    """The result of one strategy. Times in milliseconds, from a buyer's arrival to the verdict."""

    name: str
    title: str
    idea: str
    booked: int
    rejected: int
    gave_up: int
    unserved: int
    seats_sold: int
    oversold: int
    undersold: int
    winners: dict[str, float | None]
    losers: dict[str, float | None]
    statements: int
    statements_per_sale: float | None
    redis_commands: int
    payments: int
    payments_wasted: int
    deadlocks: int
    retries: int
    elapsed_ms: float
    flushed_at_ms: float | None


class ComparisonAnswer(BaseModel):
    """A comparison. `state` is “running”, “done”, or says why it was cut short."""

    comparison_id: str
    seed: int
    buyers: int
    seats: int
    party: int
    payment_ms: float
    spread_ms: float
    trace_sha256: str
    state: str
    started_at: float
    strategies: list[StrategyAnswer]


class ChaosAnswer(BaseModel):
    """A fault's result: the affected run, the actions taken, and the invariants of all events afterwards.

    `verdict` is “holds” when the invariants of the run and those across all events hold. `recovered_ms` is from the
    strike until both servers answered again.
    """

    fault: str
    title: str
    sentence: str
    struck: dict[str, Any]
    recovered_ms: float | None
    run: dict[str, Any] | None
    audit: dict[str, Any] | None
    verdict: str


class RunStarted(BaseModel):
    """A started run, with the addresses of its page and its events."""

    run_id: str
    url: str
    api_url: str
    events_url: str


class InvariantAnswer(BaseModel):
    """One invariant of a run and its result. `holds` is null if it could not be checked."""

    name: str
    statement: str
    holds: bool | None
    found: int | None
    expected: int | str
    checked_at: float


class RunResult(BaseModel):
    """The result of a run. Figures are null where they died with the host that ran it.

    `evidence_sha256` is a hash of the history and the verdict; the checker finds the same from the history alone.
    """

    run_id: str
    url: str
    seed: int
    buyers: int
    seats: int
    state: str
    verdict: str
    booked: int | None
    rejected: int | None
    unknown: int | None
    unavailable: int | None
    oversold: int | None
    undersold: int | None
    elapsed_ms: float | None
    winners: dict[str, float | None]
    losers: dict[str, float | None]
    invariants: list[InvariantAnswer]
    holds_lost: int
    redis: str
    started_at: float
    host: dict[str, Any]
    timeline: list[dict[str, float]]
    layers: dict[str, int] | None = Field(
        None,
        description="Buyers who `stopped_at_redis`, `passed_redis` and `stopped_at_postgres`. Older runs have none.",
    )
    faults: list[dict[str, Any]] = Field(default_factory=list)
    evidence_sha256: str | None = None
