"""Looks at an operator's Postgres, for the start and for `quartet doctor`. It changes no data."""

import time
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from typing import Any, Final

import psycopg

from host.base.errors import HostError, ServiceUnavailable
from host.services.obstacles import Obstacle
from host.services.postgres.client import parse_url
from host.services.postgres.connection import TrioConnection
from host.services.postgres.pool import one_line
from host.services.postgres.pooler import Pooler
from host.services.postgres.session_needs import SESSION_URL_REMEDY
from host.services.postgres.session_settings import encoding_obstacle
from host.services.postgres.session_state import adapt_and_judge
from host.services.versions import POSTGRES_MAJOR_MIN

VERSION_MIN: Final = POSTGRES_MAJOR_MIN

# What the limits of the server, the role and the database leave beside the open connections, without this one.
_ROOM: Final = """
    WITH used AS (SELECT datname, usename FROM pg_stat_activity WHERE datname IS NOT NULL AND usename IS NOT NULL)
    SELECT 1 + least(
        current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
            - (SELECT count(*) FROM used),
        (SELECT nullif(rolconnlimit, -1) - (SELECT count(*) FROM used WHERE usename = rolname)
         FROM pg_roles WHERE rolname = session_user AND NOT rolsuper),
        (SELECT nullif(datconnlimit, -1) - (SELECT count(*) FROM used WHERE datname = current_database())
         FROM pg_database WHERE datname = current_database() AND current_setting('is_superuser') = 'off'))"""
_READ_ONLY: Final = """
    SELECT pg_is_in_recovery(), setting = 'on', source FROM pg_settings WHERE name = 'default_transaction_read_only'"""
_RISKS: Final = "SELECT current_setting('fsync'), current_setting('synchronous_commit'), lower(%s::text)"
_CLOCK: Final = "SELECT extract(epoch FROM clock_timestamp())::float8"
_IDENTITY: Final = "SELECT current_database() || ' ' || extract(epoch FROM pg_postmaster_start_time())"
_CANNOT_CREATE: Final = """
    SELECT quote_ident(current_user), quote_ident(current_database()), array_agg(name ORDER BY name)
    FROM unnest(%s::text[]) AS name
    WHERE NOT has_database_privilege(current_database(), 'CREATE') AND name NOT IN (SELECT nspname FROM pg_namespace)"""
# Every role sees the rows, but only a monitoring role sees their states. Logical replication connects to a database.
_STANDBYS: Final = """
    SELECT count(*), bool_or(coalesce(
            sync_state IN ('sync', 'quorum'), current_setting('synchronous_standby_names') <> ''
        )), current_setting('synchronous_commit'), current_setting('client_min_messages')
    FROM pg_stat_replication JOIN pg_stat_activity USING (pid)
    WHERE datname IS NULL AND pg_stat_replication.state IS DISTINCT FROM 'backup' AND NOT pg_is_in_recovery()"""
_REFUSED_PARAMETER: Final = "unsupported startup parameter"


@dataclass(frozen=True, slots=True)
class Examination:
    """What was found at a URL.

    Attributes:
        description: such as "version 18 behind a transaction pooler".
        obstacles: the faults of the set-up.
        room: how many more connections the server takes. None behind a transaction pooler, or if it is hidden.
        clock_skew_s: how far this machine's clock is from the server's, at least.
        pooler: what stands before the server.
        identity: the same for all URLs that lead to one database of one running server; empty if unknown.
        outage: why the server takes no writes now. That may pass, so the start waits.
        risks: what the operator has chosen, and may not know the price of. None of them is fatal.
    """

    description: str
    obstacles: tuple[Obstacle, ...] = ()
    room: int | None = None
    clock_skew_s: float = 0.0
    pooler: Pooler = Pooler.NONE
    identity: str = ""
    outage: Obstacle | None = None
    risks: tuple[Obstacle, ...] = ()


async def examine(
    url: str, *, schemas: Sequence[str] = (), session_url: str | None = None, stores: bool = True
) -> Examination:
    """Look at the server. The caller limits the time.

    Args:
        url: a libpq URL or key/value string.
        schemas: the plugins that have migrations, and without which the host cannot work.
        session_url: the value of `[postgres] session_url`. Its faults are never fatal.
        stores: whether a plugin keeps its data there. Otherwise any encoding and a read-only role will do.

    Raises:
        HostError: `url` is malformed.
        ServiceUnavailable: nobody answers at `url`, or the server does not let us in.
    """
    try:
        found = await _examine(url, schemas, stores)
    except psycopg.Error as error:
        if _REFUSED_PARAMETER not in str(error):
            raise ServiceUnavailable(one_line(error)) from error
        refused = Obstacle(
            f"the pooler refuses an {_REFUSED_PARAMETER}{str(error).split(_REFUSED_PARAMETER)[1].splitlines()[0]}",
            "remove it from [postgres] url and from PGOPTIONS, and make such settings with ALTER ROLE … SET",
        )
        return Examination("a pooler", (refused,))
    if session_url is not None and (obstacle := await _examine_session_url(session_url, found)) is not None:
        return replace(found, obstacles=(*found.obstacles, obstacle))
    return found


