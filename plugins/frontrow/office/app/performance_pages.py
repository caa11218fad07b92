"""Pages to list, create and edit performances."""

from dataclasses import replace
from typing import Final
from zoneinfo import ZoneInfo, available_timezones

from quart import Response, abort, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import PluginContext, read_flag
from plugins.frontrow.office.app.forms import Form, page_number
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FILE, FLAG, NUMBER, TEXT, Takes, texts
from plugins.frontrow.office.app.performance_times import TIMES, read_times
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.open_refunds import count_refunds
from plugins.frontrow.office.operators import SALE_STATES
from plugins.frontrow.office.overview import list_performances
from plugins.frontrow.office.pictures import InvalidPicture
from plugins.frontrow.office.prices import Tier
from plugins.frontrow.office.programme import InvalidProgramme
from plugins.frontrow.office.repeats import SEATS_NAMED_MAX, new_places
from plugins.frontrow.office.setup import read_setup
from plugins.frontrow.tickets.check_in import count_earlier

PICTURE_BYTES_MAX: Final = 15 * 1024 * 1024
TEXT_CHARS_MAX: Final = 5000
PLACES_PER_BUYER_MAX: Final = 1000
REPEATS_MAX: Final = 6
"""Further dates in one form."""
VENUES_MAX: Final = 500

_FORMER_NOTICES: Final = ("told", "untold")
"""A page of an earlier release sends its form to an address with these parameters."""
_DETAILS: Final = {
    **texts("name", "series", "place", "address", "text", "places_per_buyer_max", "time_zone", *TIMES),
    **{f"shown_{name}": TEXT for name in TIMES},
    "picture": FILE,
    "no_picture": FLAG,
}


