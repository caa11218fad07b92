"""All that the steps and the checks share: the servers, the model of the current life, and the findings."""

import itertools
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, fields
from typing import Any, TypeVar

from tests.plugins.frontrow.life.browser import API, Browser, Form, Sending, complaint_in
from tests.plugins.frontrow.life.faults import Fault, Findings
from tests.plugins.frontrow.life.model import HOUR_S, Order, Performance, Status
from tests.plugins.frontrow.life.provider import Delivery, Money, Webhooks, money_of
from tests.plugins.frontrow.life.servers import Servers

SKIPPED_MAX_S = 3 * HOUR_S
"""The most that the judge moves the clock while it waits for the product's next retry."""
STORY_STEPS_MAX = 12

Item = TypeVar("Item")


class StepEnded(Exception):
    """A step cannot go on. If the product is at fault, the findings say so."""


@dataclass(frozen=True)
class Conditions:
    """What goes wrong during a step."""

    sending: Sending = "once"
    webhooks: Delivery = "in order"
    stripe: str = "works"
    """A key of `steps.TROUBLES`."""
    refunds: str = "succeeded"
    kill: tuple[int, int] | None = None
    """After how many milliseconds which worker is killed."""

    def __str__(self) -> str:
        values = ((each.name, getattr(self, each.name), each.default) for each in fields(self))
        return ", ".join(f"{name}: {value}" for name, value, default in values if value != default)


class Theatre:
    """One host with one office. Performances come and go; invoice numbers and findings stay."""

    def __init__(self, servers: Servers, patience_s: float) -> None:
        self.servers, self.patience_s = servers, patience_s
        self.stripe, self.clock = servers.stripe, servers.clock
        self.browser = Browser(servers.url)
        self.webhooks = Webhooks(servers, self.browser)
        self.findings = Findings()
        self.counts: Counter[str] = Counter()
        self.numbers = itertools.count(1)
        self.documents: dict[str, str] = {}
        """The text of every invoice and credit note, by number."""
        self.performances: list[Performance] = []
        self.story: list[str] = []
        self.conditions = Conditions()
        self.cuts_before_step = 0
        self.is_life_over = False

    @property
    def orders(self) -> list[Order]:
        return [order for each in self.performances for order in each.orders if not order.is_abandoned]

    @property
    def was_cut(self) -> bool:
        """Whether a kill has cut off a request of this step."""
        return self.browser.cuts > self.cuts_before_step

    def orders_that_are(self, *statuses: Status) -> list[Order]:
        return [order for order in self.orders if order.status in statuses]

    def money(self, order: Order) -> Money:
        return money_of(self.stripe, order)

    def tell(self, text: str, *orders: Order) -> None:
        """Add a line to the story of this life, and to those of some orders."""
        line = f"{text} [{self.conditions}]".removesuffix(" []")
        self.story.append(line)
        for order in orders:
            order.history.append(line)

    def record(self, fault: Fault) -> None:
        self.findings.add(fault, fault.order.history if fault.order else self.story[-STORY_STEPS_MAX:])
        if fault.is_fatal and fault.order:
            self.abandon(fault.order)

    def fail(self, kind: str, detail: str, order: Order | None = None) -> StepEnded:
        """Record a fault after which the step cannot go on. Raise the result."""
        self.record(Fault(kind, detail, order, is_fatal=True))
        return StepEnded()

    def abandon(self, order: Order) -> None:
        order.is_abandoned = True
        order.performance.unknown_seats.update(order.seats)

    def form(self, path: str, selector: str, what: str, order: Order | None = None) -> Form:
        """A form that the office must have."""
        if (form := self.browser.form(path, selector)) is None:
            self.record(Fault(f"the office has no form to {what}", f"{path} has no {selector}", order))
            raise StepEnded
        return form

    def submit(
        self,
        form: Form,
        what: str,
        order: Order | None = None,
        may_refuse: bool = False,
        has_acted: Callable[[], object] = bool,
        **typed: Any,
    ) -> str:
        """Send a form under the step's conditions. Returns where the office leads; ends the step if it refuses.

        After a kill the office may not know whether the form has acted. Then the clerk looks, with `has_acted`.
        """
        answers = self.browser.submit(form, self.conditions.sending, **typed)
        for answer in answers:
            if answer.status_code == 303:
                return answer.headers["location"]
        if not self.was_cut and not may_refuse:
            raise self.fail(f"the office refuses to {what}", complaint_in(answers[0]), order)
        self.tell(f"(answer: {complaint_in(answers[0])[:100]})", *filter(None, [order]))
        if self.was_cut and (seen := has_acted()):
            return str(seen)
        raise StepEnded

    def shown(self, order: Order) -> dict[str, Any]:
        """The order as the API has it."""
        return self.browser.get(f"{API}/orders/{order.id}").json()


def pick_from(items: Sequence[Item], pick: int) -> Item:
    """One of the items, counted from the newest. Ends the step if there is none."""
    if not items:
        raise StepEnded
    return items[-1 - pick % len(items)]
