"""Opens the connections of one demo, and for some faults a Redis of its own. All of them end with the demo.

So a demo never queues before a real claim or a real hold, and its failures reach no real breaker and no health check.
"""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Final

import trio

from host.api import HostError, PluginContext, Postgres, Redis, ServiceUnavailable, run_embedded_redis

CONNECTIONS_MAX: Final = 4
"""Connections to Postgres of one demo, beside the plugin's pool."""
OWN_REDIS_TIMEOUT_S: Final = 0.5
"""How long buyers wait for a paused Redis before they go on without a hold."""
_OWN_REDIS: Final = {"maxmemory": "32mb"}


@dataclass(frozen=True, slots=True)
class Stand:
    """Cancelling `redis_link` closes the connection to Redis. `redis_pid` is None unless Redis is the demo's own."""

    postgres: Postgres
    redis: Redis
    redis_link: trio.CancelScope
    redis_pid: Callable[[], int | None]
    nursery: trio.Nursery


@asynccontextmanager
async def open_stand(ctx: PluginContext, *, has_own_redis: bool = False) -> AsyncIterator[Stand]:
    """The stand for the block. Only one at a time may have its own Redis.

    Raises:
        ServiceUnavailable: that Redis does not start. Like all errors of the block, it comes in an exception group.
    """
    async with ctx.postgres.apart(CONNECTIONS_MAX) as postgres, trio.open_nursery() as nursery:
        pid: Callable[[], int | None] = _no_pid
        redis = ctx.redis.apart()
        if has_own_redis:
            folder = ctx.data_dir / "demo"
            # Every start appends to the log, so visitors could fill the disk with it.
            await trio.Path(folder / "redis.log").unlink(missing_ok=True)
            try:
                server = await nursery.start(
                    lambda **started: run_embedded_redis(folder, settings=_OWN_REDIS, **started)
                )
            except HostError as error:
                ctx.log.warning("a demo's Redis does not start", error=str(error))
                raise ServiceUnavailable("this host cannot start a Redis for the run; its log says why") from error
            pid = server.pid
            redis = Redis(server.url, name="frontrow-demo", timeout_s=OWN_REDIS_TIMEOUT_S)  # type: ignore[abstract]
        link = trio.CancelScope()
        await nursery.start(_run_link, redis, link)
        yield Stand(postgres, redis, link, pid, nursery)
        nursery.cancel_scope.cancel("the demo is over")


async def _run_link(redis: Redis, link: trio.CancelScope, *, task_status: trio.TaskStatus[None]) -> None:
    with link:
        await redis.run(task_status=task_status)


def _no_pid() -> None:
    return None
