"""What an error says about the last statement of a connection: it had no effect, or nobody knows."""

import psycopg
import trio

from host.base.errors import OutcomeUnknown, ServiceUnavailable
from host.services.postgres.exchange import ResponseTimeout
from host.services.postgres.pool import ConnectionPool, PooledConnection, one_line
from host.services.postgres.replication import UnconfirmedCommit
from host.services.postgres.unavailable import OUTCOME_UNKNOWN, READ_ONLY, ended_without_effect, means_unavailable


async def release_failed(
    pool: ConnectionPool, connection: PooledConnection, error: BaseException, *, in_transaction: bool = False
) -> None:
    """Take a connection back after an error, and say what became of the last statement.

    Raises:
        ServiceUnavailable, OutcomeUnknown: that is what the error means.
    """
    if not isinstance(error, psycopg.Error):
        pool.release(connection)
        pool.cancelled_total += isinstance(error, trio.Cancelled)
        return
    was_lost, was_committing = connection.closed, connection.is_committing
    is_unavailable = means_unavailable(error)
    if error.sqlstate == READ_ONLY and not was_lost:
        is_unavailable = await pool.is_read_only(connection)
    pool.release(connection)
    if isinstance(error, UnconfirmedCommit):
        raise OutcomeUnknown(f"postgres {pool.name!r}: {error}") from error
    may_be_done = was_lost and (was_committing or not in_transaction)
    if error.sqlstate in OUTCOME_UNKNOWN or (may_be_done and not ended_without_effect(error)):
        what = "COMMIT" if in_transaction else "the statement"
        reason = f"the connection was lost after {what} was sent: {one_line(error)}"
        raise OutcomeUnknown(f"postgres {pool.name!r}: {reason}") from error
    if was_lost or is_unavailable or isinstance(error, ResponseTimeout):
        raise ServiceUnavailable(f"postgres {pool.name!r}: nothing was done: {one_line(error)}") from error
