"""A connection of a pool, whose transactions end when this process freezes or its machine dies.

Such a transaction would keep its locks from all other hosts. So the server is told to end a transaction that is idle
for `ABANDONED_S`, and a living process sends heartbeats on those that wait for something else. The setting is local to
the transaction, so it also holds behind a transaction pooler.

The server cannot tell a frozen process from one whose event loop is blocked. So there is no limit on a server that is
reached directly over a unix socket, such as the embedded one: it shares the fate of this machine.
"""

import contextlib
from math import inf
from typing import Final

import psycopg
import trio
from psycopg import pq
from psycopg.abc import Params, Query
from psycopg.rows import TupleRow

from host.services.postgres.connection import TrioConnection
from host.services.postgres.cursor import Cursor
from host.services.postgres.exchange import PGresult

ABANDONED_S: Final = 10
"""How long the server keeps a transaction of which it hears nothing, not even a heartbeat."""

HEARTBEAT_TIMEOUT_S: Final = 8.0
"""How long the answer to a heartbeat may take before the connection is closed."""

_LIMIT: Final = b"SET LOCAL idle_in_transaction_session_timeout = '%ds'"
_NO_LIMIT: Final = b"SET LOCAL idle_in_transaction_session_timeout TO DEFAULT"

_IDLE, _INTRANS, _INERROR = pq.TransactionStatus.IDLE, pq.TransactionStatus.INTRANS, pq.TransactionStatus.INERROR
_OK = pq.ConnStatus.OK


class PooledConnection(TrioConnection[TupleRow]):
    """A connection of a pool. Its limits are times of Trio's clock: until when it is taken to be alive, from when it is
    asked for a sign of life, and from when it is replaced."""

    quiet_until_s: float = 0.0
    check_at_s: float = inf
    expires_at_s: float = inf
    generation: int = 0
    began_read_only: bool = False
    address: str = ""

    def is_quiet(self) -> bool:
        """Whether the server has said nothing since the last answer; a goodbye or a broken link is something."""
        return not self._socket.is_readable()

    def is_clean(self) -> bool:
        """Whether the next borrower finds nothing of the last one's: no transaction, no pipeline, no answer due."""
        pgconn = self.pgconn
        return (
            pgconn.status == _OK
            and pgconn.transaction_status == _IDLE
            and self.pipeline_block is None
            and not self.blocks
            and not self.lock.locked()
        )

    @property
    def limits_transactions(self) -> bool:
        """Whether its transactions get the limit and the heartbeats. A unix socket has no `hostaddr`."""
        return self.is_behind_pooler or bool(self.pgconn.hostaddr)

    def needs_heartbeat(self) -> bool:
        """Whether it is inside a transaction, and nobody uses it at the moment."""
        is_in_transaction = self.pgconn.transaction_status in (_INTRANS, _INERROR)
        return is_in_transaction and not self.lock.locked() and self.limits_transactions

    async def send_heartbeat(self) -> None:
        """Tell the server that the transaction's owner lives. The borrower meets any failure at its next statement."""
        if not self.needs_heartbeat():
            return
        async with self.lock:
            self.lock.is_held_briefly = True
            with contextlib.suppress(psycopg.Error, trio.ClosedResourceError, OSError):
                if self.pipeline_block is None:
                    # An empty query takes no snapshot, and a failed transaction accepts it too.
                    self.pgconn.send_query(b"")
                    await self._read_heartbeat()
                else:
                    # This message has no answer to disturb the pipeline. It stops the server's timer.
                    self.pgconn.send_flush_request()
                    self.pgconn.flush()
            self.activity += 1
            self.lock.is_held_briefly = False

    async def _read_heartbeat(self) -> None:
        while True:
            with trio.move_on_after(HEARTBEAT_TIMEOUT_S):
                await self.next_results([])
                return
            # An event loop that was blocked may have noticed the deadline before the answer.
            if self.closed or self.is_quiet():
                self.abandon()
                return

    async def command(self, *texts: bytes) -> list[PGresult]:
        """Run commands without parameters. BEGIN takes the limit along, in the same round trip."""
        if self.mode.autocommit and texts[0].startswith(b"BEGIN") and self.limits_transactions:
            return await super().command(texts[0], _LIMIT % ABANDONED_S, *texts[1:])
        return await super().command(*texts)

    async def prepare_to_send(self) -> None:
        """Lift the limit before `stream` and COPY: their reader may be slow, and no heartbeat fits between the rows."""
        await super().prepare_to_send()
        is_in_transaction = self.pgconn.transaction_status == _INTRANS
        if self.mode.autocommit and self.pipeline_block is None and is_in_transaction and self.limits_transactions:
            await self.command(_NO_LIMIT)

    async def run(self, query: Query, params: Params | None = None) -> Cursor[TupleRow]:
        """Execute for the sole holder of the connection, who may have to wait for a heartbeat."""
        async with self.lock:
            return await super().run(query, params)
