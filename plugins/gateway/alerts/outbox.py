"""Records each alert once, and keeps its message until the webhook has confirmed it.

A subject has one entry per percent, so a dead webhook lets nothing grow beyond the number of accounts. The webhook gets
one message at a time: while any message is being sent, or waits after a failure, no host sends another.
"""

import time
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from plugins.gateway.alerts.messages import Mark

if TYPE_CHECKING:
    from host.api import Postgres

UNDELIVERED_S_MAX: Final = 7 * 86_400

_ADD: Final = """
INSERT INTO gateway.alerts AS old (subject, percent, level, kept_until, message)
SELECT %(subject)s, %(percent)s, %(level)s, to_timestamp(%(kept_until)s), %(message)s
 WHERE NOT EXISTS (
    SELECT FROM gateway.alerts WHERE subject = %(subject)s AND percent >= %(percent)s AND level >= %(threshold)s)
    ON CONFLICT (subject, percent) DO UPDATE
   SET level = excluded.level, kept_until = excluded.kept_until, message = excluded.message, raised_at = now()
 WHERE old.level < %(threshold)s
"""
_TAKE: Final = """
UPDATE gateway.alerts SET busy_until = now() + make_interval(secs => %s)
 WHERE (subject, percent) = (
    SELECT subject, percent FROM gateway.alerts WHERE message IS NOT NULL ORDER BY failures, raised_at LIMIT 1)
   AND message IS NOT NULL AND busy_until <= now()
   AND NOT EXISTS (SELECT FROM gateway.alerts WHERE message IS NOT NULL AND busy_until > now())
RETURNING subject, percent, message, (SELECT sum(failures) FROM gateway.alerts WHERE message IS NOT NULL)
"""
_CONFIRM: Final = """
UPDATE gateway.alerts SET message = nullif(message, %s), failures = 0, error = '', busy_until = now()
 WHERE subject = %s AND percent = %s
"""
_POSTPONE: Final = """
UPDATE gateway.alerts SET failures = failures + 1, error = %s, busy_until = now() + make_interval(secs => %s)
 WHERE subject = %s AND percent = %s
"""
_BACKLOG: Final = """
SELECT count(*), coalesce((array_agg(error ORDER BY busy_until DESC) FILTER (WHERE error <> ''))[1], '')
  FROM gateway.alerts WHERE message IS NOT NULL
"""
_DROP: Final = "UPDATE gateway.alerts SET message = NULL, failures = 0, error = '' WHERE message IS NOT NULL"
_GIVE_UP: Final = f"{_DROP} AND raised_at < now() - make_interval(secs => %s)"
_FORGET: Final = "DELETE FROM gateway.alerts WHERE kept_until < now() AND message IS NULL"


class Parcel(NamedTuple):
    """A message to send. `failures` counts those of all undelivered messages."""

    subject: str
    percent: int
    message: str
    failures: int


class Outbox(Protocol):
    """Each method raises `ServiceError` while Postgres is away."""

    async def add(self, mark: Mark, message: str | None) -> bool:
        """Record an alert, and return False if it is a repeat. Its message replaces an undelivered one."""

    async def take(self, lease_s: float) -> Parcel | None:
        """The next message, if one is due. Unless it is confirmed or postponed, it is due again after `lease_s`."""

    async def confirm(self, parcel: Parcel) -> None:
        """Delete a delivered message, and with it the names in it."""

    async def postpone(self, parcel: Parcel, error: str, wait_s: float) -> None:
        """Record a failed delivery."""

    async def backlog(self) -> tuple[int, str]:
        """The number of undelivered messages, and the newest error among them or ""."""

    async def drop_messages(self, part: str) -> None:
        """Give up the undelivered messages that contain this text."""

    async def prune(self) -> int:
        """Forget past periods, and give up old messages. Returns the number of these messages."""


class PostgresOutbox:
    """The outbox of all hosts."""

    def __init__(self, postgres: "Postgres") -> None:
        self._postgres = postgres

    async def add(self, mark: Mark, message: str | None) -> bool:
        return bool(await self._postgres.execute(_ADD, mark._asdict() | {"message": message}))

    async def take(self, lease_s: float) -> Parcel | None:
        rows = await self._postgres.fetch_all(_TAKE, (lease_s,))
        return Parcel(*rows[0]) if rows else None

    async def confirm(self, parcel: Parcel) -> None:
        await self._postgres.execute(_CONFIRM, (parcel.message, parcel.subject, parcel.percent))

    async def postpone(self, parcel: Parcel, error: str, wait_s: float) -> None:
        await self._postgres.execute(_POSTPONE, (error, wait_s, parcel.subject, parcel.percent))

    async def backlog(self) -> tuple[int, str]:
        [(count, error)] = await self._postgres.fetch_all(_BACKLOG)
        return count, error

    async def drop_messages(self, part: str) -> None:
        await self._postgres.execute(f"{_DROP} AND strpos(message, %s) > 0", (part,))

    async def prune(self) -> int:
        await self._postgres.execute(_FORGET)
        return await self._postgres.execute(_GIVE_UP, (UNDELIVERED_S_MAX,))


@dataclass(slots=True)
class _Undelivered:
    message: str
    raised_at: float
    failures: int = 0


class MemoryOutbox:
    """The outbox of one process that has no storage. A restart ends it together with the spend."""

    def __init__(self) -> None:
        self._marks: dict[str, dict[int, Mark]] = {}
        self._undelivered: dict[tuple[str, int], _Undelivered] = {}
        self._busy_until = 0.0
        self._error = ""

    async def add(self, mark: Mark, message: str | None) -> bool:
        earlier = self._marks.setdefault(mark.subject, {})
        if any(each.percent >= mark.percent and each.level >= mark.threshold for each in earlier.values()):
            return False
        earlier[mark.percent] = mark
        if message is not None:
            self._undelivered[mark.subject, mark.percent] = _Undelivered(message, time.time())
        return True

    async def take(self, lease_s: float) -> Parcel | None:
        if not self._undelivered or time.monotonic() < self._busy_until:
            return None
        place, first = min(self._undelivered.items(), key=lambda item: (item[1].failures, item[1].raised_at))
        return Parcel(*place, first.message, sum(each.failures for each in self._undelivered.values()))

    async def confirm(self, parcel: Parcel) -> None:
        place = parcel.subject, parcel.percent
        if place in self._undelivered and self._undelivered[place].message == parcel.message:
            del self._undelivered[place]

    async def postpone(self, parcel: Parcel, error: str, wait_s: float) -> None:
        if undelivered := self._undelivered.get((parcel.subject, parcel.percent)):
            undelivered.failures += 1
        self._error = error
        self._busy_until = time.monotonic() + wait_s

    async def backlog(self) -> tuple[int, str]:
        has_failed = any(each.failures for each in self._undelivered.values())
        return len(self._undelivered), self._error if has_failed else ""

    async def drop_messages(self, part: str) -> None:
        self._undelivered = {place: each for place, each in self._undelivered.items() if part not in each.message}

    async def prune(self) -> int:
        now = time.time()
        for subject, marks in list(self._marks.items()):
            if all(each.kept_until is not None and each.kept_until < now for each in marks.values()):
                del self._marks[subject]
        old = [place for place, each in self._undelivered.items() if each.raised_at < now - UNDELIVERED_S_MAX]
        for place in old:
            del self._undelivered[place]
        return len(old)
