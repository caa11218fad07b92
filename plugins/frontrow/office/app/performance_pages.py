"""Pages to list, create and edit performances."""

from dataclasses import replace
from datetime import UTC, datetime
from functools import cache, partial
from typing import Final
from zoneinfo import ZoneInfo, available_timezones

import trio
from quart import Response, abort, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import PluginContext, read_flag
from plugins.frontrow import problems
from plugins.frontrow.office.app.edits import SHOWN_FIELD, is_from_page, merge
from plugins.frontrow.office.app.forms import Form, page_number
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FILE, FLAG, NUMBER, TEXT, Takes, texts
from plugins.frontrow.office.app.performance_fields import detail_fields, lacking_rates, rate_refusal, sale_fields
from plugins.frontrow.office.app.performance_times import TIMES, moves_into_past, read_times
from plugins.frontrow.office.app.questions import AGREED_FIELD, NotAgreed, Question, ask, require_agreement
from plugins.frontrow.office.app.series_fields import CHOICE_FIELD, series_choices, take_series
from plugins.frontrow.office.app.texts import money, say, when
from plugins.frontrow.office.cancellations import has_imported_orders, stake_of
from plugins.frontrow.office.open_refunds import count_refunds
from plugins.frontrow.office.operators import SALE_STATES, Operators
from plugins.frontrow.office.overview import list_performances
from plugins.frontrow.office.pictures import InvalidPicture, to_webp
from plugins.frontrow.office.prices import Tier
from plugins.frontrow.office.programme import InvalidProgramme, PerformanceEdit
from plugins.frontrow.office.repeats import SEATS_NAMED_MAX, new_places
from plugins.frontrow.office.series import count_vouchers
from plugins.frontrow.office.setup import read_setup
from plugins.frontrow.office.tax_guard import RateUndecided
from plugins.frontrow.sale.performances import Performance
from plugins.frontrow.tickets.check_in import count_earlier

PICTURE_BYTES_MAX: Final = 15 * 1024 * 1024
TEXT_CHARS_MAX: Final = 5000
PLACES_PER_BUYER_MAX: Final = 1000
REPEATS_MAX: Final = 6
"""Further dates in one form."""
VENUES_MAX: Final = 500

_LEFT_VOUCHERS: Final = "vouchers"
_DETAILS: Final = {
    **texts("name", "series_id", "series", "place", "address", "text", "places_per_buyer_max", "time_zone", *TIMES),
    SHOWN_FIELD: TEXT,
    "picture": FILE,
    "no_picture": FLAG,
    "into_past": FLAG,
}


