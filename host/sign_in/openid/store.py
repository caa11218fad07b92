"""Sessions in Postgres. A row has the digest of its cookie, and a grant that is encrypted with a key from that cookie.

A session may use the grant in the row of another session of its person. The host opens that row with a spare key, which
is encrypted with the client's secret. The database has neither cookies nor that secret, so a copy of the database
signs nobody in, neither here nor at the provider.
"""

import hashlib
import json
from base64 import urlsafe_b64encode
from collections.abc import Collection, Sequence
from dataclasses import asdict, dataclass, field
from typing import TYPE_CHECKING, Any, Final

from cryptography.fernet import Fernet, InvalidToken

from host.base.belongings import Belongings, Holder
from host.base.person import Person
from host.config.settings import SignInSettings
from host.sign_in.identity import Claims

if TYPE_CHECKING:
    from host.services.postgres import Postgres

_SESSIONS_PER_PERSON_MAX: Final = 100
"""A further sign-in ends the person's least recently used session."""

_NOTE_PERSON: Final = """
INSERT INTO quartet_sign_in.people VALUES (%(id)s, %(name)s, %(groups)s)
    ON CONFLICT (id) DO UPDATE SET name = excluded.name, groups = excluded.groups
"""
_UPDATE_PERSON: Final = """
UPDATE quartet_sign_in.people SET name = %(name)s, groups = %(groups)s
 WHERE id = %(id)s AND (name, groups) IS DISTINCT FROM (%(name)s, %(groups)s::text[])
"""
_BEGIN: Final = """
INSERT INTO quartet_sign_in.sessions (digest, person, sealed, spare_key, checked_at, ends_at)
VALUES (%s, %s, %s, %s, now(), now() + make_interval(secs => %s))
    ON CONFLICT (digest) DO UPDATE
   SET sealed = excluded.sealed, spare_key = excluded.spare_key, checked_at = now(), ends_at = excluded.ends_at,
       is_renewing = false, holder = NULL, successor = NULL
"""
# Whether no live session uses the grant of the row `ended`, or may soon need it.
_IS_UNUSED: Final = """
ended.ends_at <= now() AND NOT EXISTS (
    SELECT FROM quartet_sign_in.sessions AS own
      JOIN quartet_sign_in.sessions AS held ON held.digest = coalesce(own.holder, own.digest)
     WHERE own.person = ended.person AND own.ends_at > now() AND ended.digest IN (held.digest, held.successor))
"""
_END_SURPLUS: Final = """
UPDATE quartet_sign_in.sessions SET ends_at = now() WHERE digest IN (
    SELECT own.digest FROM quartet_sign_in.sessions AS own
      JOIN quartet_sign_in.sessions AS held ON held.digest = coalesce(own.holder, own.digest)
     WHERE own.person = %s AND own.ends_at > now() ORDER BY held.checked_at DESC, own.ends_at DESC OFFSET %s)
"""
_PRUNE: Final = f"DELETE FROM quartet_sign_in.sessions AS ended WHERE {_IS_UNUSED}"
_GRANT: Final = """
held.digest, held.spare_key, held.successor, held.person, held.sealed, extract(epoch FROM held.checked_at)::float8,
extract(epoch FROM now() - held.checked_at)::float8, held.is_renewing AND held.next_try_at > now()
"""
_READ: Final = f"""
SELECT own.digest, {_GRANT} FROM quartet_sign_in.sessions AS own
  JOIN quartet_sign_in.sessions AS held ON held.digest = coalesce(own.holder, own.digest)
 WHERE own.digest = ANY(%s) AND own.ends_at > now()
"""
_LATEST_OTHER: Final = f"""
SELECT {_GRANT} FROM quartet_sign_in.sessions AS held
 WHERE person = %s AND digest <> %s AND holder IS NULL AND spare_key IS NOT NULL ORDER BY checked_at DESC LIMIT 1
"""
_NAME_SUCCESSOR: Final = "UPDATE quartet_sign_in.sessions SET successor = %s WHERE digest = %s"
# Each of these five names the grant that its process has read. A renewal or a new sign-in replaces the grant.
_CLAIM: Final = """
UPDATE quartet_sign_in.sessions SET is_renewing = true, next_try_at = now() + make_interval(secs => %s)
 WHERE digest = %s AND sealed = %s AND holder IS NULL AND next_try_at <= now()
"""
# A successor that came during the renewal stays, because the provider's answer may be older than that sign-in.
_CONFIRM: Final = """
UPDATE quartet_sign_in.sessions
   SET sealed = %s, spare_key = %s, successor = nullif(successor, %s::bytea), checked_at = now(),
       is_renewing = false, next_try_at = '-infinity'
 WHERE digest = %s AND sealed = %s
"""
_POSTPONE: Final = """
UPDATE quartet_sign_in.sessions SET sealed = %s, is_renewing = false, next_try_at = now() + make_interval(secs => %s)
 WHERE digest = %s AND sealed = %s
"""
_MOVE_ON: Final = """
UPDATE quartet_sign_in.sessions AS moved
   SET holder = coalesce(later.holder, later.digest), successor = NULL, is_renewing = false, next_try_at = '-infinity'
  FROM quartet_sign_in.sessions AS refused JOIN quartet_sign_in.sessions AS later ON later.digest = refused.successor
 WHERE refused.digest = %s AND refused.sealed = %s AND refused.digest IN (moved.digest, moved.holder)
"""
_DROP: Final = "DELETE FROM quartet_sign_in.sessions WHERE digest = %s AND sealed = %s"
_END: Final = "UPDATE quartet_sign_in.sessions SET ends_at = least(ends_at, now()) WHERE digest = %s"
_RELEASE: Final = f"{_PRUNE} AND digest = ANY(%s) RETURNING digest, holder IS NULL, spare_key, sealed"
_COUNT: Final = "SELECT count(*) FROM quartet_sign_in.sessions WHERE person = %s AND ends_at > now()"
_PEOPLE: Final = """
SELECT id, name, groups, count(digest)
  FROM quartet_sign_in.people LEFT JOIN quartet_sign_in.sessions ON person = id AND ends_at > now() GROUP BY id
"""
_REMOVE: Final = """
DELETE FROM quartet_sign_in.people WHERE id = %s
RETURNING (SELECT count(*) FROM quartet_sign_in.sessions WHERE person = id AND ends_at > now())
"""


