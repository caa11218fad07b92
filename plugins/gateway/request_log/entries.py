"""Entries of the request log, and the filters for searching it."""

from typing import Annotated, Any, Final, Literal, NamedTuple

from pydantic import BaseModel, ConfigDict, Field, field_validator
from pydantic_core import from_json, to_json

from plugins.gateway.core.labels import NO_LABELS, Labels, stored_name, without
from plugins.gateway.core.traces import ANSWERED, Trace
from plugins.gateway.core.usage import NANO
from plugins.gateway.telemetry.counters import Record

Outcome = Literal["", "answered", "failed", "left"]
LIMIT_MAX: Final = 200
TOKENS_MAX: Final = 2**63 - 1
"""The most that a column takes. A provider can report any number."""
ATTEMPTS_MAX: Final = 32
_TEXT_MAX: Final = 256
_OF_ONLY_ATTEMPT: Final = ("attempt_start_ms", "attempt_duration_ms")
"""Most requests are answered by their only attempt. These two columns then stand for the JSON in `attempts`."""

_NO_ATTEMPTS: Final = ("", None, None, None)


class FailedAttempt(BaseModel):
    """Why a target gave no answer. `status` is the provider's own, if it sent an error."""

    target: str
    status: int | None
    cause: str
    message: str


class LoggedAttempt(BaseModel):
    """One attempt. It starts `start_ms` after the request, and lasts until a whole answer or a stream's first token.

    `status` is the provider's own, if it sent one. `outcome` is "answered", "cancelled" or the cause of its failure.
    """

    target: str
    start_ms: float
    duration_ms: float
    status: int | None
    outcome: str
    provider_request_id: str


