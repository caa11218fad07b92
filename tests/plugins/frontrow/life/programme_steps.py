"""The organiser publishes, moves and cancels performances, and time passes."""

import io
from collections import Counter
from datetime import datetime
from decimal import Decimal
from zoneinfo import ZoneInfo

import httpx
import openpyxl
from hypothesis import strategies as st

from tests.plugins.frontrow.life.browser import API, OFFICE, Form
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.model import (
    CURRENCIES,
    DAY_S,
    HOUR_S,
    MINUTE_S,
    REDUCTION,
    TAX_RATES,
    Currency,
    Hall,
    Performance,
)
from tests.plugins.frontrow.life.steps import ENDING, PICK, step
from tests.plugins.frontrow.life.theatre import SKIPPED_MAX_S, StepEnded, Theatre, pick_from

ZONE = ZoneInfo("Asia/Tokyo")
"""It is far from UTC and has no summer time, so a move by some hours has one meaning."""
ROWS, SEATS_PER_ROW, STANDING_PLACES = {"A": "front", "B": "back"}, 8, 200
CATEGORIES = ("front", "back", "floor")
PERFORMANCES_MAX = 2
SPANS_S = {"an hour": HOUR_S, "a day": DAY_S + HOUR_S, "a month": 31 * DAY_S}


@step(currency=st.integers(0, len(CURRENCIES) - 1), days=st.sampled_from([70, 1, 20]), has_sale_end=st.booleans())
def publish(theatre: Theatre, currency: int, days: int, has_sale_end: bool) -> None:
    if len(_on_sale(theatre)) < PERFORMANCES_MAX:
        _publish(theatre, CURRENCIES[currency], days, has_sale_end)


def on_sale(theatre: Theatre, pick: int) -> Performance:
    """A performance whose sale goes on for some hours. Publishes one if there is none."""
    if not _on_sale(theatre):
        _publish(theatre, CURRENCIES[pick % len(CURRENCIES)], 40, False)
    return pick_from(_on_sale(theatre), pick)


