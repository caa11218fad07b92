"""Accounts and sessions for office and door staff.

A session is a random cookie, of which the database keeps the digest: signing out, a new password or a removed account
end it on every host at once. A session counts only while the signed-in person, or the lack of one, stays the same.
"""

import hashlib
import secrets
import unicodedata
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final, Literal, cast

from psycopg import errors as sql_error

from host.api import GuessLimiter, HostError, PasswordHasher, Person, Postgres, Scope, person_of, read_cookie
from plugins.frontrow.accounts.passwords import HASHES_WAITING_MAX

COOKIE: Final = "frontrow_session"
API_COOKIE: Final = "frontrow_api_session"
"""The same session for the shop's API, in which staff may rehearse."""
COOKIE_PATHS: Final = {COOKIE: "/frontrow", API_COOKIE: "/api/frontrow"}
SESSION_S: Final = 7 * 86_400
"""How long somebody stays signed in without coming back."""
_RENEWED_AFTER_S: Final = 3600
NAME_CHARS_MAX: Final = 60

Role = Literal["organiser", "box-office", "door"]
ROLES: Final[tuple[Role, ...]] = ("organiser", "box-office", "door")

_ADD: Final = "INSERT INTO frontrow.accounts (name, role, password) VALUES (%s, %s, %s) RETURNING id"
_ADD_FIRST: Final = """
INSERT INTO frontrow.accounts (name, role, password)
SELECT %s, 'organiser', %s WHERE NOT EXISTS (SELECT FROM frontrow.accounts) RETURNING id
"""
_ALL: Final = "SELECT id, name, role FROM frontrow.accounts ORDER BY lower(name)"
# An accent may be part of its letter or a character of its own. The given spelling wins.
_FIND: Final = """
SELECT id, name, role FROM frontrow.accounts
 WHERE lower(name) IN (lower(%(given)s::text), lower(%(composed)s::text), lower(%(decomposed)s::text))
 ORDER BY lower(name) <> lower(%(given)s::text) LIMIT 1
"""
# Guesses are counted by the name as the database compares it, whether or not it has an account.
_NAMED: Final = """
SELECT asked.name, account.id, account.password
  FROM lower(%s::text) AS asked (name) LEFT JOIN frontrow.accounts AS account ON lower(account.name) = asked.name
"""
_BEGIN: Final = """
INSERT INTO frontrow.sessions (digest, account_id, expires_at)
SELECT %s, id, clock_timestamp() + make_interval(secs => %s) FROM frontrow.accounts WHERE id = %s FOR KEY SHARE
"""
_PRUNE: Final = "DELETE FROM frontrow.sessions WHERE expires_at < clock_timestamp()"
_SIGNED_IN: Final = """
SELECT account.id, account.name, account.role, extract(epoch FROM session.expires_at - clock_timestamp())::float8,
       session.person
  FROM frontrow.sessions AS session JOIN frontrow.accounts AS account ON account.id = session.account_id
 WHERE session.digest = %s AND session.expires_at > clock_timestamp()
"""
_RENEW: Final = """
UPDATE frontrow.sessions SET expires_at = clock_timestamp() + make_interval(secs => %s) WHERE digest = %s
"""
_NOTE_PERSON: Final = """
WITH session AS (UPDATE frontrow.sessions SET person = %(person)s WHERE digest = %(digest)s RETURNING account_id)
INSERT INTO frontrow.account_users (person, name, account_id) SELECT %(person)s, %(name)s, account_id FROM session
    ON CONFLICT (person, account_id) DO UPDATE SET name = excluded.name
"""
_FORGET_USERS: Final = "DELETE FROM frontrow.account_users WHERE account_id = %s"
_END: Final = "DELETE FROM frontrow.sessions WHERE digest = %s"
_END_ALL: Final = "DELETE FROM frontrow.sessions WHERE account_id = %s"
_SET_PASSWORD: Final = "UPDATE frontrow.accounts SET password = %s, changed_at = clock_timestamp() WHERE id = %s"
# One organiser always stays; the lock keeps two from leaving at the same time.
_LOCK_ORGANISERS: Final = "SELECT id FROM frontrow.accounts WHERE role = 'organiser' ORDER BY id FOR UPDATE"
_SET_ROLE: Final = "UPDATE frontrow.accounts SET role = %s, changed_at = clock_timestamp() WHERE id = %s"
_REMOVE: Final = """
WITH removed AS (DELETE FROM frontrow.accounts WHERE id = %s RETURNING created_at)
INSERT INTO frontrow.removed_accounts TABLE removed ON CONFLICT DO NOTHING
"""


class AccountExists(HostError):
    """Somebody has this name."""


class LastOrganiser(HostError):
    """Without this account, nobody could run the office."""


@dataclass(frozen=True, slots=True)
class Account:
    """Somebody who may sign in. A person of the host's sign-in has no row, and the id 0."""

    id: int
    name: str
    role: Role

    def may(self, *roles: Role) -> bool:
        """Whether the account has one of these roles. An organiser may do everything."""
        return self.role == "organiser" or self.role in roles


@dataclass(frozen=True, slots=True)
class _Session:
    account_id: int
    name: str
    role: Role
    left_s: float
    person_id: str | None


