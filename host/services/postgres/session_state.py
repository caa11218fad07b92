"""What a pool asks of the server on a new connection, and after a borrower who may have changed the session.

Behind a transaction pooler the session belongs to all clients, so nothing is set or reset there.
"""

from typing import Any, Final

from host.base.errors import HostError, ServiceUnavailable
from host.services.obstacles import Obstacle
from host.services.postgres.connection import TrioConnection
from host.services.postgres.pooler import Pooler, find_mode

STATEMENT_MODE: Final = Obstacle(
    "the pooler is in statement mode, which allows no transactions", "set its pool_mode to transaction or session"
)

_ISOLATION: Final = "SET default_transaction_isolation TO 'read committed'"
# It changes the setting only if the server process is the one that we logged in to.
_SET_UP: Final = """
    SELECT pg_backend_pid() = %(process)d, CASE WHEN pg_backend_pid() = %(process)d
        THEN set_config('default_transaction_isolation', 'read committed', false)
        ELSE current_setting('default_transaction_isolation') END"""
# What a session can carry from one borrower to the next; prepared statements stay.
_RESET: Final = f"CLOSE ALL; UNLISTEN *; SELECT pg_advisory_unlock_all(); RESET ALL; {_ISOLATION}"


async def set_up(connection: TrioConnection[Any], name: str, earlier: Pooler) -> Pooler:
    """Make a new connection of the pool `name` ready for its first borrower, and return what it leads through.

    `earlier` is the result for the pool's previous connection.

    Raises:
        ServiceUnavailable: the pooler cannot work for us until the operator changes something.
        HostError: the server cannot give us READ COMMITTED.
        psycopg.Error: the connection failed.
    """
    pooler, obstacle = await adapt_to_server(connection, earlier)
    if obstacle is not None:
        error = ServiceUnavailable if pooler.is_shared else HostError
        raise error(f"postgres {name!r}: {obstacle.cause}: {obstacle.remedy}")
    return pooler


async def adapt_to_server(
    connection: TrioConnection[Any], earlier: Pooler = Pooler.NONE
) -> tuple[Pooler, Obstacle | None]:
    """Find out what a new connection leads through, and set it up for that. With an obstacle it must not be lent.

    Raises:
        psycopg.Error: the connection failed.
    """
    cursor = await connection.execute(_SET_UP % {"process": connection.pgconn.backend_pid}, prepare=False)
    is_direct, isolation = await cursor.fetchone() or (False, None)
    pooler = Pooler.NONE if is_direct else await find_mode(connection, earlier)
    if pooler is Pooler.STATEMENT:
        return pooler, STATEMENT_MODE
    if pooler is Pooler.SESSION:
        await connection.execute(_ISOLATION, prepare=False)
        isolation = "read committed"
    prepared = connection.prepared
    connection.is_shared = prepared.is_shared = pooler.is_shared
    connection.is_behind_pooler = prepared.is_behind_pooler = pooler is not Pooler.NONE
    prepared.is_possible = pooler is not Pooler.TRANSACTION
    # Postgres treats the two alike.
    if isolation in ("read committed", "read uncommitted"):
        return pooler, None
    return pooler, Obstacle(
        f"single statements would run as {isolation}, and Postgres {pooler.value or 'here'} lets us set no other level",
        "run ALTER ROLE CURRENT_USER SET default_transaction_isolation TO 'read committed' as the host's role, "
        "then let the pooler reconnect",
    )


async def reset(connection: TrioConnection[Any]) -> None:
    """End the settings, subscriptions, cursors and advisory locks that a borrower has left.

    Raises:
        psycopg.Error: the connection failed.
    """
    if not connection.is_shared:
        await connection.execute(_RESET, prepare=False)
