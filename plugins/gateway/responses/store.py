"""Stores responses by id, in memory or in Postgres."""

import re
import time
from collections import OrderedDict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeGuard

import structlog
from pydantic_core import from_json

from host.api import SideJob, run_polling
from plugins.gateway.config.settings import StoredResponsesSettings
from plugins.gateway.responses.issuers import Issuers
from plugins.gateway.responses.owners import Owners, unavailable

if TYPE_CHECKING:
    from host.api import Postgres

MEMORY_BYTES_MAX: Final = 64 * 2**20
"""Without Postgres the responses that were used last are kept, up to this size."""
CHAIN_MAX: Final = 1000
"""Maximum number of earlier turns to follow in a conversation."""
PRUNE_INTERVAL_S: Final = 600.0
_ID: Final = re.compile(r"[\w.-]{1,256}", re.ASCII)
_COLUMNS: Final = "id, tenant, previous, provider, items, input, document"
_IS_KEPT: Final = "made_at > now() - make_interval(secs => %s)"
_PRUNED_AT_ONCE: Final = 500
_PRUNE: Final = f"""
DELETE FROM gateway.responses WHERE ctid = ANY(ARRAY(
    SELECT ctid FROM gateway.responses WHERE NOT {_IS_KEPT} ORDER BY made_at LIMIT {_PRUNED_AT_ONCE}))
"""
_RENEWAL_SHARE: Final = 0.01
"""An earlier turn is renewed once this share of its time has passed, so that most turns rewrite no earlier row."""
# A locked row is being renewed or deleted by another request.
_RENEW: Final = f"""
WITH RECURSIVE chain AS (
    SELECT id, tenant, previous, 1 AS depth FROM gateway.responses WHERE tenant = %s AND id = %s
    UNION ALL
    SELECT r.id, r.tenant, r.previous, chain.depth + 1
    FROM gateway.responses r JOIN chain ON r.id = chain.previous AND r.tenant = chain.tenant
    WHERE chain.depth < {CHAIN_MAX}
), due AS (
    SELECT id, tenant FROM gateway.responses
    WHERE (id, tenant) IN (SELECT id, tenant FROM chain) AND {_IS_KEPT} AND made_at < now() - make_interval(secs => %s)
    FOR UPDATE SKIP LOCKED
)
UPDATE gateway.responses SET made_at = now() WHERE (id, tenant) IN (SELECT id, tenant FROM due)
"""

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


@dataclass(frozen=True, slots=True)
class StoredResponse:
    """A stored response. `input` holds its input items and `document` the response, both as JSON. `provider` names
    the provider that stores it under the same id, or is "" if none does."""

    id: str
    tenant: str
    previous: str | None
    provider: str
    items: Sequence[str] = field(repr=False)
    input: bytes = field(repr=False)
    document: bytes = field(repr=False)

    @property
    def size(self) -> int:
        """Bytes of its conversation."""
        return len(self.input) + len(self.document)

    def output(self) -> list[dict[str, Any]]:
        """The items of its answer."""
        made: list[dict[str, Any]] = from_json(self.document).get("output") or []
        return made


