"""Compares a party's balance per method, its tax per rate, and the office's sentences with "all" with the model."""

import io
import re
from collections import Counter
from collections.abc import Iterable, Iterator
from decimal import Decimal

import openpyxl

from tests.plugins.frontrow.life.browser import API, OFFICE, numbers_in, text_of
from tests.plugins.frontrow.life.document_checks import text_in_pdf
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.model import Order
from tests.plugins.frontrow.life.party import Party
from tests.plugins.frontrow.life.theatre import Theatre

TAX_LINE = re.compile(r"^([\d.]+) % \S+ \w+ \S+ \w+ (\S+) \w+$", re.MULTILINE)
"""An invoice's rate, net, tax and gross."""
ROUNDING_UNITS = 40
"""The manual does not say which rate gets the odd cent of a shared amount."""


def to_hand_back(theatre: Theatre, party: Party) -> Iterator[tuple[str, str, str, int]]:
    """The page, the form, the method and the amount of each refund that the office asks the clerk to pay."""
    for date in party.dates:
        path = f"{OFFICE}/refunds?performance={date.id}"
        for row in theatre.browser.page(path).select(".refunds li"):
            if row.select_one(".state").text == "To hand back":
                (amount,) = numbers_in(row.b.text)
                yield path, row.form["action"], row.small.text.rpartition(" · ")[2], date.currency.minor(amount)


def check_account(theatre: Theatre, party: Party) -> Iterator[Fault]:
    currency = party.dates[0].currency
    asked, exported, shown, rates = Counter(party.handed_back), Counter(), Counter(), Counter()
    for _, _, method, amount in to_hand_back(theatre, party):
        asked[method] += amount
    if asked - party.paid:
        yield Fault("a method is to give back more than it took", f"{asked} of {party.paid}")
    for date in party.dates:
        file = io.BytesIO(theatre.browser.get(f"{OFFICE}/money.xlsx?performance={date.id}").content)
        head, *rows = openpyxl.load_workbook(file).worksheets[0].values
        for row in (dict(zip(head, each, strict=True)) for each in rows):
            gross, tax = (currency.minor(Decimal(str(row[name]))) for name in ("Gross", "Tax"))
            rate = round(Decimal(row["Tax rate"]) * 100, 3)
            exported[row["Paid by"]] += gross
            rates[rate] += gross
            if abs(tax - gross * rate / (100 + rate)) > Decimal("0.5"):
                yield Fault("the export's tax does not fit its rate", str(row))
        page = theatre.browser.page(f"{OFFICE}/performances/{date.id}/money")
        for row in page.select("table.sums:has(tr.total) tbody:first-of-type tr"):
            shown[row.th.text] += currency.minor(Decimal(row.select("td")[2].text))
    expected = Counter({**party.paid, "Online, card": party.online(theatre)})
    expected.subtract(party.handed_back)
    if not exported == shown == expected:
        yield Fault("the balance of a method is wrong", f"export {exported}, page {shown}, not {expected}")
    if not party.debt(theatre) and not party.won_back:
        yield from _check_rates("the export", rates, party.orders_that_are("sold"), currency.unit)
    for order in party.orders:
        is_billed = order.status == "sold" or (order.status == "open" and order in party.invoiced)
        yield from _check_rates("an invoice", _invoiced(theatre, order), [order] * is_billed, currency.unit)


def check_sentences(theatre: Theatre, party: Party) -> Iterator[Fault]:
    """Each sentence that says something about all orders, bookings or buyers."""
    browser = theatre.browser
    for date in party.dates:
        path, live = f"{OFFICE}/performances/{date.id}", sum(each.status in ("sold", "open") for each in date.orders)
        text = browser.text(path)
        if not date.is_cancelled:
            yield from _check_count(text, "cancel all N bookings", live)
            yield from _check_count(browser.text(f"{path}/message"), "Addresses: N", min(live, 1))
        elif date in party.owing_dates if "All orders are refunded" in text else not party.debt(theatre):
            yield Fault('"All orders are refunded" is wrong or missing', f"{party.debt(theatre)} is owed: {text[:400]}")
        (answer,) = browser.submit(theatre.form(f"{path}/money", "main form[method=post]", "compare the books"))
        if "under way" not in (text := text_of(answer)):
            yield from _check_count(text, "All N orders agree", sum(bool(each.sessions) for each in date.orders))
    # A kill may leave an order that never got its places.
    if party.orders and not theatre.servers.kills:
        text = browser.text(f"{OFFICE}/orders/{party.orders[0].id}")
        yield from _check_count(text, "all orders with this e-mail address. Orders: N", len(party.orders))


def _check_count(text: str, sentence: str, expected: int) -> Iterator[Fault]:
    found = re.search(sentence.replace("N", r"(\d+)"), text)
    if not found or int(found[1]) != expected:
        yield Fault(f'"{sentence}" is wrong', f"not {expected}: {found[0] if found else text}")


def _invoiced(theatre: Theatre, order: Order) -> Counter[Decimal]:
    sums: Counter[Decimal] = Counter()
    for each in theatre.browser.get(f"{API}/orders/{order.id}/invoices").json()["invoices"]:
        if not theatre.documents.get(each["number"]):
            theatre.documents[each["number"]] = text_in_pdf(theatre.browser.get(each["url"]).content)
        for rate, gross in TAX_LINE.findall(theatre.documents[each["number"]]):
            sums[Decimal(rate)] += order.currency.minor(Decimal(gross))
    return sums


def _check_rates(view: str, shown: Counter[Decimal], orders: Iterable[Order], unit: int) -> Iterator[Fault]:
    expected: Counter[Decimal] = Counter()
    for place in (place for order in orders for place in order.places):
        expected[place.tax_rate] += place.price
    if any(abs(shown[rate] - expected[rate]) > ROUNDING_UNITS * unit for rate in (*shown, *expected)):
        yield Fault(f"{view} has another tax rate than the tickets", f"{shown}, not {expected}")
