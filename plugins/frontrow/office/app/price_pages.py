"""The prices of a performance: categories with names, prices and taxes, reductions, and which rows belong to which."""

import re
import unicodedata
from collections.abc import Awaitable, Callable, Collection
from decimal import Decimal
from functools import partial
from typing import Final

from quart import redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from plugins.frontrow.office.app.edits import SHOWN_FIELD, is_from_page, merge, shown_in, shown_text
from plugins.frontrow.office.app.forms import Form, currencies
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FLAG, NUMBER, TEXT, Takes, texts
from plugins.frontrow.office.app.performance_fields import category_fields, price_fields, rate_refusal, reduction_fields
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.bulk_jobs import steps_of
from plugins.frontrow.office.prices import REDUCTIONS_MAX, InvalidPrices, Tier
from plugins.frontrow.office.programme import PerformanceEdit
from plugins.frontrow.office.tax_guard import RateUndecided
from plugins.frontrow.orders.models import HOLDERS_MAX
from plugins.frontrow.sale import reductions
from plugins.frontrow.sale.venue_plan import PRICE_MAX

NAME_CHARS_MAX = 80


_WHOLE_FORM: Final = ""
"""The name under which a form keeps an error that belongs to no field."""
_NEW_CURRENCY: Final = "currency"
_Change = Callable[[PerformanceEdit, Form], Awaitable[None]]


class PricePages:
    """For organisers alone."""

    def __init__(self, guard: Guard) -> None:
        self._office = guard.office
        self._performance = guard.performance
        guard.add("/performances/<int:event_id>/prices", self.prices, post=self.save_prices)
        guard.add_action("/performances/<int:event_id>/prices/add", self.add_price)
        guard.add_action("/performances/<int:event_id>/prices/assign", self.assign_price)
        guard.add_action("/performances/<int:event_id>/prices/reductions", self.save_reduction)
        guard.add_action("/performances/<int:event_id>/prices/invoices", self.correct_rates)

    @Takes(query={"saved": TEXT, "corrected": NUMBER})
    async def prices(self, event_id: int) -> ResponseReturnValue:
        saved = say("Saved.") if "saved" in request.args else ""
        if request.args.get("saved") == _NEW_CURRENCY and await self._office().prices.reductions(event_id):
            saved = say("Saved. The reduced prices have kept their numbers in the new currency. Check them below.")
        if (corrected := request.args.get("corrected", type=int)) is not None:
            saved = say("Corrected invoices: {count}. Buyers find them on their order’s page.", count=corrected)
        return await self._page(event_id, saved=saved)

    @Takes()
    async def correct_rates(self, event_id: int) -> ResponseReturnValue:
        """Correct the invoices whose tax rates differ from those of their categories."""
        await self._performance(event_id)
        steps = steps_of(await self._office().orders.invoices.with_other_rates(event_id))
        job = await self._office().jobs.start("correct invoices", event_id, account().name, steps)
        return redirect(url_for("prices", event_id=event_id, corrected=None if job.is_running else job.succeeded), 303)

    @Takes(texts("remove", "currency", "name-*", "price-*", "tax-*", SHOWN_FIELD))
    async def save_prices(self, event_id: int) -> ResponseReturnValue:
        return await self._edit(event_id, "form", _save_prices)

    @Takes(texts("name", "price", "tax", SHOWN_FIELD))
    async def add_price(self, event_id: int) -> ResponseReturnValue:
        return await self._edit(event_id, "new", _add_price)

    @Takes({"desk_only": FLAG, **texts("reduction", "was", "remove", "per_order_max", "reduced-*", SHOWN_FIELD)})
    async def save_reduction(self, event_id: int) -> ResponseReturnValue:
        """Add a reduction, change the one that the field `was` names, or remove the one in `remove`."""
        return await self._edit(event_id, "reduction", _save_reduction)

    @Takes(texts("place", "tier", "rows", SHOWN_FIELD))
    async def assign_price(self, event_id: int) -> ResponseReturnValue:
        return await self._edit(event_id, "assign", _assign_price)

    async def _edit(self, event_id: int, form_name: str, change: _Change) -> ResponseReturnValue:
        """Make a form's change under the performance's lock. `form_name` is the template's name for the form."""
        before = await self._performance(event_id)
        form = Form(await request.form)
        try:
            async with self._office().programme.editing(event_id) as edit:
                await change(edit, form)
        except RateUndecided as error:
            form.refuse(_WHOLE_FORM, rate_refusal(error))
        if not form.errors:
            is_same_currency = (await self._performance(event_id)).currency == before.currency
            return redirect(url_for("prices", event_id=event_id, saved=1 if is_same_currency else _NEW_CURRENCY), 303)
        refused = form.errors.pop(_WHOLE_FORM, "")
        return await self._page(event_id, refused=refused, **{form_name: form}), form.refusal_status

    async def _page(self, event_id: int, **shown: Form | str) -> str:
        """`shown` has the form that was sent, or a notice as `saved` or `refused`."""
        forms = {name: Form({}) for name in ("form", "new", "assign", "reduction", "empty")}
        prices = self._office().prices
        performance = await self._performance(event_id)
        tiers = await prices.tiers(event_id)
        return await render_template(
            "prices.html",
            reductions=await prices.reductions(event_id),
            reduction_limits=await prices.reduction_limits(event_id),
            jobs=await self._office().jobs.progress(event_id, "correct invoices"),
            other_rates=len(await self._office().orders.invoices.with_other_rates(event_id)),
            reduction_chars_max=reductions.NAME_CHARS_MAX,
            performance=performance,
            tiers=tiers,
            price_fields=price_fields(performance, tiers),
            reduction_fields=partial(reduction_fields, performance, tiers),
            category_fields=category_fields(await prices.row_categories(event_id), tiers),
            sections=await prices.sections(event_id),
            areas=await prices.areas(event_id),
            has_orders=await prices.has_orders(event_id),
            **forms | shown,
        )


