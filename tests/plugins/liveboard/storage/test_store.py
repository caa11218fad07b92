"""The statements of the store, on a real Postgres."""

from pathlib import Path

from host.api import Postgres
from plugins import liveboard
from plugins.liveboard.storage.store import Store
from tests.plugins.liveboard.storage.kit import sql


async def test_marking_a_room_as_used_leaves_later_commits_durable(direct_postgres_url) -> None:
    sql(direct_postgres_url, "CREATE SCHEMA liveboard")
    for migration in sorted((Path(liveboard.__file__).parent / "migrations").glob("*.sql")):
        sql(direct_postgres_url, migration.read_text())
    columns = "liveboard.rooms (id, title, access, secret, used_at)"
    sql(direct_postgres_url, f"INSERT INTO {columns} VALUES ('team', '', 'open', '', to_timestamp(1000))")
    async with Postgres(direct_postgres_url, name="liveboard", connections_max=1) as postgres:
        # The test server has it off.
        await postgres.execute("SET synchronous_commit = on")
        row = await Store(postgres).room("team")
        assert row.used_at > 1000
        assert await postgres.fetch_value("SHOW synchronous_commit") == "on"