class ResponseStore:
    """Keeps responses by their tenants and ids, so that equal ids of two tenants never meet.

    `owners_file` holds `owners` and `issuers` without Postgres. Methods raise `ApiError` 503 while Postgres is away.
    """

    def __init__(self, postgres: "Postgres | None", owners_file: Path | None = None) -> None:
        self.owners = Owners(postgres, owners_file)
        self.issuers = Issuers(postgres, owners_file)
        self.settings = StoredResponsesSettings()
        self._postgres = postgres
        # By tenant and id: a response and when it was stored; the responses that an item is in, the newest last.
        self._kept: OrderedDict[tuple[str, str], tuple[StoredResponse, float]] = OrderedDict()
        self._by_item: dict[tuple[str, str], dict[str, None]] = {}
        self._bytes = 0

    def configure(self, settings: StoredResponsesSettings) -> None:
        """Go by these settings from now on."""
        self.settings = settings

    async def keep(self, response: StoredResponse) -> None:
        """Store a response, replacing the tenant's response with the same id.

        Its earlier turns are kept anew, because the conversation cannot be continued without them.
        """
        tenant = response.tenant
        if response.previous is not None:
            await self._renew(tenant, response.previous)
        if self._postgres is None:
            self._forget(tenant, response.id)
            self._kept[tenant, response.id] = response, time.time()
            for item in response.items:
                self._by_item.setdefault((tenant, item), {})[response.id] = None
            self._bytes += response.size
            while self._bytes > MEMORY_BYTES_MAX:
                self._forget(*next(iter(self._kept)))
            return
        query = (
            f"INSERT INTO gateway.responses ({_COLUMNS}) VALUES (%s, %s, %s, %s, %s, %s, %s) ON CONFLICT (id, tenant) "
            "DO UPDATE SET (previous, provider, items, input, document, made_at) = "
            "(excluded.previous, excluded.provider, excluded.items, excluded.input, excluded.document, now())"
        )
        made = response
        values = (made.id, tenant, made.previous, made.provider, list(made.items), made.input, made.document)
        with unavailable():
            await self._postgres.execute(query, values)

    async def get(self, tenant: str, response_id: str) -> StoredResponse | None:
        """The response of this id."""
        if not is_id(response_id):
            return None
        if self._postgres is None:
            found = self._in_memory(tenant, [response_id])
            return found[0] if found else None
        query = f"SELECT {_COLUMNS} FROM gateway.responses WHERE tenant = %s AND id = %s AND {_IS_KEPT}"
        with unavailable():
            rows = await self._postgres.fetch_all(query, (tenant, response_id, self.settings.kept))
        return _read(rows[0]) if rows else None

    async def holding(self, tenant: str, items: Sequence[str]) -> list[StoredResponse]:
        """The responses that these items are in. Of copies with the same items, only the newest counts."""
        items = [item for item in items if is_id(item)]
        if not items:
            return []
        if self._postgres is None:
            holders = [self._by_item[tenant, item] for item in items if (tenant, item) in self._by_item]
            newest = dict.fromkeys(next(reversed(ids)) for ids in holders)
            return self._in_memory(tenant, newest)
        query = (
            f"SELECT {_COLUMNS} FROM (SELECT DISTINCT ON (items) {_COLUMNS}, made_at FROM gateway.responses "
            f"WHERE tenant = %s AND items && %s::text[] AND {_IS_KEPT} ORDER BY items, made_at DESC) AS newest "
            "ORDER BY made_at"
        )
        with unavailable():
            rows = await self._postgres.fetch_all(query, (tenant, items, self.settings.kept))
        return [_read(row) for row in rows]

    async def conversation(self, tenant: str, response_id: str) -> list[StoredResponse]:
        """The response of this id and all before it, from the first on; [] when it, or one of them, is not there."""
        if not is_id(response_id):
            return []
        if self._postgres is None:
            chain: list[StoredResponse] = []
            at: str | None = response_id
            while at is not None and len(chain) < CHAIN_MAX:
                found = await self.get(tenant, at)
                if found is None:
                    return []
                chain.append(found)
                at = found.previous
            return chain[::-1]
        query = (
            f"WITH RECURSIVE chain AS (SELECT {_COLUMNS}, 1 AS depth FROM gateway.responses "
            f"WHERE tenant = %s AND id = %s AND {_IS_KEPT} UNION ALL "
            "SELECT r.id, r.tenant, r.previous, r.provider, r.items, r.input, r.document, chain.depth + 1 "
            "FROM gateway.responses r JOIN chain ON r.id = chain.previous AND r.tenant = chain.tenant "
            f"WHERE chain.depth < {CHAIN_MAX} AND {_IS_KEPT}) SELECT {_COLUMNS} FROM chain ORDER BY depth DESC"
        )
        kept_s = self.settings.kept
        with unavailable():
            rows = await self._postgres.fetch_all(query, (tenant, response_id, kept_s, kept_s))
        chain = [_read(row) for row in rows]
        return chain if chain and (chain[0].previous is None or len(chain) == CHAIN_MAX) else []

    async def delete(self, tenant: str, response_id: str) -> bool:
        """Forget a response, and close the provider's copy to all keys. Whether it was there."""
        found = await self.get(tenant, response_id)
        if found is None:
            return False
        await self.owners.close(tenant, [found.id, *found.items])
        if self._postgres is None:
            self._forget(tenant, response_id)
            return True
        query = "DELETE FROM gateway.responses WHERE tenant = %s AND id = %s"
        with unavailable():
            return bool(await self._postgres.execute(query, (tenant, response_id)))

    async def run(self) -> None:
        """Delete expired responses until cancelled."""
        await run_polling(self._prune, PRUNE_INTERVAL_S, SideJob(log, "old responses could not be deleted yet"))

    async def _renew(self, tenant: str, response_id: str) -> None:
        """Restart the time for which this response and all before it are kept. An expired response stays expired."""
        if self._postgres is None:
            for earlier in await self.conversation(tenant, response_id):
                self._kept[tenant, earlier.id] = earlier, time.time()
            return
        kept_s = self.settings.kept
        with unavailable():
            await self._postgres.execute(_RENEW, (tenant, response_id, kept_s, kept_s * _RENEWAL_SHARE))

    async def _prune(self) -> None:
        oldest = time.time() - self.settings.kept
        for name in [name for name, (_, at) in self._kept.items() if at <= oldest]:
            self._forget(*name)
        if self._postgres is not None:
            with unavailable():
                while await self._postgres.execute(_PRUNE, (self.settings.kept,)) == _PRUNED_AT_ONCE:
                    pass
        await self.owners.prune()
        await self.issuers.prune()

    def _in_memory(self, tenant: str, ids: Iterable[str]) -> list[StoredResponse]:
        """The tenant's responses of these ids."""
        oldest = time.time() - self.settings.kept
        found = [kept[0] for each in ids if (kept := self._kept.get((tenant, each))) and kept[1] > oldest]
        for response in found:
            self._kept.move_to_end((tenant, response.id))
        return found

    def _forget(self, tenant: str, response_id: str) -> None:
        kept = self._kept.pop((tenant, response_id), None)
        if kept is not None:
            self._bytes -= kept[0].size
            for item in kept[0].items:
                holders = self._by_item.get((tenant, item), {})
                holders.pop(response_id, None)
                if not holders:
                    self._by_item.pop((tenant, item), None)


def is_id(text: Any) -> TypeGuard[str]:
    """Whether this can be the id of a response or of an item."""
    return isinstance(text, str) and _ID.fullmatch(text) is not None


def _read(row: Sequence[Any]) -> StoredResponse:
    response_id, tenant, previous, provider, items, given, document = row
    return StoredResponse(response_id, tenant, previous, provider, items, bytes(given), bytes(document))
