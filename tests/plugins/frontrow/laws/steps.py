"""The edits. A step gives one fact another value, through the form that an organiser would use."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from random import Random

from tests.plugins.frontrow.laws import show as shows
from tests.plugins.frontrow.laws.show import FIRST, FOLLOWERS, TEXTS, WITH_THE_SALE

_PAST = "2024-05-03T20:00"
_OWN_TIME = 1_900_000_000


def _always(typed):
    return True


@dataclass(frozen=True)
class Fact:
    """`enter(office, show, before)` types the value that `show` has now. `values` are those beside the first."""

    enter: Callable
    values: tuple
    can_change: Callable = _always
    is_reversible: bool = True


@dataclass(frozen=True)
class Step:
    fact: str
    value: object

    def applied_to(self, typed):
        """What the organiser has typed after this step. None if the step makes no sense there."""
        if typed["is cancelled"] or typed.get(self.fact) == self.value or not FACTS[self.fact].can_change(typed):
            return None
        after = typed | {self.fact: self.value}
        if self.fact == "repeat":
            # The test goes on with the repeat. The vouchers of one performance stay behind.
            after = typed | {"starts_at": self.value, "state": "draft", "has own vouchers": False}
        if after["desk_only"]:
            # The tick takes the place of a limit per online order, whose field the page then hides.
            after["per_order_max"] = ""
        if after == typed:
            return None
        if after["starts_at"] == _PAST and after["has orders"]:
            # The desk would refuse the twin's reservation.
            return None
        if not after["starts_at"]:
            after |= dict.fromkeys(FOLLOWERS)
        uses_balcony = "balcony" in (after["category of row B"], after["category of the floor"])
        return None if uses_balcony and not typed["has balcony"] else after


async def _details(office, show, fields, files=None):
    await office.fill(show.path, "[name=starts_at]", fields, files)


async def _text(name, office, show, before):
    await _details(office, show, {name: show.typed[name]})


async def _start(office, show, before):
    fields = {"starts_at": show.typed["starts_at"]}
    if not before["starts_at"]:
        # A postponement has emptied the other times.
        fields |= {name: shows.clock(show.typed, name) for name in FOLLOWERS}
    await _details(office, show, fields)


async def _follower(name, office, show, before):
    await _details(office, show, {name: shows.clock(show.typed, name)})


async def _picture(office, show, before):
    if colour := show.typed["picture"]:
        await _details(office, show, {}, shows.upload("picture", colour))
    else:
        await _details(office, show, {"no_picture": "yes"})


async def _series(office, show, before):
    series = show.typed["series"]
    if series == "new":
        await _details(office, show, {"series_id": "new", "series": show.series_name(series)})
    else:
        await _details(office, show, {"series_id": series and await shows.series_id(office, show.siblings[series])})


async def _series_name(office, show, before):
    event_id = show.event_id if show.typed["series"] == "first" else show.siblings["first"]
    await _details(office, replace(show, event_id=event_id), {"series": show.series_name("first")})


async def _state(office, show, before):
    await shows.set_state(office, show)


async def _archive(office, show, before):
    await office.fill(show.path, "[name=archived]", {"archived": "yes" if show.typed["is archived"] else "no"})


async def _cancel(office, show, before):
    await shows.cancel(office, show)


async def _repeat(office, show, before):
    await office.fill(show.path, "[name=repeat_0]", {"repeat_0": show.typed["starts_at"]})
    await office.fill(show.path, "[name=archived]", {"archived": "yes"})
    events = await office.order("GET", f"/events?after={show.event_id}")
    show.event_id = events["events"][-1]["id"]


async def _room(office, show, before):
    if show.typed["room"]:
        await shows.put_up_room(office, show)
    else:
        await office.order("DELETE", f"/events/{show.event_id}/queue")


async def _price(fact, name, office, show, before):
    await office.fill(f"{show.path}/prices", f"[name={name}]", {name: show.typed[fact]})


async def _balcony(office, show, before):
    if show.typed["has balcony"]:
        await office.fill(f"{show.path}/prices", "[name=price]", {"name": "Balcony", "price": "25", "tax": "7"})
    else:
        code = (await shows.read_hall(office, show)).codes["Balcony"]
        await office.fill(f"{show.path}/prices", f"[name=remove][value='{code}']", {"remove": code})


async def _category(fact, place, rows, office, show, before):
    codes = (await shows.read_hall(office, show)).codes
    code = codes["Balcony"] if show.typed[fact] == "balcony" else show.typed[fact]
    await office.fill(f"{show.path}/prices", "[name=rows]", {"place": place, "rows": rows, "tier": code})


async def _capacity(office, show, before):
    name = f"capacity-{(await shows.read_hall(office, show)).area}"
    await office.fill(f"{show.path}/places", f"[name={name}]", {name: show.typed["places on the floor"]})


async def _plan(office, show, before):
    await office.save_plan(show.venue_id, shows.plan_of(show))
    is_gallery_new = show.typed["has gallery"] and not before["has gallery"]
    fields = {"price-gallery": "9", "tax-gallery": "7"} if is_gallery_new else {}
    await office.fill(f"{show.path}/places", "[name=by]", fields | {"by": "name"})
    if before["has gallery"] and not show.typed["has gallery"]:
        await office.fill(f"{show.path}/prices", "[name=remove][value=gallery]", {"remove": "gallery"})


async def _has_reduction(office, show, before):
    name = show.typed["reduction"]
    fields = shows.reduction_fields(show.typed) if show.typed["has reduction"] else {"remove": name}
    await office.fill(f"{show.path}/prices", "[name=reduction]", fields)


async def _reduction(fact, name, office, show, before):
    await office.fill(f"{show.path}/prices", "[name=was]", {name: show.typed[fact], "was": before["reduction"]})


async def _desk_only(office, show, before):
    fields = {name: show.typed[name] for name in ("desk_only", "per_order_max")}
    await office.fill(f"{show.path}/prices", "[name=was]", fields | {"was": before["reduction"]})


async def _keep_back(office, show, before):
    seat_id = (await shows.read_hall(office, show)).seats["B4"]
    fields = {"keep": "back" if show.typed["is B4 kept back"] else "release", "seat": seat_id}
    await office.fill(f"{show.path}/sell", "[name=keep]", fields)


async def _voucher(office, show, before):
    await shows.switch_voucher(office, show)


async def _of_order(fact, name, selector, office, show, before):
    await office.fill(f"/orders/{show.order_id}", selector, {name: show.typed[fact]})


async def _check_in(office, show, before):
    await office.fill(f"/orders/{show.order_id}", ".check-in button", {})


async def _seats_of_order(office, show, before):
    seats = (await shows.read_hall(office, show)).seats
    old = before["seats of the order"]
    new = show.typed["seats of the order"]
    if len(new) < len(old):
        fields = {"seat": seats[old[-1]], "reason": "One is ill."}
        await office.fill(f"/orders/{show.order_id}", "[name=reason]", fields)
    else:
        names = {f"new-{seats[each]}": f"D {other[1]}" for each, other in zip(old, new, strict=True) if each != other}
        await office.fill(f"/orders/{show.order_id}", "[name=exchange]", names | {"exchange": "yes"})


async def _reservation(name, office, show, before):
    fields = {name: show.typed[f"reservation's {name}"]}
    await office.fill(f"/orders/{show.reservation_id}", "[name=until]", fields)


async def _fate(office, show, before):
    await shows.settle_reservation(office, show)


async def _setting(fact, page, selector, office, show, before):
    await office.fill(page, selector, {fact.partition("'s ")[2]: show.typed[fact]})


async def _logo(office, show, before):
    if colour := show.typed["logo"]:
        await office.fill("/shop", "[name=terms]", {}, shows.upload("logo", colour))
    else:
        await office.fill("/shop", "[name=terms]", {"no_logo": "yes"})


def _has(name):
    return lambda typed: bool(typed[name])


def _has_first_seats(typed):
    return typed["has orders"] and typed["seats of the order"] == FIRST["seats of the order"]


def _has_open_reservation(typed):
    return typed["has orders"] and not typed["fate of the reservation"]


def _can_repeat(typed):
    return typed["starts_at"] > "2030" and not typed["is archived"] and not typed["has orders"]


def _detail(name, *values):
    assert name in TEXTS
    return {name: Fact(partial(_text, name), values)}


def _priced(fact, name, *values):
    return {fact: Fact(partial(_price, fact, name), values)}


def _reduced(fact, name, *values):
    return {fact: Fact(partial(_reduction, fact, name), values, _has("has reduction"))}


def _buyer(name, *values):
    fact = f"buyer's {name}"
    return {fact: Fact(partial(_of_order, fact, name, "[name=address]"), values, _has("has orders"))}


def _settings(owner, page, selector, **values):
    facts = {f"{owner}'s {name}": value for name, value in values.items()}
    return {fact: Fact(partial(_setting, fact, page, selector), (value,)) for fact, value in facts.items()}


# Each theme has facts that depend on each other. Most sequences stay within one theme, so that their steps meet.
THEMES = {
    "times": {
        "starts_at": Fact(_start, ("2031-04-04T19:00", "2031-03-07T20:00", "2031-03-20T20:00", "", _PAST)),
        "doors_at": Fact(partial(_follower, "doors_at"), (-60, None), _has("starts_at")),
        "ends_at": Fact(partial(_follower, "ends_at"), (90, None), _has("starts_at")),
        "sale_ends_at": Fact(partial(_follower, "sale_ends_at"), (-120, 60), _has("starts_at")),
        "repeat": Fact(_repeat, ("2031-05-09T20:00",), _can_repeat, is_reversible=False),
        **_detail("time_zone", "America/Los_Angeles", "Asia/Tokyo"),
    },
    "sale": {
        **_detail("sale_starts_at", "2030-12-01T10:00", "2030-12-08T10:00", "2024-01-01T10:00"),
        "state": Fact(_state, ("paused", "closed", "draft")),
        "room": Fact(_room, (WITH_THE_SALE, _OWN_TIME)),
        "is archived": Fact(_archive, (True,)),
        **_detail("places_per_buyer_max", "1", "3"),
    },
    "series": {
        "series": Fact(_series, ("second", "", "new")),
        "name of the first series": Fact(_series_name, ("Autumn season", "AUTUM SEASON")),
        "is voucher on": Fact(_voucher, (False,)),
    },
    "texts": {
        **_detail("name", "Gala night"),
        **_detail("text", "In two acts.\nWith a break."),
        **_detail("place", "Studio"),
        **_detail("address", "3 quai Voltaire\nParis"),
        "picture": Fact(_picture, ("blue", None)),
        "is cancelled": Fact(_cancel, (True,), is_reversible=False),
    },
    "prices": {
        **_priced("name of front", "name-front", "Stalls"),
        **_priced("price of front", "price-front", "42.00", "8.00"),
        **_priced("tax of front", "tax-front", "19", "0"),
        **_priced("price of back", "price-back", "12.50"),
        **_priced("currency", "currency", "CHF"),
        "has balcony": Fact(_balcony, (True,)),
        "category of row B": Fact(partial(_category, "category of row B", "section:Main", "B"), ("front", "balcony")),
        "category of the floor": Fact(
            partial(_category, "category of the floor", "area:Floor", ""), ("front", "balcony")
        ),
        "is B4 kept back": Fact(_keep_back, (False,)),
    },
    "places": {
        "places on the floor": Fact(_capacity, (30, 1)),
        "seats in row A": Fact(_plan, (6, 2)),
        "label of row A": Fact(_plan, ("AA",)),
        "label of row C": Fact(_plan, ("Loge",)),
        "has gallery": Fact(_plan, (True,)),
    },
    "reductions": {
        **_reduced("reduction", "reduction", "Student"),
        **_reduced("reduced front", "reduced-front", "7.00", ""),
        **_reduced("per_order_max", "per_order_max", "1"),
        "desk_only": Fact(_desk_only, ("yes",), _has("has reduction")),
        "has reduction": Fact(_has_reduction, (False,)),
    },
    "orders": {
        **_buyer("name", "Nora Helmer"),
        **_buyer("email", "helmer@example.org"),
        **_buyer("address", "4 Doll's House"),
        **_buyer("language", "de"),
        "holder": Fact(partial(_of_order, "holder", "holder", "[name=holder]"), ("Kim",), _has_first_seats),
        "is checked in": Fact(_check_in, (True,), _has_first_seats),
        "seats of the order": Fact(
            _seats_of_order, (("D1", "D2"), ("C1", "D2"), ("C1",)), _has_first_seats, is_reversible=False
        ),
        "reservation's until": Fact(partial(_reservation, "until"), ("2030-07-01T12:00",), _has("has orders")),
        "reservation's note": Fact(partial(_reservation, "note"), ("Pays on Monday.",), _has("has orders")),
        "fate of the reservation": Fact(
            _fate, ("invoiced", "on account", "paid"), _has_open_reservation, is_reversible=False
        ),
    },
    "theatre": {
        **_settings(
            "organiser",
            "/settings",
            "[name=tax_number]",
            name="The Strolling Players",
            address="5 Market Square",
            email="office@example.org",
            tax_number="FR456",
        ),
        **_settings(
            "shop",
            "/shop",
            "[name=terms]",
            name="Tickets",
            colour="#1133aa",
            terms="No refunds.",
            privacy="We keep little.",
            imprint="The Players Ltd",
        ),
        "logo": Fact(_logo, ("green",)),
    },
}
FACTS = {name: fact for facts in THEMES.values() for name, fact in facts.items()}


@dataclass(frozen=True)
class Sequence:
    """`scene` has the facts that differ from `FIRST` before the first step."""

    scene: dict
    steps: list


def draw(seed):
    """A scene, and one to three edits."""
    dice = Random(seed)
    theme = list(THEMES)[seed % len(THEMES)]
    scene = {"has orders": theme == "orders" or dice.random() < 0.6, "has balcony": dice.random() < 0.5}
    if theme == "sale" or dice.random() < 0.2:
        scene["room"] = dice.choice([WITH_THE_SALE, WITH_THE_SALE, _OWN_TIME])
        scene["sale_starts_at"] = dice.choice(["", "2030-11-01T10:00", "2030-11-01T10:00"])
        scene["state"] = dice.choice(["open", "open", "draft"])
    typed = FIRST | scene
    steps = []
    count = dice.randint(1, 3)
    while len(steps) < count and not typed["is cancelled"]:
        name = dice.choice(list(THEMES[theme] if dice.random() < 0.7 else FACTS))
        step = Step(name, dice.choice([*FACTS[name].values, FIRST.get(name, FACTS[name].values[0])]))
        if after := step.applied_to(typed):
            steps.append(step)
            typed = after
    return Sequence(scene, steps)
