"""Buyers who pay at the Stripe stand-in, and its webhooks.

FrontRow's simulated provider keeps its books in the site's database, so it would lose a payment with its order.
"""

from contextlib import suppress
from random import Random
from typing import Any, Final

import httpx
import trio

from tests.plugins.frontrow.stripe_mock import StripeMock
from tests.plugins.frontrow.stripe_mock.books import Document
from tests.soak.buyers import API, Buyer, Sold
from tests.soak.site import Site
from tests.soak.visitors import AWAY, Tally

WEBHOOK_INTERVAL_S: Final = 0.2
WEBHOOK_RETRY_S: Final = 1.0


class StripeBuyer(Buyer):
    """Opens Stripe's page and pays there. Some buyers leave before they pay, and some before they see the result."""

    def __init__(self, house: Site, tally: Tally, lot: Random, sold: Sold, number: int, stripe: StripeMock) -> None:
        super().__init__(house, tally, lot, sold, number)
        self._stripe = stripe

    async def _pay(self, order: dict[str, Any]) -> bool:
        path = f"{order['url']}/payment"
        answer = await self._insist(path, {}, 202, 409)
        if answer is None or "pay_url" not in answer.json() or self.lot.random() < 0.1:
            return False
        if not pay_at(self._stripe, answer.json()["pay_url"]) or self.lot.random() < 0.1:
            return False
        answer = await self._insist(path, {}, 200, 202, 409)
        if answer is None or answer.status_code != 200 or answer.json()["state"] != "confirmed":
            return False
        self._sold.confirm(self.tally, answer.json())
        return True


def pay_at(stripe: StripeMock, pay_url: str) -> bool:
    """Pay on Stripe's page. False if the page is closed."""
    return stripe.pay(pay_url.rpartition("/")[2]) is not None


async def run_webhooks(site: Site, tally: Tally, stripe: StripeMock) -> None:
    """Report each of Stripe's events through nginx, again and again until a host takes it."""

    async def deliver(event: Document) -> None:
        while True:
            body, headers = stripe.signed(event)
            with suppress(*AWAY):
                answer = await site.http.post(f"{API}/payments/stripe", content=body, headers=headers)
                if tally.check("webhooks", answer, httpx.codes.OK):
                    return tally.note("webhooks")
            await trio.sleep(WEBHOOK_RETRY_S)

    async with trio.open_nursery() as nursery:
        while True:
            for event in stripe.take_events():
                nursery.start_soon(deliver, event)
            await trio.sleep(WEBHOOK_INTERVAL_S)
