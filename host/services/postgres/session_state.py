"""What a pool asks of the server on a new connection, and after a borrower who may have changed the session.

Behind a transaction pooler the session belongs to all clients, so nothing is reset there. The only settings made
there are those that PgBouncer keeps for each client.
"""

from typing import Any, Final

from host.base.errors import HostError, ServiceUnavailable
from host.services.obstacles import Obstacle
from host.services.postgres.connection import TrioConnection
from host.services.postgres.pooler import Pooler, find_mode
from host.services.postgres.session_settings import SETTINGS, Setting, obstacle_of

STATEMENT_MODE: Final = Obstacle(
    "the pooler is in statement mode, which allows no transactions", "set its pool_mode to transaction or session"
)

# An older server lacks some of the settings, and gives NULL.
_LOOK: Final = "SELECT pg_backend_pid(), " + ", ".join(f"current_setting('{each.name}', true)" for each in SETTINGS)
# What a session can carry from one borrower to the next; prepared statements stay.
_RESET: Final = "CLOSE ALL; UNLISTEN *; SELECT pg_advisory_unlock_all(); RESET ALL; "


async def set_up(connection: TrioConnection[Any], name: str, earlier: Pooler) -> Pooler:
    """Make a new connection of the pool `name` ready for its first borrower, and return what it leads through.

    `earlier` is the result for the pool's previous connection.

    Raises:
        ServiceUnavailable: the pooler cannot work for us until the operator changes something.
        HostError: the URL asks for a setting that the host cannot work with.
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
    pooler, obstacles = await adapt_and_judge(connection, earlier)
    return pooler, next((obstacle for obstacle in obstacles if obstacle.is_fatal), None)


async def adapt_and_judge(
    connection: TrioConnection[Any], earlier: Pooler = Pooler.NONE
) -> tuple[Pooler, list[Obstacle]]:
    """Like `adapt_to_server`, with all obstacles, also those that are not fatal."""
    process, *values = await (await connection.execute(_LOOK, prepare=False)).fetchone() or (None,)
    pooler = Pooler.NONE if process == connection.pgconn.backend_pid else await find_mode(connection, earlier)
    if pooler is Pooler.STATEMENT:
        return pooler, [STATEMENT_MODE]
    options = connection.pgconn.options.decode(errors="replace").lower().replace("-", "_")
    changes: list[Setting] = []
    obstacles: list[Obstacle | None] = []
    for setting, found in zip(SETTINGS, values, strict=True):
        if found is None or (setting.is_limit and setting.fits(found)):
            continue
        if f"{setting.name.lower()}=" in options and (setting.is_limit or setting.works(found)):
            remedy = "remove it from [postgres] url and from PGOPTIONS"
            obstacles.append(obstacle_of(setting, found, "the connection's options ask for that", remedy))
        elif not pooler.is_shared or (setting.is_per_client and not found.startswith(setting.value)):
            changes.append(setting)
        else:
            remedy = (
                f"run ALTER ROLE CURRENT_USER SET {setting.name} TO '{setting.value}' as the host's role, "
                "then let the pooler reconnect"
            )
            obstacles.append(obstacle_of(setting, found, f"Postgres {pooler.value} lets us set no other", remedy))
    connection.set_up_sql = "; ".join(f"SET {setting.name} TO '{setting.value}'" for setting in changes)
    if changes:
        await connection.execute(connection.set_up_sql, prepare=False)
    prepared = connection.prepared
    connection.is_shared = prepared.is_shared = pooler.is_shared
    connection.is_behind_pooler = prepared.is_behind_pooler = pooler is not Pooler.NONE
    prepared.is_possible = pooler is not Pooler.TRANSACTION
    return pooler, [obstacle for obstacle in obstacles if obstacle is not None]


async def reset(connection: TrioConnection[Any]) -> None:
    """End the settings, subscriptions, cursors and advisory locks that a borrower has left.

    Raises:
        psycopg.Error: the connection failed.
    """
    if not connection.is_shared:
        await connection.execute(_RESET + connection.set_up_sql, prepare=False)
