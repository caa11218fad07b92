"""Helpers for tests behind a real PgBouncer."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any

import psycopg
import pytest

from tests.needs import missing
from tests.servers.pgbouncer import PgBouncer, can_keep_prepared_statements, pgbouncer, program

# PgBouncer keeps its own prepared statements under names that begin with PGBOUNCER.
STATE = """
    SELECT 'setting ' || name FROM pg_settings WHERE source = 'session' AND name !~ '^(application|transaction)_'
    UNION ALL SELECT 'statement ' || name FROM pg_prepared_statements WHERE name NOT LIKE 'PGBOUNCER%'
    UNION ALL SELECT 'cursor ' || name FROM pg_cursors WHERE is_holdable
    UNION ALL SELECT 'channel ' || pg_listening_channels()
    UNION ALL SELECT 'lock ' || objid FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()
    UNION ALL SELECT 'table ' || relname FROM pg_class WHERE relnamespace = pg_my_temp_schema()"""


@contextmanager
def pooler(url: str, *, keeps_statements: bool = False, **options: Any) -> Iterator[PgBouncer]:
    """PgBouncer in transaction mode with a pool of 2, unless the options differ."""
    if program() is None:
        missing("there is no pgbouncer on this machine: apt install pgbouncer")
    if can_keep_prepared_statements():
        options["max_prepared_statements"] = 200 if keeps_statements else 0
    elif keeps_statements:
        pytest.skip("NOT RUN: TEST_PGBOUNCER must name PgBouncer 1.21 or later")
    with pgbouncer(url, **({"default_pool_size": 2} | options)) as bouncer:
        yield bouncer


@contextmanager
def whole_pool(url: str, size: int = 2) -> Iterator[list[psycopg.Connection[Any]]]:
    """psycopg's own connections, which hold every server connection of a transaction pooler."""
    with ExitStack() as stack:
        connections = [stack.enter_context(psycopg.connect(url, prepare_threshold=None)) for _ in range(size)]
        for connection in connections:
            connection.execute("SELECT 1")
        yield connections


def left_behind(url: str, size: int = 2) -> list[str]:
    """The session state that another client finds on the server connections."""
    with whole_pool(url, size) as connections:
        return sorted(row[0] for connection in connections for row in connection.execute(STATE))
