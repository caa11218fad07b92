"""Files and batches in Postgres, shared by all hosts of the gateway."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from pydantic_core import from_json, to_json

from plugins.gateway.api.paging import Paging
from plugins.gateway.batch.records import ACTIVE, Batch, File, Status
from plugins.gateway.batch.spool import PIECE_BYTES, Spool
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.budgets.results import Result

if TYPE_CHECKING:
    from host.api import Postgres

_FILE: Final = "SELECT about::text FROM gateway.files WHERE tenant = %s"
_IS_ACTIVE: Final = f"status IN {ACTIVE}"
"""As in the index `active_batches`, which a parameter would hide from the planner."""
_BATCH: Final = f"""
SELECT about::text, good, bad FROM gateway.batches, LATERAL (
    SELECT count(*) FILTER (WHERE succeeded) AS good, count(*) FILTER (WHERE NOT succeeded) AS bad
      FROM gateway.batch_results WHERE batch = id AND {_IS_ACTIVE}) AS counts
 WHERE tenant = %s
"""
_ADD_FILE: Final = """
INSERT INTO gateway.files (id, tenant, purpose, bytes, expires_at, about) VALUES (%s, %s, %s, %s, %s, %s)
    ON CONFLICT (id) DO NOTHING
"""
_ADD_PIECE: Final = "INSERT INTO gateway.file_pieces (file, start, content) VALUES (%s, %s, %b)"
_PIECE: Final = """
SELECT substr(content, (%(start)s - start + 1)::integer, %(size)s) FROM gateway.file_pieces
 WHERE file = %(file)s AND start = (
    SELECT max(start) FROM gateway.file_pieces WHERE file = %(file)s AND start <= %(start)s)
"""
_DELETE_FILE: Final = """
WITH deleted AS (DELETE FROM gateway.files WHERE id IN ({which}) RETURNING id),
     pieces AS (DELETE FROM gateway.file_pieces WHERE file = ANY(ARRAY(SELECT id FROM deleted)))
SELECT count(*) FROM deleted
"""
_DELETE_OWN: Final = _DELETE_FILE.format(which="SELECT id FROM gateway.files WHERE tenant = %s AND id = %s")
_DELETE_EXPIRED: Final = _DELETE_FILE.format(which="SELECT id FROM gateway.files WHERE expires_at <= %s LIMIT 1")
_END_OF_OUTPUT: Final = """
SELECT start + octet_length(content), last_line FROM gateway.file_pieces WHERE file = %s ORDER BY start DESC LIMIT 1
"""
_EXTEND_OUTPUT: Final = """
WITH next AS (
    SELECT line, output, sum(octet_length(output)) OVER (ORDER BY line) - octet_length(output) AS bytes_before
      FROM gateway.batch_results WHERE batch = %(batch)s AND succeeded = %(succeeded)s AND line > %(line)s
     ORDER BY line LIMIT %(lines)s)
INSERT INTO gateway.file_pieces AS old (file, start, last_line, content)
SELECT %(file)s, %(start)s, max(line), string_agg(output || '\\x0a'::bytea, '' ORDER BY line)
  FROM next WHERE bytes_before < %(size)s HAVING count(*) > 0
    ON CONFLICT (file, start) DO UPDATE SET last_line = old.last_line
RETURNING start + octet_length(content), last_line
"""
"""Adds one piece. If a former holder of the batch has just added it, that piece stays."""
_KEEP_FAILURES: Final = """
INSERT INTO gateway.batch_results (batch, line, succeeded, output)
SELECT %s, line, false, output FROM unnest(%s::integer[], %b::bytea[]) AS given (line, output) ON CONFLICT DO NOTHING
"""
_ROWS_AT_ONCE: Final = 1000
_OUTPUT_PIECE_BYTES: Final = 4 * PIECE_BYTES
_DELETE_RESULTS: Final = f"""
DELETE FROM gateway.batch_results WHERE ctid = ANY(ARRAY(
    SELECT result.ctid FROM gateway.batch_results AS result JOIN gateway.batches ON id = batch
     WHERE NOT {_IS_ACTIVE} LIMIT {_ROWS_AT_ONCE}))
