"""Finds the hosts of earlier versions that a breaking migration must wait for.

A host opens a plugin's pool only after it has applied the plugin's migrations, which run under another name. So while a
migration is pending, each session with the name of that pool belongs to an earlier version. Every release names its
pools alike, and checks their health at least every ten seconds.

One look is not enough. An idle host may have lost its connection, and behind a transaction pooler a session has the
name of its last client, who may be gone or may be us. So the watch keeps one session, and waits for a health check.
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, Final

import trio

from host.base.errors import ServiceUnavailable
from host.services.postgres import Postgres, TrioConnection
from host.services.postgres.client import has_operators_name, renamed

WATCH_S: Final = 11.0
"""How long no earlier version may show itself. Release 0.1.0 checks Postgres every 10 s, later ones every 5 s."""

SESSION_NAME: Final = "quartet migration"
REMEDY: Final = "stop all hosts of earlier versions, then start this one"

_LOOK_INTERVAL_S: Final = 0.05
_PAUSE_S: Final = 1.0
# Watchers take turns, or they could occupy all sessions of a pooler.
_TAKE_TURN: Final = "SELECT pg_try_advisory_xact_lock(hashtext('quartet.old_hosts'))"
# Postgres cuts a name at 63 bytes, and PgBouncer may add " - ADDRESS". Another role's `state` is NULL.
# Where the operator names the sessions, any session of our role that no known tool has named may be a host's.
_SESSIONS: Final = r"""
    SELECT DISTINCT plugin, application_name FROM unnest(%(plugins)s::text[]) AS plugin, pg_stat_activity
     WHERE datname = current_database()
       AND (split_part(application_name, ' - ', 1) = left('quartet quartet/' || plugin, 63)
            OR %(is_named)s AND usename = session_user AND application_name !~ '^($|psql\M|pg_|quartet )')
       AND NOT coalesce(%(is_shared)s AND state = 'idle' AND state_change < transaction_timestamp(), false)
     ORDER BY 1, 2
"""


class OldHostConnected(ServiceUnavailable):
    """A breaking migration is pending, and a host of an earlier version uses the plugin."""

    def __init__(self, cause: str) -> None:
        super().__init__(f"{cause} — {REMEDY}")
        self.cause = cause


@dataclass(frozen=True, slots=True)
class Stop:
    """A pending breaking migration. `applied` counts the plugin's applied files."""

    plugin: str
    file: str
    applied: int

    def __str__(self) -> str:
        return f"migration {self.file} of plugin {self.plugin!r} breaks earlier versions"


async def refuse_old_hosts(
    postgres: Postgres, pending: Callable[[TrioConnection[Any]], Awaitable[list[Stop]]], watch_s: float
) -> list[Stop]:
    """Return the stops that `pending` finds, once no host of an earlier version has shown itself for `watch_s`.

    It returns at once when there are none, also when another host has applied them meanwhile. It changes nothing.

    Raises:
        OldHostConnected: such a host has shown itself.
        ServiceUnavailable, OutcomeUnknown: the connection failed.
    """
    is_named = has_operators_name(postgres)
    async with renamed(postgres, SESSION_NAME) as own:
        while True:
            async with own.transaction() as connection:
                if not (stops := await pending(connection)):
                    return []
                has_turn = not watch_s or await (await connection.execute(_TAKE_TURN)).fetchone() == (True,)
                until_s = trio.current_time() + watch_s * has_turn
                while stops:
                    if sessions := await _sessions(connection, stops, is_named=is_named):
                        # They may belong to a host of our version, which is ahead of us.
                        await trio.sleep(_PAUSE_S)
                        if await pending(connection) == stops:
                            raise _refusal(stops, sessions)
                    elif trio.current_time() >= until_s:
                        break
                    await trio.sleep(_LOOK_INTERVAL_S)
                    stops = await pending(connection)
            if has_turn or not stops:
                return stops
            await trio.sleep(_PAUSE_S)


async def _sessions(connection: TrioConnection[Any], stops: list[Stop], *, is_named: bool) -> dict[str, str]:
    """The name of a session of an earlier version, by plugin."""
    await connection.execute("SELECT pg_stat_clear_snapshot()")
    values = {"plugins": [stop.plugin for stop in stops], "is_named": is_named, "is_shared": connection.is_shared}
    return dict(await (await connection.execute(_SESSIONS, values)).fetchall())


def _refusal(stops: list[Stop], sessions: dict[str, str]) -> OldHostConnected:
    stop = next(each for each in stops if each.plugin in sessions)
    # Visitors may see the text, so it has no address.
    name = sessions[stop.plugin].partition(" - ")[0]
    return OldHostConnected(f"{stop}, and one is connected to Postgres as {name!r}")
