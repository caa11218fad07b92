"""Checks board passwords in a few threads, and limits guessing.

Each guess costs a hash of about 30 ms and 16 MiB. Failures are counted per board and client, for all workers together.
Clients with the edit link have a separate count, so strangers cannot lock the owner out. A correct password is cached
as a keyed digest, so loading images needs no further hashing. A visitor hashes one password at a time.
"""

import hmac
import secrets
from collections import OrderedDict
from collections.abc import Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING, Final

import trio

from host.api import ClientLimiter, GuessLimiter, HttpProblem, Request, Scope
from plugins.liveboard.access import permissions
from plugins.liveboard.access.visitor_limits import Visitors
from plugins.liveboard.core.frames import EDIT
from plugins.liveboard.storage.store import RoomRow

if TYPE_CHECKING:
    from host.api import Postgres

HASHES_AT_ONCE: Final = 2
HASHES_WAITING_MAX: Final = 50
"""Some 750 ms of waiting for two at a time; who comes then is asked to come back."""
REMEMBERED_MAX: Final = 1000


class _LocalGuesses:
    """Counts wrong guesses like `GuessLimiter`, but in memory."""

    def __init__(self) -> None:
        self._failures = ClientLimiter()

    async def attempt(self, scope: Scope, thing: str, is_right: Callable[[], Awaitable[bool]]) -> bool:
        self._failures.take(scope, thing=thing)
        if was_right := await is_right():
            self._failures.charge(scope, -1, thing)
        return was_right


class Passwords:
    """The passwords of all boards on this host. Without `postgres`, wrong guesses are counted in this process."""

    def __init__(self, postgres: "Postgres | None" = None, visitors: Visitors | None = None) -> None:
        self._visitors = visitors or Visitors(lambda scope: True)
        self._guesses = _LocalGuesses() if postgres is None else GuessLimiter(postgres, "liveboard.guesses")
        self._hashing = trio.CapacityLimiter(HASHES_AT_ONCE)
        self._key = secrets.token_bytes(32)
        self._right: OrderedDict[bytes, None] = OrderedDict()

    async def hash(self, password: str, scope: Scope | None = None) -> bytes:
        """Hash a password for storage. Raises `HttpProblem` 429 or 503 if there are too many."""
        scope = scope or {"type": "http", "headers": []}
        async with self._visitors.line(scope, "hash"):
            self._check_room(scope)
            return await trio.to_thread.run_sync(permissions.hash_password, password, limiter=self._hashing)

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
        if digest in self._right:
            self._right.move_to_end(digest)
            return True
        async with self._visitors.line(scope, "hash"):
            self._check_room(scope)
            if not await trio.to_thread.run_sync(permissions.is_password, shown, kept, limiter=self._hashing):
                return False
        self._right[digest] = None
        if len(self._right) > REMEMBERED_MAX:
            self._right.popitem(last=False)
        return True

    def _check_room(self, scope: Scope) -> None:
        self._visitors.hashes.take(scope)
        if self._hashing.statistics().tasks_waiting >= HASHES_WAITING_MAX:
            raise HttpProblem(503, "too many passwords are being checked", headers={"Retry-After": "1"})
