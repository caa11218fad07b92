"""The table of faults. An administrator strikes the host's servers, and a visitor those of one run (`demo/`).

Servers are killed and stopped as processes, with real signals. Only those that this host started itself: whoever runs
Redis or Postgres elsewhere has others' data there.
"""

import os
import signal
import subprocess
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import trio
from redis.exceptions import RedisError

from host.api import HttpProblem, Postgres, Redis, ServiceError
from plugins.frontrow.seats.claim_statement import CLAIM_MANY
from plugins.frontrow.seats.claims import BatchedClaims, Claim, Claimed, Send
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
CUT_S: Final = 0.5
CLAIMS_ENDED: Final = 2
PS_TIMEOUT_S: Final = 10.0

# The statement ends its own session, so no other session can be hit, not even behind a pooler.
_CLAIM_AND_END: Final = f"""{CLAIM_MANY}
 WHERE CASE WHEN (SELECT count(*) FROM sold_seats) > 0 THEN pg_terminate_backend(pg_backend_pid()) ELSE true END
"""


@dataclass(frozen=True, slots=True)
class Targets:
    """The components that faults can break. With a `nursery`, a pause goes on there and its strike returns at once."""

    postgres: Postgres
    redis: Redis
    clock: WallClock
    redis_link: trio.CancelScope | None = None
    nursery: trio.Nursery | None = None
    pause_s: float = PAUSE_S


Record = dict[str, Any]
Strike = Callable[[Targets, LiveRun, int, Record], Awaitable[None]]


@dataclass(frozen=True, slots=True)
class Fault:
    """A fault. It can strike the host if it has a `sentence`, and a single run if it has a `demo_sentence`.

    `strike` notes in the record what it does. `aim` finds the process that will be struck, before the gun, and refuses
    what is not this host's own. `leaving` is how many winners the stampede is to drop.
    """

    name: str
    title: str
    sentence: str
    strike: Strike
    aim: Callable[[Targets], Awaitable[int]] | None = None
    leaving: int = 0
    demo_sentence: str = ""

    @property
    def has_own_redis(self) -> bool:
        """Whether a single run needs a Redis of its own for it."""
        return self.aim is redis_process


@dataclass(frozen=True, slots=True)
class EndSessions:
    """A strike: Postgres ends the sessions of claims between the UPDATE and the answer.

    `goes_on` says whether to end another one, given how many were ended and the seconds since the first.
    """

    goes_on: Callable[[int, float], bool]

    async def __call__(self, targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
        claims, send = live.office.claims, live.office.claims.send
        record.update(sessions_ended=0)
        claims.send = self.around(send, targets.postgres, 0, lambda: record)
        try:
            with trio.move_on_after(HUNT_S):
                await live.finished.wait()
        finally:
            claims.send = send

    def around(self, send: Send, postgres: Postgres, spared: int, note: Callable[[], Record]) -> Send:
        """Wrap `send`. The strike begins with the statement that exceeds `spared` claims, and calls `note` then."""
        send_and_end = BatchedClaims(postgres, sql=_CLAIM_AND_END).send
        record: Record = {}
        tried, began_s = 0, 0.0

        async def struck(claims: Sequence[Claim]) -> list[Claimed]:
            nonlocal spared, record, tried, began_s
            spared -= len(claims)
            if spared < 0 and not record:
                record, began_s = note(), trio.current_time()
                record.update(sessions_ended=0)
            if not record or not self.goes_on(tried, trio.current_time() - began_s):
                return await send(claims)
            tried += 1
            try:
                return await send_and_end(claims)
            except ServiceError:
                record["sessions_ended"] += 1
                raise

        return struck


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
    except OSError, subprocess.SubprocessError, ValueError:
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


async def _kill_for_good(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    await _kill(targets, live, pid, record)
    # Redis restarts by itself, and the last buyers of a slow run would reach it.
    if targets.redis_link is not None:
        targets.redis_link.cancel("Redis is dead for the whole run")


async def _redis_flush(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    await targets.redis.flushall()
    record.update(command="FLUSHALL")


async def _redis_empty(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    await _redis_flush(targets, live, pid, record)
    await _kill(targets, live, pid, record)


async def _redis_pause(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    async def resume() -> None:
        try:
            with trio.move_on_after(targets.pause_s):
                await live.finished.wait()
        finally:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)

    os.kill(pid, signal.SIGSTOP)
    record.update(signal="SIGSTOP", pid=pid, paused_at_most_s=targets.pause_s)
    if targets.nursery is None:
        await resume()
    else:
        targets.nursery.start_soon(resume)


async def _redis_cut(targets: Targets, live: LiveRun, pid: int, record: Record) -> None:
    assert targets.redis_link is not None
    targets.redis_link.cancel("a fault cuts the connection")
    # The connection closes a few turns of the loop later. Until then, buyers would still reach Redis.
    with suppress(ServiceError):
        while True:
            await targets.redis.ping()
    record.update(connection="closed")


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


REDIS_DEAD: Final = "redis-dead"
"""The only fault that strikes before the first buyer starts."""
ALL_FAULTS: Final = (
    Fault(
        "redis-kill",
        "Kill Redis",
        "SIGKILL to Redis; it is started again.",
        _kill,
        redis_process,
        demo_sentence="SIGKILL to a Redis that was started for this run alone.",
    ),
    Fault(
        REDIS_DEAD,
        "Kill Redis first",
        "",
        _kill_for_good,
        redis_process,
        demo_sentence="SIGKILL to this run’s own Redis, before the first buyer asks.",
    ),
    Fault(
        "redis-flush",
        "Flush Redis",
        "FLUSHALL: every hold is forgotten.",
        _redis_flush,
        redis_process,
        demo_sentence="FLUSHALL on this run’s own Redis: every hold is gone.",
    ),
    Fault(
        "redis-pause",
        "Pause Redis",
        "SIGSTOP to Redis for two seconds.",
        _redis_pause,
        redis_process,
        demo_sentence="SIGSTOP to this run’s own Redis for one second.",
    ),
    Fault(
        "redis-empty",
        "Restart Redis empty",
        "FLUSHALL, then SIGKILL: it comes back empty.",
        _redis_empty,
        redis_process,
    ),
    Fault(
        "redis-cut", "Cut off Redis", "", _redis_cut, demo_sentence="This run’s connection to Redis is closed for good."
    ),
    Fault("postgres-kill", "Kill Postgres", "SIGKILL to Postgres; it recovers by its log.", _kill, postmaster),
    Fault(
        "postgres-cut",
        "Cut off Postgres",
        "",
        EndSessions(lambda ended, since_s: since_s < CUT_S),
        demo_sentence="For half a second, Postgres ends every session in which this run takes a seat.",
    ),
    Fault(
        "claims-end",
        "End claims",
        "Postgres ends two of the host’s sessions between a stampede’s UPDATE and its answer.",
        EndSessions(lambda ended, since_s: ended < CLAIMS_ENDED),
        demo_sentence="Postgres ends two of this run’s sessions between the UPDATE and its answer.",
    ),
    Fault(
        "clients-leave",
        "Drop clients",
        f"{LEAVING} winners are gone before they can be told.",
        _clients_leave,
        leaving=LEAVING,
        demo_sentence=f"Up to {LEAVING} winners of this run leave before they get their answer.",
    ),
    Fault("clock-step", "Step the clock", "The application's clock jumps by five minutes, and back.", _clock_step),
)
FAULTS: Final = {fault.name: fault for fault in ALL_FAULTS if fault.sentence}
"""The faults that can strike the host."""
HOST_KILL: Final = "host-kill"
