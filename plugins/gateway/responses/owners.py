"""Records which key owns each id that a provider stores: responses, items, conversations and containers.

All keys share the operator's account, so a provider serves any of its ids to any key. These records have no content.
They outlive the gateway's copy of a response, and without Postgres they are in a file, so they also outlive a restart.
"""

import hashlib
import math
import re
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
_SHORT_ID: Final = re.compile(r"[\w.-]{1,256}", re.ASCII)
_EDITS_TABLE: Final = """CREATE TABLE IF NOT EXISTS gateway.image_edits
(tenant text, request_id text, provider_id text, expires_at real, PRIMARY KEY (tenant, request_id))"""
_EDIT_MADE: Final = """INSERT INTO gateway.image_edits VALUES (%s, %s, %s, %s)
ON CONFLICT (tenant, request_id) DO UPDATE SET provider_id = excluded.provider_id, expires_at = excluded.expires_at"""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class Owners:
    """The owners of ids. With neither Postgres nor a file, nothing is recorded.

    Methods raise `ApiError` 503 while the records cannot be reached.
    """

    def __init__(self, postgres: "Postgres | None", file: Path | None) -> None:
        self._table = IdTable(postgres, file, _TABLE)
        self._edits = IdTable(postgres, file, _EDITS_TABLE)

    async def of(self, ids: Collection[str]) -> dict[str, str]:
        """The owners of those ids that have one."""
        rows = dict(await self._run(f"SELECT id, tenant FROM gateway.owners WHERE id IN {IDS}", ids=ids))
        return {each: rows[name] for each in ids if (name := _stored_as(each)) in rows}

    async def record_edit(self, tenant: str, request_id: str, provider_id: str) -> None:
        """Record under which id a provider stores the edit of a picture. The client knows only `request_id`."""
        await self.record(tenant, [provider_id])
        with unavailable():
            await self._edits.run(_EDIT_MADE, tenant, _stored_as(request_id), provider_id, time.time() + OWNED_S)

    async def provider_id_of_edit(self, tenant: str, request_id: str) -> str | None:
        """The provider's id of one of the tenant's edits."""
        query = "SELECT provider_id FROM gateway.image_edits WHERE tenant = %s AND request_id = %s"
        with unavailable():
            rows = await self._edits.run(query, tenant, _stored_as(request_id))
        return next((provider_id for (provider_id,) in rows), None)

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
            with unavailable():
                await self._edits.run("DELETE FROM gateway.image_edits WHERE expires_at < %s", time.time())

    async def _run(self, query: str, *values: Any, ids: Collection[str] | None = None) -> Sequence[Any]:
        if ids is not None and not ids:
            return []
        with unavailable():
            return await self._table.run(query, *values, ids=ids and [*map(_stored_as, ids)])


def _stored_as(name: str) -> str:
    """A token can be larger than its answer, and lets its holder continue that answer. So only its hash is stored."""
    if _SHORT_ID.fullmatch(name):
        return name
    return f"sha256:{hashlib.sha256(name.encode(errors='surrogatepass')).hexdigest()}"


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

    async def receives_edit(self, request_id: str, provider_id: str) -> None:
        """Like `receives`, for the edit of a picture."""
        try:
            await self.owners.record_edit(self.tenant, request_id, provider_id)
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
