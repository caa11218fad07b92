"""The names that keys had before keys got ids count as used."""

from pathlib import Path

import psycopg

import plugins.gateway
from host.api import Postgres
from host.services.migrations import migrate
from plugins.gateway.responses.owners import Owners
from tests.plugins.gateway.kit import open_house

MIGRATIONS = Path(plugins.gateway.__file__).with_name("migrations")
EARLIER_DATA = """
INSERT INTO gateway.keys (name, digest, limits) VALUES ('live', 'x', '{}');
INSERT INTO gateway.spent VALUES ('spender', 'total', 0, 1), ('team:search', 'total', 0, 1), ('live', 'total', 0, 1);
INSERT INTO gateway.files (id, tenant, purpose, bytes, about, content) VALUES ('f', 'uploader', 'batch', 0, '{}', '');
INSERT INTO gateway.owners VALUES ('resp_1', 'owner', 0);
INSERT INTO gateway.people VALUES ('1', 'removed', 'Eve'), ('2', 'present', 'Ada');
INSERT INTO gateway.memberships VALUES ('removed', '[]', 0, 0), ('present', '["a"]', 0, 0);
"""


async def test_the_migration_finds_revoked_keys_and_removed_people(tmp_path, postgres_url):
    for migration in MIGRATIONS.glob("*.sql"):
        if migration.name < "0033":
            migration.copy_into(tmp_path)
    async with Postgres(postgres_url, name="test") as postgres:
        await migrate(postgres, "gateway", tmp_path)
        with psycopg.connect(postgres_url) as connection:
            connection.execute(EARLIER_DATA)
        await migrate(postgres, "gateway", MIGRATIONS)
    with psycopg.connect(postgres_url) as connection:
        used = dict(connection.execute("SELECT * FROM gateway.used_names").fetchall())
        assert used == {"live": True, "spender": False, "uploader": False, "owner": False}
        assert connection.execute("SELECT id FROM gateway.keys").fetchall() == [("live",)]
        removed = connection.execute("SELECT id FROM gateway.people WHERE removed_at IS NOT NULL").fetchall()
        assert removed == [("removed",)]


async def test_without_postgres_the_owner_of_a_providers_id_counts_as_used(tmp_path):
    async with open_house(tmp_path) as house:
        await Owners(None, house.gateway.ctx.shared_dir / "owners.sqlite").record("app", ["resp_1"])
    async with open_house(tmp_path) as house:
        assert (await house.http.post("/api/gateway/keys", json={"name": "app"})).json()["id"].startswith("app~")
