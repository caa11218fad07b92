"""The loop of a task that polls a service for work, and the log of that service's outages."""

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING

import trio

from host.base.errors import ServiceError

if TYPE_CHECKING:
    import structlog


class OutageLog:
    """Logs a task's repeated failures as one outage: a warning with `text` at its start, and a line at its end."""

    def __init__(self, log: "structlog.stdlib.BoundLogger", text: str) -> None:
        self._log = log
        self._text = text
        self._has_failed = False

    def failed(self, error: Exception) -> None:
        """Note a failure. Only the first one of an outage is logged."""
        if not self._has_failed:
            self._log.warning(self._text, error=str(error))
        self._has_failed = True

    def recovered(self) -> None:
        """Note a success, which ends an outage if there is one."""
        if self._has_failed:
            self._log.info("it goes on", after=self._text)
        self._has_failed = False


async def run_polling(
    work: Callable[[], Awaitable[int | None]],
    interval_s: float,
    outage: OutageLog,
    batch_max: int | None = None,
    wait_for_work: Callable[[], Awaitable[object]] = trio.lowlevel.checkpoint,
) -> None:
    """Call `work` until cancelled. Between two calls, sleep for `interval_s` and then await `wait_for_work`.

    With `batch_max`, `work` returns how many items it handled, and the loop does not pause after a full batch. A
    `ServiceError` goes to `outage`, and the loop continues after its pause. Any other error ends the loop.
    """
    while True:
        try:
            done = await work()
        except ServiceError as error:
            outage.failed(error)
        else:
            outage.recovered()
            if batch_max is not None and (done or 0) >= batch_max:
                await trio.lowlevel.checkpoint_if_cancelled()
                continue
        await trio.sleep(interval_s)
        await wait_for_work()
