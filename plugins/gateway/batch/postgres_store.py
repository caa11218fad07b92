"""Files and batches in Postgres, shared by all hosts of the gateway."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from pydantic_core import from_json, to_json

from plugins.gateway.batch.records import ACTIVE, Batch, File, Status
from plugins.gateway.budgets.reservations import Budgets
from plugins.gateway.budgets.results import Result

if TYPE_CHECKING:
    from host.api import Postgres

_FILE: Final = "SELECT about::text FROM gateway.files WHERE tenant = %s"
_BATCH: Final = """
    SELECT about::text, count(succeeded) FILTER (WHERE succeeded), count(succeeded) FILTER (WHERE NOT succeeded)
    FROM gateway.batches AS batch LEFT JOIN gateway.batch_results AS result ON result.batch = batch.id
    WHERE tenant = %s
"""


class PostgresBatchStore:
    """See `BatchStore`. Each method is one statement, or does all of its statements or none."""

    def __init__(self, postgres: "Postgres", budgets: Budgets) -> None:
        self._postgres = postgres
        self._budgets = budgets

    async def add_file(self, file: File, content: bytes) -> None:
        await self._postgres.execute(
            "INSERT INTO gateway.files (id, tenant, purpose, bytes, expires_at, about, content) "
            "VALUES (%s, %s, %s, %s, %s, %s, %s) ON CONFLICT (id) DO NOTHING",
            (file.id, file.tenant, file.purpose, file.bytes, file.expires_at, file.model_dump_json(), content),
        )

    async def bytes_used(self) -> int:
        return int(await self._postgres.fetch_value("SELECT coalesce(sum(bytes), 0)::bigint FROM gateway.files"))

    async def file(self, tenant: str, file_id: str) -> File | None:
        about = await self._postgres.fetch_value(f"{_FILE} AND id = %s", (tenant, file_id))
        return None if about is None else File.model_validate_json(about)

    async def content(self, tenant: str, file_id: str) -> bytes | None:
        query = "SELECT content FROM gateway.files WHERE tenant = %s AND id = %s"
        content = await self._postgres.fetch_value(query, (tenant, file_id))
        return None if content is None else bytes(content)

    async def files(self, tenant: str, purpose: str | None) -> Sequence[File]:
        query = f"{_FILE} AND (%s::text IS NULL OR purpose = %s) ORDER BY number DESC"
        rows = await self._postgres.fetch_all(query, (tenant, purpose, purpose))
        return [File.model_validate_json(row[0]) for row in rows]

    async def delete_file(self, tenant: str, file_id: str) -> bool:
        query = "DELETE FROM gateway.files WHERE tenant = %s AND id = %s"
        return bool(await self._postgres.execute(query, (tenant, file_id)))

    async def add_batch(self, batch: Batch) -> None:
        await self._postgres.execute(
            "INSERT INTO gateway.batches (id, tenant, status, about) VALUES (%s, %s, %s, %s) ON CONFLICT DO NOTHING",
            (batch.id, batch.tenant, batch.status, batch.model_dump_json()),
        )

    async def batch(self, tenant: str, batch_id: str) -> Batch | None:
        row = await self._postgres.fetch_one(f"{_BATCH} AND batch.id = %s GROUP BY batch.id", (tenant, batch_id))
        return None if row is None else _counted(*row)

    async def batches(self, tenant: str) -> Sequence[Batch]:
        rows = await self._postgres.fetch_all(f"{_BATCH} GROUP BY batch.id ORDER BY batch.number DESC", (tenant,))
        return [_counted(*row) for row in rows]

    async def change(self, batch_id: str, expected: Sequence[Status], changes: dict[str, Any]) -> bool:
        async with self._postgres.transaction() as connection:
            query = (
                "UPDATE gateway.batches SET about = about || %s::jsonb, status = coalesce(%s, status) "
                "WHERE id = %s AND status = ANY(%s)"
            )
            status = changes.get("status")
            cursor = await connection.execute(query, (to_json(changes).decode(), status, batch_id, list(expected)))
            if status is not None and status not in ACTIVE and cursor.rowcount:
                # They are in its files now.
                await connection.execute("DELETE FROM gateway.batch_results WHERE batch = %s", (batch_id,))
            return cursor.rowcount > 0

    async def claim(self, holder: str, lease_s: float, paused_ids: list[str]) -> Batch | None:
        about = await self._postgres.fetch_value(
            "UPDATE gateway.batches SET holder = %s, held_until = now() + make_interval(secs => %s) WHERE id = ("
            "SELECT id FROM gateway.batches WHERE status = ANY(%s) AND (held_until IS NULL OR held_until < now()) "
            "AND tenant <> ALL(%s::text[]) ORDER BY number LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING about::text",
            (holder, lease_s, list(ACTIVE), paused_ids),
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

    async def lines_done(self, batch_id: str) -> set[int]:
        query = "SELECT line FROM gateway.batch_results WHERE batch = %s"
        return {row[0] for row in await self._postgres.fetch_all(query, (batch_id,))}

    async def outputs(self, batch_id: str, succeeded: bool) -> bytes:
        query = (
            "SELECT string_agg(output || '\\x0a'::bytea, ''::bytea ORDER BY line) FROM gateway.batch_results "
            "WHERE batch = %s AND succeeded = %s"
        )
        return bytes(await self._postgres.fetch_value(query, (batch_id, succeeded)) or b"")

    async def sweep(self, now: int, kept_s: float) -> None:
        await self._postgres.execute("DELETE FROM gateway.files WHERE expires_at <= %s", (now,))
        query = "DELETE FROM gateway.batches WHERE status <> ALL(%s) AND made_at < now() - make_interval(secs => %s)"
        await self._postgres.execute(query, (list(ACTIVE), kept_s))


def _counted(about: str, good: int, failed: int) -> Batch:
    return Batch.model_validate(from_json(about)).counted(good, failed)
