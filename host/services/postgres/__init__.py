"""Postgres on Trio, through libpq's non-blocking calls and psycopg's adapters.

A plugin gets a `Postgres`, which has a pool of connections and short methods for single statements. A `TrioConnection`
has the methods of psycopg's `AsyncConnection`. It has three levels: `Exchange` waits for the server and handles
cancellation, `Session` runs statements for cursors and transactions, and `TrioConnection` creates these.

A cancellation must never leave a connection busy, or hide a commit. `exchange` has the exact rules.
"""

from host.services.postgres.client import Postgres
from host.services.postgres.connection import TrioConnection
from host.services.postgres.exchange import ResponseTimeout
from host.services.postgres.pool import PostgresStatistics

__all__ = ["Postgres", "PostgresStatistics", "ResponseTimeout", "TrioConnection"]
