"""The desk: seats and standing places are chosen in a list of rows, and sold or reserved."""

from dataclasses import dataclass, replace
from itertools import zip_longest
from typing import Any, Final

import trio
from quart import abort, jsonify, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import HttpProblem, read_flag
from plugins.frontrow.core.desk import DESK_METHODS, RESERVED
from plugins.frontrow.core.seating import BLOCKED, FREE, STATE_LETTERS, side_by_side
from plugins.frontrow.core.tokens import GROUP_MAX
from plugins.frontrow.office.app.desk_refusals import refusal_of, seat_names
from plugins.frontrow.office.app.forms import Form, id_of
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FLAG, NUMBER, NUMBERS, Takes, one_of, texts
from plugins.frontrow.office.app.reservation_pages import read_reservation
from plugins.frontrow.office.app.texts import money, say
from plugins.frontrow.office.desk import DeskSale, SaleUndecided
from plugins.frontrow.office.service import Office
from plugins.frontrow.sale.hold_service import SeatSelection
from plugins.frontrow.sale.live_seats import LiveSeats
from plugins.frontrow.sale.venues import Area, SeatMap
from plugins.frontrow.texts import LANGUAGE_NAMES, LANGUAGES

MAP_AGE_MAX_S: Final = 0.5
ALL_SECTIONS: Final = "*"
_BAND_COLOURS: Final = 6
"""As many as the shop's `map.css` has."""

_SALE: Final = {
    "seat": NUMBERS,
    "seen_total": NUMBER,
    "quote": FLAG,
    "rehearsal": FLAG,
    "keep": one_of("back", "release"),
    **texts("area-*", "reduction-*", "for_all", "method", "until", "note", "name", "email", "language", "voucher"),
}


@dataclass(frozen=True, slots=True)
class ShownSeat:
    """A seat in the list. `state` is one of `STATE_LETTERS`; `has_gap` when an aisle is on its right."""

    id: int
    number: str
    tier: str
    price: int
    kind: str
    state: str
    has_gap: bool
    tier_code: str = ""

    @property
    def can_be_sold(self) -> bool:
        """Whether it is free, or only kept back."""
        return self.state in (STATE_LETTERS[FREE], STATE_LETTERS[BLOCKED])


@dataclass(frozen=True, slots=True)
class PriceBand:
    """A category that has seats. `colour` is the number of its colour, which is the same as in the shop."""

    name: str
    price: int
    colour: int


