"""The faults. Each records its actions for the run's page.

Servers are killed and stopped as processes, with real signals. Only those that this host started itself: whoever runs
Redis or Postgres elsewhere has others' data there.
"""

import os
import signal
import subprocess
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import trio
from redis.exceptions import RedisError

from host.api import HttpProblem, Postgres, Redis
from plugins.frontrow.seats.wall_clock import WallClock
from plugins.frontrow.stampede.runs import LiveRun

PAUSE_S: Final = 2.0
"""How long Redis is paused."""
STEP_S: Final = 300.0
"""How far the clock is stepped, forwards and then backwards."""
STEPPED_S: Final = 0.2
LEAVING: Final = 50
"""Winners whose connection breaks between the commit and its answer."""
HUNT_S: Final = 5.0
"""How long a claim is waited for whose session can be ended."""
PS_TIMEOUT_S: Final = 10.0

_END_A_CLAIM: Final = """
SELECT count(*) FILTER (WHERE pg_terminate_backend(pid))
  FROM (SELECT pid FROM pg_stat_activity
         WHERE datname = current_database() AND usename = current_user AND pid <> pg_backend_pid()
           AND state = 'active' AND query LIKE '%UPDATE frontrow.seats%'
         LIMIT 2) AS claims
"""


@dataclass(frozen=True, slots=True)
class Targets:
    """The components that faults can break."""

    postgres: Postgres
    redis: Redis
    clock: WallClock


Record = dict[str, Any]
Strike = Callable[[Targets, LiveRun, int, Record], Awaitable[None]]


@dataclass(frozen=True, slots=True)
class Fault:
    """A fault: its name, a one-sentence description, and its implementation.

    `strike` notes in the record what it does. `aim` finds the process that will be struck, before the gun, and refuses
    what is not this host's own. `leaving` is how many winners the stampede is to drop.
    """

    name: str
    title: str
    sentence: str
    strike: Strike
    aim: Callable[[Targets], Awaitable[int]] | None = None
    leaving: int = 0


def is_ours(pid: int) -> bool:
    """Whether this very process started it. Blocks for milliseconds where there is no /proc."""
    return _parent_of(pid) == os.getpid()


def _parent_of(pid: int) -> int:
    """The process that started it; 0 when that cannot be known."""
    try:
        return int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])
    except OSError:
        return _parent_by_ps(pid)


def _parent_by_ps(pid: int) -> int:
    """Like `_parent_of`, for macOS, which has no /proc."""
    command = ["/bin/ps", "-o", "ppid=", "-p", str(pid)]
    try:
        return int(subprocess.run(command, capture_output=True, timeout=PS_TIMEOUT_S, check=True).stdout)
    except (OSError, subprocess.SubprocessError, ValueError):
        return 0


async def redis_process(targets: Targets) -> int:
    """The process of Redis.

    Raises:
        HttpProblem: 409, this host did not start it.
    """
    # The process id of a server on another machine may happen to be that of a child of ours.
    if targets.redis.address.path is None:
        raise _not_ours("Redis")
    try:
        pid = int((await targets.redis.info("server"))["process_id"])
    except RedisError:
        raise _not_ours("Redis") from None
    if not await trio.to_thread.run_sync(is_ours, pid):
        raise _not_ours("Redis")
    return pid


async def postmaster(targets: Targets) -> int:
    """The first process of Postgres; raises as `redis_process` does."""
    backend, is_local = await _backend(targets)
    if backend is None or not is_local:
        raise _not_ours("Postgres")
    pid = await trio.to_thread.run_sync(_parent_of, backend)
    if not await trio.to_thread.run_sync(is_ours, pid):
        raise _not_ours("Postgres")
    return pid


async def _own_backend(targets: Targets) -> int:
    """The process of one of our sessions. Raises `HttpProblem` 409 behind a pooler."""
    backend, _ = await _backend(targets)
    if backend is None:
        text = "Postgres is behind a pooler, where a session may serve another client by the time that it is ended"
        raise HttpProblem(409, text, type="not-ours", title="Not ours to break")
    return backend


async def _backend(targets: Targets) -> tuple[int | None, bool]:
    """The process of a session, or None behind a pooler, and whether the connection is to a unix socket."""
    async with targets.postgres.transaction() as connection:
        row = await (await connection.execute("SELECT pg_backend_pid()")).fetchone()
        # A pooler makes up the process id that it gives its client.
        info = connection.info
        return info.backend_pid if row == (info.backend_pid,) else None, info.host.startswith("/")


async def _kill(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    await trio.lowlevel.checkpoint()
    os.kill(pid, signal.SIGKILL)
    record.update(signal="SIGKILL", pid=pid)


async def _redis_flush(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    await targets.redis.flushall()
    record.update(command="FLUSHALL")


async def _redis_empty(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    await _redis_flush(targets, live, pid, record)
    await _kill(targets, live, pid, record)


async def _redis_pause(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    os.kill(pid, signal.SIGSTOP)
    record.update(signal="SIGSTOP", pid=pid, paused_at_most_s=PAUSE_S)
    try:
        with trio.move_on_after(PAUSE_S):
            await live.finished.wait()
    finally:
        os.kill(pid, signal.SIGCONT)


async def _end_claims(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    ended = 0
    with trio.move_on_after(HUNT_S):
        while not ended and not live.finished.is_set():
            ended += await targets.postgres.fetch_value(_END_A_CLAIM)
    record.update(sessions_ended=ended)


async def _clients_leave(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    # They leave by themselves, as each of them wins; see `Stampede`.
    await trio.lowlevel.checkpoint()
    record.update(winners_leaving=LEAVING)


async def _clock_step(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    record.update(stepped_s=[STEP_S, -STEP_S])
    for by_s in (STEP_S, -STEP_S):
        with targets.clock.stepped(by_s), trio.move_on_after(STEPPED_S):
            await live.finished.wait()


def _not_ours(what: str) -> HttpProblem:
    text = f"this host did not start that {what}, and does not break what others may use"
    return HttpProblem(409, text, type="not-ours", title="Not ours to break")


FAULTS: Final = {
    fault.name: fault
    for fault in (
        Fault("redis-kill", "Kill Redis", "SIGKILL to Redis; it is started again.", _kill, redis_process),
        Fault("redis-flush", "Flush Redis", "FLUSHALL: every hold is forgotten.", _redis_flush, redis_process),
        Fault("redis-pause", "Pause Redis", "SIGSTOP to Redis for two seconds.", _redis_pause, redis_process),
        Fault(
            "redis-empty",
            "Restart Redis empty",
            "FLUSHALL, then SIGKILL: it comes back empty.",
            _redis_empty,
            redis_process,
        ),
        Fault("postgres-kill", "Kill Postgres", "SIGKILL to Postgres; it recovers by its log.", _kill, postmaster),
        Fault(
            "claims-end",
            "End claims",
            "Sessions are ended between UPDATE and the commit's answer.",
            _end_claims,
            _own_backend,
        ),
        Fault(
            "clients-leave",
            "Drop clients",
            f"{LEAVING} winners are gone before they can be told.",
            _clients_leave,
            leaving=LEAVING,
        ),
        Fault("clock-step", "Step the clock", "The application's clock jumps by five minutes, and back.", _clock_step),
    )
}
HOST_KILL: Final = "host-kill"