async def _examine(url: str, schemas: Sequence[str], stores: bool) -> Examination:
    async with _connected(url) as connection:
        version = connection.info.server_version // 10_000
        pooler, obstacles = await adapt_and_judge(connection)
        description = f"version {version} {pooler.value}".strip()
        if unusable := encoding_obstacle(connection.info.parameter_status("server_encoding") or "UTF8"):
            obstacles.append(replace(unusable, is_fatal=stores))
        # The further questions could fail for the same reason.
        if any(obstacle.is_fatal for obstacle in obstacles):
            return Examination(description, tuple(obstacles), pooler=pooler)
        if version < VERSION_MIN:
            cause = f"version {version} is older than Quartet supports, and the plugins' SQL may fail on it"
            obstacles.append(Obstacle(cause, f"upgrade to PostgreSQL {VERSION_MIN} or later", is_fatal=False))
        obstacles += await _examine_rights(connection, schemas)
        obstacles += await _examine_standbys(connection)
        outage = await _examine_writes(connection)
        if outage is not None and outage.is_fatal:
            obstacles, outage = [*obstacles, replace(outage, is_fatal=stores)], None
        risks = await _examine_risks(connection)
        room = None if pooler.is_shared else await _ask(connection, _ROOM)
        identity = await _ask(connection, _IDENTITY)
        before_s = time.time()
        clock = await _ask(connection, _CLOCK)
        # The server read its clock somewhere between the two moments.
        skew_s = max(before_s - clock[0], clock[0] - time.time(), 0.0) if clock else 0.0
    found = Examination(description, tuple(obstacles), room[0] if room else None, skew_s, pooler)
    return replace(found, identity=identity[0] if identity else "", outage=outage, risks=tuple(risks))


async def _examine_writes(connection: TrioConnection[Any]) -> Obstacle | None:
    """Why the server takes no writes. Operators make a server or a database read-only for a while, but not a role."""
    is_standby, is_read_only, source = await _ask(connection, _READ_ONLY) or (False, False, "")
    if is_standby:
        return Obstacle("the server is a standby, which takes no writes", "name the primary in [postgres] url", False)
    if not is_read_only:
        return None
    is_own = source in ("client", "user", "database user")
    where = {
        "client": "in [postgres] url and PGOPTIONS",
        "user": "with ALTER ROLE",
        "database user": "with ALTER ROLE … IN DATABASE",
        "database": "with ALTER DATABASE",
    }.get(source, "in the server's configuration")
    return Obstacle("default_transaction_read_only is on, so nothing can be written", f"turn it off {where}", is_own)


async def _examine_risks(connection: TrioConnection[Any]) -> list[Obstacle]:
    fsync, commit_level, lowered = await _ask(connection, _RISKS, ["ÉI"]) or ("", "", "éi")
    risks = []
    if fsync == "off":
        risks.append(Obstacle("fsync is off, so a power cut can destroy the database", "set fsync to on", False))
    if commit_level == "off":
        cause = "synchronous_commit is off, so a crash of Postgres can lose the last sales"
        risks.append(Obstacle(cause, "set synchronous_commit to on", False))
    if lowered != "éi":
        cause = f"its locale makes {lowered} of ÉI, so searches and account names tell some capitals from small letters"
        remedy = "move the data to a database made with createdb --template=template0 --locale=C.UTF-8"
        risks.append(Obstacle(cause, remedy, False))
    return risks


async def _examine_rights(connection: TrioConnection[Any], schemas: Sequence[str]) -> list[Obstacle]:
    row = await _ask(connection, _CANNOT_CREATE, [["quartet", *schemas]])
    if row is None or not row[2]:
        return []
    role, database, missing = row
    cause = f"the role {role} may not create the schemas that migrations need ({', '.join(missing)})"
    remedy = f"run GRANT CREATE ON DATABASE {database} TO {role}, or create them with {role} as their owner"
    return [Obstacle(cause, remedy, is_fatal=bool(schemas))]


async def _examine_standbys(connection: TrioConnection[Any]) -> list[Obstacle]:
    count, is_synchronous, commit_level, message_level = await _ask(connection, _STANDBYS) or (0, False, "", "")
    loss = "so a failover can lose the last sales"
    if not count:
        return []
    if not is_synchronous:
        cause, remedy = f"no standby is synchronous, {loss}", "set synchronous_standby_names on the primary"
    elif commit_level in ("off", "local"):
        cause, remedy = f"synchronous_commit is {commit_level}, {loss}", "set synchronous_commit to on"
    elif message_level == "error":
        cause = "client_min_messages hides the warning that no standby has confirmed a commit"
        remedy = "set client_min_messages to warning or lower"
    else:
        return []
    return [Obstacle(cause, remedy, is_fatal=False)]


async def _examine_session_url(url: str, main: Examination) -> Obstacle | None:
    try:
        found = await examine(url)
    except HostError as error:
        fault = f"cannot be used: {error}"
    else:
        if found.pooler.is_shared:
            fault = f"leads to Postgres {found.pooler.value}"
        elif fatal := [obstacle.cause for obstacle in found.obstacles if obstacle.is_fatal]:
            fault = f"cannot be used: {fatal[0]}"
        elif main.identity and found.identity and found.identity != main.identity:
            fault = "leads to another server or database than url"
        else:
            return None
    return Obstacle(f"session_url {fault}", SESSION_URL_REMEDY, is_fatal=False)


@asynccontextmanager
async def _connected(url: str) -> AsyncIterator[TrioConnection[Any]]:
    parameters: dict[str, Any] = parse_url(url, "Quartet") | {"application_name": "quartet examination"}
    try:
        connection: TrioConnection[Any] = await TrioConnection.connect(
            autocommit=True, prepare_threshold=None, **parameters
        )
    except psycopg.ProgrammingError, UnicodeError:
        raise HostError("the Postgres URL is malformed") from None
    # A cancelled examination closes its connection at once.
    connection.settle_timeout_s = 0.0
    try:
        yield connection
    finally:
        connection.shut()


async def _ask(connection: TrioConnection[Any], query: str, params: Sequence[Any] | None = None) -> Any:
    """The first row; None if the role may not see it, or the server does not know it."""
    try:
        return await (await connection.execute(query, params)).fetchone()
    except psycopg.ProgrammingError, psycopg.NotSupportedError:
        return None
