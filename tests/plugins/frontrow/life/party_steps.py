"""A party buys or reserves, and then keeps coming back to the desk. In a run with kills, many requests meet one."""

import random
import time
from collections.abc import Callable
from datetime import datetime
from decimal import Decimal
from urllib.parse import urlencode

from hypothesis import strategies as st

from tests.plugins.frontrow.life import programme_steps
from tests.plugins.frontrow.life.account_checks import check_account, check_sentences, to_hand_back
from tests.plugins.frontrow.life.browser import API, OFFICE
from tests.plugins.frontrow.life.buyer_steps import choose_places, place_order
from tests.plugins.frontrow.life.faults import Fault
from tests.plugins.frontrow.life.model import MINUTE_S, Order, Performance, Place
from tests.plugins.frontrow.life.party import Party, check_party_mails, check_party_money, check_party_views, take_rates
from tests.plugins.frontrow.life.provider import intents_of
from tests.plugins.frontrow.life.steps import REFUNDING, step
from tests.plugins.frontrow.life.theatre import StepEnded, Theatre, pick_from

CLASS_SIZE = 26
REQUESTS_DRAWN = 12
METHODS = {"transfer": "Bank transfer", "cash": "Cash", "terminal": "Card terminal"}
SECRET = "her husband is ill"
KILL_MS_MAX = 120
"""About as long as the host works on a form."""


def reserve(theatre: Theatre, party: Party, pick: int) -> None:
    date = pick_from([each for each in party.dates if not each.is_cancelled], pick)
    places = choose_places(date, 0, CLASS_SIZE if pick % 2 else 11, stands=bool(pick % 2))
    typed = _fields(date, places) | {"method": "reserved", "name": "Class 4b", "email": party.email}
    typed["until"] = _in_minutes(theatre, 48 * 60)
    order_id = _make_order(theatre, party, f"{OFFICE}/performances/{date.id}/sell", "[name=until]", typed)
    party.add(Order(order_id, date, party.email, "cash", places, int(sum(each.price for each in places)), "open"))
    party.mails["Your reservation"] += 1
    if order_id not in theatre.browser.get(f"{OFFICE}/").text:
        raise theatre.fail("the office does not see a reservation before its deadline", order_id)
    if "Receipt" in theatre.browser.text(f"/frontrow/orders/{order_id}"):
        raise theatre.fail("an unpaid reservation has a receipt", order_id)


def invoice(theatre: Theatre, party: Party, pick: int) -> None:
    order = pick_from(party.orders_that_are("open"), pick)
    _change(theatre, order, "[name=terms]", bill_to="A school", terms="IBAN 1")
    party.invoiced.add(order)
    take_rates(order)
    party.mails["Your reservation"] += 1


def pay(theatre: Theatre, party: Party, pick: int) -> None:
    _take_money(theatre, party, pick_from(party.orders_that_are("open"), pick), pick)


def pay_late(theatre: Theatre, party: Party, pick: int) -> None:
    """A transfer revives an expired reservation, unless somebody else has one of its seats."""
    order = pick_from([each for each in party.expired if not each.performance.is_cancelled], pick)
    party.expired.remove(order)
    if order.performance.seats_of("sold", "open").isdisjoint(order.seats):
        _take_money(theatre, party, order, 0)
    else:
        theatre.browser.submit(theatre.form(f"{OFFICE}/orders/{order.id}", "[name=amount]", "serve a party"))


def get_tickets_first(theatre: Theatre, party: Party, pick: int) -> None:
    order = pick_from([each for each in party.orders_that_are("open") if not each.is_on_account], pick)
    _change(theatre, order, "[name=on_account]", on_account="yes")
    order.is_on_account = True


def _take_money(theatre: Theatre, party: Party, order: Order, pick: int) -> None:
    method = list(METHODS)[pick % 3]
    _change(theatre, order, "[name=amount]", method=method)
    if order not in party.invoiced:
        take_rates(order)
    order.sell()
    party.paid[METHODS[method]] += order.price
    party.mails["Your tickets"] += 1


def miss_the_deadline(theatre: Theatre, party: Party, pick: int) -> None:
    order = pick_from(party.orders_that_are("open"), pick)
    _change(theatre, order, "[name=until]", until=_in_minutes(theatre, 5))
    theatre.clock.advance(7 * MINUTE_S)
    if not order.is_on_account:
        order.end()
        party.expired.append(order)
        party.invoiced.discard(order)
        party.mails["Your reservation has ended"] += 1