async def _save_prices(edit: PerformanceEdit, form: Form) -> None:
    event_id = edit.stored.event_id
    prices = edit.prices
    if code := form.values.get("remove", "").replace("\x00", " "):
        await prices.remove(event_id, code, account().name)
        if any(tier.code == code for tier in await prices.tiers(event_id)):
            form.refuse(_WHOLE_FORM, say("This category has places. Move them to another one first."))
        return
    known = await prices.tiers(event_id)
    merge(form, price_fields(edit.stored, known))
    old_currency = edit.stored.currency or "EUR"
    currency = form.currency("currency") if "currency" in form.values else old_currency
    if currency != old_currency and currency not in currencies():
        form.refuse("currency", say("There is no currency with this code."))
    codes = [*form.suffixes("name-"), *form.suffixes("price-"), *form.suffixes("tax-")]
    if text := _unknown_category(codes, known):
        form.refuse(_WHOLE_FORM, text)
        return
    named = [tier for tier in known if tier.code in codes or f"name-{tier.code}" in form.values]
    tiers = [_read(form, currency, tier) for tier in named]
    _refuse_taken_names(form, known, tiers)
    if not form.errors and currency != old_currency and await prices.has_orders(event_id):
        form.refuse(_WHOLE_FORM, say("Nothing was saved. Somebody has ordered, so the currency stays."))
    if not form.errors:
        await prices.save(event_id, currency, tiers, account().name)


async def _add_price(edit: PerformanceEdit, form: Form) -> None:
    tier = _read(form, edit.stored.currency or "EUR")
    _refuse_taken_names(form, await edit.prices.tiers(edit.stored.event_id), [tier])
    if form.errors:
        return
    try:
        await edit.prices.add(edit.stored.event_id, tier, account().name)
    except InvalidPrices:
        form.refuse("name", say("There are too many categories already."))


async def _save_reduction(edit: PerformanceEdit, form: Form) -> None:
    event_id = edit.stored.event_id
    prices = edit.prices
    known = await prices.reductions(event_id)
    limits = await prices.reduction_limits(event_id)
    tiers = await prices.tiers(event_id)
    was = _edited_reduction(form, known)
    if form.errors:
        return
    if removed := form.values.get("remove"):
        if removed in known:
            await prices.set_reduction(event_id, removed, {}, account().name)
        return
    merge(form, reduction_fields(edit.stored, tiers, was, known.get(was, {}), limits.get(was)))
    name, reduced = _read_reduction(form, edit.stored.currency or "EUR", tiers)
    most = 0 if form.is_checked("desk_only") else form.integer("per_order_max", 1, HOLDERS_MAX)
    if most is None and "per_order_max" not in form.values:
        # A script that leaves the field out keeps the limit.
        most = limits.get(was or name)
    if was and any(each != was and each.casefold() == name.casefold() for each in known):
        form.refuse("reduction", say("Another reduction has this name."))
    if form.errors:
        return
    try:
        await prices.set_reduction(event_id, name, reduced, account().name, replaces=was, per_order_max=most)
    except InvalidPrices:
        form.refuse("reduction", say("A performance has at most {most} reductions.", most=REDUCTIONS_MAX))


