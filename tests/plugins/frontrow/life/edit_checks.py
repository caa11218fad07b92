"""Compares each seat, by its name, and what each ticket holder was last told with the model."""

import re
from collections.abc import Iterator
from datetime import datetime

from tests.plugins.frontrow.life.browser import API
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.model import Order, Performance
from tests.plugins.frontrow.life.programme_steps import ZONE
from tests.plugins.frontrow.life.theatre import Theatre


def check_seats(theatre: Theatre, performance: Performance) -> Iterator[Fault]:
    plan = theatre.browser.get(f"{API}/events/{performance.id}/map").json()
    prices = {tier["code"]: tier["price"] for tier in plan["tiers"]}
    shown = {
        f"{row['label']} {number}": (prices.get(row["tier"]), [nth, "accessible"] in row["kinds"])
        for row in plan["sections"][0]["rows"]
        for nth, number in enumerate(row["numbers"])
    }
    expected = {
        name: (performance.prices[category, ""], name in performance.wheelchairs)
        for name, category in performance.seats.values()
    }
    if wrong := shown.items() ^ expected.items():
        yield Fault("a seat has another's price or kind", str(sorted(wrong, key=str)))
    letters = theatre.browser.get(f"{API}/events/{performance.id}/state").json()["seats"]
    for name, letter in zip(shown, letters, strict=True):
        if letter != "s" and (letter == "b") != (name in performance.kept_back):
            yield Fault("a kept-back seat is on sale, or another one is kept back", f"{name} is {letter}")


def check_last_told(theatre: Theatre, order: Order) -> Iterator[Fault]:
    """The newest e-mail with tickets has today's name, date, place and seats."""
    mails = [each for each in theatre.servers.mailbox.to.get(order.email, []) if any(each.iter_attachments())]
    texts = [text for each in mails if order.id in (text := each.get_body(("plain",)).get_content())]
    if order.status != "sold" or not texts:
        return
    performance, text = order.performance, re.sub("Before: .*", "", texts[-1]).replace("\u202f", " ")
    start = performance.times.get("starts_at")
    dates = {f"{datetime.fromtimestamp(start, ZONE):%B %-d, %Y, %-I:%M %p}"} if start else set()
    if set(re.findall(r"\w+ \d+, \d{4}, \d+:\d+ [AP]M", text)) != dates:
        yield Fault("the last e-mail has another date", f"{dates}: {text}", order)
    if not {performance.name, performance.place} <= set(text.splitlines()):
        yield Fault("the last e-mail has another name or place", text, order)
    found = re.findall(r"Row (\w), seat (\d+)( \(wheelchair)?", text)
    names = (performance.seats[seat][0] for seat in order.seats)
    seats = {name: name in performance.wheelchairs for name in names}
    if {f"{row} {number}": bool(kind) for row, number, kind in found} != seats:
        yield Fault("the last e-mail has other seats, or hides a wheelchair place", f"{seats}: {text}", order)
