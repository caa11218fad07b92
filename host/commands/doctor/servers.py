"""Checks of Postgres and Redis, embedded or at a URL.

Each check imports its client library itself, so that a damaged library fails only the checks that need it.
"""

import os
from collections.abc import Awaitable, Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final, TypeVar

import trio

from host.base.errors import HostError
from host.base.secret import ServiceUrl
from host.commands.doctor.findings import Finding
from host.config.settings import Settings
from host.loader.discovery import LoadedPlugin
from host.loader.inventory import Inventory
from host.runtime.external_servers import connections_per_worker, examine_postgres, examine_redis, users_of
from host.services.embedded import cluster
from host.services.embedded.binaries import find_postgres, find_redis
from host.services.embedded.owner import server_user

if TYPE_CHECKING:
    from host.services.postgres.examination import Examination as PostgresExamination
    from host.services.redis.examination import Examination as RedisExamination

T = TypeVar("T")

# For all checks of one server.
ANSWER_TIMEOUT_S: Final = 20.0
# Hosts whose clocks differ by more show each other's deadlines and "last heard" wrongly.
CLOCK_SKEW_MAX_S: Final = 1.0


def postgres_findings(settings: Settings, inventory: Inventory) -> list[Finding]:
    """Check the configured Postgres; if it answers at a URL, also its set-up, its room and its clock."""
    if settings.postgres.url.is_embedded:
        return [check_postgres(settings.postgres.url)]
    found = _examined("Postgres", partial(examine_postgres, settings, users_of("postgres", inventory)))
    if isinstance(found, Finding):
        return [found]
    findings = _judge_set_up("Postgres", found)
    if findings[0].state == "ok":
        findings += _judge_postgres_server(found, pool_connections(inventory, settings))
        findings += [Finding("database", "warning", risk.cause, risk.remedy) for risk in found.risks]
        findings += migration_findings(settings, users_of("postgres", inventory))
    return findings


def migration_findings(settings: Settings, plugins: Sequence[LoadedPlugin]) -> list[Finding]:
    """The pending migrations that need all old hosts gone. Each is a failure while one is connected."""
    from host.runtime.breaking_migrations import examine_stops

    found = _examined("Postgres", partial(examine_stops, settings, plugins))
    if isinstance(found, Finding):
        return [found]
    return [Finding("migrations", "failure" if each.is_fatal else "warning", each.cause, each.remedy) for each in found]


def redis_findings(settings: Settings, inventory: Inventory) -> list[Finding]:
    """Check the configured Redis; if it answers at a URL, also its set-up and its memory."""
    if settings.redis.url.is_embedded:
        return [check_redis(settings.redis.url)]
    found = _examined("Redis", partial(examine_redis, settings, users_of("redis", inventory)))
    if isinstance(found, Finding):
        return [found]
    findings = _judge_set_up("Redis", found)
    if findings[0].state == "ok":
        findings.append(_judge_eviction(found))
    return findings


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
    found = _examined_postgres(url)
    return found if isinstance(found, Finding) else _judge_set_up("Postgres", found)[0]


def pool_connections(inventory: Inventory, settings: Settings) -> int:
    """How many connections to Postgres the plugins of one host may hold together."""
    return connections_per_worker(inventory, settings) * settings.server.worker_count


def judge_room(needed: int, room: int) -> Finding:
    """Whether one host's connections fit beside those that others hold now."""
    found = f"room for {room} more connections, and this host may open {needed}"
    if needed <= room:
        return Finding("connections", "ok", found)
    mend = (
        "raise max_connections in postgresql.conf and any CONNECTION LIMIT, or lower connections_max under [postgres]"
    )
    return Finding("connections", "warning", found, mend)


def judge_clock(skew_s: float) -> Finding:
    """Whether this machine and the database agree about the time."""
    if skew_s <= CLOCK_SKEW_MAX_S:
        return Finding("clock", "ok", f"that of Postgres, within {CLOCK_SKEW_MAX_S:g} s")
    found = f"at least {skew_s:.1f} s away from that of Postgres"
    return Finding("clock", "warning", found, "let both machines keep time by NTP")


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
    found = _examined_redis(url)
    return found if isinstance(found, Finding) else _judge_set_up("Redis", found)[0]


def _check_embedded(subject: str, look: Callable[[], str]) -> Finding:
    try:
        return Finding(subject, "ok", f"embedded, {look()}")
    except HostError as error:
        return Finding(subject, "failure", str(error))


def _examined_postgres(url: ServiceUrl) -> "PostgresExamination | Finding":
    from host.services.postgres.examination import examine

    return _examined("Postgres", partial(examine, url.reveal()))


def _examined_redis(url: ServiceUrl) -> "RedisExamination | Finding":
    from host.services.redis.examination import examine

    return _examined("Redis", partial(examine, url.reveal()))


def _examined(subject: str, examine: Callable[[], Awaitable[T]]) -> T | Finding:
    """The result of the examination, or the failure that says why there is none."""

    async def in_time() -> T:
        with trio.fail_after(ANSWER_TIMEOUT_S):
            return await examine()

    try:
        return trio.run(in_time)
    except trio.TooSlowError:
        reason = f"the server did not answer within {ANSWER_TIMEOUT_S:g} s"
    except HostError as error:
        reason = str(error)
    return Finding(subject, "failure", reason, f'check [{subject.lower()}] url, or set it to "embedded"')


def _judge_set_up(subject: str, found: "PostgresExamination | RedisExamination") -> list[Finding]:
    """First the failures, or the description if there are none; then the warnings."""
    failures, warnings = list[Finding](), list[Finding]()
    for obstacle in (*found.obstacles, *filter(None, [found.outage])):
        if obstacle.is_fatal or obstacle is found.outage:
            failures.append(Finding(subject, "failure", obstacle.cause, obstacle.remedy))
        else:
            warnings.append(Finding(subject, "warning", obstacle.cause, obstacle.remedy))
    return [*(failures or [Finding(subject, "ok", f"it answers: {found.description}")]), *warnings]


def _judge_postgres_server(found: "PostgresExamination", needed: int) -> Iterator[Finding]:
    if found.room is not None:
        yield judge_room(needed, found.room)
    else:
        yield Finding("connections", "ok", f"this host may open {needed}; the limit cannot be read from here")
    yield judge_clock(found.clock_skew_s)


def _judge_eviction(found: "RedisExamination") -> Finding:
    if found.eviction_policy is None:
        return Finding("Redis memory", "ok", "this user may not read maxmemory-policy, which should be noeviction")
    return judge_redis_memory(found.eviction_policy, found.memory_bytes_max)
