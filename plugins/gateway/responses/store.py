"""Stores responses by id, in memory or in Postgres."""

import re
from collections import OrderedDict
from collections.abc import Iterable, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, TypeGuard

import structlog
import trio
from pydantic_core import from_json

from host.api import OutcomeUnknown, ServiceUnavailable
from plugins.gateway.core.errors import ApiError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from host.api import Postgres

MEMORY_BYTES_MAX: Final = 64 * 2**20
"""Without Postgres the responses that were used last are kept, up to this size."""
KEPT_DAYS: Final = 30
"""In Postgres, as at OpenAI."""
CHAIN_MAX: Final = 1000
"""Maximum number of earlier turns to follow in a conversation."""
PRUNE_INTERVAL_S: Final = 3600.0
_ID: Final = re.compile(r"[\w.-]{1,256}", re.ASCII)
_COLUMNS: Final = "id, tenant, previous, provider, items, input, document"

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
    """Keeps responses by their ids. Nobody but their tenant finds them.

    Methods raise `ApiError` 503 while Postgres is away.
    """

    def __init__(self, postgres: "Postgres | None") -> None:
        self._postgres = postgres
        self._kept: OrderedDict[str, StoredResponse] = OrderedDict()
        self._by_item: dict[str, str] = {}
        self._bytes = 0

    async def keep(self, response: StoredResponse) -> None:
        """Store a response, replacing any with the same id."""
        if self._postgres is None:
            self._forget(response.id)
            self._kept[response.id] = response
            self._by_item.update(dict.fromkeys(response.items, response.id))
            self._bytes += response.size
            while self._bytes > MEMORY_BYTES_MAX:
                self._forget(next(iter(self._kept)))
            return
        query = (
            f"INSERT INTO gateway.responses ({_COLUMNS}) VALUES (%s, %s, %s, %s, %s, %s, %s) ON CONFLICT (id) "
            "DO UPDATE SET (previous, provider, items, input, document) = "
            "(excluded.previous, excluded.provider, excluded.items, excluded.input, excluded.document) "
            "WHERE responses.tenant = excluded.tenant"
        )
        made = response
        values = (made.id, made.tenant, made.previous, made.provider, list(made.items), made.input, made.document)
        with _unavailable():
            await self._postgres.execute(query, values)

    async def get(self, tenant: str, response_id: str) -> StoredResponse | None:
        """The response of this id."""
        if not is_id(response_id):
            return None
        found = await self._find("id = %s", (tenant, response_id), [response_id])
        return found[0] if found else None

    async def holding(self, tenant: str, items: Sequence[str]) -> list[StoredResponse]:
        """The responses that these items are in."""
        items = [item for item in items if is_id(item)]
        if not items:
            return []
        ids = dict.fromkeys(self._by_item[item] for item in items if item in self._by_item)
        return await self._find("items && %s::text[]", (tenant, list(items)), ids)

    async def belong_to_others(self, tenant: str, ids: Sequence[str]) -> bool:
        """Whether another tenant owns a response or an item with one of these ids."""
        ids = [each for each in ids if is_id(each)]
        if self._postgres is None or not ids:
            found = (self._kept.get(self._by_item.get(each, each)) for each in ids)
            return any(response is not None and response.tenant != tenant for response in found)
        query = "SELECT FROM gateway.responses WHERE tenant <> %s AND (id = ANY(%s) OR items && %s::text[]) LIMIT 1"
        with _unavailable():
            return bool(await self._postgres.fetch_all(query, (tenant, ids, ids)))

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
            "WHERE tenant = %s AND id = %s UNION ALL "
            "SELECT r.id, r.tenant, r.previous, r.provider, r.items, r.input, r.document, chain.depth + 1 "
            "FROM gateway.responses r JOIN chain ON r.id = chain.previous AND r.tenant = chain.tenant "
            f"WHERE chain.depth < {CHAIN_MAX}) SELECT {_COLUMNS} FROM chain ORDER BY depth DESC"
        )
        with _unavailable():
            found_rows = [_read(row) for row in await self._postgres.fetch_all(query, (tenant, response_id))]
        is_whole = bool(found_rows) and (found_rows[0].previous is None or len(found_rows) == CHAIN_MAX)
        return found_rows if is_whole else []

    async def delete(self, tenant: str, response_id: str) -> bool:
        """Forget a response. Whether it was there."""
        if not is_id(response_id):
            return False
        if self._postgres is None:
            found = await self.get(tenant, response_id)
            self._forget(response_id if found is not None else "")
            return found is not None
        query = "DELETE FROM gateway.responses WHERE tenant = %s AND id = %s"
        with _unavailable():
            return bool(await self._postgres.execute(query, (tenant, response_id)))

    async def run(self) -> None:
        """Delete expired responses until cancelled."""
        assert self._postgres is not None
        while True:
            try:
                query = "DELETE FROM gateway.responses WHERE made_at < now() - make_interval(days => %s)"
                await self._postgres.execute(query, (KEPT_DAYS,))
            except (ServiceUnavailable, OutcomeUnknown) as error:
                log.warning("old responses could not be deleted yet", reason=str(error))
            await trio.sleep(PRUNE_INTERVAL_S)

    async def _find(self, condition: str, values: tuple[Any, ...], ids: Iterable[str]) -> list[StoredResponse]:
        """Those that meet the condition; in memory, those of these ids."""
        if self._postgres is None:
            found = [kept for each in ids if (kept := self._kept.get(each)) is not None and kept.tenant == values[0]]
            for kept in found:
                self._kept.move_to_end(kept.id)
            return found
        query = f"SELECT {_COLUMNS} FROM gateway.responses WHERE tenant = %s AND {condition}"
        with _unavailable():
            return [_read(row) for row in await self._postgres.fetch_all(query, values)]

    def _forget(self, response_id: str) -> None:
        response = self._kept.pop(response_id, None)
        if response is not None:
            self._bytes -= response.size
            for item in response.items:
                self._by_item.pop(item, None)


def is_id(text: Any) -> TypeGuard[str]:
    """Whether this can be the id of a response or of an item."""
    return isinstance(text, str) and _ID.fullmatch(text) is not None


def _read(row: Sequence[Any]) -> StoredResponse:
    response_id, tenant, previous, provider, items, given, document = row
    return StoredResponse(response_id, tenant, previous, provider, items, bytes(given), bytes(document))


@contextmanager
def _unavailable() -> "Iterator[None]":
    try:
        yield
    except (ServiceUnavailable, OutcomeUnknown):
        message = "Stored responses are unavailable. Try again."
        raise ApiError(503, "responses_unavailable", message, retry_after_s=1.0) from None