class PerformancePages:
    """Everybody in the office sees the list; organisers change it."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._office = guard.office
        self._performance = guard.performance
        self._ctx = ctx
        guard.app.add_template_global(partial(has_imported_orders, ctx.postgres), "has_imported_orders")
        guard.add("/", self.home, "box-office", "door")
        guard.add("/performances/new", self.new_performance, post=self.add_performance)
        guard.add("/performances/<int:event_id>", self.performance, post=self.save_performance)
        guard.add("/performances/<int:event_id>/picture", self.picture, "box-office", "door")
        guard.add_action("/performances/<int:event_id>/sale", self.set_sale)
        guard.add_action("/performances/<int:event_id>/repeat", self.repeat)
        guard.add_action("/performances/<int:event_id>/cancel", self.cancel_performance)
        guard.add_action("/performances/<int:event_id>/archive", self.archive)

    @Takes(query={"archive": FLAG, "page": NUMBER, **texts("words", "retried")})
    async def home(self) -> ResponseReturnValue:
        words = request.args.get("words", "").strip()[:100].replace("\x00", "")
        is_archived = read_flag(request.args, "archive")
        page = page_number()
        found, has_more = await list_performances(
            self._ctx.postgres, words=words, page=page, is_archived=is_archived, with_samples=self._ctx.config.demo
        )
        return await render_template(
            "performances.html",
            setup=await read_setup(self._ctx.postgres, self._ctx.config, self._office()) if account().may() else None,
            performances=found,
            has_more=has_more,
            words=words,
            page=page,
            is_archived=is_archived,
        )

    async def new_performance(self) -> ResponseReturnValue:
        return await self._new(Form({}))

    @Takes(texts("venue", "name", "time_zone", "starts_at"))
    async def add_performance(self) -> ResponseReturnValue:
        form = Form(await request.form)
        venue_id = form.integer("venue", 1, 2**62)
        if venue_id is None:
            form.refuse("venue", say("Choose one of these."))
        name, zone = form.text("name", is_required=True), form.time_zone("time_zone")
        starts_at = form.local_time("starts_at", zone)
        if not form.errors:
            try:
                event_id = await self._office().programme.create(
                    venue_id or 0, name, starts_at, zone.key, account().name
                )
                return redirect(url_for("performance", event_id=event_id), 303)
            except InvalidProgramme:
                form.refuse("venue", say("Choose one of these."))
        return await self._new(form), 422

    @Takes(query=texts("saved"))
    async def performance(self, event_id: int) -> ResponseReturnValue:
        saved = say("Saved.") if "saved" in request.args else ""
        if request.args.get("saved") == _LEFT_VOUCHERS:
            saved = say("Saved. The vouchers of the former series are no longer valid for this performance.")
        return await self._page(event_id, saved=saved)

    @Takes(_DETAILS)
    async def save_performance(self, event_id: int) -> ResponseReturnValue:
        await self._performance(event_id)
        form = Form(await request.form)
        has_series_choice = CHOICE_FIELD in form.values
        picture = await _picture(form)
        replaces = {"picture": "new" if picture else ""} if picture or form.is_checked("no_picture") else {}
        # A sale of a moment ago gets its invoice with the details that the buyer saw.
        await self._office().orders.invoices.issue_due()
        has_buyers = await self._office().programme.bookings(event_id) > 0
        try:
            async with self._office().programme.editing(event_id) as edit:
                merge(form, detail_fields(edit.stored), replaces)
                details = _read_details(form, edit.stored)
                # A wrong year would end the sale, and send every buyer an e-mail that nobody can take back.
                asks_past = has_buyers and is_from_page(form) and moves_into_past(edit.stored, details)
                if asks_past and not form.is_checked("into_past"):
                    form.refuse("starts_at", say("This time has passed. Check the date, or tick the box below."))
                if not form.errors:
                    details = replace(details, series=await take_series(edit, form, has_choice=has_series_choice))
                if not form.errors:
                    if replaces:
                        await edit.set_picture(picture)
                    await edit.correct(details, account().name)
        except RateUndecided as error:
            return await self._page(event_id, form=form, refused=rate_refusal(error)), 422
        if form.errors:
            return await self._page(event_id, form=form, asks_past=asks_past), form.refusal_status
        if await self._has_left_vouchers(edit.stored):
            return redirect(url_for("performance", event_id=event_id, saved=_LEFT_VOUCHERS), 303)
        return _saved(event_id)

    async def _has_left_vouchers(self, before: Performance) -> bool:
        """Whether the performance has left a series that has vouchers."""
        now = await self._performance(before.event_id)
        if before.series_id is None or before.series_id == now.series_id:
            return False
        return await count_vouchers(self._ctx.postgres, before.series_id) > 0

    @Takes({"sure": FLAG, **texts("state", "tax", SHOWN_FIELD)})
    async def set_sale(self, event_id: int) -> ResponseReturnValue:
        found = await self._performance(event_id)
        form = Form(await request.form)
        state = form.choice("state", SALE_STATES)
        if form.errors:
            return await self._refuse(event_id, form.errors["state"])
        async with self._office().programme.editing(event_id) as edit:
            free = await self._set_sale(edit, form, state)
        if form.errors:
            # The field for the rate is gone once somebody else has entered it.
            refused = form.errors.get("state") or form.errors["tax"]
            return await self._page(event_id, sale=form, refused=refused), form.refusal_status
        if free:
            tiers = await self._office().prices.tiers(event_id)
            fields = sale_fields(found, tiers) if is_from_page(form) else {}
            page = await render_template(
                "publish_free.html", performance=found, state=state, free=free, form=Form({}), fields=fields
            )
            return page, 422
        return _saved(event_id)

    async def _set_sale(self, edit: PerformanceEdit, form: Form, state: str) -> list[Tier]:
        """Set the state, unless the form gets an error or free categories need a question. Returns those."""
        found = edit.stored
        tiers = await edit.prices.tiers(found.event_id)
        if found.cancelled_at is not None:
            form.refuse("state", say("This performance is cancelled."))
        if state == "draft" and await edit.prices.has_orders(found.event_id):
            form.refuse("state", say("Somebody has ordered already. Pause the sale instead."))
        merge(form, sale_fields(found, tiers), {"state": state})
        is_offered = state == "open" or (state == "paused" and found.state == "draft")
        untaxed = lacking_rates(tiers)
        if untaxed and is_offered and "tax" not in form.values and not form.errors:
            raise problems.no_tax_rate()
        if untaxed and (is_offered or (is_from_page(form) and form.values.get("tax"))):
            rate = form.per_cent("tax")
            taxed = [replace(tier, tax_rate=rate, has_tax_rate=True) for tier in untaxed]
            if not form.errors:
                await edit.prices.save(found.event_id, found.currency or "EUR", taxed, account().name)
        elif is_offered and "tax" in form.values and not is_from_page(form):
            form.per_cent("tax")
        if form.errors:
            return []
        free = [tier for tier in tiers if tier.places and not tier.price]
        if is_offered and free and not form.is_checked("sure"):
            return free
        orders = self._office().orders
        sale = self._office().sale
        operators = Operators(edit.postgres, orders.checkout, orders.free_bookings, sale.live_seats, sale.drafts)
        await operators.set_sale(found.event_id, state, account().name)
        return []

    @Takes({f"repeat_{n}": TEXT for n in range(REPEATS_MAX)})
    async def repeat(self, event_id: int) -> ResponseReturnValue:
        found = await self._performance(event_id)
        form, zone = Form(await request.form), ZoneInfo(found.time_zone)
        times = [form.local_time(f"repeat_{n}", zone) for n in range(REPEATS_MAX)]
        starts = sorted({time for time in times if time is not None})
        if form.errors:
            return await self._page(event_id, refused=next(iter(form.errors.values())), repeated=form), 422
        if not starts:
            return await self._refuse(event_id, say("Give at least one date and time, such as 2027-01-15 20:00."))
        try:
            await self._office().programme.repeat(found, starts, account().name)
        except InvalidProgramme:
            if found.starts_at:
                return await self._refuse(event_id, say("This performance has no seat plan, so it cannot be repeated."))
            return await self._refuse(event_id, say("Give this performance a date first."))
        return redirect(url_for("home", words=found.name), 303)

    @Takes({"sure": FLAG, **texts("reason", AGREED_FIELD)})
    async def cancel_performance(self, event_id: int) -> ResponseReturnValue:
        found = await self._performance(event_id)
        form = Form(await request.form)
        reason = form.text("reason", chars_max=500)
        if form.errors:
            return await self._refuse(event_id, form.errors["reason"])
        if not form.is_checked("sure"):
            return await self._refuse(event_id, say("Tick the box to cancel the performance and refund everybody."))
        approve = partial(require_agreement, form)
        try:
            await self._office().programme.cancel(event_id, reason, account().name, approve=approve)
        except NotAgreed:
            return await self._ask_to_cancel(found)
        return _saved(event_id)

    async def _ask_to_cancel(self, found: Performance) -> ResponseReturnValue:
        stake = await stake_of(self._ctx.postgres, found.event_id)
        total = money(stake.amount, found.currency or "EUR")
        lines = [say("No money goes back.")]
        button = say("Cancel the performance")
        if stake.amount:
            lines = [
                say("The buyers get {sum} back. Paid orders: {count}.", sum=total, count=stake.paid_orders),
                say(
                    "Online payments are refunded automatically. Money taken at the desk goes on the list of refunds to hand back."  # noqa: E501
                ),
            ]
            button = say("Cancel and refund {sum}", sum=total)
        if await has_imported_orders(self._ctx.postgres, found.event_id):
            lines.append(say("FrontRow has no money for imported tickets. Refund them in the old system."))
        if found.sale_state(datetime.now(UTC)) == "open":
            lines.append(say("The sale is still open. If the amount keeps changing, pause the sale first."))
        subject = " · ".join(filter(None, (found.name, when(found.starts_at))))
        back = url_for("performance", event_id=found.event_id)
        return await ask(Question(say("Cancel this performance?"), subject, stake.amount, lines, button, back))

    @Takes(texts("archived", SHOWN_FIELD))
    async def archive(self, event_id: int) -> ResponseReturnValue:
        await self._performance(event_id)
        form = Form(await request.form)
        is_archived = form.choice("archived", ("yes", "no")) == "yes"
        if form.errors:
            return await self._refuse(event_id, form.errors["archived"])
        try:
            async with self._office().programme.editing(event_id) as edit:
                await edit.archive(account().name, is_archived=is_archived)
        except RateUndecided as error:
            return await self._refuse(event_id, rate_refusal(error))
        return _saved(event_id)

    @Takes(query=texts("version"))
    async def picture(self, event_id: int) -> ResponseReturnValue:
        found = await self._office().sale.performances.picture(event_id) or abort(404)
        return Response(found[2], content_type=found[1], headers={"x-content-type-options": "nosniff"})

    async def _reach(self, event_id: int) -> int:
        """How many buyers of a performance would get an e-mail about a change."""
        return (await self._office().mails.count_buyers(event_id))[0] if self._ctx.config.mail_server else 0

    async def _refuse(self, event_id: int, text: str) -> ResponseReturnValue:
        return await self._page(event_id, refused=text), 422

    async def _new(self, form: Form) -> str:
        venues = await self._office().programme.plans_to_choose(VENUES_MAX)
        return await render_template(
            "new_performance.html", form=form, venues=venues, has_demo=self._ctx.config.demo, zones=_zones()
        )

    async def _page(self, event_id: int, *, asks_past: bool = False, **shown: Form | str) -> str:
        """`shown` has the form that was sent, or a notice as `saved` or `refused`."""
        forms = {name: Form({}) for name in ("form", "sale", "repeated", "empty")}
        found = await self._performance(event_id)
        tiers = await self._office().prices.tiers(event_id)
        return await render_template(
            "performance.html",
            performance=found,
            detail_fields=detail_fields(found),
            series_choices=await series_choices(self._ctx.postgres),
            sale_fields=sale_fields(found, tiers),
            holders=await self._office().programme.bookings(event_id),
            reached=await self._reach(event_id),
            refund_counts=found.cancelled_at and await count_refunds(self._ctx.postgres, event_id),
            earlier_check_ins=await count_earlier(self._ctx.postgres, event_id),
            has_orders=await self._office().prices.has_orders(event_id),
            has_imported=await has_imported_orders(self._ctx.postgres, event_id),
            untaxed=lacking_rates(tiers),
            new_places=await new_places(self._ctx.postgres, event_id) if found.state == "draft" else [],
            named_max=SEATS_NAMED_MAX,
            repeats=REPEATS_MAX,
            asks_past=asks_past,
            zones=_zones(),
            **forms | shown,
        )


async def _picture(form: Form) -> bytes | None:
    """The uploaded picture as it will be stored."""
    upload = (await request.files).get("picture")
    content = upload.read(PICTURE_BYTES_MAX + 1) if upload else b""
    if len(content) > PICTURE_BYTES_MAX:
        form.refuse("picture", say("A picture has at most {most} MB.", most=PICTURE_BYTES_MAX // 1024**2))
    elif content:
        try:
            return await trio.to_thread.run_sync(to_webp, content)
        except InvalidPicture:
            form.refuse("picture", say("A picture is a JPEG, PNG or WebP file."))
    return None


def _read_details(form: Form, stored: Performance) -> Performance:
    return replace(
        read_times(form, stored),
        name=form.text("name", is_required=True),
        series=form.text("series"),
        place=form.text("place"),
        address=form.text("address", chars_max=500),
        text=form.text("text", chars_max=TEXT_CHARS_MAX),
        places_per_buyer_max=form.integer("places_per_buyer_max", 1, PLACES_PER_BUYER_MAX),
    )


def _saved(event_id: int) -> ResponseReturnValue:
    return redirect(url_for("performance", event_id=event_id, saved=1), 303)


@cache
def _zones() -> list[str]:
    return sorted(zone for zone in available_timezones() if "/" in zone and not zone.startswith("Etc/"))
