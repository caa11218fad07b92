"""The loop of a task that polls a service for work, and the log of that service's outages."""

from collections.abc import Awaitable, Callable
from typing import TYPE_CHECKING, ClassVar
from weakref import WeakSet

import trio

from host.base.crashes import first_line, leaves
from host.base.errors import HostError, ServiceError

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

    def __enter__(self) -> None:
        """The block is one attempt. Its `ServiceError` is noted and suppressed."""

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> bool:
        if error is None:
            self.recovered()
        elif isinstance(error, ServiceError):
            self.failed(error)
        return isinstance(error, ServiceError)


class SideJob(OutageLog):
    """An `OutageLog` for work that its plugin can serve without. Since plugin API 1.6.

    With it, `run_polling` continues after every `Exception`. The job logs an unexpected error once, with its traceback.
    In a loop of your own, put each attempt in `with job:`.
    """

    _broken: ClassVar["WeakSet[SideJob]"] = WeakSet()
    _cause = ""

    @classmethod
    def failing(cls, log: "structlog.stdlib.BoundLogger") -> dict[str, str]:
        """For a health check, the current error of each failing job with this logger, keyed by the job's `text`.

        A job whose last attempt raised a `ServiceError` does not count as failing.
        """
        return {job._text: job._cause for job in cls._broken if job._log is log and job._cause}

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> bool:
        before, self._cause = self._cause, ""
        if not isinstance(error, Exception):
            return super().__exit__(kind, error, traceback)
        for leaf in leaves(error):
            if not super().__exit__(kind, leaf, traceback):
                self._cause, self._has_failed = first_line(leaf), True
                self._broken.add(self)
        if self._cause not in ("", before):
            self._log.error(self._text, error=self._cause, exc_info=None if isinstance(error, HostError) else error)
        return True


async def run_polling(
    work: Callable[[], Awaitable[int | None]],
    interval_s: float,
    outage: OutageLog,
    batch_max: int | None = None,
    wait_for_work: Callable[[], Awaitable[object]] = trio.lowlevel.checkpoint,
) -> None:
    """A loop for a task that regularly asks a service for work. It awaits `work()` until it is cancelled.

    ```python
    await run_polling(send_due_mails, 2.0, OutageLog(ctx.log, "e-mails wait"), batch_max=10)
    ```

    Between two calls, it sleeps for `interval_s` and then awaits `wait_for_work()`. With `batch_max`, `work` returns
    how many items it handled, and the loop does not pause after a full batch.

    A `ServiceError` goes to `outage`, and the loop continues after its pause. Any other error ends the loop, unless
    `outage` is a `SideJob`.

    Since plugin API 1.3.
    """
    while True:
        with outage:
            done = await work()
            if batch_max is not None and (done or 0) >= batch_max:
                await trio.lowlevel.checkpoint_if_cancelled()
                continue
        await trio.sleep(interval_s)
        await wait_for_work()
