"""Buyers order and pay online: in time, late, slowly or never."""

import time
from fractions import Fraction

import httpx
from hypothesis import strategies as st

from tests.plugins.frontrow.life import programme_steps
from tests.plugins.frontrow.life.browser import API, OFFICE, complaint_in
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.model import REDUCTION, WITHOUT_SALE, Order, Performance, Place
from tests.plugins.frontrow.life.provider import intents_of
from tests.plugins.frontrow.life.steps import ENDING, PAYING, PICK, step
from tests.plugins.frontrow.life.theatre import SKIPPED_MAX_S, StepEnded, Theatre, pick_from
from tests.plugins.frontrow.stripe_mock import KEY
from tests.plugins.frontrow.stripe_mock.currencies import MINIMUM, major

NAMES = (
    "Nora Feld",
    "Zoë O'Neill-Ångström",
    '=1+1 <b>"Bo"</b>',
    "=?utf-8?q?Nora=0D=0AX-Note:_typed=0D=0A=0D=0AHello?=",
)
PRESSES_MAX = 5
"""How often a buyer presses "Pay" before giving up."""
BASKET = {"pick": PICK, "count": st.sampled_from([2, 1, 3]), "stands": st.sampled_from([False, False, True])}
METHOD = st.sampled_from(["card", "instant"])


@step(PAYING, weight=5, method=METHOD, **BASKET)
def buy(theatre: Theatre, pick: int, count: int, stands: bool, method: str) -> None:
    _pay(theatre, place_order(theatre, pick, count, stands, method))


@step(PAYING, method=METHOD, **BASKET)
def order_and_wait(theatre: Theatre, pick: int, count: int, stands: bool, method: str) -> None:
    """The buyer reaches Stripe's page, where the bank may decline a card."""
    order = place_order(theatre, pick, count, stands, method)
    if pick % 2:
        theatre.tell("the card is declined", order)
        theatre.stripe.decline(order.sessions[-1])


@step(PAYING, pick=PICK)
def pay(theatre: Theatre, pick: int) -> None:
    soon = theatre.clock.now() + theatre.patience_s
    waiting = [each for each in theatre.orders_that_are("open") if not theatre.money(each).is_processing]
    order = pick_from([each for each in waiting if each.pay_by > soon], pick)
    _open_payment_page(theatre, order)
    _pay(theatre, order)


@step(PAYING, **BASKET)
def pay_slowly(theatre: Theatre, pick: int, count: int, stands: bool) -> None:
    """The buyer chooses a method that takes days, such as a direct debit."""
    order = place_order(theatre, pick, count, stands, "instant")
    theatre.tell("pay by a method that stays processing", order)
    theatre.stripe.pay(order.sessions[-1], is_slow=True)


@step(ENDING, is_polled=False, weight=2, pick=PICK, succeeds=st.sampled_from([True, True, False]))
def finish_slow_payment(theatre: Theatre, pick: int, succeeds: bool) -> None:
    order = pick_from([each for each in theatre.orders if theatre.money(each).is_processing], pick)
    theatre.tell(f"the slow payment {'succeeds' if succeeds else 'fails'}", order)
    theatre.stripe.finish_payment(intents_of(theatre.stripe, order)[-1]["id"], succeeds=succeeds)
    if succeeds:
        order.receive_money(theatre.clock.now(), SKIPPED_MAX_S)


@step(
    ENDING,
    method=METHOD,
    then=st.sampled_from(["an hour", "a month", "the buyer gives up", "the office ends it", "cancel"]),
    **BASKET,
)
def pay_unnoticed(theatre: Theatre, pick: int, count: int, stands: bool, method: str, then: str) -> None:
    """The buyer pays, and something ends the order before Stripe's webhook comes."""
    order = place_order(theatre, pick, count, stands, method)
    theatre.tell("pay, and the webhook is late", order)
    theatre.stripe.pay(order.sessions[-1])
    order.status = "undecided"
    if then in programme_steps.SPANS_S:
        programme_steps.let_time_pass(theatre, then)
    elif then == "cancel":
        programme_steps.cancel(theatre, order.performance)
    else:
        _give_up(theatre, order, by_office=then == "the office ends it")


@step(ENDING, by_office=st.booleans(), method=METHOD, **BASKET)
def pay_after_the_end(theatre: Theatre, pick: int, count: int, stands: bool, method: str, by_office: bool) -> None:
    """The order ends while its payment page is on the buyer's screen. The buyer pays if the page still allows it."""
    order = place_order(theatre, pick, count, stands, method)
    _give_up(theatre, order, by_office)
    if theatre.stripe.pay(order.sessions[-1]):
        theatre.tell("pay on the page that is still open", order)


