"""Time limits and helpers for the tests in which a Postgres fails."""

from contextlib import ExitStack
from typing import Any

import trio

from host.services.postgres import Postgres
from tests.needs import missing
from tests.servers import pgbouncer
from tests.servers.postgres import PostgresServer

PATIENCE_S = 60
NEVER_S = 3600
"""A time-out that no test lives to see, so a test that passes has not waited for it."""
in_thread = trio.to_thread.run_sync


def before(server: PostgresServer, stack: ExitStack, **options: Any) -> pgbouncer.PgBouncer:
    if pgbouncer.program() is None:
        missing("there is no pgbouncer on this machine: apt-get install pgbouncer")
    return stack.enter_context(pgbouncer.pgbouncer(server.url, **options))


async def fill(postgres: Postgres, count: int) -> None:
    """Leave `count` idle connections in the pool."""
    if count:
        async with postgres.connection():
            await fill(postgres, count - 1)