class SellPages:
    """For the box office."""

    def __init__(self, guard: Guard) -> None:
        self._office = guard.office
        guard.add("/performances/<int:event_id>/sell", self.sell, "box-office", post=self.take_sale)

    @Takes(query=texts("section"))
    async def sell(self, event_id: int) -> ResponseReturnValue:
        return await self._page(event_id, Form({}))

    @Takes(_SALE)
    async def take_sale(self, event_id: int) -> ResponseReturnValue:
        values = await request.form
        form = Form(values)
        live = await live_seats(self._office(), event_id)
        seats = tuple(sorted(set(map(id_of, values.getlist("seat"))) - {0}))
        if read_flag(values, "quote"):
            return jsonify(await self._quote(form, live, seats))
        try:
            if location := await (self._keep if "keep" in values else self._sell)(form, live.event, seats):
                return redirect(location, 303)
        except SaleUndecided as undecided:
            return redirect(url_for("order", order_id=undecided.order_id, undecided=1), 303)
        except HttpProblem as problem:
            form.refuse("voucher" if problem.type.startswith("voucher") else "places", refusal_of(problem, live, seats))
        return await self._page(event_id, form, chosen=frozenset(seats)), 422

    async def _quote(self, form: Form, live: LiveSeats, seats: tuple[int, ...]) -> dict[str, Any]:
        """What the form would take, for the page to show before the sale. `total` is None if it would be refused."""
        sale = _read_priced(form, live.event, seats)
        if form.errors:
            return {"total": None, "text": "", "note": next(iter(form.errors.values()))}
        try:
            cost = await self._office().desk.quote(sale)
        except HttpProblem as problem:
            return {"total": None, "text": "", "note": refusal_of(problem)}
        currency = live.event.currency or "EUR"
        note = say("The voucher takes off {sum}.", sum=money(cost.discount, currency)) if sale.voucher else ""
        return {"total": cost.price, "text": money(cost.price, currency), "note": note}

    async def _sell(self, form: Form, event: SeatMap, seats: tuple[int, ...]) -> str:
        """Returns the address of the order, or "" if the form has errors."""
        desk, sale = self._office().desk, _read_sale(form, event, seats)
        if form.values.get("method") != RESERVED:
            if form.text("until") or form.text("note"):
                form.refuse("places", say("Only a reservation has a deadline and a note. Reserve, or clear them."))
            return "" if form.errors else url_for("order", order_id=(await desk.sell(sale, account().name)).id, sold=1)
        form.text("name", is_required=True)
        until, note = await read_reservation(form, self._office(), event.event_id)
        return "" if form.errors else url_for("order", order_id=await desk.reserve(sale, until, note, account().name))

    async def _keep(self, form: Form, event: SeatMap, seats: tuple[int, ...]) -> str:
        """Keep seats back or release them. Returns as `_sell` does."""
        office, wanted = self._office(), [seat for seat in seats if seat in event.position_of]
        if len(wanted) < len(seats):
            form.refuse("places", say("This performance has no such place. Choose again."))
            return ""
        await office.operators.set_blocked(event.event_id, wanted, form.values["keep"] == "back", account().name)
        if sold := (await office.sale.hold_service.status(SeatSelection(event.event_id, "", tuple(wanted)))).sold:
            text = say("Already sold or reserved: {seats}. Only the other ticked seats have changed.")
            form.refuse("places", text.format(seats=seat_names(event, sold)))
        elif not wanted:
            form.refuse("places", say("Tick at least one seat."))
        return "" if form.errors else url_for("sell", event_id=event.event_id, section=request.args.get("section"))

    async def _page(self, event_id: int, form: Form, chosen: frozenset[int] = frozenset()) -> str:
        live = await live_seats(self._office(), event_id)
        return await render_template(
            "sell.html",
            form=form,
            chosen=chosen,
            performance=await self._office().sale.performances.find(event_id),
            reductions=live.event.reductions,
            ticket_languages=list(LANGUAGE_NAMES.items()),
            **await trio.to_thread.run_sync(shown_places, live),
        )


async def live_seats(office: Office, event_id: int) -> LiveSeats:
    """The seats of a performance as they are now. Ends the request if there is none."""
    return await office.sale.live_seats.get(event_id, age_max_s=MAP_AGE_MAX_S) or abort(404)


def shown_places(live: LiveSeats) -> dict[str, Any]:
    """The values of the template `_seats.html`, for the section that the request names."""
    sections = list(dict.fromkeys(place.section for place in live.event.places))
    section = request.args.get("section", "")
    if section not in (*sections, ALL_SECTIONS):
        section = sections[0] if sections else ""
    areas = [
        {"area": area, "free": live.free_of(area), "price": live.event.prices[area.tier]} for area in live.event.areas
    ]
    rows = {each: rows_of(live, each) for each in sections if section in (each, ALL_SECTIONS)}
    shown_tiers = {place.tier for place in live.event.places if place.section in rows}
    bands = {
        code: PriceBand(name, price, nth % _BAND_COLOURS)
        for nth, (code, name, price) in enumerate(live.event.tiers)
        if code in shown_tiers
    }
    return {"sections": sections, "section": section, "rows": rows, "bands": bands, "areas": areas, "most": GROUP_MAX}


