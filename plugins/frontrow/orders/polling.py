"""The loop of every task that works off a queue in the database."""

from collections.abc import Awaitable, Callable

import trio

from host.api import OutcomeUnknown, ServiceUnavailable
from plugins.frontrow.outage_log import OutageLog
from plugins.frontrow.queue_watch import WaitForWork


async def run_queue(
    work: Callable[[], Awaitable[int]],
    batch_max: int,
    interval_s: float,
    outage: OutageLog,
    wait_for_work: WaitForWork = trio.lowlevel.checkpoint,
) -> None:
    """Call `work` until cancelled. It returns how much it did, and the loop pauses after less than a whole batch."""
    while True:
        try:
            done = await work()
            outage.recovered()
        except (ServiceUnavailable, OutcomeUnknown) as error:
            outage.failed(error)
            done = 0
        if done < batch_max:
            await trio.sleep(interval_s)
            await wait_for_work()
