"""The judge's side of the Stripe stand-in: an order's money in the provider's books, and the delivery of webhooks."""

from dataclasses import dataclass
from typing import Literal

from tests.plugins.frontrow.life.browser import Browser
from tests.plugins.frontrow.life.model import Order
from tests.plugins.frontrow.life.servers import Servers
from tests.plugins.frontrow.stripe_mock import StripeMock
from tests.plugins.frontrow.stripe_mock.books import Document, withheld
from tests.plugins.frontrow.stripe_mock.currencies import major

Delivery = Literal["in order", "twice", "backwards", "lost"]


@dataclass(frozen=True)
class Money:
    """What has really happened to an order's money. `refunds` has the amount and Stripe's status of each."""

    captured: int
    reserved: int
    is_processing: bool
    refunds: tuple[tuple[int, str], ...]
    charged_back: int
    is_disputed: bool
    handed_back: int

    def sum_of(self, *statuses: str) -> int:
        return sum(amount for amount, status in self.refunds if status in statuses)

    @property
    def pending(self) -> int:
        return self.sum_of("pending", "requires_action")

    @property
    def returned(self) -> int:
        """What the buyer has back. A lost dispute counts up to what was left of the payment."""
        return min(self.captured, self.sum_of("succeeded") + self.handed_back + self.charged_back)

    @property
    def left(self) -> int:
        return self.captured - self.returned - self.pending


def intents_of(stripe: StripeMock, order: Order) -> list[Document]:
    ids = [stripe.sessions[session]["payment_intent"] for session in order.sessions]
    return [stripe.intents[each] for each in ids if each]


def money_of(stripe: StripeMock, order: Order) -> Money:
    if not order.is_online:
        return Money(order.total, 0, False, (), 0, False, sum(order.handed_back))

    def minor(amount: int) -> int:
        return order.currency.minor(major(amount, order.currency.code))

    with stripe.lock:
        stripe.catch_up()
        intents = intents_of(stripe, order)
        refunds = [refund for each in intents for refund in stripe.refunds_of(each["id"])]
        disputes = [dispute for each in intents for dispute in stripe.disputes_of(each["id"])]
        return Money(
            captured=minor(sum(each["amount_received"] for each in intents)),
            reserved=minor(sum(each["amount_capturable"] for each in intents)),
            is_processing=any(each["status"] == "processing" for each in intents),
            refunds=tuple((minor(each["amount"]), each["status"]) for each in refunds),
            charged_back=minor(sum(withheld(each) for each in disputes if each["status"] == "lost")),
            is_disputed=any(each["status"] == "needs_response" for each in disputes),
            handed_back=sum(order.handed_back),
        )


class Webhooks:
    """Reports Stripe's events to the host. Like Stripe, it sends an event again until the host answers 2xx."""

    def __init__(self, servers: Servers, browser: Browser) -> None:
        self._servers, self._stripe, self._browser = servers, servers.stripe, browser
        self.refused: list[Document] = []
        self.lost: list[Document] = []
        """They come at the end of the performance's life, when they are long out of date."""

    def deliver(self, delivery: Delivery) -> None:
        events = self._stripe.take_events()
        if delivery == "lost":
            self.lost += events
            events = []
        elif delivery == "twice":
            events = events + events[::-1]
        elif delivery == "backwards":
            events.reverse()
        events, self.refused = events + self.refused, []
        for event in events:
            body, headers = self._stripe.signed(event)
            if not self._browser.send("POST", self._servers.webhook_path, content=body, headers=headers).is_success:
                self.refused.append(event)

    def deliver_lost(self) -> None:
        self.refused, self.lost = self.refused + self.lost[::-1], []
        self.deliver("in order")