class Accounts:
    """Any number of tasks may use it at once. Raises `ServiceUnavailable` when the database is away."""

    def __init__(self, postgres: Postgres, groups: Mapping[Role, Collection[str]] | None = None) -> None:
        self._groups = groups or {}
        self._postgres = postgres
        self._passwords = PasswordHasher(waiting_max=HASHES_WAITING_MAX)
        self._guesses = GuessLimiter(postgres, "frontrow.guesses")

    async def all(self) -> list[Account]:
        """Every account, by name."""
        return [Account(*row) for row in await self._postgres.fetch_all(_ALL)]

    async def find(self, name: str) -> Account | None:
        """The account with this name, whatever its case and however its accents are encoded."""
        composed = unicodedata.normalize("NFC", name)
        decomposed = unicodedata.normalize("NFD", name)
        row = await self._postgres.fetch_one(_FIND, {"given": name, "composed": composed, "decomposed": decomposed})
        return None if row is None else Account(*row)

    async def add(self, name: str, password: str, role: Role) -> int:
        """Make an account; its id. Raises `AccountExists`."""
        if await self.find(name):
            raise AccountExists(f"there is an account {name!r} already")
        digest = await self._passwords.hash(password)
        try:
            return cast("int", await self._postgres.fetch_value(_ADD, [name, role, digest]))
        except sql_error.UniqueViolation:
            raise AccountExists(f"there is an account {name!r} already") from None

    async def add_first(self, name: str, password: str) -> bool:
        """Make the first account, an organiser's. False when there is one already."""
        digest = await self._passwords.hash(password)
        return await self._postgres.fetch_value(_ADD_FIRST, [name, digest]) is not None

    async def sign_in(self, scope: Scope, name: str, password: str) -> str | None:
        """Begin a session; the value of its cookie, None when name or password are wrong.

        Raises:
            HttpProblem: 429 after too many wrong passwords from one address, for one name.
        """
        known = await self.find(name)
        asked = known.name if known else name
        compared, account_id, kept = await self._postgres.fetch_one(_NAMED, [asked]) or (asked, None, None)
        # The spellings of an unknown name share one count too, so the limit does not show which accounts exist.
        thing = unicodedata.normalize("NFC", compared)
        is_right = await self._guesses.attempt(scope, thing, partial(self._passwords.matches, password, kept))
        if not is_right or account_id is None:
            return None
        cookie = secrets.token_urlsafe(32) + "." + _person_tag(scope)
        await self._postgres.execute(_PRUNE)
        # The account may have been removed while the password was checked.
        if not await self._postgres.execute(_BEGIN, [_digest(cookie), SESSION_S, account_id]):
            return None
        await self._note_person(cookie, person_of(scope))
        return cookie

    async def signed_in(self, scope: Scope) -> Account | None:
        """The account of the request's cookie, else the highest role of its person's groups, else None."""
        cookie = cookie_of(scope) or cookie_of(scope, API_COOKIE)
        row = await self._postgres.fetch_one(_SIGNED_IN, [_digest(cookie)]) if cookie else None
        if row is None or cookie.partition(".")[2] != _person_tag(scope):
            person = person_of(scope)
            for role in ROLES:
                if person and any(group in person.groups for group in self._groups.get(role, ())):
                    return Account(0, person.name, role)
            return None
        session = _Session(*row)
        if session.left_s < SESSION_S - _RENEWED_AFTER_S:
            await self._postgres.execute(_RENEW, [SESSION_S, _digest(cookie)])
        # Sessions that release 0.2.0 has stored lack their person.
        if session.person_id is None:
            await self._note_person(cookie, person_of(scope))
        return Account(session.account_id, session.name, session.role)

    async def _note_person(self, cookie: str, person: Person | None) -> None:
        """Record who has this session, and so knows its account's password."""
        if person is not None:
            values = {"person": person.id, "name": person.name, "digest": _digest(cookie)}
            await self._postgres.execute(_NOTE_PERSON, values)

    async def sign_out(self, scope: Scope) -> None:
        """End the session of a request."""
        await self._postgres.execute(_END, [_digest(cookie_of(scope))])

    async def set_password(self, account_id: int, password: str) -> bool:
        """Give an account another password and end its sessions; whether there is such an account."""
        digest = await self._passwords.hash(password)
        async with self._postgres.transaction() as connection:
            changed = (await connection.execute(_SET_PASSWORD, [digest, account_id])).rowcount
            await connection.execute(_END_ALL, [account_id])
            await connection.execute(_FORGET_USERS, [account_id])
        return changed == 1

    async def set_role(self, account_id: int, role: Role) -> None:
        """Give an account another role. Raises `LastOrganiser`."""
        async with self._postgres.transaction() as connection:
            organisers = await (await connection.execute(_LOCK_ORGANISERS)).fetchall()
            if role != "organiser" and organisers == [(account_id,)]:
                raise LastOrganiser("one account must stay an organiser")
            await connection.execute(_SET_ROLE, [role, account_id])

    async def remove(self, account_id: int) -> None:
        """Remove an account and end its sessions. Raises `LastOrganiser`."""
        async with self._postgres.transaction() as connection:
            organisers = await (await connection.execute(_LOCK_ORGANISERS)).fetchall()
            if organisers == [(account_id,)]:
                raise LastOrganiser("one account must stay an organiser")
            await connection.execute(_REMOVE, [account_id])


def cookie_of(scope: Scope, name: str = COOKIE) -> str:
    """A cookie of a request, by default the session's, or an empty text."""
    return read_cookie(scope["headers"], name)


def _person_tag(scope: Scope) -> str:
    return _digest(person.id).hex() if (person := person_of(scope)) else ""


def _digest(cookie: str) -> bytes:
    return hashlib.sha256(cookie.encode()).digest()
