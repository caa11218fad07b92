"""The model and the checks of a party: one customer, whose tickets and money move between several orders."""

import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

from tests.plugins.frontrow.life.browser import API, DOOR, numbers_in
from tests.plugins.frontrow.life.document_checks import check_invoices
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.model import Order, Performance
from tests.plugins.frontrow.life.page_checks import check_audit, check_places, check_tickets
from tests.plugins.frontrow.life.theatre import Theatre


@dataclass
class Party:
    """It has two `dates` to itself. A reservation is an "open" order."""

    dates: list[Performance]
    email: str
    orders: list[Order] = field(default_factory=list)
    paid: Counter[str] = field(default_factory=Counter)
    handed_back: Counter[str] = field(default_factory=Counter)
    """What the desk has taken and given back, by the office's word for the method."""
    won_back: int = 0
    """What the bank has returned after a lost dispute had ended the tickets."""
    can_win: bool = False
    """Whether a lost dispute has paid for valid tickets alone."""
    invoiced: set[Order] = field(default_factory=set)
    """The reservations with an invoice."""
    expired: list[Order] = field(default_factory=list)
    refunded_dates: set[Performance] = field(default_factory=set)
    """The dates whose tickets the party has given up for money."""
    owing_dates: set[Performance] = field(default_factory=set)
    """Those for which it certainly still waits."""
    mails: Counter[str] = field(default_factory=Counter)
    exchanged: list[tuple[int, str]] = field(default_factory=list)
    """The performance and the code of each ticket that was exchanged."""

    @property
    def at_desk(self) -> int:
        return self.paid.total() - self.handed_back.total()

    @property
    def kept(self) -> int:
        return self.won_back + sum(each.price for each in self.orders_that_are("sold"))

    def online(self, theatre: Theatre) -> int:
        return sum(money.captured - money.returned for money in map(theatre.money, self.online_orders))

    def debt(self, theatre: Theatre) -> int:
        """What the theatre owes the party."""
        return self.online(theatre) + self.at_desk - self.kept

    @property
    def online_orders(self) -> list[Order]:
        return [each for each in self.orders if each.sessions]

    def add(self, order: Order) -> None:
        self.orders.append(order)
        order.performance.orders.append(order)
        take_rates(order)

    def orders_that_are(self, *statuses: str) -> list[Order]:
        return [each for each in self.orders if each.status in statuses]


def take_rates(order: Order) -> None:
    """The order's places get the tax rates that their categories have now."""
    date = order.performance
    for place in order.places:
        place.tax_rate = date.tax_rates["floor" if place.nth else date.seats[place.place_id][1]]


def check_party_money(theatre: Theatre, party: Party) -> Iterator[Fault]:
    """The theatre keeps the price of the valid tickets, and no online payment comes back as cash."""
    owed = Counter()
    for order in party.orders:
        shown = theatre.shown(order)
        states = {"sold": "confirmed", "open": "unpaid", "unsold": "expired cancelled", "ended": "refunding refunded"}
        is_priced = abs(shown["price"] - order.price) <= order.slack or order.status in ("ended", "unsold")
        if shown["state"] not in states[order.status].split() or not is_priced:
            yield Fault("a party's order differs from the model", f"{shown}, not {order.status} at {order.price}")
            return
        if order.slack:
            order.share(shown["price"])
        for refund in shown["refunds"]:
            owed[refund["state"]] += refund["amount"]
    online = sum(max(theatre.money(each).left, 0) for each in party.orders if each.sessions)
    detail = f"{online} online, {party.at_desk} at the desk, refunds {owed}, tickets for {party.kept}"
    if owed["requested"] or online + party.at_desk - owed["failed"] - owed["to_hand_back"] != party.kept:
        yield Fault("a party has paid another sum than its tickets cost", detail)
    if owed["to_hand_back"] > party.at_desk:
        yield Fault("an online payment is to be handed back", detail)


def check_party_views(theatre: Theatre, party: Party) -> Iterator[Fault]:
    for order in party.orders:
        yield from check_tickets(theatre, order)
        if order.status != "open":
            yield from check_invoices(theatre, order)
    for date in party.dates:
        yield from check_places(theatre, date)
        seats = theatre.browser.get(f"{API}/events/{date.id}/seats").json()["seats"]
        if free := date.seats_of("open") - {seat["id"] for seat in seats if seat["sold"]}:
            yield Fault("reserved seats are on sale", str(free))
    for event_id, code in party.exchanged[-2:]:
        scan = {"device": party.orders[0].id, "door": "Main", "code": code}
        answer = theatre.browser.send("POST", f"{DOOR}/events/{event_id}/admissions", json=scan).json()
        if answer["reason"] not in ("exchanged", "cancelled"):
            yield Fault("the door does not refuse a ticket as exchanged", str(answer))
    yield from check_audit(theatre)


def check_party_mails(theatre: Theatre, party: Party) -> Iterator[Fault]:
    mails = Counter(str(each["subject"]).partition(":")[0] for each in theatre.servers.mailbox.to.get(party.email, []))
    if missing := party.mails - mails:
        yield Fault("a party lacks an e-mail", f"{missing}; it has {mails}")
    is_refunded = bool(party.handed_back or party.won_back) or any(
        theatre.money(each).returned for each in party.orders if each.sessions
    )
    if bool(mails["Your refund"]) != is_refunded:
        yield Fault("a party's e-mails and its refunds differ", str(mails))
    names = [date.name for date in party.refunded_dates]
    for mail in theatre.servers.mailbox.to.get(party.email, []):
        kind, _, name = str(mail["subject"]).partition(": ")
        text = mail.get_body(("plain",)).get_content()
        if kind in ("Your refund", "Refund failed") and name not in names:
            yield Fault("the e-mail about a refund names another performance", f"not {names}: {text}")
        for amount in re.findall(r"You get (.*) back at our box office", text):
            if max(numbers_in(amount)) > party.dates[0].currency.major(
                party.paid["Cash"] + party.paid["Card terminal"]
            ):
                yield Fault("an e-mail promises more at the desk than was paid there", text)
