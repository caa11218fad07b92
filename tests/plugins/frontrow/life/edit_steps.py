"""The organiser edits what is on sale already: plans, prices, kept-back seats, dates and names, and repeats it."""

import time
from dataclasses import replace
from datetime import datetime

from hypothesis import strategies as st

from tests.plugins.frontrow.life import office_steps
from tests.plugins.frontrow.life.browser import OFFICE
from tests.plugins.frontrow.life.model import DAY_S, Performance
from tests.plugins.frontrow.life.programme_steps import ZONE, on_sale, plan_prices, read_places, save_hall
from tests.plugins.frontrow.life.steps import PICK, REFUNDING, step
from tests.plugins.frontrow.life.theatre import StepEnded, Theatre, pick_from

PLAN_EDITS = ("remove a chair", "add a row", "reverse the rows", "mark wheelchair places", "price a seat")
NEWS = {"starts_at": "Postponed", "place": "New venue", "name": "Updated details", "doors_at": "Updated details"}
PERFORMANCES_MAX = 5
STALE_PRICE_S = 2.0
"""Another worker may use the old price for a second."""


@step(weight=3, pick=PICK, seat=PICK, edit=st.sampled_from(PLAN_EDITS))
def edit_the_plan(theatre: Theatre, pick: int, seat: int, edit: str) -> None:
    """Performances keep the seats that they have."""
    performance = on_sale(theatre, pick)
    hall = performance.hall
    name = pick_from(list(hall.seats)[::-1], seat)
    theatre.tell(f"{edit} in {hall.name} ({name})")
    if edit == "remove a chair":
        del hall.seats[name]
    elif edit == "add a row":
        hall.seats = {"C 1": "box", "C 2": "box"} | hall.seats
    elif edit == "reverse the rows":
        hall.seats = dict(reversed(hall.seats.items()))
    elif edit == "price a seat":
        hall.seats[name] = "box"
    else:
        hall.wheelchairs ^= set(list(hall.seats)[seat % 2 :: 2])
    if not (answer := save_hall(theatre, hall, performance.currency)).is_success and not theatre.was_cut:
        raise theatre.fail("the office refuses to save a plan", answer.text)
    hall.revision += 1


@step(weight=3, pick=PICK)
def repeat(theatre: Theatre, pick: int) -> None:
    """The new night has today's plan. Each seat that the original has keeps its category, and stays kept back."""
    old = on_sale(theatre, pick)
    if not old.times or len(theatre.performances) >= PERFORMANCES_MAX:
        raise StepEnded
    theatre.tell(f"repeat {old.name}")
    times = {name: at + DAY_S for name, at in old.times.items()}
    form = theatre.form(_path(old), "[name=repeat_0]", "repeat")
    listed = theatre.browser.page(theatre.submit(form, "repeat", repeat_0=_clock(times["starts_at"])))
    event_id = max(int(each["href"].rpartition("/")[2]) for each in listed.select(".performances a"))
    form = theatre.form(f"{OFFICE}/performances/{event_id}", "[name=state]", "publish")
    theatre.submit(form, "publish", state="open", tax="7")
    known = dict(old.seats.values())
    categories = {name: known.get(name, category) for name, category in old.hall.seats.items()}
    seats, area = read_places(theatre, event_id, categories)
    prices = {(each, ""): plan_prices(old.currency)[each] for each in categories.values()} | old.prices
    new = replace(old, id=event_id, seats=seats, area=area, prices=prices, times=times, orders=[], unknown_seats=set())
    new.kept_back, new.wheelchairs = old.kept_back & set(categories), set(old.hall.wheelchairs)
    theatre.performances.append(new)


@step(weight=2, pick=PICK, seat=PICK, moves_row=st.booleans())
def change_a_price(theatre: Theatre, pick: int, seat: int, moves_row: bool) -> None:
    """A category gets more expensive, or a row gets another category. Orders keep their price."""
    performance = on_sale(theatre, pick)
    name, category = pick_from(list(performance.seats.values())[::2], seat)
    path, currency = f"{_path(performance)}/prices", performance.currency
    if moves_row:
        other = "back" if category == "front" else "front"
        _save(theatre, path, "[name=rows]", performance, place="section:Stalls", rows=name[0], tier=other)
        performance.seats |= {key: (each, other) for key, (each, _) in performance.seats.items() if each[0] == name[0]}
    else:
        performance.prices[category, ""] += 100 * currency.unit
        typed = {f"price-{category}": str(currency.major(performance.prices[category, ""]))}
        _save(theatre, path, "[name=tax-front]", performance, **typed)
    time.sleep(STALE_PRICE_S * (theatre.servers.workers > 1))


@step(weight=3, pick=PICK, seat=PICK)
def keep_back_or_release(theatre: Theatre, pick: int, seat: int) -> None:
    performance = on_sale(theatre, pick)
    kept = replace(performance, wants_kept_back=True).free_seats()
    chosen = pick_from(sorted(performance.free_seats() + kept), seat)
    keep = "release" if chosen in kept else "back"
    _save(theatre, f"{_path(performance)}/sell", "[name=keep]", performance, seat=chosen, keep=keep)
    performance.kept_back ^= {performance.seats[chosen][0]}


@step(REFUNDING, weight=3, pick=PICK, how=st.sampled_from(["sell", "exchange"]))
def give_a_kept_back_seat(theatre: Theatre, pick: int, how: str) -> None:
    for each in theatre.performances:
        each.wants_kept_back = True
    try:
        if how == "sell":
            office_steps.sell_at_the_desk(theatre, pick, 2, False, "cash")
        else:
            office_steps.exchange(theatre, pick, 0, 0)
    finally:
        for each in theatre.performances:
            each.wants_kept_back = False


@step(weight=3, pick=PICK, field=st.sampled_from(list(NEWS)))
def change_a_detail(theatre: Theatre, pick: int, field: str) -> None:
    """Remove the date, open the doors earlier, or type another place or name."""
    performance = on_sale(theatre, pick)
    if field in ("name", "place"):
        value = f"Boathouse {next(theatre.numbers)}."
        setattr(performance, field, value)
    elif field not in performance.times:
        raise StepEnded
    elif field == "doors_at":
        performance.times[field] -= 300
        value = _clock(performance.times[field])
    else:
        value, performance.times = "", {}
    _save(theatre, _path(performance), "[name=starts_at]", performance, **{field: value})
    for order in performance.orders:
        order.mails[NEWS[field]] += order.status == "sold"


def _save(theatre: Theatre, path: str, selector: str, performance: Performance, **typed: object) -> None:
    """These forms set a value. So after a kill, the organiser fills in a fresh one."""
    theatre.tell(f"save {typed} for {performance.name}", *performance.orders)

    def send(**options) -> str:
        return theatre.submit(theatre.form(path, selector, "edit"), "save an edit", **options, **typed)

    send(has_acted=send)


def _path(performance: Performance) -> str:
    return f"{OFFICE}/performances/{performance.id}"


def _clock(at: int) -> str:
    return f"{datetime.fromtimestamp(at, ZONE):%Y-%m-%dT%H:%M}"
