"""Records which issuer the people's ids belong to, so that a change of issuer gives nobody another person's data.

An id is unique only at its issuer (OpenID Connect Core §5.7), but plugins store the id alone. So a host that starts
with another issuer marks the ids that have data. Nobody signs in with a marked id until the operator removes that
person, confirms that both issuers mean the same people, or returns to the former issuer.
"""

import json
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import structlog
import trio

from host.base.belongings import Belongings, Holder
from host.base.errors import HostError, HttpProblem
from host.base.person import Person
from host.base.polling import OutageLog, run_polling
from host.config.settings import SignInSettings

if TYPE_CHECKING:
    from host.services.postgres import Postgres

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.sign_in")

_READ_INTERVAL_S: Final = 5.0
_TAKE_OVER_WAIT_S: Final = 3.0
"""How long a request waits for a host that has just started with another issuer."""

_ADOPT: Final = "INSERT INTO quartet_sign_in.site (issuer) VALUES (%s) ON CONFLICT DO NOTHING"
_READ: Final = """
SELECT site.issuer, former.id, former.name, former.issuer
  FROM quartet_sign_in.site LEFT JOIN quartet_sign_in.former_people AS former ON true
"""
_REPLACE: Final = "UPDATE quartet_sign_in.site SET issuer = %s WHERE issuer = %s"
_MARK: Final = """
INSERT INTO quartet_sign_in.former_people
SELECT id, name, %s FROM unnest(%s::text[], %s::text[]) AS listed (id, name) ON CONFLICT DO NOTHING
"""
_UNMARK_ISSUERS: Final = "DELETE FROM quartet_sign_in.former_people WHERE issuer = ANY(%s)"
_UNMARK_PERSON: Final = "DELETE FROM quartet_sign_in.former_people WHERE id = %s"


@dataclass(frozen=True, slots=True)
class _Former:
    person: Person
    issuer: str


class IssuerRecord:
    """A process's copy of the record, which `run` keeps current. Methods that write may raise `ServiceError`."""

    def __init__(self, postgres: "Postgres", settings: SignInSettings) -> None:
        self._postgres = postgres
        self._configured = _source_of_ids(settings)
        self._same_people_as = settings.same_people_as
        self._recorded = ""
        self._former: dict[str, _Former] = {}
        self._has_taken_over = trio.Event()

    async def run(self, *, task_status: trio.TaskStatus[None]) -> None:
        """Adopt the configured issuer if the site has none, and follow what other processes write."""
        await self._postgres.execute(_ADOPT, [self._configured])
        await self._read()
        task_status.started()
        await run_polling(self._read, _READ_INTERVAL_S, OutageLog(log, "the site's issuer cannot be read"))

    async def check(self, person_id: str) -> None:
        """Raise `HttpProblem` 403 or 503 unless the data of this id belongs to the configured issuer's person."""
        if self._recorded != self._configured:
            with trio.move_on_after(_TAKE_OVER_WAIT_S):
                await self._has_taken_over.wait()
        former = self._former.get(person_id)
        if former is None and self._recorded != self._configured:
            raise HttpProblem(503, "this site is changing its sign-in provider")
        if former is not None and former.issuer not in (self._configured, self._same_people_as):
            text = f"at this site's former sign-in provider, your id {person_id} may have belonged to another person"
            raise HttpProblem(403, f"{text}. Ask the site's administrator to release the id")

    async def check_health(self) -> None:
        """Raise `HostError` while some people cannot sign in."""
        if self._recorded != self._configured:
            text = f"the site's people belong to the issuer {self._recorded}, so nobody can sign in at this host"
            raise HostError(f"{text} — give all hosts the same sign_in.issuer, and restart them")
        if self._former:
            raise HostError("; ".join(self._advice()))

    async def take_over(self, list_people: Callable[[], Awaitable[Sequence[Person]]]) -> None:
        """Make the configured issuer the site's. A host does this once, so that two hosts cannot take turns."""
        while self._recorded != self._configured:
            people = await list_people()
            await self._replace(self._recorded, people)
            await self._read()
        await self._postgres.execute(_UNMARK_ISSUERS, [[self._configured, self._same_people_as]])
        await self._read()
        self._has_taken_over.set()
        for advice in self._advice():
            log.warning("the site's issuer has changed", issuer=self._configured, advice=advice)

    async def release(self, person_id: str) -> None:
        """Free the id of a person whom all plugins have removed."""
        await self._postgres.execute(_UNMARK_PERSON, [person_id])
        await self._read()

    async def holders(self) -> list[Holder]:
        """The people of former issuers."""
        await self._read()
        return [Holder(each.person, f"an id of the former issuer {each.issuer}") for each in self._former.values()]

    async def _replace(self, former_issuer: str, people: Sequence[Person]) -> None:
        ids = [person.id for person in people]
        names = [person.name for person in people]
        async with self._postgres.transaction() as connection:
            replaced = await connection.execute(_REPLACE, [self._configured, former_issuer])
            # Another worker may have been first, and the list may already have people of the new issuer.
            if replaced.rowcount and former_issuer != self._same_people_as:
                await connection.execute(_MARK, [former_issuer, ids, names])

    async def _read(self) -> None:
        rows = await self._postgres.fetch_all(_READ)
        former = {}
        for recorded, person_id, name, issuer in rows:
            self._recorded = recorded
            if person_id is not None:
                former[person_id] = _Former(Person(person_id, name), issuer)
        self._former = former

    def _advice(self) -> list[str]:
        counts = Counter(each.issuer for each in self._former.values())
        return [
            f"the former issuer {issuer} has left {count} of the ids in `quartet people list`, and nobody can sign in "
            f"with them — if these ids mean the same people now, set sign_in.same_people_as = {json.dumps(issuer)} "
            "and restart; otherwise remove those people"
            for issuer, count in counts.items()
        ]


class KnownPeople(Belongings):
    """The belongings of the sign-in's plugin. `record` is None on a site that keeps no people in Postgres."""

    def __init__(self, sessions: Belongings, record: IssuerRecord | None) -> None:
        self._sessions = sessions
        self.record = record

    async def holders(self) -> Sequence[Holder]:
        former = [] if self.record is None else await self.record.holders()
        return [*former, *await self._sessions.holders()]

    async def remove(self, person_id: str, successor: Person | None) -> Sequence[str]:
        return await self._sessions.remove(person_id, successor)


def _source_of_ids(settings: SignInSettings) -> str:
    """The issuer, with the claim unless that is `sub`. With another claim, the same issuer also gives other ids."""
    if settings.id_claim == "sub":
        return settings.issuer
    return f"{settings.issuer} ({settings.id_claim})"