@step(ENDING, pick=PICK, by_office=st.booleans())
def give_up(theatre: Theatre, pick: int, by_office: bool) -> None:
    _give_up(theatre, pick_from(theatre.orders_that_are("open"), pick), by_office)


@step(pick=PICK)
def buy_too_late(theatre: Theatre, pick: int) -> None:
    now = theatre.clock.now()
    over = [each for each in theatre.performances if each.is_cancelled or each.sale_ends_at < now]
    performance = pick_from(over, pick)
    theatre.tell(f"try to hold a place in {performance.name}, whose sale is over")
    wanted = {"event_id": performance.id, "buyer": "latecomer", "area": performance.area, "quantity": 1}
    if _post_until(theatre, "/holds", wanted, range(400, 500)).is_success:
        kind = "cancelled" if performance.is_cancelled else "past"
        theatre.record(Fault(f"a {kind} performance is on sale", performance.name))


@step(pick=PICK)
def roll_the_key(theatre: Theatre, pick: int) -> None:
    """Stripe refuses the key for a while. The buyer, the office and the log must say so."""
    order = place_order(theatre, pick, 1, False, "card", opens_page=False)
    theatre.tell("Stripe refuses the key while the buyer presses Pay", order)
    logged = theatre.servers.log.stat().st_size
    theatre.stripe.key = "sk_test_rolled"
    try:
        answer = theatre.browser.send("POST", f"{API}/orders/{order.id}/payment", json={})
        deadline = time.monotonic() + theatre.patience_s
        while not (is_shown := "Expired API Key" in theatre.browser.text(f"{OFFICE}/")) and time.monotonic() < deadline:
            time.sleep(0.3)
    finally:
        theatre.stripe.key = KEY
    if answer.status_code != 503:
        theatre.record(Fault("a refused key is hidden from the buyer", complaint_in(answer)[:60], order))
    if not is_shown:
        theatre.record(Fault("a refused key is hidden from the office", "the first page does not name it", order))
    if b"Expired API Key" not in theatre.servers.log.read_bytes()[logged:]:
        theatre.record(Fault("a refused key is missing in the log", "no line names it", order))


def choose_places(performance: Performance, pick: int, count: int, stands: bool) -> list[Place]:
    """Free seats from the front or the back, or standing places. With some picks, the last one is reduced."""
    free = performance.free_seats()[:: -1 if pick % 4 == 3 else 1]
    keys = [(seat, 0) for seat in sorted(free[:count])]
    if stands or not keys:
        keys = [(performance.area, nth + 1) for nth in range(count)]
    is_reduced = pick % 3 == 1 and ("front", REDUCTION) in performance.prices
    reductions = [""] * (len(keys) - 1) + [REDUCTION if is_reduced else ""]
    return [
        Place(*key, Fraction(performance.price_of(key[0], reduction)), reduction)
        for key, reduction in zip(keys, reductions, strict=True)
    ]


def describe(performance: Performance, places: list[Place]) -> str:
    names = [f"{performance.seats[each.place_id][0] if not each.nth else f'floor {each.nth}'}" for each in places]
    return ", ".join(f"{name} {each.reduction}".strip() for name, each in zip(names, places, strict=True))


