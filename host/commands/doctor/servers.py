"""Checks of Postgres and Redis, embedded or at a URL.

Each check imports its client library itself, so that a damaged library fails only the checks that need it.
"""

import os
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

import trio

from host.commands.doctor.findings import Finding
from host.config.settings import Settings
from host.errors import HostError
from host.inventory import Inventory
from host.secret import ServiceUrl
from host.services.embedded import cluster
from host.services.embedded.binaries import find_postgres, find_redis
from host.services.embedded.owner import server_user

CONNECT_TIMEOUT_S: Final = 3.0
# For all checks of one server. The libraries' own timeouts miss a server that lets us in and then stalls.
ANSWER_TIMEOUT_S: Final = 20.0
# Hosts whose clocks differ by more show each other's deadlines and "last heard" wrongly.
CLOCK_SKEW_MAX_S: Final = 1.0

# What the superuser's reserve and the connections that are open leave, this look's own not counted.
_POSTGRES_ROOM: Final = """
    SELECT current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
        - (SELECT count(*)::int FROM pg_stat_activity WHERE backend_type = 'client backend') + 1"""


def postgres_findings(settings: Settings, inventory: Inventory) -> list[Finding]:
    """Check the configured Postgres; if it answers at a URL, also its room and its clock."""
    url = settings.postgres.url

    def look() -> Iterator[Finding]:
        yield (first := check_postgres(url))
        if first.state == "ok" and not url.is_embedded:
            yield from check_postgres_server(url, pool_connections(inventory, settings))

    return list(look()) if url.is_embedded else _in_time("Postgres", look())


def redis_findings(url: ServiceUrl) -> list[Finding]:
    """Check the configured Redis; if it answers at a URL, also its memory."""

    def look() -> Iterator[Finding]:
        yield (first := check_redis(url))
        if first.state == "ok" and not url.is_embedded:
            yield check_redis_memory(url)

    return list(look()) if url.is_embedded else _in_time("Redis", look())


def check_embedded_data(data_dir: Path) -> Iterator[Finding]:
    """Whether the embedded database in `data_dir`, if there is one, has the files that identify it.

    Raises:
        HostError: no PostgreSQL on this machine can open it.
    """
    home = data_dir.absolute() / "postgres"
    data = home / cluster.DATA
    # The checks of the data folder report one that cannot be read.
    if not os.access(data, os.R_OK | os.X_OK):
        return
    mend = f"move {data} away, then run quartet restore with a backup, or start with empty data"
    try:
        version = cluster.data_version(home)
    except HostError as error:
        yield Finding("Postgres data", "failure", str(error), mend)
        return
    if missing := [name for name in ("PG_VERSION", "global/pg_control") if not (data / name).is_file()]:
        yield Finding("Postgres data", "failure", f"{data} is damaged: it lacks {' and '.join(missing)}", mend)
        return
    programs = find_postgres(server_user(), version, cluster.last_programs(home))
    yield Finding("Postgres data", "ok", f"version {programs.version} is installed for {data}")


def check_postgres(url: ServiceUrl) -> Finding:
    """Whether the embedded Postgres has its programs, or the one at `url` answers and lets us in."""
    if url.is_embedded:
        return _check_embedded("Postgres", lambda: f"version {find_postgres(server_user(), None).version}")
    import psycopg

    try:
        with psycopg.connect(url.reveal(), connect_timeout=int(CONNECT_TIMEOUT_S)) as connection:
            found = f"version {connection.info.server_version // 10_000} answers"
    except (psycopg.Error, UnicodeError) as error:
        # libpq names host, port, user and database in its errors, and no password; but a malformed URL is quoted.
        malformed = isinstance(error, (psycopg.ProgrammingError, UnicodeError))
        reason = "the URL is malformed" if malformed else str(error).strip().splitlines()[0]
        return Finding("Postgres", "failure", reason, 'check [postgres] url, or set it to "embedded"')
    return Finding("Postgres", "ok", found)


def pool_connections(inventory: Inventory, settings: Settings) -> int:
    """How many connections to Postgres the plugins of one host may hold together."""
    total = 0
    for plugin in inventory.ordered:
        own, config = inventory.configured[plugin.name]
        if "postgres" in plugin.services(config):
            total += own.postgres_connections_max or settings.postgres.connections_max
    return total * settings.server.worker_count