def another_date(theatre: Theatre, party: Party, pick: int) -> None:
    """Odd picks move all tickets. From 4 on they get cheaper places, and with 2 and 7 the difference is waived."""
    order = pick_from(party.orders_that_are("sold"), int(pick == 4))
    date = pick_from([each for each in party.dates if each is not order.performance and not each.is_cancelled], 0)
    old, unit = order.places[: None if pick % 2 else 2], date.currency.unit
    new = choose_places(date, 3 * (pick >= 4), len(old), pick == 6 or len(date.free_seats()) < len(old))
    query = {"ticket": [each.nth or each.place_id for each in old], "to": date.id, "quote": "yes"} | _fields(date, new)
    path = f"{OFFICE}/orders/{order.id}/exchange?{urlencode(query, doseq=True)}"
    difference = int(theatre.form(path, "[name=difference]", "exchange to another date").values["difference"])
    paid, price, slack = sum(each.price for each in old), sum(each.price for each in new), 2 * unit + len(order.places)
    if abs(price - paid - difference) > slack:
        raise theatre.fail("an exchange asks for a wrong difference", f"{difference}, not {price - paid}")
    is_waived = pick in (2, 7)
    method = "waived" if is_waived else "refunded" if difference < 0 else ("cash", "terminal")[len(party.orders) % 2]
    new_id = _make_order(theatre, party, path, "[name=difference]", {"method": method})
    party.add(made := Order(new_id, date, party.email, "cash", new, round(paid if is_waived else price), "sold"))
    made.slack = slack
    if method in METHODS:
        party.paid[METHODS[method]] += difference
    party.mails.update(["Your tickets", "Your order has changed"])
    keys = {each.key for each in old}
    party.exchanged += [(order.performance.id, code) for code, key in order.tickets.items() if key in keys]
    order.places = order.places[len(old) :]
    order.reprice(is_exact=False)
    if not order.places:
        order.end()


def shift(theatre: Theatre, party: Party, pick: int) -> None:
    """The first guest takes the second one's seat, and the second one a free seat."""
    order = pick_from([each for each in party.orders_that_are("sold", "open") if len(each.seats) > 1], pick)
    date, pair = order.performance, order.places[:2]
    seats = pair[1].place_id, pick_from(date.free_seats(), pick)
    if any(date.price_of(seat, "") < each.price for each, seat in zip(pair, seats, strict=True)):
        raise StepEnded
    typed = {f"new-{each.place_id}": date.seats[seat][0] for each, seat in zip(pair, seats, strict=True)}
    _change(theatre, order, "[name=exchange]", exchange="yes", **typed)
    for place, seat in zip(pair, seats, strict=True):
        category = date.seats[seat][1]
        if category != date.seats[place.place_id][1]:
            place.tax_rate = date.tax_rates[category]
        place.place_id = seat


def give_one_back(theatre: Theatre, party: Party, pick: int) -> None:
    order = pick_from([each for each in party.orders_that_are("sold", "open") if len(each.places) > 1], pick)
    place = order.places[-1]
    _change(theatre, order, "[name=reason]", **{"nth": place.nth} if place.nth else {"seat": place.place_id})
    order.places.remove(place)
    order.reprice(is_exact=False)


def end(theatre: Theatre, party: Party, pick: int) -> None:
    order = pick_from(party.orders_that_are("sold", "open"), pick)
    _change(theatre, order, "form[action$='/refund']", why=SECRET)
    order.end()
    if SECRET in theatre.browser.get(f"{API}/orders/{order.id}").text:
        theatre.record(Fault("a clerk's reason leaves the office", order.id))


def cancel(theatre: Theatre, party: Party, pick: int) -> None:
    programme_steps.cancel(theatre, pick_from(party.orders_that_are("sold", "open"), pick).performance)
    party.mails["Cancelled"] += 1