def rows_of(live: LiveSeats, section: str) -> list[tuple[str, list[ShownSeat]]]:
    """The rows of a section with their seats from left to right."""
    event, states = live.event, live.availability.letters()
    names = {code: name for code, name, _ in event.tiers}
    shown = []
    own = [position for position, place in enumerate(event.places) if place.section == section]
    for row in side_by_side([event.places[position] for position in own], splits_tiers=False):
        # An aisle is a position below 0.
        positions = [own[at] if at >= 0 else at for at in row]
        first = event.places[positions[0]]
        line = positions if first.x <= event.places[positions[-1]].x else positions[::-1]
        seats = []
        for position, following in zip_longest(line, line[1:], fillvalue=0):
            if position < 0:
                continue
            place, seat_id = event.places[position], event.seat_ids[position]
            price, tier = event.price_of_seat(seat_id), names.get(place.tier, "")
            state, has_gap = states[position], following < 0
            seats.append(ShownSeat(seat_id, place.number, tier, price, place.kind, state, has_gap, place.tier))
        shown.append((first.row, seats))
    return shown


def read_places(form: Form, event: SeatMap, seats: tuple[int, ...]) -> DeskSale:
    """The places that a form asks for. They are only valid if the form has no errors afterwards."""
    wanted = {area.id: names for area in event.areas if (names := _standing_places(form, area))}
    area, names = next(iter(wanted.items()), (0, [_reduction_of(form, event, seat) for seat in seats]))
    areas = {id_of(field.split("-")[1]) for field, count in form.values.items() if field.startswith("area-") and count}
    if any(seat not in event.position_of for seat in seats) or not all(map(event.area, areas)):
        form.refuse("places", say("This performance has no such place. Choose again."))
    elif not names and not form.errors:
        form.refuse("places", say("Choose at least one place."))
    elif strays := [suffix for suffix in form.suffixes("reduction-") if id_of(suffix) not in seats]:
        form.refuse("places", say("The field “{name}” belongs to no chosen seat.", name=f"reduction-{strays[0]}"))
    elif len(wanted) + bool(seats) > 1:
        form.refuse("places", say("Sell seats and each standing area one after the other."))
    elif len(names) > GROUP_MAX:
        form.refuse("places", say("One sale has at most {most} places.", most=GROUP_MAX))
    return DeskSale(event.event_id, "cash", seats, area, len(names) if area else 0, reductions=tuple(names))


def _reduction_of(form: Form, event: SeatMap, seat: int) -> str:
    """The seat's own choice. Without one, `for_all` counts where the seat's category offers it, as on the page."""
    own = form.values.get(f"reduction-{seat}")
    if own is not None:
        return own
    for_all = form.values.get("for_all", "")
    tiers = [tier for tier, offered in event.reductions.items() if for_all in offered]
    if not tiers or seat not in event.position_of:
        # The sale refuses an unknown reduction or seat.
        return for_all
    place = event.places[event.position_of[seat]]
    return for_all if place.tier in tiers else ""


def _read_priced(form: Form, event: SeatMap, seats: tuple[int, ...]) -> DeskSale:
    """The fields of a sale that decide its price."""
    return replace(
        read_places(form, event, seats),
        method="cash" if form.values.get("method") == RESERVED else form.choice("method", DESK_METHODS),
        voucher=form.text("voucher"),
    )


def _read_sale(form: Form, event: SeatMap, seats: tuple[int, ...]) -> DeskSale:
    return replace(
        _read_priced(form, event, seats),
        name=form.person("name"),
        email=form.email("email"),
        language=form.choice("language", LANGUAGES),
        seen_total=id_of(form.values["seen_total"]) if form.values.get("seen_total") else None,
        is_rehearsal=read_flag(form.values, "rehearsal"),
    )


def _standing_places(form: Form, area: Area) -> list[str]:
    """The reduction of each place that a form asks for in an area. An empty name is the full price."""
    full = f"area-{area.id}"
    # A reduction that was removed since the page was shown must be refused, not left out of the sale.
    reduced = [field for field in form.values if field.startswith(f"{full}-")]
    return [field[len(full) + 1 :] for field in (full, *reduced) for _ in range(form.integer(field, 0, GROUP_MAX) or 0)]
