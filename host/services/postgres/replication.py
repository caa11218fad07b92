"""Notices a commit that no synchronous standby has confirmed.

Postgres commits on its own disk first and then waits for the standby. A cancel request or the end of the session stops
that wait and undoes nothing: the server sends a warning and reports success. A failover can still lose such a commit.
Source: PostgreSQL 17, src/backend/replication/syncrep.c.
"""

from typing import Final

import psycopg
from psycopg import pq

# The warning has no SQLSTATE of its own, and its text is translated. The name of the function that sends it is not.
_WAITING_FUNCTION: Final = b"SyncRepWaitForLSN"


class UnconfirmedCommit(psycopg.errors.TransactionResolutionUnknown):
    """The primary has committed, and its synchronous standby has not confirmed it."""

    def __init__(self) -> None:
        super().__init__("the primary has committed, but no standby has confirmed it, so a failover can lose it")


class ReplicationNotices:
    """Reads the notices of one connection."""

    __slots__ = ("is_unconfirmed",)

    def __init__(self) -> None:
        self.is_unconfirmed = False

    def note(self, notice: pq.abc.PGresult) -> None:
        """Take a notice from libpq."""
        if (
            notice.error_field(pq.DiagnosticField.SOURCE_FUNCTION) == _WAITING_FUNCTION
            and notice.error_field(pq.DiagnosticField.SEVERITY_NONLOCALIZED) == b"WARNING"
        ):
            self.is_unconfirmed = True