def lose_a_dispute(theatre: Theatre, party: Party, pick: int) -> None:
    """All tickets end, if the online payment alone has paid for them."""
    first = pick_from([each for each in party.orders if each.sessions and not party.paid.total()], pick)
    if (money := theatre.money(first)).charged_back or money.pending or party.won_back or not money.left:
        raise StepEnded
    (intent,) = (each for each in intents_of(theatre.stripe, first) if each["amount_received"])
    theatre.stripe.dispute(intent["id"], intent["amount_received"])
    theatre.stripe.close_dispute("lost", intent["id"])
    party.can_win = party.kept == money.captured
    for order in party.orders_that_are("sold"):
        order.end()


def win_late(theatre: Theatre, party: Party, pick: int) -> None:
    """The bank returns all or a part of a lost dispute. The tickets stay ended, and the theatre keeps the money."""
    first = pick_from(party.online_orders if party.can_win else [], pick)
    (intent,) = (each for each in intents_of(theatre.stripe, first) if each["amount_received"])
    theatre.stripe.reinstate(
        intent["id"], intent["amount_received"] // 3000 * 1000 if pick % 2 else intent["amount_received"]
    )
    party.won_back, party.can_win = party.online(theatre), False


def hand_back(theatre: Theatre, party: Party, pick: int) -> None:
    """The clerk pays each refund by the method that the office names."""
    pick_from(waiting := list(to_hand_back(theatre, party)), pick)
    for path, action, method, amount in waiting:
        _send(
            theatre,
            path,
            f"form[action='{action}']",
            {},
            lambda path=path, action=action: action not in theatre.browser.get(path).text,
        )
        party.handed_back[method] += amount


def correct_the_tax(theatre: Theatre, party: Party, pick: int) -> None:
    """The invoices of reservations are corrected too."""
    date = pick_from(party.orders_that_are("sold", "open"), pick).performance
    path = f"{OFFICE}/performances/{date.id}/prices"
    rates = {category: rate + Decimal(1 + pick) for category, rate in date.tax_rates.items()}
    taxes = {f"tax-{category}": str(rate) for category, rate in rates.items()}
    theatre.submit(theatre.form(path, "[name=tax-front]", "set taxes"), "set taxes", **taxes)
    if form := theatre.browser.form(path, "form[action$='/invoices']"):
        theatre.submit(form, "correct the invoices")
    date.tax_rates = rates
    for order in date.orders:
        take_rates(order)


def come_too_early(theatre: Theatre, party: Party, pick: int) -> None:
    """The desk must not sell or reserve a draft whose tax rate nobody has entered."""
    typed = {"venue": programme_steps.draw_hall(theatre, party.dates[0].currency), "name": "Draft", "time_zone": "UTC"}
    form = theatre.form(f"{OFFICE}/performances/new", "[name=venue]", "create a performance")
    desk = theatre.form(theatre.submit(form, "create a performance", **typed) + "/sell", "[name=until]", "sell")
    typed = (
        {"method": "reserved", "name": "Early", "until": _in_minutes(theatre, 60)} if pick % 2 else {"method": "cash"}
    )
    (answer,) = theatre.browser.submit(desk, **typed, **{name: 1 for name in desk.names if name.startswith("area-")})
    if answer.status_code == 303:
        theatre.record(Fault("the desk sells a draft without a tax rate", answer.headers["location"]))


_WEIGHTS = {another_date: 8, pay: 3, hand_back: 3, reserve: 3, pay_late: 3, win_late: 3}
_WEIGHTS |= dict.fromkeys((invoice, get_tickets_first, miss_the_deadline, lose_a_dispute), 2)
_WEIGHTS |= dict.fromkeys((cancel, shift, give_one_back, end, correct_the_tax, come_too_early), 1)
REQUESTS = {each.__name__: each for each in _WEIGHTS}


def _draw_requests(seed: int) -> list[tuple[str, int]]:
    """Hypothesis prefers short and uniform lists, which seldom reach a refund after an exchange."""
    draw = random.Random(seed)
    names = draw.choices([*REQUESTS], [*_WEIGHTS.values()], k=REQUESTS_DRAWN)
    first = draw.choice(
        ["pay", "invoice pay", "get_tickets_first give_one_back pay", "invoice miss_the_deadline pay_late"]
    )
    return [(name, draw.randrange(8)) for name in (*first.split(), *names, "cancel", "hand_back")]


