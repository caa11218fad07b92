"""Finds out whether a connection leads through a pooler, and whether it shares its server connections with others.

A pooler makes up the process id that it sends at the login, so that id differs from `pg_backend_pid()`. No message
names the pooler's mode. The mode shows in what the pooler does, and without evidence of a session we assume none.
"""

import secrets
from enum import Enum
from typing import Any, Final

import psycopg
import trio

from host.services.postgres.connection import TrioConnection
from host.services.postgres.exchange import check

TURNS: Final = 3
"""How often two connections take turns in the search for a server process that both use."""

QUEUED_S: Final = 0.1
QUEUED_ROUNDS: Final = 5
"""A connection has a session if it is served so often, `QUEUED_S` apart, while another one waits for its turn."""

NOTIFICATION_PATIENCE_S: Final = (0.02, 0.1, 0.5, 2.0)
"""How long each attempt waits for a notification. Only a notification that came late leads to the next attempt."""

UNLISTEN_TRIES: Final = 50
"""How often we try to meet the server process that listens for us, when a transaction pooler has given us another."""

_PROCESS: Final = b"SELECT pg_backend_pid()"
_OWN_NAME: Final = b"SELECT name FROM pg_prepared_statements WHERE statement = current_query()"


class Pooler(Enum):
    """What stands between a connection and the server. A value completes the phrase "version 18 …"."""

    NONE = ""
    SESSION = "behind a session pooler"
    TRANSACTION = "behind a transaction pooler"
    PREPARING = "behind a transaction pooler that keeps prepared statements"
    STATEMENT = "behind a statement pooler"

    @property
    def is_shared(self) -> bool:
        """Whether other clients use the server connection between two transactions."""
        return self not in (Pooler.NONE, Pooler.SESSION)


async def find_mode(connection: TrioConnection[Any], earlier: Pooler) -> Pooler:
    """The mode of the pooler that a new connection leads through. A statement pooler closes the connection.

    It may open a second connection for a moment. If that one fails, a session pooler that was found `earlier` is
    taken to be still there. After an error or a cancellation, close the connection.

    Raises:
        psycopg.Error: the connection failed.
    """
    try:
        await _run(connection, b"BEGIN")
    except psycopg.Error as error:
        if "statement pooling" in str(error):
            return Pooler.STATEMENT
        raise
    is_renamed = await _renames_statements(connection)
    await _run(connection, b"ROLLBACK")
    if is_renamed:
        return Pooler.PREPARING
    assumed = Pooler.SESSION if earlier is Pooler.SESSION else Pooler.TRANSACTION
    given = {option.keyword.decode(): option.val.decode() for option in connection.pgconn.info if option.val}
    try:
        other = await TrioConnection.connect(autocommit=True, row_factory=None, prepare_threshold=None, **given)
    except psycopg.OperationalError:
        return assumed
    other.settle_timeout_s = 0.0
    try:
        return Pooler.SESSION if await _has_session(connection, other) else Pooler.TRANSACTION
    except psycopg.Error:
        if connection.closed:
            raise
        return assumed
    finally:
        other.shut()


async def _renames_statements(connection: TrioConnection[Any]) -> bool:
    """Whether the server knows a prepared statement by another name. The pooler then prepares it wherever it is used.

    The caller's transaction keeps the server connection until the statement is closed again.
    """
    if not psycopg.capabilities.has_send_close_prepared():
        return False
    pgconn, name = connection.pgconn, b"quartet_" + secrets.token_hex(8).encode()
    pgconn.send_prepare(name, _OWN_NAME)
    check(await connection.receive(connection.next_results))
    pgconn.send_query_prepared(name, None)
    check(results := await connection.receive(connection.next_results))
    pgconn.send_close_prepared(name)
    check(await connection.receive(connection.next_results))
    names = [results[0].get_value(row, 0) for row in range(results[0].ntuples)]
    return bool(names) and name not in names


async def _has_session(connection: TrioConnection[Any], other: TrioConnection[Any]) -> bool:
    process = await _run(connection, _PROCESS)
    other.pgconn.send_query(_PROCESS)
    # A session pooler whose pool is used up leaves the other connection waiting. A transaction pooler serves in turn.
    for _ in range(QUEUED_ROUNDS):
        if await _is_answered(other, QUEUED_S):
            break
        if await _run(connection, _PROCESS) != process:
            return False
    else:
        if not await _is_answered(other, QUEUED_S):
            return True
    check(await other.receive(other.next_results))
    # Each asks twice in a row. In strict turns, a pooler that rotates two server connections would look like sessions.
    for asking in (other, other, connection, connection) * TURNS:
        if (await _run(asking, _PROCESS) == process) is not (asking is connection):
            return False
    # Two processes of a transaction pooler, each with a quiet pool of its own, come this far too.
    return await _hears_while_idle(connection, other)


async def _is_answered(connection: TrioConnection[Any], patience_s: float) -> bool:
    """Whether the answer arrives in this time. The statement is not cancelled."""
    with trio.move_on_after(patience_s):
        await connection.flush()
        await trio.lowlevel.wait_readable(connection.fileno())
    # A busy event loop may have noticed the deadline first.
    connection.pgconn.consume_input()
    return not connection.pgconn.is_busy()


async def _hears_while_idle(connection: TrioConnection[Any], other: TrioConnection[Any]) -> bool:
    """Whether a notification arrives between two statements, when a transaction pooler has nobody to give it to."""
    channel = b"quartet_" + secrets.token_hex(8).encode()
    for patience_s in NOTIFICATION_PATIENCE_S:
        listener = await _run(connection, _PROCESS + b"; LISTEN " + channel)
        try:
            await _run(other, b"NOTIFY " + channel)
            heard = [found async for found in connection.notifies(timeout=patience_s, stop_after=1)]
            # The server sends a notification that is still due with this answer at the latest.
            await _run(connection, _PROCESS)
        finally:
            if not connection.closed:
                await _unlisten(connection, other, channel, listener)
        if heard or connection.pgconn.notifies() is None:
            return any(found.channel == channel.decode() for found in heard)
    return False


async def _unlisten(
    connection: TrioConnection[Any], other: TrioConnection[Any], channel: bytes, listener: bytes | None
) -> None:
    """Make the server process `listener` forget the channel."""
    unlisten = b"; UNLISTEN " + channel
    if await _run(connection, _PROCESS + unlisten) == listener:
        return
    # A quiet pooler hands out the same server connection again and again. Two statements that overlap get two.
    slowly = _PROCESS + b" FROM pg_sleep(0.005)" + unlisten
    for _ in range(UNLISTEN_TRIES):
        other.pgconn.send_query(slowly)
        await other.flush()
        if listener in (await _run(connection, slowly), await _first_value(other)):
            return


async def _run(connection: TrioConnection[Any], text: bytes) -> bytes | None:
    """Send exactly this text, which a pooled connection's `command` may extend, and return the first value."""
    connection.pgconn.send_query(text)
    return await _first_value(connection)


async def _first_value(connection: TrioConnection[Any]) -> bytes | None:
    check(results := await connection.receive(connection.next_results))
    return results[0].get_value(0, 0) if results[0].ntuples else None
