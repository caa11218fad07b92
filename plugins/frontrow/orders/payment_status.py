"""Knows whether the payment provider works in both directions. All workers share the answer."""

import uuid
from collections.abc import Awaitable, Callable
from datetime import datetime
from typing import Final, Literal

import structlog
import trio

from host.api import OutcomeUnknown, Postgres, SideJob
from plugins.frontrow.last_answer import LastAnswer
from plugins.frontrow.orders.payments import KeyRefused, PaymentProvider, Refused

LOOK_INTERVAL_S: Final = 5.0
"""How often a refused key is tried again."""
TEST_INTERVAL_S: Final = 600.0
"""How often a good key is tested, so that the office hears of a rolled key before a buyer does."""

_READ: Final = "SELECT problem, status, webhook_at FROM frontrow.payment_status"
_SET: Final = "UPDATE frontrow.payment_status SET problem = %(text)s, status = %(status)s WHERE problem <> %(text)s"
_NOTE_WEBHOOK: Final = """
UPDATE frontrow.payment_status SET webhook_at = clock_timestamp()
 WHERE webhook_at IS NULL OR webhook_at < clock_timestamp() - interval '1 minute'
"""
_MAY_NOT: Final = 403
"""A restricted key lacks a right. A test cannot show that it has the right now, so only the office clears this."""


class PaymentStatus:
    """`probe` makes a request that changes nothing, and `page_probe` opens a payment page."""

    def __init__(
        self,
        postgres: Postgres,
        provider: Literal["simulated", "stripe", "other", "plugin"],
        log: "structlog.stdlib.BoundLogger",
        *,
        is_test_mode: bool,
        webhook_secret: str = "",
    ) -> None:
        self.connection = LastAnswer(postgres, "payment provider", provider)
        self.pages = LastAnswer(postgres, "payment page", provider)
        self.webhooks = LastAnswer(postgres, "payment webhooks", provider, webhook_secret)
        self.page_probe: Callable[[], Awaitable[object]] = trio.lowlevel.checkpoint
        self.provider = provider
        self.is_test_mode = is_test_mode
        self.probe: Callable[[], Awaitable[object]] = trio.lowlevel.checkpoint
        self.is_down: Callable[[], bool] = lambda: False
        self._postgres = postgres
        self._log = log

    def probe_with(self, provider: PaymentProvider) -> None:
        """Test a provider by asking it about an order that does not exist."""
        self.probe = lambda: provider.find(str(uuid.uuid4()))

    async def run(self) -> None:
        """Test the key at the start and from time to time, until cancelled."""
        test_at, job = trio.current_time(), SideJob(self._log, "the payment provider is not tested now")
        # A payment plugin may still be starting.
        if not self.is_down():
            with job:
                await self.test()
            test_at += TEST_INTERVAL_S
        while True:
            await trio.sleep(LOOK_INTERVAL_S)
            with job:
                problem, status, _ = await self._postgres.fetch_one(_READ) or ("", 0, None)
                problem = problem or await self.connection.problem()
                if status != _MAY_NOT and (problem or self.is_down() or trio.current_time() > test_at):
                    test_at = trio.current_time() + TEST_INTERVAL_S
                    await self.test()

    async def test(self, *, with_page: bool = False) -> str:
        """Ask the provider now. Returns the error, or "" if it works."""
        tested = self.connection
        try:
            await self.probe()
            await tested.note()
            if with_page:
                tested = self.pages
                await self.page_probe()
                await tested.note()
        except KeyRefused as refused:
            await self.note_refusal(refused)
            return str(refused)
        except (Refused, OutcomeUnknown) as error:
            await tested.note(str(error))
            return str(error)
        if await self._postgres.execute(_SET, {"text": "", "status": 0}):
            self._log.info("the payment provider accepts the key again")
        return ""

    async def problem(self) -> str:
        """The provider's words if it refuses our key, or ""."""
        return "" if self.provider == "simulated" else str(await self._postgres.fetch_value(_READ))

    async def last_webhook_at(self) -> datetime | None:
        """When the last signed webhook of Stripe came, to the minute."""
        row = await self._postgres.fetch_one(_READ)
        return row[2] if row else None

    async def note_refusal(self, refused: KeyRefused) -> None:
        """Store a refusal of the key, and log it if it is new."""
        if await self._postgres.execute(_SET, {"text": str(refused), "status": refused.status}):
            self._log.error("the payment provider refuses the key: nobody can pay online", problem=str(refused))

    async def note_webhook(self) -> None:
        """Store that a signed webhook has come."""
        await self._postgres.execute(_NOTE_WEBHOOK)
        await self.webhooks.note()