@step(
    REFUNDING,
    is_polled=False,
    weight=6,
    currency=st.sampled_from([0, 3, 4, 5]),
    buys=st.booleans(),
    requests=st.integers(0, 2**32).map(_draw_requests),
)
def serve_a_party(theatre: Theatre, currency: int, buys: bool, requests: list[tuple[str, int]]) -> None:
    """The party's performances are hidden from the other steps, whose model has one payment per order."""
    others, theatre.performances = theatre.performances, []
    try:
        for days in (20, 21):
            programme_steps.publish(theatre, currency, days, has_sale_end=False)
        party = Party(theatre.performances, f"party-{next(theatre.numbers)}@example.org")
        if buys:
            party.orders.append(order := place_order(theatre, 3, 3, False, "card"))
            theatre.stripe.pay(order.sessions[-1])
            order.sell()
            take_rates(order)
            party.email = order.email
            _settle(theatre, party, check_party_money, check_party_views, check_party_mails)
        for name, pick in requests if buys else [("reserve", len(requests)), *requests]:
            _serve(theatre, party, name, pick)
    finally:
        theatre.performances = others


def _serve(theatre: Theatre, party: Party, name: str, pick: int) -> None:
    prices = {each: each.price for each in party.orders_that_are("sold")}
    kept, debt, cuts = party.kept, party.debt(theatre), theatre.browser.cuts
    theatre.tell(f"the party: {name} {pick}")
    try:
        REQUESTS[name](theatre, party, pick)
        theatre.counts[f"party {name}"] += 1
    except StepEnded:
        if cuts == theatre.browser.cuts:
            theatre.story.pop()
            return
    _settle(theatre, party, check_party_money)
    dates = {each.performance for each, price in prices.items() if each.status != "sold" or each.price < price}
    if party.kept < kept:
        party.refunded_dates |= dates
    if party.debt(theatre) > debt:
        party.owing_dates |= dates
    elif party.debt(theatre) < debt:
        party.owing_dates.clear()
    _settle(theatre, party, check_party_views, check_account, check_sentences, check_party_mails)


def _settle(theatre: Theatre, party: Party, *checks: Callable) -> None:
    for check in checks:
        began = time.monotonic()
        while True:
            theatre.webhooks.deliver(theatre.conditions.webhooks)
            if not (faults := [each for each in check(theatre, party) if theatre.findings.is_new(each)]):
                break
            if (waited_s := time.monotonic() - began) > theatre.patience_s:
                for fault in faults:
                    theatre.record(fault)
                if check is check_party_money:
                    raise StepEnded
            # Retries and leases come due.
            theatre.clock.advance(2 if waited_s > 2 else 0)
            time.sleep(0.1)


def _change(theatre: Theatre, order: Order, selector: str, **typed: object) -> None:
    def look() -> dict:
        return theatre.shown(order) | {"left_ms": 0}

    before = look()
    _send(theatre, f"{OFFICE}/orders/{order.id}", selector, typed, lambda: look() != before)


def _make_order(theatre: Theatre, party: Party, path: str, selector: str, typed: dict) -> str:
    def new_order() -> str:
        rows = theatre.browser.page(f"{OFFICE}/orders?words={party.email}").select("a[href*='orders/']")
        made = {row["href"][-36:] for row in rows if row.select_one(".state").text in ("Paid", "Reserved")}
        return min(made - {each.id for each in party.orders}, default="")

    return _send(theatre, path, selector, typed, new_order).partition("?")[0][-36:]


def _send(theatre: Theatre, path: str, selector: str, typed: dict, has_acted: Callable[[], object]) -> str:
    form, servers, number = theatre.form(path, selector, "serve a party"), theatre.servers, next(theatre.numbers)
    is_killed = theatre.conditions.kill or (servers.kills and number % 2)
    killed = is_killed and servers.kill_soon(number * 37 % KILL_MS_MAX / 1000, number % (servers.workers + 1))
    try:
        # A killed worker leaves its holds behind.
        return theatre.submit(form, "serve a party", None, servers.kills > 0, has_acted, **typed)
    finally:
        if killed:
            killed.result()


def _fields(date: Performance, places: list[Place]) -> dict:
    return {f"area-{date.area}": len(places)} if places[0].nth else {"seat": [each.place_id for each in places]}


def _in_minutes(theatre: Theatre, minutes: int) -> str:
    return f"{datetime.fromtimestamp(theatre.clock.now() + minutes * MINUTE_S, programme_steps.ZONE):%Y-%m-%dT%H:%M}"
