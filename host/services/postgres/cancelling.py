"""Sends a cancel request over a connection of its own. Source: libpq 17, "Canceling Queries in Progress"."""

import contextlib
from typing import Final

import psycopg
import trio
from psycopg import pq

from host.services.postgres.connecting import poll_until_done

LINGER_S: Final = 900.0
"""How long a request that its caller gave up stays open for a pooler. It is longer than a failover takes."""


async def send_cancel_request(pgconn: pq.abc.PGconn, *, is_behind_pooler: bool) -> None:
    """Ask the server to cancel what `pgconn` is doing, and wait until it has taken the request.

    Raises:
        psycopg.OperationalError: it could not be delivered.
    """
    request = pgconn.cancel_conn()
    lingers = False
    try:
        request.start()
        await poll_until_done(request, request.poll, request.poll())
    except trio.Cancelled:
        # PgBouncer 1.18 crashes if a client closes a request that the server has not taken yet. This can go with
        # support for that version: https://github.com/pgbouncer/pgbouncer/issues/801
        if is_behind_pooler and request.status == pq.ConnStatus.AWAITING_RESPONSE:
            # Trio refuses new tasks while it shuts down.
            with contextlib.suppress(RuntimeError):
                trio.lowlevel.spawn_system_task(_linger, request)
                lingers = True
        raise
    finally:
        if not lingers:
            request.finish()


async def _linger(request: pq.abc.PGcancelConn) -> None:
    """Wait until the pooler closes the request. The task is a system task, for a connection has no nursery."""
    try:
        with trio.move_on_after(LINGER_S), contextlib.suppress(psycopg.Error):
            await poll_until_done(request, request.poll, pq.PollingStatus.READING)
    finally:
        request.finish()
