"""A performance's tab "Places": the capacity of its areas, and the form that takes over a changed seat plan."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from quart import redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import PluginContext
from plugins.frontrow.core.seating import Place
from plugins.frontrow.office.app.edits import SHOWN_FIELD, Fields, Stored, merge
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import NUMBER, Takes, one_of, texts
from plugins.frontrow.office.app.texts import kind_of, money, number, say
from plugins.frontrow.office.place_changes import RECOGNITIONS, PlaceChanges, Recognition, name_of
from plugins.frontrow.office.places import (
    AreaCount,
    Comparison,
    PlacesEdit,
    PlacesTaken,
    Shortage,
    compare_with_plan,
    editing_places,
    read_areas,
)
from plugins.frontrow.office.prices import InvalidPrices, Tier
from plugins.frontrow.sale.venue_plan import CAPACITY_MAX, PRICE_MAX

NAMED_MAX: Final = 20
"""The places that one list names. It counts the others."""

_WHOLE_FORM: Final = ""
"""The name under which a form keeps an error that belongs to no field."""
_Change = Callable[[PlacesEdit, Form], Awaitable[int]]


@dataclass(frozen=True, slots=True)
class Difference:
    """One kind of change, and its places in words."""

    title: str
    places: list[str]


class SeatingPages:
    """For organisers alone."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._office = guard.office
        self._performance = guard.performance
        self._ctx = ctx
        guard.add("/performances/<int:event_id>/places", self.places, post=self.save_capacities)
        guard.add_action("/performances/<int:event_id>/places/plan", self.take_over_plan)

    @Takes(query={"saved": NUMBER, "by": one_of(*RECOGNITIONS)})
    async def places(self, event_id: int) -> ResponseReturnValue:
        """`saved` is the number of bookings that hear of the change."""
        told = request.args.get("saved", type=int)
        saved = "" if told is None else say("Saved.")
        if told and self._ctx.config.mail_server:
            saved = say(
                "Saved. Orders with a renamed place: {count}. Their buyers get an e-mail, if they gave an address.",
                count=told,
            )
        elif told:
            saved = say(
                "Saved. Orders with a renamed place: {count}. E-mail is not set up, so tell these buyers yourself.",
                count=told,
            )
        return await self._page(event_id, _recognition(request.args), saved=saved)

    @Takes(texts("capacity-*", SHOWN_FIELD))
    async def save_capacities(self, event_id: int) -> ResponseReturnValue:
        return await self._edit(event_id, "form", _save_capacities)

    @Takes({"by": one_of(*RECOGNITIONS), **texts("price-*", "tax-*", SHOWN_FIELD)})
    async def take_over_plan(self, event_id: int) -> ResponseReturnValue:
        return await self._edit(event_id, "takeover", _take_over)

    async def _edit(self, event_id: int, form_name: str, change: _Change) -> ResponseReturnValue:
        """Make a form's change under the performance's lock. `form_name` is the template's name for the form."""
        await self._performance(event_id)
        form = Form(await request.form)
        office = self._office()
        holds = office.sale.hold_service.holds
        told = 0
        try:
            async with editing_places(office.programme, holds, office.sale.live_seats, event_id) as edit:
                if edit.performance.cancelled_at:
                    form.refuse(_WHOLE_FORM, say("This performance is cancelled."))
                else:
                    told = await change(edit, form)
        except PlacesTaken as error:
            _refuse_taken(form, error)
        except InvalidPrices:
            form.refuse(_WHOLE_FORM, say("There are too many categories already."))
        if not form.errors:
            return redirect(url_for("places", event_id=event_id, saved=told), 303)
        refused = form.errors.pop(_WHOLE_FORM, "")
        # After a conflict, the page shows other changes than those for which the organiser chose.
        recognition = None if form.refusal_status == 409 else _recognition(form.values)
        return await self._page(event_id, recognition, refused=refused, **{form_name: form}), form.refusal_status

    async def _page(self, event_id: int, recognition: Recognition | None, **shown: Form | str) -> str:
        """`shown` has the form that was sent, or a notice as `saved` or `refused`."""
        performance = await self._performance(event_id)
        areas = await read_areas(self._ctx.postgres, event_id)
        comparison = await compare_with_plan(self._ctx.postgres, event_id, recognition)
        tiers = await self._office().prices.tiers(event_id)
        categories = {tier.code: f"{tier.name}, {money(tier.price, performance.currency)}" for tier in tiers}
        planned: dict[int, int] = {}
        differences: list[Difference] = []
        plan_fields: Fields = {}
        if comparison:
            planned = comparison.changes.planned_capacities
            differences = _differences(comparison.changes, categories)
            plan_fields = _plan_fields(comparison)
        return await render_template(
            "places.html",
            performance=performance,
            areas=areas,
            capacity_fields=_capacity_fields(areas),
            capacity_max=CAPACITY_MAX,
            comparison=comparison,
            planned=planned,
            differences=differences,
            plan_fields=plan_fields,
            listed=_listed,
            **{"form": Form({}), "takeover": Form({})} | shown,
        )


async def _save_capacities(edit: PlacesEdit, form: Form) -> int:
    areas = await read_areas(edit.postgres, edit.performance.event_id)
    fields = _capacity_fields(areas)
    merge(form, fields)
    for name in form.values:
        if name.startswith("capacity-") and name not in fields:
            form.refuse(_WHOLE_FORM, say("Nothing was saved. This performance has no area for “{name}”.", name=name))
    capacities = {}
    for area in areas:
        name = f"capacity-{area.id}"
        if name in form.values:
            form.text(name, is_required=True)
            capacities[area.id] = form.integer(name, 1, CAPACITY_MAX) or 0
    if not form.errors:
        await edit.set_capacities(capacities, account().name)
    return 0