def check_postgres_server(url: ServiceUrl, needed: int) -> Iterator[Finding]:
    """Whether a Postgres that answers has room for one host's connections, and the same time as this machine."""
    import psycopg

    try:
        with psycopg.connect(url.reveal(), connect_timeout=int(CONNECT_TIMEOUT_S)) as connection:
            row = connection.execute(_POSTGRES_ROOM).fetchone()
            before_s = time.time()
            clock = connection.execute("SELECT extract(epoch FROM clock_timestamp())::float8").fetchone()
            after_s = time.time()
    except psycopg.Error:
        yield Finding("Postgres", "failure", "it was lost while it was looked at", "try again")
        return
    assert row is not None
    assert clock is not None
    yield judge_room(needed, row[0])
    # The server read its clock somewhere between the two moments.
    yield judge_clock(max(before_s - clock[0], clock[0] - after_s, 0.0))


def judge_room(needed: int, room: int) -> Finding:
    """Whether one host's connections fit beside those that others hold now."""
    found = f"room for {room} more connections, and this host may open {needed}"
    if needed <= room:
        return Finding("connections", "ok", found)
    mend = "raise max_connections in postgresql.conf, or lower connections_max under [postgres]"
    return Finding("connections", "warning", found, mend)


def judge_clock(skew_s: float) -> Finding:
    """Whether this machine and the database agree about the time."""
    if skew_s <= CLOCK_SKEW_MAX_S:
        return Finding("clock", "ok", f"that of Postgres, within {CLOCK_SKEW_MAX_S:g} s")
    found = f"at least {skew_s:.1f} s away from that of Postgres"
    return Finding("clock", "warning", found, "let both machines keep time by NTP")


def check_redis_memory(url: ServiceUrl) -> Finding:
    """Check that a reachable Redis does not evict keys, because it stores locks and seats."""
    import redis

    timeouts = {"socket_timeout": CONNECT_TIMEOUT_S, "socket_connect_timeout": CONNECT_TIMEOUT_S}
    try:
        with redis.Redis.from_url(url.reveal(), **timeouts) as client:
            memory = client.info("memory")
    except redis.RedisError:
        return Finding("Redis memory", "failure", "it was lost while it was looked at", "try again")
    return judge_redis_memory(memory.get("maxmemory_policy", "noeviction"), memory.get("maxmemory", 0))


def judge_redis_memory(policy: str, bytes_max: int) -> Finding:
    """Check whether Redis may evict keys under this `maxmemory-policy`."""
    if policy == "noeviction":
        return Finding("Redis memory", "ok", "nothing is evicted")
    found = f"maxmemory-policy is {policy}: what it holds may be dropped" + (
        " once its memory is full" if bytes_max else ", should maxmemory be set"
    )
    return Finding("Redis memory", "warning", found, "CONFIG SET maxmemory-policy noeviction")


def check_redis(url: ServiceUrl) -> Finding:
    """Whether the embedded Redis has its program, or the one at `url` answers and lets us in."""
    if url.is_embedded:
        return _check_embedded("Redis", lambda: f"version {find_redis(server_user()).version}")
    import redis

    mend = 'check [redis] url, or set it to "embedded"'
    timeouts = {"socket_timeout": CONNECT_TIMEOUT_S, "socket_connect_timeout": CONNECT_TIMEOUT_S}
    try:
        client = redis.Redis.from_url(url.reveal(), **timeouts)
        # redis-py passes an unknown parameter on to the connection, which refuses it.
        client.connection_pool.make_connection()
    except (ValueError, TypeError):
        return Finding("Redis", "failure", "the URL is malformed", mend)
    try:
        with client:
            found = f"version {client.info('server')['redis_version']} answers"
    except UnicodeError:
        return Finding("Redis", "failure", "the URL is malformed", mend)
    except (redis.InvalidResponse, ValueError, TypeError, LookupError, AttributeError):
        # redis-py takes the shape of a reply for granted.
        return Finding("Redis", "failure", "the server there does not speak the Redis protocol", mend)
    except (redis.RedisError, OSError) as error:
        return Finding("Redis", "failure", str(error), mend)
    return Finding("Redis", "ok", found)


def _check_embedded(subject: str, look: Callable[[], str]) -> Finding:
    try:
        return Finding(subject, "ok", f"embedded, {look()}")
    except HostError as error:
        return Finding(subject, "failure", str(error))


def _in_time(subject: str, findings: Iterator[Finding]) -> list[Finding]:
    """The findings that come within ANSWER_TIMEOUT_S, and then a failure. A thread that hangs is left behind."""
    found: list[Finding] = []

    async def collect() -> None:
        with trio.fail_after(ANSWER_TIMEOUT_S):
            await trio.to_thread.run_sync(found.extend, findings, abandon_on_cancel=True)

    try:
        trio.run(collect)
    except trio.TooSlowError:
        late = f"the server did not answer within {ANSWER_TIMEOUT_S:g} s"
        return [*found, Finding(subject, "failure", late, f"check the server and [{subject.lower()}] url")]
    return found