"""


class PostgresBatchStore:
    """See `BatchStore`."""

    def __init__(self, postgres: "Postgres", budgets: Budgets) -> None:
        self._postgres = postgres
        self._budgets = budgets

    async def add_file(self, file: File, content: Spool | None = None) -> None:
        values = file.id, file.tenant, file.purpose, file.bytes, file.expires_at, file.model_dump_json()
        async with self._postgres.transaction() as connection:
            await connection.execute(_ADD_FILE, values)
            if content is not None:
                for start in range(0, file.bytes, PIECE_BYTES):
                    await connection.execute(_ADD_PIECE, (file.id, start, await content.read(start)))

    async def bytes_used(self) -> int:
        return int(await self._postgres.fetch_value("SELECT coalesce(sum(bytes), 0)::bigint FROM gateway.files"))

    async def file(self, tenant: str, file_id: str) -> File | None:
        about = await self._postgres.fetch_value(f"{_FILE} AND id = %s", (tenant, file_id))
        return None if about is None else File.model_validate_json(about)

    async def piece(self, file: File, start: int) -> bytes:
        piece = await self._postgres.fetch_value(_PIECE, {"file": file.id, "start": start, "size": PIECE_BYTES})
        return bytes(piece or b"")

    async def files(self, tenant: str, purpose: str | None, paging: Paging) -> Sequence[File]:
        query = f"{_FILE} AND (%s::text IS NULL OR purpose = %s) {_page_in('files', paging)}"
        rows = await self._postgres.fetch_all(query, (tenant, purpose, purpose, tenant, paging.after, paging.size))
        return [File.model_validate_json(row[0]) for row in rows]

    async def delete_file(self, tenant: str, file_id: str) -> bool:
        return bool(await self._postgres.fetch_value(_DELETE_OWN, (tenant, file_id)))

    async def add_batch(self, batch: Batch) -> None:
        await self._postgres.execute(
            "INSERT INTO gateway.batches (id, tenant, status, about) VALUES (%s, %s, %s, %s) ON CONFLICT DO NOTHING",
            (batch.id, batch.tenant, batch.status, batch.model_dump_json()),
        )

    async def batch(self, tenant: str, batch_id: str) -> Batch | None:
        row = await self._postgres.fetch_one(f"{_BATCH} AND id = %s", (tenant, batch_id))
        return None if row is None else _counted(*row)

    async def batches(self, tenant: str, paging: Paging) -> Sequence[Batch]:
        query = f"{_BATCH} {_page_in('batches', paging)}"
        rows = await self._postgres.fetch_all(query, (tenant, tenant, paging.after, paging.size))
        return [_counted(*row) for row in rows]

    async def change(self, batch_id: str, expected: Sequence[Status], changes: dict[str, Any]) -> bool:
        query = (
            "UPDATE gateway.batches SET about = about || %s::jsonb, status = coalesce(%s, status) "
            "WHERE id = %s AND status = ANY(%s)"
        )
        values = to_json(changes).decode(), changes.get("status"), batch_id, list(expected)
        return await self._postgres.execute(query, values) > 0

    async def claim(self, holder: str, lease_s: float, paused_ids: list[str]) -> Batch | None:
        about = await self._postgres.fetch_value(
            "UPDATE gateway.batches SET holder = %s, held_until = now() + make_interval(secs => %s) WHERE id = ("
            f"SELECT id FROM gateway.batches WHERE {_IS_ACTIVE} AND (held_until IS NULL OR held_until < now()) "
            "AND tenant <> ALL(%s::text[]) ORDER BY number LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING about::text",
            (holder, lease_s, paused_ids),
        )
        return None if about is None else Batch.model_validate_json(about)

    async def renew(self, batch_id: str, holder: str, lease_s: float) -> Status | None:
        query = (
            "UPDATE gateway.batches SET held_until = now() + make_interval(secs => %s) "
            "WHERE id = %s AND holder = %s RETURNING status"
        )
        status: Status | None = await self._postgres.fetch_value(query, (lease_s, batch_id, holder))
        return status

    async def release(self, batch_id: str, holder: str) -> None:
        query = "UPDATE gateway.batches SET holder = NULL, held_until = NULL WHERE id = %s AND holder = %s"
        await self._postgres.execute(query, (batch_id, holder))

    async def keep_result(self, batch_id: str, number: int, succeeded: bool, output: bytes) -> None:
        await self._budgets.save(Result(batch_id, number, succeeded, output))

    async def keep_failures(self, batch_id: str, outputs: Mapping[int, bytes]) -> None:
        await self._postgres.execute(_KEEP_FAILURES, (batch_id, list(outputs), list(outputs.values())))

    async def lines_done(self, batch_id: str) -> set[int]:
        query = "SELECT array_agg(line) FROM gateway.batch_results WHERE batch = %s"
        return set(await self._postgres.fetch_value(query, (batch_id,)) or ())

    async def write_output(self, batch_id: str, succeeded: bool, file_id: str) -> int:
        values = {"batch": batch_id, "succeeded": succeeded, "file": file_id}
        values |= {"size": _OUTPUT_PIECE_BYTES, "lines": _ROWS_AT_ONCE}
        size_bytes, line = await self._postgres.fetch_one(_END_OF_OUTPUT, (file_id,)) or (0, -1)
        # A file that an earlier format has stored is complete, and has no `last_line`.
        while end := await self._postgres.fetch_one(_EXTEND_OUTPUT, values | {"start": size_bytes, "line": line}):
            size_bytes, line = end
        return int(size_bytes)

    async def sweep(self, now: int, kept_s: float) -> None:
        while await self._postgres.fetch_value(_DELETE_EXPIRED, (now,)):
            pass
        while await self._postgres.execute(_DELETE_RESULTS) == _ROWS_AT_ONCE:
            pass
        query = f"DELETE FROM gateway.batches WHERE NOT {_IS_ACTIVE} AND made_at < now() - make_interval(secs => %s)"
        await self._postgres.execute(query, (kept_s,))


def _page_in(table: str, paging: Paging) -> str:
    """The end of a query. Its parameters are the tenant, `after` and the page's size."""
    cursor = f"(SELECT number FROM gateway.{table} WHERE tenant = %s AND id = %s)"
    if paging.is_ascending:
        return f"AND number > coalesce({cursor}, 0) ORDER BY number LIMIT %s"
    return f"AND number < coalesce({cursor}, {2**62}) ORDER BY number DESC LIMIT %s"


def _counted(about: str, good: int, failed: int) -> Batch:
    return Batch.model_validate(from_json(about)).counted(good, failed)