class Logged(BaseModel):
    """A logged request. `number` increases over time; `at` is Unix seconds; `target` answered it, if any.

    `prompt` and `answer` are the bodies as they went over the wire, cut where they were too long; None: not kept.
    `cost_usd` is None if the price was unknown. `provider_request_id` is that of the attempt that answered, or else
    of the last one.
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
    customer: str = ""
    tags: tuple[str, ...] = ()
    provider_request_id: str = ""
    attempts: tuple[LoggedAttempt, ...] = ()

    @field_validator("failures", "attempts", "tags", mode="before")
    @classmethod
    def _from_column(cls, given: Any) -> Any:
        return from_json(given) if isinstance(given, str) else given or ()


COLUMNS: Final = tuple(name for name in Logged.model_fields if name != "number") + _OF_ONLY_ATTEMPT


def logged_of(columns: dict[str, Any]) -> Logged:
    """The entry with these values of `number` and `COLUMNS`."""
    start_ms, duration_ms = (columns.pop(name) for name in _OF_ONLY_ATTEMPT)
    if start_ms is not None:
        same = {name: columns[name] for name in ("target", "provider_request_id")}
        columns["attempts"] = [
            LoggedAttempt(**same, start_ms=start_ms, duration_ms=duration_ms, status=200, outcome=ANSWERED)
        ]
    return Logged.model_validate(columns)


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
            record.labels.customer,
            record.labels.tags or None,
            *(_columns_of_attempts(record) if record.traces else _NO_ATTEMPTS),
        )

    def logged(self) -> Logged:
        """The entry of the log."""
        return logged_of(dict(zip(COLUMNS, self.row(), strict=True), number=self.number))

    def without(self, erased: Labels) -> "Noted":
        """If the request has one of these labels, it loses that label and all that may quote its bodies."""
        labels = self.record.labels
        if labels is NO_LABELS or (left := without(labels, erased)) == labels:
            return self
        return Noted(self.number, self.record._replace(labels=left), None, None)


def _columns_of_attempts(record: Record) -> tuple[str, str | None, float | None, float | None]:
    """`provider_request_id`, `attempts` and the two columns of an only attempt."""
    traces = record.traces
    last = traces[-1]
    if len(traces) == 1 and last.status == 200 and last.outcome == ANSWERED and record.target:
        start_ms = (last.began_ns - record.began_ns) // 1000 / 1000
        return last.provider_request_id, None, start_ms, (last.ended_ns - last.began_ns) // 1000 / 1000
    answering = next((trace for trace in traces if trace.outcome == ANSWERED), last)
    kept = traces if len(traces) <= ATTEMPTS_MAX else [*traces[: ATTEMPTS_MAX - 1], last]
    attempts = [_logged_attempt(trace, record.began_ns) for trace in kept]
    return answering.provider_request_id, to_json(attempts).decode(), None, None


def _logged_attempt(trace: Trace, began_ns: int) -> LoggedAttempt:
    return LoggedAttempt(
        target=trace.target.replace("\0", "\ufffd"),
        start_ms=(trace.began_ns - began_ns) // 1000 / 1000,
        duration_ms=max(0, trace.ended_ns - trace.began_ns) // 1000 / 1000,
        status=trace.status or None,
        outcome=trace.outcome,
        provider_request_id=trace.provider_request_id,
    )


class Search(BaseModel):
    """Search filters. All given filters must match. `before` is an entry number, for pagination.

    `text` is part of the request's id or, where they are kept, of its prompt or answer. It also finds what
    `provider_request_id` finds, which is the whole id of any attempt.
    """

    model_config = ConfigDict(extra="forbid", frozen=True)

    key: Annotated[str, Field(max_length=_TEXT_MAX)] = ""
    team: Annotated[str, Field(max_length=_TEXT_MAX)] = ""
    model: Annotated[str, Field(max_length=_TEXT_MAX)] = ""
    customer: str = ""
    tag: str = ""
    provider_request_id: Annotated[str, Field(max_length=_TEXT_MAX)] = ""
    duration_ms_min: Annotated[float, Field(ge=0, allow_inf_nan=False)] | None = None
    duration_ms_max: Annotated[float, Field(ge=0, allow_inf_nan=False)] | None = None
    outcome: Outcome = ""
    text: Annotated[str, Field(max_length=_TEXT_MAX)] = ""
    since: float | None = None
    until: float | None = None
    before: int | None = None
    limit: Annotated[int, Field(ge=1, le=LIMIT_MAX)] = 50

    @field_validator("key", "team", "model", "provider_request_id")
    @classmethod
    def _without_spaces(cls, given: str) -> str:
        """A pasted name often has a space at its end."""
        return given.strip()

    @field_validator("customer", "tag")
    @classmethod
    def _as_stored(cls, given: str) -> str:
        return stored_name(given)

    def finds(self, noted: Noted) -> bool:
        """Whether a request fits. Postgres does the same in SQL."""
        record = noted.record
        duration_ms = round(noted.record.duration_us) / 1000
        return (
            (self.before is None or noted.number < self.before)
            and self.key in ("", record.key)
            and self.team in ("", record.team)
            and self.customer in ("", record.labels.customer)
            and self.tag in ("", *record.labels.tags)
            and (not self.provider_request_id or _has_id(record, self.provider_request_id))
            and (self.duration_ms_min is None or duration_ms >= self.duration_ms_min)
            and (self.duration_ms_max is None or duration_ms <= self.duration_ms_max)
            and (self.model.lower() in record.model.lower() or self.model.lower() in record.target.lower())
            and (not self.outcome or self.outcome == outcome_of(record.status))
            and (self.since is None or record.at >= self.since)
            and (self.until is None or record.at < self.until)
            and (not self.text or self._finds_text(noted))
        )

    def _finds_text(self, noted: Noted) -> bool:
        texts = (noted.record.request_id, noted.prompt or "", noted.answer or "")
        return _has_id(noted.record, self.text) or any(self.text.lower() in text.lower() for text in texts)


def _has_id(record: Record, provider_request_id: str) -> bool:
    return any(trace.provider_request_id == provider_request_id for trace in record.traces)


def outcome_of(status: int) -> Outcome:
    """The outcome for a status. 499 means that the client disconnected."""
    return "answered" if status == 200 else "left" if status == 499 else "failed"


def document_of(logged: Logged, *, with_bodies: bool) -> dict[str, Any]:
    """As the API tells it."""
    return logged.model_dump(exclude=None if with_bodies else {"prompt", "answer"})
