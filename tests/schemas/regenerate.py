"""Writes each plugin's current schema to `docs/development/schemas/`: `python -m tests.schemas.regenerate`.

It runs every folder of migrations on an empty database, and describes the result.
"""

import re
from pathlib import Path
from typing import Final

import psycopg
import trio

from host.services.migrations import migrate, read_migrations
from host.services.postgres import Postgres
from host.testing_servers import embedded_servers, fresh_database
from tests.schemas.description import describe

ROOT: Final = Path(__file__).parents[2]
SCHEMAS: Final = ROOT / "docs" / "development" / "schemas"
COMMAND: Final = "python -m tests.schemas.regenerate"
_MIGRATIONS: Final = ("host/**/migrations/*.sql", "plugins/*/migrations/*.sql", "examples/*/*/migrations/*.sql")
_SCHEMA_OF_TABLE: Final = re.compile(r"^CREATE TABLE (\w+)\.", re.MULTILINE)
_HEAD: Final = """\
-- The schema that the migrations in {folder} make. It is for reading, and nothing runs it.
-- `{command}` writes this file. To change the schema, add a migration.
"""


def migration_folders() -> list[Path]:
    """The folders of the built-in plugins, of the host's own parts, and of the examples."""
    return sorted({file.parent for pattern in _MIGRATIONS for file in ROOT.glob(pattern)})


def schema_of(folder: Path) -> str:
    """The name of the schema, which is that of the plugin."""
    found = _SCHEMA_OF_TABLE.search(read_migrations(folder)[0].sql.decode())
    assert found, f"the first migration in {folder} creates no table"
    return found[1]


async def _migrate(url: str, folder: Path) -> None:
    async with Postgres(url, name="schemas") as postgres:
        await migrate(postgres, schema_of(folder), folder)


def schema_files(empty_database_url: str) -> dict[str, str]:
    """The text of each file, by its name."""
    texts = {}
    for folder in migration_folders():
        schema = schema_of(folder)
        trio.run(_migrate, empty_database_url, folder)
        with psycopg.connect(empty_database_url) as connection:
            description = describe(connection, schema, read_migrations(folder))
        head = _HEAD.format(folder=folder.relative_to(ROOT).as_posix(), command=COMMAND)
        texts[f"{schema}.sql"] = f"{head}\n{description}"
    return texts


def main() -> None:
    with embedded_servers("--postgres") as servers, fresh_database(servers["postgres_url"]) as url:
        texts = schema_files(url)
    SCHEMAS.mkdir(exist_ok=True)
    for file in SCHEMAS.glob("*.sql"):
        file.unlink()
    for name, text in texts.items():
        (SCHEMAS / name).write_text(text, encoding="utf-8", newline="\n")
        print((SCHEMAS / name).relative_to(ROOT))


if __name__ == "__main__":
    main()
