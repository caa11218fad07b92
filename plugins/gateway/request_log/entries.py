"""Entries of the request log, and the filters for searching it."""

from typing import Annotated, Any, Final, Literal, NamedTuple

from pydantic import BaseModel, ConfigDict, Field, field_validator
from pydantic_core import from_json

from plugins.gateway.core.usage import NANO
from plugins.gateway.telemetry.counters import Record

Outcome = Literal["", "answered", "failed", "left"]
LIMIT_MAX: Final = 200
TOKENS_MAX: Final = 2**63 - 1
"""The most that a column takes. A provider can report any number."""
_TEXT_MAX: Final = 256


class FailedAttempt(BaseModel):
    """Why a target gave no answer. `status` is the provider's own, if it sent an error."""

    target: str
    status: int | None
    cause: str
    message: str


class Logged(BaseModel):
    """A logged request. `number` increases over time; `at` is Unix seconds; `target` answered it, if any.

    `prompt` and `answer` are the bodies as they went over the wire, cut where they were too long; None: not kept.
    `cost_usd` is None if the price was unknown.
    """

    model_config = ConfigDict(frozen=True)

    number: int
    at: float
    request_id: str
    endpoint: str
    key: str
    team: str
    model: str
    target: str
    status: int
    error: str
    cache: str
    stream: bool
    retries: int
    duration_ms: float
    first_token_ms: float
    input_tokens: int
    output_tokens: int
    cost_usd: float | None
    prompt: str | None = None
    answer: str | None = None
    failures: tuple[FailedAttempt, ...] = ()

    @field_validator("failures", mode="before")
    @classmethod
    def _from_column(cls, given: Any) -> Any:
        return from_json(given) if isinstance(given, str) else given or ()


COLUMNS: Final = tuple(name for name in Logged.model_fields if name != "number")


class Noted(NamedTuple):
    """A request as it is noted: every one makes one, and few are ever looked at."""

    number: int
    record: Record
    prompt: str | None
    answer: str | None
    failures: str | None = None
    """As JSON."""

    @property
    def size_bytes(self) -> int:
        """The size of the logged bodies and failures."""
        return len(self.prompt or "") + len(self.answer or "") + len(self.failures or "")

    def row(self) -> tuple[Any, ...]:
        """The values of `COLUMNS`. Every request that goes to Postgres makes one."""
        record = self.record
        return (
            record.at,
            record.request_id,
            record.endpoint,
            record.key,
            record.team,
            record.model,
            record.target,
            record.status,
            record.error,
            record.cache,
            record.stream,
            record.attempts - 1 if record.attempts else 0,
            round(record.duration_us) / 1000,
            round(record.first_token_us) / 1000,
            min(record.input_tokens, TOKENS_MAX),
            min(record.output_tokens, TOKENS_MAX),
            record.cost_nano_usd / NANO,
            self.prompt,
            self.answer,
            self.failures,
        )

    def logged(self) -> Logged:
        """The entry of the log."""
        return Logged(number=self.number, **dict(zip(COLUMNS, self.row(), strict=True)))


class Search(BaseModel):
    """Search filters. All given filters must match. `before` is an entry number, for pagination.

    `text` is part of the request's id or, where they are kept, of its prompt or answer.
    """

    model_config = ConfigDict(extra="forbid", frozen=True)

    key: Annotated[str, Field(max_length=_TEXT_MAX)] = ""
    team: Annotated[str, Field(max_length=_TEXT_MAX)] = ""
    model: Annotated[str, Field(max_length=_TEXT_MAX)] = ""
    outcome: Outcome = ""
    text: Annotated[str, Field(max_length=_TEXT_MAX)] = ""
    since: float | None = None
    until: float | None = None
    before: int | None = None
    limit: Annotated[int, Field(ge=1, le=LIMIT_MAX)] = 50

    @field_validator("key", "team", "model")
    @classmethod
    def _without_spaces(cls, given: str) -> str:
        """A pasted name often has a space at its end."""
        return given.strip()

    def finds(self, logged: Logged) -> bool:
        """Whether a request fits. Postgres does the same in SQL."""
        text = self.text.lower()
        return (
            self.key in ("", logged.key)
            and self.team in ("", logged.team)
            and (self.model.lower() in logged.model.lower() or self.model.lower() in logged.target.lower())
            and (not self.outcome or self.outcome == outcome_of(logged.status))
            and any(text in (said or "").lower() for said in (logged.request_id, logged.prompt, logged.answer))
            and (self.since is None or logged.at >= self.since)
            and (self.until is None or logged.at < self.until)
            and (self.before is None or logged.number < self.before)
        )


def outcome_of(status: int) -> Outcome:
    """The outcome for a status. 499 means that the client disconnected."""
    return "answered" if status == 200 else "left" if status == 499 else "failed"


def document_of(logged: Logged, *, with_bodies: bool) -> dict[str, Any]:
    """As the API tells it."""
    return logged.model_dump(exclude=None if with_bodies else {"prompt", "answer"})
