"""What a pool asks of the server on a new connection, and after a borrower who may have changed the session."""

from typing import Any, Final

from host.errors import HostError
from host.services.postgres.connection import TrioConnection

_ISOLATION: Final = "SET default_transaction_isolation TO 'read committed'"
_SET_UP: Final = f"{_ISOLATION}; SHOW default_transaction_isolation"
# What a session can carry from one borrower to the next; prepared statements stay.
_RESET: Final = f"CLOSE ALL; UNLISTEN *; SELECT pg_advisory_unlock_all(); RESET ALL; {_ISOLATION}"


async def set_up(connection: TrioConnection[Any], name: str) -> None:
    """Make a new connection of the pool `name` ready for its first borrower.

    Raises:
        HostError: the server cannot give us READ COMMITTED.
        psycopg.Error: the connection failed.
    """
    cursor = await connection.execute(_SET_UP, prepare=False)
    cursor.nextset()
    isolation = await cursor.fetchone()
    if isolation != ("read committed",):
        raise HostError(f"postgres {name!r}: the server keeps the isolation level {isolation}")


async def reset(connection: TrioConnection[Any]) -> None:
    """End the settings, subscriptions, cursors and advisory locks that a borrower has left.

    Raises:
        psycopg.Error: the connection failed.
    """
    await connection.execute(_RESET, prepare=False)
