"""The model and the checks of a party: one customer, whose tickets and money move between several orders."""

import io
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from decimal import Decimal

import openpyxl

from tests.plugins.frontrow.life.browser import API, DOOR, OFFICE
from tests.plugins.frontrow.life.document_checks import check_invoices
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.model import Order, Performance
from tests.plugins.frontrow.life.page_checks import check_audit, check_places, check_tickets
from tests.plugins.frontrow.life.theatre import Theatre


@dataclass
class Party:
    """It has two `dates` to itself. A reservation is an "open" order. `at_desk` is all that it has paid there."""

    dates: list[Performance]
    email: str
    orders: list[Order] = field(default_factory=list)
    at_desk: int = 0
    mails: Counter[str] = field(default_factory=Counter)
    exchanged: list[tuple[int, str]] = field(default_factory=list)
    """The performance and the code of each ticket that was exchanged."""

    def add(self, order: Order) -> None:
        self.orders.append(order)
        order.performance.orders.append(order)

    def orders_that_are(self, *statuses: str) -> list[Order]:
        return [each for each in self.orders if each.status in statuses]


def check_party_money(theatre: Theatre, party: Party) -> Iterator[Fault]:
    """The theatre keeps the price of the valid tickets, and no online payment comes back as cash."""
    owed, kept = Counter(), 0
    for order in party.orders:
        shown = theatre.shown(order)
        states = {"sold": "confirmed", "open": "unpaid", "unsold": "expired cancelled", "ended": "refunding refunded"}
        is_priced = abs(shown["price"] - order.price) <= order.slack or order.status in ("ended", "unsold")
        if shown["state"] not in states[order.status].split() or not is_priced:
            yield Fault("a party's order differs from the model", f"{shown}, not {order.status} at {order.price}")
            return
        if order.slack:
            order.share(shown["price"])
        kept += order.price * (order.status == "sold")
        for refund in shown["refunds"]:
            owed[refund["state"]] += refund["amount"]
    online = sum(max(theatre.money(each).left, 0) for each in party.orders if each.sessions)
    detail = f"{online} online, {party.at_desk} at the desk, refunds {owed}, tickets for {kept}"
    if owed["requested"] or online + party.at_desk - owed["failed"] - owed["to_hand_back"] != kept:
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
    yield from _check_export(theatre, party)
    yield from check_audit(theatre)


def check_party_mails(theatre: Theatre, party: Party) -> Iterator[Fault]:
    mails = Counter(str(each["subject"]).partition(":")[0] for each in theatre.servers.mailbox.to.get(party.email, []))
    if missing := party.mails - mails:
        yield Fault("a party lacks an e-mail", f"{missing}; it has {mails}")
    is_refunded = any(theatre.money(each).returned for each in party.orders if each.sessions)
    if bool(mails["Your refund"]) != is_refunded:
        yield Fault("a party's e-mails and its refunds differ", str(mails))
    was_exchanged = False
    for mail in theatre.servers.mailbox.to.get(party.email, []):
        text = mail.get_body(("plain",)).get_content()
        is_of_first = bool(party.orders) and party.orders[0].id in text
        was_exchanged |= is_of_first and "get in exchange" in text
        if was_exchanged and is_of_first and mail["subject"].startswith("Your refund") and "in exchange" not in text:
            yield Fault("a refund names the first performance and not the exchange", text)


def _check_export(theatre: Theatre, party: Party) -> Iterator[Fault]:
    sums: Counter[str] = Counter()
    for date in party.dates:
        file = io.BytesIO(theatre.browser.get(f"{OFFICE}/money.xlsx?performance={date.id}").content)
        head, *rows = openpyxl.load_workbook(file).worksheets[0].iter_rows(values_only=True)
        for row in rows:
            way = {"Online, card": "online", "Moved by an exchange": "moved"}.get(row[5], "desk")
            sums[way] += date.currency.minor(Decimal(str(row[head.index("Gross")])))
    payments = [theatre.money(each) for each in party.orders if each.sessions]
    expected = Counter(online=sum(each.captured - each.returned for each in payments), desk=party.at_desk)
    if sums != expected:
        yield Fault("the export differs from a party's money", f"{sums}, not {expected}")
