"""Databases that have FrontRow's schema already. Copying one costs a sixth of running the migrations."""

import itertools
import os
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import urlsplit, urlunsplit

import psycopg
import trio
from psycopg import sql

from host.services.migrations import migrate
from host.services.postgres import Postgres

MIGRATIONS = Path(__file__).parents[1] / "plugins" / "frontrow" / "migrations"
_numbers = itertools.count(1)


def migrate_frontrow(url):
    async def run():
        async with Postgres(url, name="template") as postgres:
            await migrate(postgres, "frontrow", MIGRATIONS)

    trio.run(run)


@contextmanager
def copied_database(server_url, template_url):
    """Yield the URL of a copy of the template. The copy is dropped even when it is still in use."""
    template = urlsplit(template_url)
    name = f"copy_{os.getpid()}_{next(_numbers)}"
    with psycopg.connect(server_url, autocommit=True) as connection:
        # Postgres 14 knows no strategies, and always copies the files.
        strategy = sql.SQL("STRATEGY FILE_COPY" if connection.info.server_version >= 150000 else "")
        create = sql.SQL("CREATE DATABASE {} TEMPLATE {} {}")
        connection.execute(create.format(sql.Identifier(name), sql.Identifier(template.path[1:]), strategy))
        try:
            yield urlunsplit(template._replace(path=f"/{name}"))
        finally:
            connection.execute(sql.SQL("DROP DATABASE IF EXISTS {} WITH (FORCE)").format(sql.Identifier(name)))
