"""The upgrade step for a site that kept its spend in Redis, and the check that stops a site which has skipped it."""

import sys
from argparse import ArgumentParser, Namespace
from typing import TYPE_CHECKING, Final

import trio

from host.api import Command, HostError, PluginContext
from plugins.gateway.budgets.redis_spend import has_untaken_spend, read_spend, take_spend
from plugins.gateway.core.errors import UPGRADE_STEPS
from plugins.gateway.core.usage import NANO
from plugins.gateway.shared_redis import FAILURES
from plugins.gateway.stored_summary import forget_spend_in_redis

if TYPE_CHECKING:
    from host.api import Postgres

SPEND_IN_REDIS: Final = (
    "the spend so far is in Redis, where budgets no longer count it — stop all hosts, and run "
    f"`quartet gateway import-redis-spend`; see {UPGRADE_STEPS}"
)
_START_WAIT_S: Final = 2.0
"""How long a start waits for the check, which then goes on beside the requests."""
_RETRY_S: Final = 5.0


async def refuse_spend_in_redis(
    ctx: PluginContext, postgres: Postgres | None, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED
) -> None:
    """Raise `HostError` if Redis has spend that was not imported. While a server is away, it keeps asking.

    The review finds such a site too, but only by a file that a new data folder lacks.
    """
    was_tried = trio.Event()

    async def check() -> None:
        while True:
            try:
                is_refused = await has_untaken_spend(ctx.redis, postgres)
                break
            except FAILURES:
                # The health checks report the server's trouble.
                was_tried.set()
                await trio.sleep(_RETRY_S)
        if is_refused:
            raise HostError(SPEND_IN_REDIS)
        was_tried.set()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(check)
        with trio.move_on_after(_START_WAIT_S):
            await was_tried.wait()
        task_status.started()


def _arguments(parser: ArgumentParser) -> None:
    parser.epilog = "Stop all hosts first. You can repeat the command, because it adds no amount twice."
    parser.add_argument("--discard", action="store_true", help="delete the spend in Redis instead of copying it")


async def _run(ctx: PluginContext, given: Namespace) -> int:
    try:
        report = await (_discard(ctx) if given.discard else _import(ctx))
    except FAILURES as error:
        raise HostError(f"the command did not finish, so run it again: {error}") from error
    forget_spend_in_redis(ctx.shared_dir)
    sys.stdout.write(f"{report}\n")
    return 0


async def _import(ctx: PluginContext) -> str:
    if not (ctx.config.use_redis and ctx.config.use_postgres):
        needs = "the import needs plugins.gateway.use_redis = true, and use_postgres must not be false"
        raise HostError(f"{needs}. To give up the spend instead, add --discard")
    spend = await read_spend(ctx.redis)
    if not spend.entries:
        reason = "The embedded Redis loses its data at each stop"
        raise HostError(f"this Redis has no spend. {reason}. Check redis.url, or add --discard to go on without it")
    added = await take_spend(spend, ctx.postgres)
    if not added:
        return "Postgres has all spend from Redis already."
    totals = [entry for entry in added if entry.kind == "total"]
    lines = [f"{entry.tenant}: ${entry.nano_usd / NANO:.6f} in total" for entry in totals]
    return "\n".join([*lines, "Postgres now has all spend from Redis. Give every host of the site this postgres.url."])


async def _discard(ctx: PluginContext) -> str:
    if ctx.config.use_redis:
        spend = await read_spend(ctx.redis)
        for key in spend.keys:
            await ctx.redis.unlink(key)
    return "The gateway now starts without the spend from Redis."


IMPORT_REDIS_SPEND: Final = Command(
    "import-redis-spend", "Copy the spend that 0.4.0 kept in Redis into Postgres.", _run, _arguments
)
COMMANDS: Final = (IMPORT_REDIS_SPEND,)
