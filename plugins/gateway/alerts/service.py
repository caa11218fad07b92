"""Raises the alerts of one run, and delivers them.

Each worker watches its own breakers. The leading worker of each host also watches the spend, and delivers. Without
Postgres, workers share no spend, and each does all of it.
"""

import time
from collections import defaultdict
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import trio

from host.api import (
    HostError,
    HttpProblem,
    Operation,
    PluginContext,
    Request,
    Response,
    Secret,
    ServiceError,
    SideJob,
    json_response,
)
from plugins.gateway.alerts.messages import TEST, Alert, Mark, breaker_alert, breaker_mark
from plugins.gateway.alerts.outbox import MemoryOutbox, Outbox, PostgresOutbox
from plugins.gateway.alerts.spend_watch import SpendWatch
from plugins.gateway.alerts.webhook import POST_S_MAX, NotDelivered, post
from plugins.gateway.budgets.books import Book
from plugins.gateway.clock import now_ms
from plugins.gateway.keys.admission import Admission
from plugins.gateway.providers.targets import Targets

if TYPE_CHECKING:
    from host.api import Postgres

LOOK_INTERVAL_S: Final = 2.0
SEND_INTERVAL_S: Final = 1.0
"""Slack takes one message per second."""
RETRY_S: Final = 2.0
RETRY_S_MAX: Final = 60.0
_RETRY_AFTER_S_MAX: Final = 3600.0
LEASE_S: Final = 2 * POST_S_MAX
"""After this time, another process sends the message of one that was killed."""
PRUNE_INTERVAL_S: Final = 3600.0
_TESTED: Final = {200: "The webhook took the message", 409: "No webhook is set", 502: "The webhook did not take it"}


class Alerts:
    """`run` must be running. `webhook` and `targets` give those of the newest configuration."""

    def __init__(
        self,
        ctx: PluginContext,
        postgres: "Postgres | None",
        admission: Admission,
        book: Book,
        webhook: Callable[[], Secret | None],
        targets: Callable[[], Targets],
    ) -> None:
        self._ctx = ctx
        self._admission = admission
        self._is_alone = postgres is None
        self._webhook = webhook
        self._targets = targets
        self.outbox: Outbox = MemoryOutbox() if postgres is None else PostgresOutbox(postgres)
        self._spend = SpendWatch(admission, book, self._record)
        self._looked_at_ms = now_ms()
        self._failing: dict[str, tuple[Mark, Alert]] = {}
        """By provider, the alerts that the outbox has yet to get."""
        self._prune_at = 0.0

    @property
    def _is_in_charge(self) -> bool:
        return self._is_alone or self._ctx.siblings.is_leader

    async def run(self) -> None:
        """Run until the plugin stops. A delivery in progress may end first, so that no restart repeats it."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._repeat, self.look, LOOK_INTERVAL_S, "alerts wait to be raised")
            nursery.start_soon(self._repeat, self.deliver, SEND_INTERVAL_S, "alerts wait to be sent")

    async def _repeat(self, step: Callable[[], Awaitable[None]], interval_s: float, outage: str) -> None:
        job = SideJob(self._ctx.log, outage)
        while True:
            with trio.move_on_after(interval_s):
                await self._ctx.draining.wait()
                return
            with job:
                await step()

    async def look(self) -> None:
        """Raise the alerts that are due. Raises `ServiceError` while Postgres is away."""
        self._look_at_breakers()
        if self._admission.awaits_stored_keys:
            return
        for provider, (mark, alert) in list(self._failing.items()):
            await self._record(mark, alert)
            self._failing.pop(provider, None)
        if not self._is_in_charge:
            return
        await self._spend.look()
        if time.monotonic() >= self._prune_at:
            if count := await self.outbox.prune():
                self._ctx.log.error("alerts were given up, because the webhook did not take them", count=count)
            self._prune_at = time.monotonic() + PRUNE_INTERVAL_S

    def _look_at_breakers(self) -> None:
        since_ms, self._looked_at_ms = self._looked_at_ms, now_ms()
        models = defaultdict(list)
        for target in self._targets().known():
            # This also finds a breaker that has opened and closed again since the last look.
            if target.breaker.retry_at_ms > since_ms and not target.provider.is_simulated:
                models[target.provider.name].append(target.model)
        now = time.time()
        for provider, names in models.items():
            self._failing.setdefault(
                provider, (breaker_mark(provider, now), breaker_alert(provider, sorted(names), now))
            )

    async def _record(self, mark: Mark, alert: Alert) -> None:
        message = alert.message() if self._webhook() else None
        if await self.outbox.add(mark, message):
            self._ctx.log.warning(alert.line, alert=alert.event)

    async def deliver(self) -> None:
        """Send the next message, if one is due. Raises `ServiceError` while Postgres is away."""
        address = self._webhook()
        if not address or not self._is_in_charge:
            return
        parcel = await self.outbox.take(LEASE_S)
        if parcel is None:
            return
        try:
            await post(address, parcel.message)
        except NotDelivered as error:
            if not parcel.failures:
                self._ctx.log.error("an alert was not delivered, and will be sent again", reason=str(error))
            backoff_s = min(RETRY_S * 2 ** min(parcel.failures, 10), RETRY_S_MAX)
            await self.outbox.postpone(parcel, str(error), max(backoff_s, min(error.wait_s, _RETRY_AFTER_S_MAX)))
        else:
            await self.outbox.confirm(parcel)

    async def check(self) -> None:
        """A health check: no alert waits because its delivery has failed."""
        if not self._webhook():
            return
        # The host itself reports an outage of Postgres.
        with suppress(ServiceError):
            count, error = await self.outbox.backlog()
            if error:
                raise HostError(f"{error} Undelivered alerts: {count}.")

    @Operation("POST", "/api/gateway/alerts/test", "Send a test message to the webhook", responses=_TESTED, admin=True)
    async def test(self, request: Request) -> Response:
        """Send a message at once, past the outbox."""
        self._ctx.require_admin(request.scope)
        address = self._webhook()
        if not address:
            raise HttpProblem(409, "No webhook is set. Set plugins.gateway.alert_webhook, and reload.")
        try:
            await post(address, TEST.message())
        except NotDelivered as error:
            raise HttpProblem(502, str(error)) from None
        return json_response({"delivered": True})
