"""Checks board passwords in a few threads, and limits guessing.

Each guess costs a hash of about 30 ms and 16 MiB. Failures are counted per board and client, for all workers together.
Clients with the edit link have a separate count, so strangers cannot lock the owner out. A correct password is cached
as a keyed digest, so loading images needs no further hashing. A visitor hashes one password at a time.
"""

import hmac
import secrets
from functools import partial
from typing import TYPE_CHECKING, Final

from cachetools import LRUCache

from host.api import GuessLimiter, PasswordHasher, Request, Scope, password_spellings
from plugins.liveboard.access import permissions
from plugins.liveboard.access.visitor_limits import Visitors
from plugins.liveboard.core.frames import EDIT
from plugins.liveboard.storage.store import RoomRow

if TYPE_CHECKING:
    from host.api import Postgres

HASHES_AT_ONCE: Final = 2
HASHES_WAITING_MAX: Final = 50
"""A full queue takes about 750 ms. Further clients get a 503."""
REMEMBERED_MAX: Final = 1000


class BoardPasswords:
    """The passwords of all boards on this host."""

    def __init__(self, postgres: "Postgres", visitors: Visitors) -> None:
        self._visitors = visitors
        self._guesses = GuessLimiter(postgres, "liveboard.guesses")
        self._hasher = PasswordHasher(HASHES_AT_ONCE, HASHES_WAITING_MAX)
        self._key = secrets.token_bytes(32)
        self._right: LRUCache[bytes, bool] = LRUCache(REMEMBERED_MAX)

    async def hash(self, password: str, scope: Scope) -> bytes:
        """Hash a password for storage. Raises `HttpProblem` 429 or 503 if there are too many."""
        async with self._visitors.line(scope, "hash"):
            self._visitors.hashes.take(scope)
            return await self._hasher.hash(password)

    async def opens(self, row: RoomRow, shown: str, key: str, request: Request) -> bool:
        """Whether the client of a request, which shows this password and this key, may enter.

        Raises:
            HttpProblem: 429 when it has guessed too often, 503 when too many passwords wait to be hashed.
            ServiceUnavailable, OutcomeUnknown: the database is away.
        """
        if row.password is None:
            return True
        if not shown:
            return False
        thing = f"{row.id} {permissions.is_link_key(row, EDIT, key)}"
        is_right = partial(self._is_right, shown, row.password, request.scope)
        return await self._guesses.attempt(request.scope, thing, is_right)

    async def _is_right(self, shown: str, kept: bytes, scope: Scope) -> bool:
        digest = hmac.digest(self._key, kept + shown.encode(), "sha256")
        if self._right.get(digest):
            return True
        async with self._visitors.line(scope, "hash"):
            for _ in password_spellings(shown):
                self._visitors.hashes.take(scope)
            is_right = await self._hasher.matches(shown, kept)
        if is_right:
            self._right[digest] = True
        return is_right