async def _take_over(edit: PlacesEdit, form: Form) -> int:
    comparison = await compare_with_plan(edit.postgres, edit.performance.event_id, _recognition(form.values))
    if comparison is None:
        form.refuse(_WHOLE_FORM, say("This performance has no seat plan."))
        return 0
    merge(form, _plan_fields(comparison), {"plan": "taken over"})
    if form.errors:
        return 0
    tiers = _read_new_tiers(form, comparison.changes, edit.performance.currency or "EUR")
    if form.errors or comparison.changes.is_empty:
        return 0
    return await edit.take_over(comparison.changes, tiers, account().name)


def _read_new_tiers(form: Form, changes: PlaceChanges, currency: str) -> list[Tier]:
    codes = {tier.code for tier in changes.new_tiers}
    for code in {*form.suffixes("price-"), *form.suffixes("tax-")} - codes:
        form.refuse(
            _WHOLE_FORM, say("Nothing was saved. “{code}” is no new category. Check the list again.", code=code)
        )
    tiers = []
    for tier in changes.new_tiers:
        price = form.amount(f"price-{tier.code}", currency)
        if price > PRICE_MAX:
            form.refuse(f"price-{tier.code}", say("This price is too high."))
        tiers.append(Tier(tier.code, tier.name, price, form.per_cent(f"tax-{tier.code}")))
    return tiers


def _recognition(values: Mapping[str, str]) -> Recognition | None:
    return next((each for each in RECOGNITIONS if each == values.get("by")), None)


def _capacity_fields(areas: Sequence[AreaCount]) -> Fields:
    return {f"capacity-{area.id}": Stored(area.name, str(area.capacity), read=int) for area in areas}


def _plan_fields(comparison: Comparison) -> Fields:
    conflict = say(
        "Nothing was saved, because somebody has changed the seat plan or these places. Check the list again."
    )
    return {"plan": Stored("", comparison.version, shown_at=_WHOLE_FORM, conflict=conflict)}


def _refuse_taken(form: Form, error: PlacesTaken) -> None:
    sentences = []
    if error.seats:
        text = say("These seats are sold, reserved or held, so they cannot be removed or become another kind: {seats}.")
        sentences.append(text.format(seats=_listed(error.seats)))
    for shortage in error.shortages:
        if (name := f"capacity-{shortage.area.id}") in form.values:
            form.refuse(name, _sentence_of(shortage))
        else:
            sentences.append(_sentence_of(shortage))
    if sentences:
        advice = say("Keep these places in the seat plan, or first move their guests to other places.")
        form.refuse(_WHOLE_FORM, " ".join([say("Nothing was saved."), *sentences, advice]))


def _sentence_of(shortage: Shortage) -> str:
    text = say("{area} cannot have fewer places than {least}. Sold or reserved: {sold}. Held by buyers: {held}.")
    area = shortage.area
    least = number(area.sold + shortage.held)
    return text.format(area=area.name, least=least, sold=number(area.sold), held=number(shortage.held))


def _listed(places: Sequence[str]) -> str:
    named = "; ".join(places[:NAMED_MAX])
    if len(places) <= NAMED_MAX:
        return named
    return say("{places} and {count} more", places=named, count=number(len(places) - NAMED_MAX))


def _seat_name(place: Place, *, is_kept_back: bool) -> str:
    return f"{name_of(place)} ({say('kept back')})" if is_kept_back else name_of(place)


def _differences(changes: PlaceChanges, categories: Mapping[str, str]) -> list[Difference]:
    """`categories` has the name and price of the performance's categories, by their codes."""
    categories = {tier.code: tier.name for tier in changes.new_tiers} | dict(categories)
    added: dict[str, list[str]] = {}
    renamed: list[str] = []
    resized: list[str] = []
    moved: list[str] = [say("Stage")] if changes.moves_stage else []
    of_other_kind: list[str] = []
    kept_back: list[str] = []
    for seat in changes.seats:
        if seat.before is None:
            added.setdefault(seat.after.tier, []).append(_seat_name(seat.after, is_kept_back=seat.is_blocked))
            continue
        if seat.is_blocked:
            kept_back.append(name_of(seat.after))
        if seat.is_renamed:
            renamed.append(f"{name_of(seat.before)} → {name_of(seat.after)}")
        if seat.is_moved:
            moved.append(name_of(seat.after))
        if seat.changes_kind:
            of_other_kind.append(f"{name_of(seat.after)} → {kind_of(seat.after.kind) or say('Seat')}")
    for area in changes.areas:
        if area.before is None:
            added.setdefault(area.after.tier, []).append(f"{number(area.after.capacity)} × {area.after.name}")
            continue
        if area.is_renamed:
            renamed.append(f"{area.before.name} → {area.after.name}")
        if area.is_moved:
            moved.append(area.after.name)
        if area.is_resized:
            resized.append(f"{area.after.name}: {number(area.before.capacity)} → {number(area.after.capacity)}")
    removed = [
        _seat_name(place, is_kept_back=seat in changes.kept_back) for seat, place in changes.removed_seats.items()
    ]
    removed += [area.name for area in changes.removed_areas]
    found = [Difference(say("New in {category}", category=categories[code]), new) for code, new in added.items()]
    found += [
        Difference(say("Renamed"), renamed),
        Difference(say("Removed"), removed),
        Difference(say("Kept back from now on"), kept_back),
        Difference(say("Another number of places"), resized),
        Difference(say("Another kind of seat"), of_other_kind),
        Difference(say("Moved on the map"), moved),
    ]
    return [difference for difference in found if difference.places]