@step(pick=PICK, hours=st.sampled_from([168, -5, 2, 1000]))
def move(theatre: Theatre, pick: int, hours: int) -> None:
    """Type a new start and leave the other times as they are. A postponed performance gets its date."""
    performance = on_sale(theatre, pick)
    path = f"{OFFICE}/performances/{performance.id}"
    moved = {name: time + hours * HOUR_S for name, time in performance.times.items()}
    moved = moved or {"starts_at": int(theatre.clock.now()) // MINUTE_S * MINUTE_S + 9 * DAY_S}
    theatre.tell(f"move {performance.name} by {hours} h", *performance.orders)
    start = _typed(moved["starts_at"])

    def details() -> Form:
        return theatre.form(path, "[name=starts_at]", "move a performance")

    theatre.submit(details(), "move", has_acted=lambda: details().values["starts_at"] == start, starts_at=start)
    for order in performance.orders:
        order.mails["New date"] += order.status == "sold"
    shown = details().values
    performance.times = {name: _read(shown[name]) for name in moved}
    if stayed := [name for name in moved if performance.times[name] != moved[name]]:
        theatre.record(Fault("a time stays behind when its performance moves", str(stayed)))


@step(ENDING, pick=PICK)
def cancel_performance(theatre: Theatre, pick: int) -> None:
    cancel(theatre, pick_from([each for each in theatre.performances if each.orders and not each.is_cancelled], pick))


def cancel(theatre: Theatre, performance: Performance) -> None:
    """Cancel a performance. Then a clerk sends a sale that was on the screen before."""
    path = f"{OFFICE}/performances/{performance.id}"
    desk = theatre.form(f"{path}/sell", "[name=method]", "sell")
    theatre.tell(f"cancel {performance.name}", *performance.orders)
    selector, typed = "form[action$='/cancel']", {"sure": "yes", "reason": "The roof leaks."}
    form = theatre.form(path, selector, "cancel a performance")
    theatre.submit(form, "cancel a performance", has_acted=lambda: not theatre.browser.form(path, selector), **typed)
    performance.is_cancelled = True
    for order in performance.orders:
        order.end("Cancelled")
    (answer,) = theatre.browser.submit(desk, **{f"area-{performance.area}": "1", "method": "cash"})
    if answer.status_code == 303:
        performance.unknown_seats.add(0)
        theatre.record(Fault("the desk sells a cancelled performance", answer.headers["location"]))


@step(span=st.sampled_from(list(SPANS_S)))
def let_time_pass(theatre: Theatre, span: str) -> None:
    theatre.tell(f"{span} passes", *theatre.orders)
    theatre.clock.advance(SPANS_S[span])
    theatre.browser.sign_in()


@step(pick=PICK)
def write_to_buyers(theatre: Theatre, pick: int) -> None:
    performance = pick_from([each for each in theatre.performances if each.seats_of("sold")], pick)
    path, what = f"{OFFICE}/performances/{performance.id}", "write to all buyers"
    form = theatre.browser.form(path, "[name=subject]") or theatre.form(f"{path}/message", "[name=subject]", what)
    theatre.tell(f"write to the buyers of {performance.name}", *performance.orders)
    subject = f"Notice {next(theatre.numbers)}."
    theatre.submit(form, what, subject=subject, text="Use the side entrance.")
    for order in performance.orders:
        order.mails[subject] += order.status == "sold"


@step(weight=2, pick=PICK)
def correct_the_tax(theatre: Theatre, pick: int) -> None:
    """All categories get another rate. The money of each settled order must then stand under that rate alone."""
    performance = pick_from([each for each in theatre.performances if each.orders], pick)
    path, rate = f"{OFFICE}/performances/{performance.id}/prices", 20 + next(theatre.numbers) % 70
    theatre.tell(f"correct the tax of {performance.name} to {rate} %", *performance.orders)
    taxes = {f"tax-{category}": rate for category, _ in performance.prices}
    theatre.submit(theatre.form(path, "[name=tax-front]", "set taxes"), "set taxes", **taxes)
    sold = [each for each in performance.orders if each.status == "sold" and each.price and not each.is_abandoned]
    for order in sold:
        order.corrections += 1
    if form := theatre.browser.form(path, "form[action$='/invoices']"):
        theatre.submit(form, "correct the invoices")
    export = theatre.browser.get(f"{OFFICE}/money.xlsx?performance={performance.id}").content
    names, *rows = openpyxl.load_workbook(io.BytesIO(export)).worksheets[0].values
    for order in sold:
        sums: Counter[int] = Counter()
        for row in (dict(zip(names, each, strict=True)) for each in rows if order.id in each):
            sums[round(row["Tax rate"] * 100)] += Decimal(str(row["Gross"]))
        is_settled = sums.total() == order.currency.major(order.price)
        if is_settled and {each for each, gross in sums.items() if gross} != {rate}:
            theatre.record(Fault("the export keeps a corrected tax rate", str(sums), order))


@step()
def note_payout(theatre: Theatre) -> None:
    reference = f"payout-{next(theatre.numbers)}-x"
    theatre.tell("note a payout")
    form = theatre.form(f"{OFFICE}/money", "[name=paid_on]", "note a payout")
    day = _typed(theatre.clock.now())[:10]
    theatre.submit(form, "note a payout", currency="EUR", amount="10", paid_on=day, reference=reference)
    if (count := theatre.browser.text(f"{OFFICE}/money").count(reference)) != 1:
        theatre.record(Fault("a payout that is sent twice is noted twice", f"{count} entries"))


@step()
def rename_seller(theatre: Theatre) -> None:
    theatre.tell("change the seller's name", *theatre.orders)
    form = theatre.form(f"{OFFICE}/settings", "[name=tax_number]", "change the seller")
    typed = {"name": f"Harbour Stage {next(theatre.numbers)}", "address": "Quay 4", "tax_number": "X1"}
    theatre.submit(form, "change the seller", **typed)


def _on_sale(theatre: Theatre) -> list[Performance]:
    soon = theatre.clock.now() + 2 * SKIPPED_MAX_S
    return [each for each in theatre.performances if not each.is_cancelled and each.sale_ends_at > soon]


def _publish(theatre: Theatre, currency: Currency, days: int, has_sale_end: bool) -> None:
    browser, name = theatre.browser, f"The Lighthouse {next(theatre.numbers)}."
    start = int(theatre.clock.now()) // MINUTE_S * MINUTE_S + days * DAY_S
    times = {"starts_at": start, "doors_at": start - 30 * MINUTE_S, "ends_at": start + 2 * HOUR_S}
    times |= {"sale_ends_at": start - HOUR_S} if has_sale_end else {}
    theatre.tell(f"publish {name} in {currency.code}, {days} days ahead")
    hall = _new_hall(theatre, currency)
    form = theatre.form(f"{OFFICE}/performances/new", "[name=venue]", "create a performance")
    typed = {"venue": hall.id, "name": name, "starts_at": _typed(start), "time_zone": ZONE.key}
    path = theatre.submit(form, "create a performance", **typed).partition("?")[0]
    drafts = {each["href"] for each in browser.page(f"{OFFICE}/?words={name}").select("a[href]") if name in each.text}
    if len(drafts) > 1:
        theatre.record(Fault("a new performance that is sent twice is created twice", str(drafts)))
    form = theatre.form(path, "[name=starts_at]", "set the times")
    theatre.submit(form, "set the times", **{field: _typed(time) for field, time in times.items()})
    prices = {(category, ""): price for category, price in zip(CATEGORIES, currency.prices, strict=True)}
    prices |= _set_prices(theatre, f"{path}/prices", currency, prices)
    theatre.submit(theatre.form(path, "[name=state]", "publish"), "publish", state="open")
    event_id = int(path.rpartition("/")[2])
    seats, area = read_places(theatre, event_id, hall.seats)
    where = hall, hall.name, set(hall.wheelchairs)
    theatre.performances.append(Performance(event_id, name, currency, seats, area, prices, times, *where))
    theatre.counts["performances"] += 1


def read_places(theatre: Theatre, event_id: int, categories: dict[str, str]) -> tuple[dict[int, tuple[str, str]], int]:
    """The seats of these names by their ids, and the area's id."""
    listed = theatre.browser.get(f"{API}/events/{event_id}/seats").json()["seats"]
    ids = {seat["label"].removeprefix("Stalls ").replace("-", " "): seat["id"] for seat in listed}
    area = theatre.browser.get(f"{API}/events/{event_id}").json()["areas"][0]["id"]
    return dict(sorted((ids[name], (name, category)) for name, category in categories.items())), area


def draw_hall(theatre: Theatre, currency: Currency) -> str:
    return _new_hall(theatre, currency).id


def _new_hall(theatre: Theatre, currency: Currency) -> Hall:
    seats = {f"{row} {number + 1}": category for row, category in ROWS.items() for number in range(SEATS_PER_ROW)}
    hall = Hall(f"Studio {next(theatre.numbers)}", seats)
    saved = save_hall(theatre, hall, currency)
    if theatre.was_cut and not saved.is_success:
        # The first try may have taken the name.
        raise StepEnded
    hall.id = saved.json()["url"].rpartition("/")[2]
    return hall


def plan_prices(currency: Currency) -> dict[str, int]:
    """The category "box" comes with a change of the plan."""
    return dict(zip(CATEGORIES, currency.prices, strict=True)) | {"box": 2 * currency.prices[0]}


def save_hall(theatre: Theatre, hall: Hall, currency: Currency) -> httpx.Response:
    rows: dict[str, dict] = {}
    for name, category in hall.seats.items():
        label, number = name.split()
        row = rows.setdefault(label, {"label": label, "tier": category, "seats": []})
        seat = {"number": number, "x": int(number) * 0.85 - 4, "y": 4 + ord(label) - ord("A")}
        seat |= {"kind": "accessible"} if name in hall.wheelchairs else {}
        row["seats"].append(seat | ({"tier": category} if category != row["tier"] else {}))
    prices = plan_prices(currency)
    codes = dict.fromkeys((*CATEGORIES, *hall.seats.values()))
    plan = {
        "name": hall.name,
        "currency": currency.code,
        "sections": [{"name": "Stalls", "tier": "front", "rows": list(rows.values())}],
        "tiers": [{"code": code, "name": code, "price": prices[code]} for code in codes],
        "areas": [{"name": "Floor", "tier": "floor", "capacity": STANDING_PLACES, "y": 12}],
    }
    token = theatre.form(f"{OFFICE}/settings", "[name=form_token]", "save settings").values["form_token"]
    path = f"{OFFICE}/plans/{hall.id}?revision={hall.revision}" if hall.id else f"{OFFICE}/plans"
    return theatre.browser.send("POST", path, json=plan, headers={"x-form-token": token})


def _set_prices(theatre: Theatre, path: str, currency: Currency, prices: dict) -> dict[tuple[str, str], int]:
    """Give the categories different tax rates, and a reduced price. Returns the reduced prices."""
    taxes = {f"tax-{category}": str(rate) for category, rate in TAX_RATES.items()}
    theatre.submit(theatre.form(path, "[name=tax-front]", "set prices"), "set prices", **taxes)
    reduced = {category: price * 2 // 3 for (category, _), price in prices.items()}
    typed = {f"reduced-{category}": str(currency.major(price)) for category, price in reduced.items()}
    try:
        form = theatre.form(path, "form[action$='/reductions']", "set reduced prices")
    except StepEnded:
        return {}
    theatre.submit(form, "set reduced prices", reduction=REDUCTION, **typed)
    return {(category, REDUCTION): price for category, price in reduced.items()}


def _typed(time: float) -> str:
    return f"{datetime.fromtimestamp(time, ZONE):%Y-%m-%dT%H:%M}"


def _read(text: str) -> int:
    return int(datetime.fromisoformat(text).replace(tzinfo=ZONE).timestamp())