@dataclass(frozen=True, slots=True)
class Grant:
    """What the provider has given at one sign-in.

    Attributes:
        id_token: that of the sign-in. It names the session at the sign-out.
        refresh_token: "" if the provider has given none.
        id_claims: those of the newest ID token.
        claims: what the provider said about the person at the sign-in, or at the last renewal.
    """

    id_token: str = field(repr=False)
    refresh_token: str = field(repr=False)
    id_claims: Claims
    claims: Claims


@dataclass(frozen=True, slots=True)
class Place:
    """The row that holds a grant, and the key that opens the grant."""

    digest: bytes
    key: bytes = field(repr=False)


@dataclass(frozen=True, slots=True)
class Session:
    """A session with the grant that it uses. The provider confirmed that at the Unix time `checked_at`, `age_s` ago.

    `place` is None if the grant is in the cookie's own row. `successor` is the digest of a later sign-in that may have
    replaced the grant.
    """

    cookie: str = field(repr=False)
    person_id: str
    grant: Grant
    sealed: bytes = field(repr=False)
    checked_at: float
    age_s: float
    is_renewing: bool
    place: Place | None = None
    successor: bytes | None = None


class SessionStore(Belongings):
    """Every method may raise `ServiceError`. A grant that `is_shareable` gets a spare key."""

    def __init__(self, postgres: "Postgres", settings: SignInSettings) -> None:
        self._postgres = postgres
        # With another issuer, client or id, no earlier session is found.
        self._realm = [settings.issuer, settings.client_id, settings.id_claim]
        secret = settings.client_secret
        self._spare_keys = None if secret is None else _cipher_of(secret.reveal(), json.dumps(self._realm))

    async def begin(
        self, cookie: str, person: Person, grant: Grant, lasts_s: float, *, is_shareable: bool = False
    ) -> None:
        """Store a session, in the place of the one that the cookie may have."""
        place = self._place_of_cookie(cookie)
        spare_key = self._spare_key(place) if is_shareable else None
        async with self._postgres.transaction() as connection:
            await connection.execute(_NOTE_PERSON, _columns_of(person))
            await connection.execute(_BEGIN, [place.digest, person.id, _seal(place, grant), spare_key, lasts_s])
        await self._postgres.execute(_END_SURPLUS, [person.id, _SESSIONS_PER_PERSON_MAX])
        await self._postgres.execute(_PRUNE)

    async def read(self, cookies: Collection[str]) -> list[Session]:
        """The sessions of these cookies that have not ended."""
        by_digest = {self._digest(cookie): cookie for cookie in cookies}
        rows = await self._postgres.fetch_all(_READ, [list(by_digest)])
        sessions = [self._session_in(columns, by_digest[digest]) for digest, *columns in rows]
        return [session for session in sessions if session is not None]

    async def find(self, cookie: str) -> Session | None:
        """The cookie's session, unless it has ended."""
        return next(iter(await self.read([cookie])), None)

    async def latest_other(self, cookie: str, person_id: str) -> Session | None:
        """The person's shareable grant that was confirmed last, apart from the cookie's. Its `cookie` is empty."""
        rows = await self._postgres.fetch_all(_LATEST_OTHER, [person_id, self._digest(cookie)])
        return self._session_in(rows[0], "") if rows else None

    async def name_successor(self, session: Session, cookie: str) -> bytes:
        """Note that the cookie's sign-in may have replaced the session's grant. Returns the new `successor`."""
        successor = self._digest(cookie)
        await self._postgres.execute(_NAME_SUCCESSOR, [successor, self._place_of(session).digest])
        return successor

    async def claim(self, session: Session, lease_s: float) -> bool:
        """Whether this process is the one that renews the session's grant."""
        return bool(await self._postgres.execute(_CLAIM, [lease_s, self._place_of(session).digest, session.sealed]))

    async def confirm(self, session: Session, grant: Grant, person: Person, *, is_shareable: bool = False) -> None:
        """End a renewal that the provider has granted."""
        place = self._place_of(session)
        spare_key = self._spare_key(place) if is_shareable else None
        values = [_seal(place, grant), spare_key, session.successor, place.digest, session.sealed]
        await self._postgres.execute(_CONFIRM, values)
        await self._postgres.execute(_UPDATE_PERSON, _columns_of(person))

    async def postpone(self, session: Session, grant: Grant, pause_s: float) -> None:
        """End a renewal that got no verdict. The grant may already have a new refresh token."""
        place = self._place_of(session)
        await self._postgres.execute(_POSTPONE, [_seal(place, grant), pause_s, place.digest, session.sealed])

    async def move_on(self, session: Session) -> bool:
        """Give all sessions of a refused grant the grant of its successor. Returns whether it has one."""
        return bool(await self._postgres.execute(_MOVE_ON, [self._place_of(session).digest, session.sealed]))

    async def drop(self, session: Session) -> None:
        """End all sessions of a refused grant, unless a new sign-in has replaced that grant in its row."""
        await self._postgres.execute(_DROP, [self._place_of(session).digest, session.sealed])

    async def end(self, cookie: str) -> list[Grant]:
        """End the cookie's session. Returns the grants that it has kept alive, and that no other session uses."""
        own = self._place_of_cookie(cookie)
        session = await self.find(cookie)
        digests = [own.digest]
        if session is not None:
            digests += [self._place_of(session).digest, session.successor or own.digest]
        # In two statements, so that of two sign-outs at once the later one sees both.
        await self._postgres.execute(_END, [own.digest])
        rows = await self._postgres.fetch_all(_RELEASE, [digests])
        grants = []
        for digest, has_own_grant, spare_key, sealed in rows:
            place = own if digest == own.digest else self._place_by_spare_key(digest, spare_key)
            if has_own_grant and place is not None:
                grants.append(_open(place, sealed))
        return grants

    async def count(self, person_id: str) -> int:
        """How many sessions the person has."""
        return int(await self._postgres.fetch_value(_COUNT, [person_id]))

    async def holders(self) -> Sequence[Holder]:
        rows = await self._postgres.fetch_all(_PEOPLE)
        return [Holder(Person(id_, name, tuple(groups)), _counted(count)) for id_, name, groups, count in rows]

    async def remove(self, person_id: str, successor: Person | None) -> Sequence[str]:
        count = await self._postgres.fetch_value(_REMOVE, [person_id])
        return [f"Ended {_counted(count)}."] if count else []

    def _session_in(self, columns: Sequence[Any], cookie: str) -> Session | None:
        """The session of the columns `_GRANT`, or None if its grant needs the spare key of another client secret."""
        digest, spare_key, successor, person_id, sealed, checked_at, age_s, is_renewing = columns
        own = self._place_of_cookie(cookie)
        place = own if digest == own.digest else self._place_by_spare_key(digest, spare_key)
        if place is None:
            return None
        grant = _open(place, sealed)
        return Session(cookie, person_id, grant, sealed, checked_at, age_s, is_renewing, place, successor)

    def _digest(self, cookie: str) -> bytes:
        return hashlib.sha256(json.dumps([*self._realm, cookie]).encode()).digest()

    def _place_of(self, session: Session) -> Place:
        return session.place or self._place_of_cookie(session.cookie)

    def _place_of_cookie(self, cookie: str) -> Place:
        key = hashlib.sha256(f"key {cookie}".encode()).digest()
        return Place(self._digest(cookie), urlsafe_b64encode(key))

    def _place_by_spare_key(self, digest: bytes, spare_key: bytes | None) -> Place | None:
        if spare_key is None or self._spare_keys is None:
            return None
        try:
            return Place(digest, self._spare_keys.decrypt(spare_key))
        except InvalidToken:
            return None

    def _spare_key(self, place: Place) -> bytes | None:
        return None if self._spare_keys is None else self._spare_keys.encrypt(place.key)


def _cipher_of(secret: str, salt: str) -> Fernet:
    """Deliberately slow, so that a copy of the database is a poor help in guessing a weak secret."""
    key = hashlib.scrypt(secret.encode(), salt=salt.encode(), n=2**14, r=8, p=1, dklen=32)
    return Fernet(urlsafe_b64encode(key))


def _seal(place: Place, grant: Grant) -> bytes:
    return Fernet(place.key).encrypt(json.dumps(asdict(grant)).encode())


def _open(place: Place, sealed: bytes) -> Grant:
    return Grant(**json.loads(Fernet(place.key).decrypt(sealed)))


def _columns_of(person: Person) -> dict[str, object]:
    # Postgres stores no NUL.
    groups = [group for group in person.groups if group.isprintable()]
    return {"id": person.id, "name": person.name, "groups": groups}


def _counted(count: int) -> str:
    return "1 session" if count == 1 else f"{count} sessions"