class PerformancePages:
    """Everybody in the office sees the list; organisers change it."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._office = guard.office
        self._performance = guard.performance
        self._ctx = ctx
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

    @Takes(query=texts("saved", *_FORMER_NOTICES))
    async def performance(self, event_id: int) -> ResponseReturnValue:
        saved = say("Saved.") if "saved" in request.args else ""
        return await self._page(event_id, saved=saved)

    @Takes(_DETAILS)
    async def save_performance(self, event_id: int) -> ResponseReturnValue:
        found = await self._performance(event_id)
        form = Form(await request.form)
        details = replace(
            read_times(form, found),
            name=form.text("name", is_required=True),
            series=form.text("series"),
            place=form.text("place"),
            address=form.text("address", chars_max=500),
            text=form.text("text", chars_max=TEXT_CHARS_MAX),
            places_per_buyer_max=form.integer("places_per_buyer_max", 1, PLACES_PER_BUYER_MAX),
        )
        upload = (await request.files).get("picture")
        picture = upload.read(PICTURE_BYTES_MAX + 1) if upload else b""
        if len(picture) > PICTURE_BYTES_MAX:
            form.refuse("picture", say("A picture has at most {most} MB.", most=PICTURE_BYTES_MAX // 1024**2))
        programme = self._office().programme
        if not form.errors and (picture or form.is_checked("no_picture")):
            try:
                await programme.set_picture(event_id, picture or None)
            except InvalidPicture:
                form.refuse("picture", say("A picture is a JPEG, PNG or WebP file."))
        if form.errors:
            return await self._page(event_id, form=form), 422
        # A sale of a moment ago gets its invoice with the details that the buyer saw.
        await self._office().orders.invoices.issue_due()
        await programme.correct(details, account().name)
        return _saved(event_id)

    @Takes({"sure": FLAG, **texts("state", "tax")})
    async def set_sale(self, event_id: int) -> ResponseReturnValue:
        found = await self._performance(event_id)
        form = Form(await request.form)
        state = form.choice("state", SALE_STATES)
        if form.errors:
            return await self._refuse(event_id, form.errors["state"])
        if found.cancelled_at is not None:
            return await self._refuse(event_id, say("This performance is cancelled."))
        if state == "draft" and await self._office().prices.has_orders(event_id):
            return await self._refuse(event_id, say("Somebody has ordered already. Pause the sale instead."))
        is_offered = state == "open" or (state == "paused" and found.state == "draft")
        # The page requires the rate. Scripts for earlier releases send none.
        if is_offered and "tax" in form.values:
            rate = form.per_cent("tax")
            if form.errors:
                return await self._page(event_id, form=form), 422
            tiers = [replace(tier, tax_rate=rate, has_tax_rate=True) for tier in await self._untaxed(event_id)]
            await self._office().prices.save(event_id, found.currency or "EUR", tiers, account().name)
        if is_offered and not form.is_checked("sure"):
            free = [tier for tier in await self._office().prices.tiers(event_id) if tier.places and not tier.price]
            if free:
                return await render_template("publish_free.html", performance=found, state=state, free=free), 422
        await self._office().operators.set_sale(event_id, state, account().name)
        return _saved(event_id)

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

    @Takes({"reason": TEXT, "sure": FLAG})
    async def cancel_performance(self, event_id: int) -> ResponseReturnValue:
        await self._performance(event_id)
        form = Form(await request.form)
        reason = form.text("reason", chars_max=500)
        if form.errors:
            return await self._refuse(event_id, form.errors["reason"])
        if not form.is_checked("sure"):
            return await self._refuse(event_id, say("Tick the box to cancel the performance and refund everybody."))
        await self._office().programme.cancel(event_id, reason, account().name)
        return _saved(event_id)

    @Takes(texts("archived"))
    async def archive(self, event_id: int) -> ResponseReturnValue:
        found = await self._performance(event_id)
        # Scripts for earlier versions send no `archived`, and mean the opposite of the present state.
        form = Form({"archived": "no" if found.archived_at else "yes"} | (await request.form).to_dict())
        is_archived = form.choice("archived", ("yes", "no")) == "yes"
        if form.errors:
            return await self._refuse(event_id, form.errors["archived"])
        await self._office().programme.archive(event_id, account().name, is_archived=is_archived)
        return _saved(event_id)

    @Takes(query=texts("version"))
    async def picture(self, event_id: int) -> ResponseReturnValue:
        found = await self._office().sale.performances.picture(event_id) or abort(404)
        return Response(found[2], content_type=found[1], headers={"x-content-type-options": "nosniff"})

    async def _reach(self, event_id: int) -> int:
        """How many buyers of a performance would get an e-mail about a change."""
        return (await self._office().mails.count_buyers(event_id))[0] if self._ctx.config.mail_server else 0

    async def _untaxed(self, event_id: int) -> list[Tier]:
        return [tier for tier in await self._office().prices.tiers(event_id) if tier.price and not tier.has_tax_rate]

    async def _refuse(self, event_id: int, text: str) -> ResponseReturnValue:
        return await self._page(event_id, refused=text), 422

    async def _new(self, form: Form) -> str:
        venues = await self._office().programme.plans_to_choose(VENUES_MAX)
        return await render_template(
            "new_performance.html", form=form, venues=venues, has_demo=self._ctx.config.demo, zones=_zones()
        )

    async def _page(self, event_id: int, **shown: Form | str) -> str:
        """`shown` has the form that was sent, or a notice as `saved` or `refused`."""
        forms = {name: Form({}) for name in ("form", "repeated", "empty")}
        found = await self._performance(event_id)
        return await render_template(
            "performance.html",
            performance=found,
            times=TIMES,
            holders=await self._office().programme.bookings(event_id),
            reached=await self._reach(event_id),
            refund_counts=found.cancelled_at and await count_refunds(self._ctx.postgres, event_id),
            earlier_check_ins=await count_earlier(self._ctx.postgres, event_id),
            has_orders=await self._office().prices.has_orders(event_id),
            untaxed=await self._untaxed(event_id),
            new_places=await new_places(self._ctx.postgres, event_id) if found.state == "draft" else [],
            named_max=SEATS_NAMED_MAX,
            repeats=REPEATS_MAX,
            zones=_zones(),
            **forms | shown,
        )


def _saved(event_id: int) -> ResponseReturnValue:
    return redirect(url_for("performance", event_id=event_id, saved=1), 303)


def _zones() -> list[str]:
    return sorted(zone for zone in available_timezones() if "/" in zone and not zone.startswith("Etc/"))