def _edited_reduction(form: Form, known: Collection[str]) -> str:
    """The name of the reduction that a form edits, or "" for a new one. Refuses one that is gone, or taken, by now."""
    if not is_from_page(form):
        return form.values.get("was", "")
    was = shown_in(form).get("reduction", "")
    form.values = {**form.values, "was": was}
    name = " ".join(form.values.get("reduction", "").split())
    if was and was not in known:
        text = say("Somebody else has renamed or removed “{name}”. Check the reductions above.", name=was)
        form.refuse_conflict("reduction", text)
        # The page keeps what was typed, in the form for a new reduction.
        form.values = {**form.values, SHOWN_FIELD: shown_text(Form({}), {})}
    elif not was and any(each.casefold() == name.casefold() for each in known):
        form.refuse_conflict("reduction", say("Another reduction has this name."))
    return was


async def _assign_price(edit: PerformanceEdit, form: Form) -> None:
    event_id = edit.stored.event_id
    prices = edit.prices
    kind, _, place = form.values.get("place", "").partition(":")
    code = form.values.get("tier", "")
    tiers = await prices.tiers(event_id)
    if code not in {tier.code for tier in tiers}:
        form.refuse("tier", say("Choose one of these."))
    sections = dict(await prices.sections(event_id))
    rows = _rows_in(form.text("rows", chars_max=2000), sections.get(place, []))
    if kind == "section" and place in sections:
        if unknown := [label for label in rows if label not in sections[place]]:
            form.refuse("rows", say("There is no row {row} in this section.", row=unknown[0]))
    elif kind != "area" or place not in await prices.areas(event_id):
        form.refuse("place", say("Choose one of these."))
    elif rows:
        form.refuse("rows", say("A standing area has no rows. Leave this empty."))
    if form.errors:
        return
    stored = await prices.row_categories(event_id)
    in_place = [row for row in stored if (row.kind, row.place) == (kind, place)]
    moved = {row.key: code for row in in_place if not rows or row.label in rows}
    merge(form, category_fields(stored, tiers), moved)
    if form.errors:
        return
    if kind == "area":
        await prices.assign_area(event_id, place, code, account().name)
    else:
        await prices.assign(event_id, place, rows, code, account().name)


def _unknown_category(codes: list[str], tiers: list[Tier]) -> str:
    """A refusal if a form names a category that the performance lacks, or else an empty text."""
    known = {tier.code for tier in tiers}
    for code in codes:
        if code not in known:
            return say("Nothing was saved. This performance has no category “{code}”.", code=code)
    return ""


def _refuse_taken_names(form: Form, known: list[Tier], typed: list[Tier]) -> None:
    """Refuse each new name that another category has. Categories that already share a name may keep it."""
    before = {tier.code: tier.name for tier in known}
    after = before | {tier.code: tier.name for tier in typed}
    names = [name.casefold() for name in after.values()]
    for tier in typed:
        if tier.name != before.get(tier.code) and names.count(tier.name.casefold()) > 1:
            form.refuse(f"name-{tier.code}" if tier.code else "name", say("Another category has this name."))


def _read(form: Form, currency: str, known: Tier | None = None) -> Tier:
    """A new or a known category out of a form. A tax rate that was never entered may stay empty."""
    code, suffix = (known.code, f"-{known.code}") if known else ("", "")
    name = form.text(f"name{suffix}", chars_max=NAME_CHARS_MAX, is_required=True)
    price = form.amount(f"price{suffix}", currency)
    if price > PRICE_MAX:
        form.refuse(f"price{suffix}", say("This price is too high."))
    if known and not known.has_tax_rate and not form.text(f"tax{suffix}"):
        return Tier(code, name, price, Decimal(0), has_tax_rate=False)
    return Tier(code, name, price, form.per_cent(f"tax{suffix}"))


def _read_reduction(form: Form, currency: str, tiers: list[Tier]) -> tuple[str, dict[str, int]]:
    """A reduction's name, and its price in each category whose field is filled in."""
    typed = form.text("reduction", chars_max=reductions.NAME_CHARS_MAX, is_required=True)
    name = " ".join(typed.split())
    if any(unicodedata.category(letter) == "Cc" for letter in name):
        form.refuse("reduction", say("This text has a character that cannot be kept."))
    if text := _unknown_category(form.suffixes("reduced-"), tiers):
        form.refuse("reduction", text)
    prices = {}
    for tier in tiers:
        if form.values.get(field := f"reduced-{tier.code}", "").strip():
            prices[tier.code] = form.amount(field, currency)
            if prices[tier.code] > tier.price:
                form.refuse(field, say("A reduced price cannot be higher than the full price."))
    if not prices:
        form.refuse("reduction", say("Enter a price for at least one category."))
    return name, prices


def _rows_in(text: str, labels: list[str]) -> list[str]:
    """The labels between commas. The longest of the section's `labels` wins, because one may contain a comma."""
    longest_first = sorted(labels, key=len, reverse=True)
    choices = "|".join([*map(re.escape, longest_first), "[^,]*"])
    found = re.findall(rf"\s*({choices})\s*(?:,|$)", text)
    return [label.strip() for label in found if label.strip()]
