"""The forms that refund or exchange some places of an order."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final
from uuid import UUID

from quart import request, url_for
from quart.typing import ResponseReturnValue

from host.api import HostError, HttpProblem, PluginContext
from plugins.frontrow.office.app.desk_refusals import refusal_of
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FLAG, NUMBERS, Takes, texts
from plugins.frontrow.office.app.order_page import OrderPage
from plugins.frontrow.office.app.questions import (
    AGREED_FIELD,
    Link,
    NotAgreed,
    has_answer,
    is_agreed,
    require_agreement,
)
from plugins.frontrow.office.app.sell_pages import live_seats
from plugins.frontrow.office.app.texts import money, say
from plugins.frontrow.office.order_changes import InvalidChange
from plugins.frontrow.office.order_search import FoundOrder, seats_named
from plugins.frontrow.sale.order_lines import Line, places_of

PLACES_MAX: Final = 1000
NEW_SEATS_CHARS_MAX: Final = 10_000
_DIGITS_MAX: Final = 19

_TICKETS: Final = """
SELECT coalesce(nullif(nth, 0), place_id), place_id, holder FROM frontrow.valid_tickets WHERE booking_id = %s
"""


@dataclass(frozen=True, slots=True)
class ShownPlace:
    """One place of an order. `place_id` is its seat or area, or 0 if it has no valid ticket."""

    line: Line
    place_id: int
    holder: str


class _Dearer(HostError):
    """The clerk has yet to decide about the amount by which new seats cost more. `moves` has them by the old seats."""

    def __init__(self, amount: int, moves: Mapping[int, int]) -> None:
        super().__init__(f"nobody has agreed to waive the amount {amount}")
        self.amount = amount
        self.moves = moves


class PlacePages:
    """For the box office."""

    def __init__(self, guard: Guard, ctx: PluginContext, page: OrderPage) -> None:
        self._office = guard.office
        self._ctx = ctx
        self._page = page
        page.parts["places"] = self._places
        guard.add_action("/orders/<uuid:order_id>/places", self.change_places, "box-office")

    @Takes(
        {"seat": NUMBERS, "nth": NUMBERS, "exchange": FLAG}
        | texts("seen", "places", "reason", "new_seats", "new-*", AGREED_FIELD)
    )
    async def change_places(self, order_id: UUID) -> ResponseReturnValue:
        """Give some places back, or exchange them for the seats that are named."""
        found = await self._page.undisputed(order_id)
        if refusal := await self._page.refuse_stale(found):
            return refusal
        values = await request.form
        form = Form(values)
        seats = _numbers(values.getlist("seat"))
        if unread := _unread_fields(form):
            text = say("Nothing was changed, because this form does not take “{name}”.", name=unread[0])
            return await self._page.refuse(order_id, text)
        try:
            if form.is_checked("exchange"):
                await self._exchange(found, form, seats)
            else:
                await self._give_back(found, form, seats, _numbers(values.getlist("nth")))
        except NotAgreed as question:
            return await self._ask(found, form, question.amount)
        except _Dearer as dearer:
            return await self._ask_about_waiver(found, form, dearer)
        except InvalidChange as error:
            return await self._page.refuse(order_id, say("Not possible: {reason}.", reason=say(str(error))))
        if form.errors:
            return await self._page.refuse(order_id, next(iter(form.errors.values())))
        return self._page.saved(order_id)

    async def _give_back(self, found: FoundOrder, form: Form, seats: list[int], nths: list[int]) -> None:
        places = form.integer("places", 1, PLACES_MAX) or 0
        reason = form.text("reason")
        if not form.errors:
            approve = partial(require_agreement, form)
            changes = self._office().order_changes
            await changes.give_back(found.id, seats, places, reason, account().name, nths=nths, approve=approve)

    async def _exchange(self, found: FoundOrder, form: Form, seats: list[int]) -> None:
        """Each field `new-ID` names the new seat for one seat. Without them, `new_seats` has one for each `seat`."""
        own = _numbers(field.removeprefix("new-") for field in form.values if field.startswith("new-"))
        if named := {seat: name for seat in own if (name := form.text(f"new-{seat}"))}:
            seats, names = list(named), list(named.values())
        else:
            listed = form.text("new_seats", chars_max=NEW_SEATS_CHARS_MAX).split(",")
            names = [name.strip() for name in listed if name.strip()]
        if form.errors:
            return
        new = await seats_named(self._ctx.postgres, found.event_id, [" ".join(name.split()) for name in names])
        if missing := [name for name, seat in zip(names, new, strict=True) if seat is None]:
            text = say("There is no seat {name}, or several sections have one. Add the section to its name.")
            form.refuse("new_seats", text.format(name=missing[0]))
            return
        office, wanted = self._office(), [seat for seat in new if seat]
        approve_waiver = partial(_approve_waiver, form, dict(zip(seats, wanted, strict=False)))
        try:
            await office.order_changes.exchange(
                found.id, seats, wanted, account().name, approve=partial(_approve, form), approve_waiver=approve_waiver
            )
        except HttpProblem as problem:
            form.refuse("new_seats", refusal_of(problem, await live_seats(office, found.event_id), wanted))

    async def _ask(self, order: FoundOrder, form: Form, amount: int) -> ResponseReturnValue:
        lines = await self._page.refund_lines(order, amount)
        places = [place.line for place in await self._places(order)]
        total = money(amount, order.currency)
        if form.is_checked("exchange"):
            lines += _moves(form, places)
            button = say("Exchange and refund {sum}", sum=total) if amount else say("Exchange")
            return await self._page.ask(order, say("Exchange these seats?"), amount, lines, button)
        sent = await request.form
        ticked = _numbers([*sent.getlist("seat"), *sent.getlist("nth")])
        names = [line.description for line in places if (line.nth or line.seat_id) in ticked]
        lines.append(say("These places go back on sale: {places}.", places=", ".join(names) or form.text("places")))
        button = say("Refund {sum}", sum=total) if amount else say("Release the places")
        return await self._page.ask(order, say("Take these places back?"), amount, lines, button)

    async def _ask_about_waiver(self, order: FoundOrder, form: Form, dearer: _Dearer) -> ResponseReturnValue:
        places = [place.line for place in await self._places(order)]
        total = money(dearer.amount, order.currency)
        lines = [say("The new tickets cost {sum} more.", sum=total), *_moves(form, places)]
        charge = None
        # A further payment needs a new order. Its seats must be free, and the old order must be paid.
        if order.state == "confirmed" and not dearer.moves.keys() & dearer.moves.values():
            old = list(dearer.moves)
            new = list(dearer.moves.values())
            address = url_for("another_date", order_id=order.id, ticket=old, to=order.event_id, seat=new, quote="yes")
            charge = Link(say("Charge the difference"), address)
        button = say("Exchange and waive {sum}", sum=total)
        return await self._page.ask(
            order, say("Exchange these seats?"), -dearer.amount, lines, button, other_way=charge
        )

    async def _places(self, order: FoundOrder) -> list[ShownPlace]:
        postgres = self._ctx.postgres
        tickets = {row[0]: row[1:] for row in await postgres.fetch_all(_TICKETS, [order.id])}
        lines = (await places_of(postgres, [order.id])).get(order.id, [])
        return [ShownPlace(line, *tickets.get(line.nth or line.seat_id, (0, ""))) for line in lines]


def _approve(form: Form, amount: int) -> None:
    """An exchange without a refund needs no question, unless the clerk has agreed to one."""
    if amount or has_answer(form):
        require_agreement(form, amount)


def _approve_waiver(form: Form, moves: Mapping[int, int], amount: int) -> None:
    """The answer names a waived amount as a negative one. A script may also just agree that no money moves."""
    if not is_agreed(form, -amount) and not is_agreed(form, 0):
        raise _Dearer(amount, moves)


def _moves(form: Form, places: list[Line]) -> list[str]:
    """Each seat that the form changes, with the name of its new seat."""
    moves = []
    for line in places:
        if new := form.text(f"new-{line.seat_id}"):
            moves.append(f"{line.description} → {new}")
    return moves or [form.text("new_seats")]


def _unread_fields(form: Form) -> list[str]:
    """The filled fields that the chosen action would drop. New seats without `exchange` would cause a refund."""
    suffixes = form.suffixes("new-")
    if form.is_checked("exchange"):
        names = [f"new-{suffix}" for suffix in suffixes if not _numbers([suffix])]
        names += ["nth", "places"]
    else:
        names = [f"new-{suffix}" for suffix in suffixes]
        names.append("new_seats")
        if form.values.get("seat") or form.values.get("nth"):
            names.append("places")
    return [name for name in names if form.values.get(name, "").strip()]


def _numbers(texts: Iterable[str]) -> list[int]:
    return [int(text) for text in texts if text.isascii() and text.isdecimal() and len(text) <= _DIGITS_MAX]
