"""Answers of Postgres that mean "not now": the statement was right, had no effect, and can work later.

Source: PostgreSQL 17, appendix A, "PostgreSQL Error Codes". Not among them are those that ask for something else of the
caller: to run the transaction again (class 40), to take a lock later (55P03, 55006), or to write other SQL.
"""

from typing import Final

import psycopg

READ_ONLY: Final = "25006"
"""The transaction is read-only: because the server is, or because the caller wanted it so."""

IS_READ_ONLY: Final = """
    SELECT pg_is_in_recovery() OR (
        SELECT (reset_val = 'on' OR %s) AND source <> 'client'
        FROM pg_settings WHERE name = 'default_transaction_read_only'
    )
"""
"""Whether the server takes no writes: a replica, or one whose operator (or a full disk's guard) has made it read-only.

`reset_val` is what the server began the session with; SET and SET TRANSACTION change nothing in it. The source "client"
is the connection's own URL. The parameter says whether the session began read-only: the server may have become writable
between its refusal and this query.
"""

READ_ONLY_PARAMETERS: Final = (b"default_transaction_read_only", b"in_hot_standby")
"""The server reports one of these as "on" when a session begins read-only."""

ENDED_WITHOUT_EFFECT: Final = frozenset({"57P01", "57P04", "57P05", "25P03", "25P04"})
"""The server ended the session without executing the statement: a shutdown, a dropped database, or an idle-session
or transaction timeout. After a crash (57P02) the outcome is unknown."""

OUTCOME_UNKNOWN: Final = frozenset({"08007", "40003"})
"""The server itself does not know what became of the transaction."""

# PgBouncer gives all its errors one SQLSTATE, and closes the connection. With these it has sent nothing to a server.
# After any other, such as "server conn crashed?" or "query_timeout", the server may have carried out the statement.
_POOLER_ERROR: Final = "08P01"
_POOLER_REFUSALS: Final = (
    "query_wait_timeout",
    "server login has been failing",
    "pgbouncer cannot connect to server",
    "no more connections allowed",
    "client_idle_timeout",
    "idle transaction timeout",
)

# libpq gives no SQLSTATE for a refused login, so only the English texts are recognised. The last one is PgBouncer's.
_NO_ROOM: Final = ("too many clients", "too many connections", "remaining connection slots", "no more connections")

# No memory, no disk, no connection, a limit of the operator's (53); the session ended, or none may begin (57P0x); the
# machine failed (58000, 58030: the others of class 58 are about files that a statement names).
_PREFIXES: Final = ("53", "57P0", "58000", "58030", READ_ONLY)


def means_unavailable(error: psycopg.Error) -> bool:
    """Whether the answer means "not now". For `READ_ONLY` that is so only if the server is, see `IS_READ_ONLY`."""
    return (error.sqlstate or "").startswith(_PREFIXES) or cannot_write(error)


def cannot_write(error: psycopg.Error) -> bool:
    """Whether the server's disk is full or broken. A quota has no SQLSTATE, so only its English text is recognised."""
    return error.sqlstate in ("53100", "58030") or str(error).startswith("could not extend file")


def has_no_room(error: psycopg.Error) -> bool:
    """Whether a login was refused because a limit on connections is reached."""
    return any(text in str(error) for text in _NO_ROOM)


def ended_without_effect(error: psycopg.Error) -> bool:
    """Whether the server or a pooler ended the session, and thereby said that the last statement had no effect."""
    if error.sqlstate == _POOLER_ERROR:
        return str(error).startswith(_POOLER_REFUSALS)
    return error.sqlstate in ENDED_WITHOUT_EFFECT