def place_order(theatre: Theatre, pick: int, count: int, stands: bool, method: str, opens_page: bool = True) -> Order:
    """Hold places, order them, and press "Pay" until Stripe's page opens."""
    performance, number = programme_steps.on_sale(theatre, pick), next(theatre.numbers)
    places, currency, buyer = choose_places(performance, pick, count, stands), performance.currency, f"guest-{number}"
    total = sum(int(each.price) // currency.unit * currency.unit for each in places)
    told = f"order {describe(performance, places)} of {performance.name} for {total} {currency.code} by {method}"
    theatre.tell(told)
    # An own shop sends seats in the order of its buyer's clicks.
    asked = places[::-1] if number % 2 and not places[0].nth else places
    wanted = {"token": _hold(theatre, performance, asked, buyer), "buyer": buyer, "method": method}
    wanted |= {"name": NAMES[number % len(NAMES)], "email": f"{buyer}@example.org"}
    wanted |= {"reductions": [each.reduction for each in asked]} if places[-1].reduction else {}
    answers = theatre.browser.repeat(theatre.conditions.sending, "POST", f"{API}/orders", json=wanted)
    made = [each.json() for each in answers if each.is_success]
    is_too_small = float(currency.major(total)) < float(MINIMUM.get(currency.code.lower(), 0))
    if is_too_small and not made and "amount-too-small" in answers[0].text:
        theatre.browser.send("DELETE", f"{API}/holds/{wanted['token']}")
        raise StepEnded
    if is_too_small or len({each["id"] for each in made}) != 1:
        performance.unknown_seats.update(each.place_id for each in places if not each.nth)
        kind = "an order below Stripe's minimum is accepted" if is_too_small else "a hold does not become one order"
        raise theatre.fail(kind, f"{told}: {[each.text[:200] for each in answers]}")
    order = Order(made[0]["id"], performance, wanted["email"], method, places, total, "open", made[0]["pay_by"])
    order.share(total)
    order.history.append(theatre.story[-1])
    performance.orders.append(order)
    theatre.counts["orders"] += 1
    if opens_page:
        _open_payment_page(theatre, order)
    return order


def _hold(theatre: Theatre, performance: Performance, places: list[Place], buyer: str) -> str:
    seats = [each.place_id for each in places if not each.nth]
    wanted = {"seats": seats} if seats else {"area": performance.area, "quantity": len(places)}
    held = _post_until(theatre, "/holds", {"event_id": performance.id, "buyer": buyer} | wanted, range(200, 300))
    if held.is_success:
        return held.json()["token"]
    performance.unknown_seats.update(seats)
    # A killed worker may leave its holds behind until they lapse.
    raise StepEnded if theatre.servers.kills else theatre.fail("free places cannot be held", complaint_in(held))


def _post_until(theatre: Theatre, path: str, body: dict, statuses: range) -> httpx.Response:
    """Workers remember the state of a sale for a moment, so ask until the status is as expected."""
    deadline = time.monotonic() + theatre.patience_s / (10 if theatre.servers.kills else 1)
    while True:
        answer = theatre.browser.send("POST", API + path, json=body)
        if answer.status_code in statuses or time.monotonic() > deadline:
            return answer
        time.sleep(0.5)


def _open_payment_page(theatre: Theatre, order: Order) -> None:
    for _ in range(PRESSES_MAX):
        answers = theatre.browser.repeat(
            theatre.conditions.sending, "POST", f"{API}/orders/{order.id}/payment", json={}
        )
        urls = [url for each in answers if each.is_success and (url := each.json().get("pay_url"))]
        if urls:
            break
    else:
        raise theatre.fail("the buyer never reaches the payment page", complaint_in(answers[0])[:200], order)
    seen = dict.fromkeys([*order.sessions, *(url.rpartition("/")[2] for url in urls)])
    order.sessions = sorted(seen, key=lambda each: theatre.stripe.sessions[each]["status"] == "open")
    session = theatre.stripe.sessions[order.sessions[-1]]
    if (asked := major(session["amount_total"], session["currency"])) != order.currency.major(order.total):
        detail = f"{asked} {session['currency']} instead of {order.currency.major(order.total)}"
        raise theatre.fail("Stripe asks for another amount than the price", detail, order)


def _pay(theatre: Theatre, order: Order) -> None:
    theatre.tell("pay", order)
    will_be_declined = order.method == "card" and theatre.conditions.stripe == "refuses"
    if theatre.stripe.pay(order.sessions[-1]) is None:
        raise theatre.fail("the payment page of an open order is closed", order.sessions[-1], order)
    if will_be_declined:
        order.status = "undecided"
    else:
        order.receive_money(theatre.clock.now(), SKIPPED_MAX_S)


def _give_up(theatre: Theatre, order: Order, by_office: bool) -> None:
    theatre.tell(f"the {'office' if by_office else 'buyer'} ends the order", order)
    if by_office:
        what = "end an order that is not confirmed"
        form = theatre.form(f"{OFFICE}/orders/{order.id}", "form[action$='/refund']", what, order)
        theatre.submit(form, what, order, has_acted=lambda: theatre.shown(order)["state"] in WITHOUT_SALE, why="ill")
        order.end()
        return
    answers = theatre.browser.repeat(theatre.conditions.sending, "DELETE", f"{API}/orders/{order.id}")
    # A payment that the host has just noticed wins against the buyer's wish.
    if order.status == "open" and not any(each.is_success for each in answers):
        raise theatre.fail("a buyer cannot give up an unpaid order", complaint_in(answers[0]), order)
    if order.status == "open":
        order.end()
