"""Records which key owns each id that a provider stores: responses, items, conversations and containers.

All keys share the operator's account, so a provider serves any of its ids to any key. These records have no content.
They outlive the gateway's copy of a response, and without Postgres they are in a file, so they also outlive a restart.
"""

import math
import time
from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import structlog

from plugins.gateway.core.errors import ApiError
from plugins.gateway.responses.id_tables import FAILURES, IDS, IdTable

if TYPE_CHECKING:
    from host.api import Postgres

OWNED_S: Final = 90 * 86_400.0
"""Three times as long as the known providers store a response."""
NOBODY: Final = "nobody:"
"""Owns an id that was deleted, or that a provider gave to two keys. No key's name has a colon."""
_TABLE: Final = "CREATE TABLE IF NOT EXISTS gateway.owners (id text PRIMARY KEY, tenant text, expires_at real)"
_INSERT: Final = "INSERT INTO gateway.owners SELECT DISTINCT value, %s, %s FROM {each} WHERE true ORDER BY 1"
_MADE: Final = (
    f"{_INSERT} ON CONFLICT (id) DO UPDATE SET "
    f"tenant = CASE WHEN owners.tenant = excluded.tenant THEN owners.tenant ELSE '{NOBODY}' END, "
    "expires_at = CASE WHEN owners.expires_at > excluded.expires_at THEN owners.expires_at ELSE excluded.expires_at END"
)

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class Owners:
    """The owners of ids. With neither Postgres nor a file, nothing is recorded.

    Methods raise `ApiError` 503 while the records cannot be reached.
    """

    def __init__(self, postgres: "Postgres | None", file: Path | None) -> None:
        self._table = IdTable(postgres, file, _TABLE)

    async def of(self, ids: Collection[str]) -> dict[str, str]:
        """The owners of those ids that have one."""
        return dict(await self._run(f"SELECT id, tenant FROM gateway.owners WHERE id IN {IDS}", ids=ids))

    async def claim(self, tenant: str, ids: Collection[str]) -> None:
        """Give the tenant those ids that have no owner yet."""
        await self._run(f"{_INSERT} ON CONFLICT (id) DO NOTHING", tenant, time.time() + OWNED_S, ids=ids)

    async def record(self, tenant: str, ids: Collection[str], *, is_forever: bool = False) -> None:
        """Record that a provider gave these ids to the tenant."""
        await self._run(_MADE, tenant, math.inf if is_forever else time.time() + OWNED_S, ids=ids)

    async def close(self, tenant: str, ids: Collection[str]) -> None:
        """Close the tenant's ids to all keys."""
        await self._run(
            f"UPDATE gateway.owners SET tenant = %s WHERE tenant = %s AND id IN {IDS}", NOBODY, tenant, ids=ids
        )

    async def prune(self) -> None:
        """Forget the ids that no provider stores any more."""
        if self._table.exists:
            await self._run("DELETE FROM gateway.owners WHERE expires_at < %s", time.time())

    async def _run(self, query: str, *values: Any, ids: Collection[str] | None = None) -> Sequence[Any]:
        if ids is not None and not ids:
            return []
        with unavailable():
            return await self._table.run(query, *values, ids=ids)


@dataclass(frozen=True, slots=True)
class Owner:
    """The key behind one request. `conversations` are those that the request adds to, which never expire."""

    owners: Owners
    tenant: str
    conversations: tuple[str, ...] = ()

    async def receives(self, ids: Collection[str]) -> None:
        """Record the ids in an answer. A failure is logged: the answer is still good."""
        try:
            await self.owners.record(self.tenant, [*ids, *self.conversations], is_forever=bool(self.conversations))
        except ApiError as error:
            log.warning("the owner of an answer could not be recorded", reason=error.message)


@contextmanager
def unavailable() -> Iterator[None]:
    """Turn a failure of the database into `ApiError` 503."""
    try:
        yield
    except FAILURES:
        message = "Stored responses are unavailable. Try again."
        raise ApiError(503, "responses_unavailable", message, retry_after_s=1.0) from None
