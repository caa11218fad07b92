"""The office's page for vouchers."""

from datetime import UTC, datetime, timedelta
from typing import Final

from quart import redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import PluginContext
from plugins.frontrow.office.app.forms import Form, page_number
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FLAG, NUMBER, Takes, texts
from plugins.frontrow.office.app.texts import say, when
from plugins.frontrow.office.vouchers import (
    PAGE,
    CodeExists,
    Terms,
    create_vouchers,
    list_vouchers,
    random_code,
    set_active,
)
from plugins.frontrow.orders.models import VOUCHER_CHARS_MAX
from plugins.frontrow.orders.vouchers import normalise
from plugins.frontrow.sale.listing import upcoming
from plugins.frontrow.sale.performances import Performance

USES_MAX: Final = 100_000
PERFORMANCES_OFFERED_MAX: Final = 500
_PERCENT: Final = "%"
_LATEST_ZONE: Final = timedelta(hours=-12)
"""The offset from UTC of the time zone in which a day ends last."""


class VoucherPages:
    """For organisers only."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._office = guard.office
        self._postgres = ctx.postgres
        guard.add("/vouchers", self.vouchers, post=self.add_vouchers)
        guard.add_action("/vouchers/<int:voucher_id>", self.switch_voucher)

    @Takes(query={"page": NUMBER})
    async def vouchers(self) -> ResponseReturnValue:
        return await self._page(Form({}))

    @Takes(texts("value", "unit", "scope", "code", "count", "uses_max", "last_day", "note"))
    async def add_vouchers(self) -> ResponseReturnValue:
        form = Form(await request.form)
        performances = await self._performances()
        terms = _terms(form, *_choices(performances))
        _refuse_unusable(form, terms, performances)
        code = normalise(form.text("code", chars_max=VOUCHER_CHARS_MAX))
        count = form.integer("count", 1, PAGE) or 1
        if code and count > 1:
            form.refuse("code", say("Leave this empty to create several codes."))
        if not form.errors:
            try:
                await create_vouchers(
                    self._postgres, [code or random_code() for _ in range(count)], terms, account().name
                )
                return redirect(url_for("vouchers"), 303)
            except CodeExists:
                form.refuse("code", say("Another voucher has this code."))
        return await self._page(form), 422

    @Takes({"active": FLAG})
    async def switch_voucher(self, voucher_id: int) -> ResponseReturnValue:
        is_active = Form(await request.form).is_checked("active")
        await set_active(self._postgres, voucher_id, account().name, is_active=is_active)
        return redirect(url_for("vouchers"), 303)

    async def _performances(self) -> list[Performance]:
        hidden = self._office().sale.drafts.hidden_samples
        listed, _ = await upcoming(self._postgres, with_drafts=True, without=hidden, limit=PERFORMANCES_OFFERED_MAX)
        return [each.performance for each in listed]

    async def _page(self, form: Form) -> str:
        page = page_number()
        vouchers, has_more = await list_vouchers(self._postgres, page)
        units, scopes = _choices(await self._performances())
        return await render_template(
            "vouchers.html",
            form=form,
            vouchers=vouchers,
            page=page,
            has_more=has_more,
            units=[(unit, unit) for unit in units],
            scopes=scopes.items(),
        )


def _choices(found: list[Performance]) -> tuple[list[str], dict[str, str]]:
    """The units of a discount, and the labels of everything that a voucher can be valid for."""
    scopes = {"": say("All performances")}
    scopes |= {f"series-{each.series_id}": f"{say('Series')}: {each.series}" for each in found if each.series}
    scopes |= {f"event-{each.event_id}": f"{each.name} {when(each.starts_at)}" for each in found}
    return [_PERCENT, *sorted({each.currency for each in found if each.currency})], scopes


def _refuse_unusable(form: Form, terms: Terms, performances: list[Performance]) -> None:
    """Refuse terms under which no buyer could use the voucher."""
    if terms.last_day and terms.last_day < (datetime.now(UTC) + _LATEST_ZONE).date():
        form.refuse("last_day", say("This day has passed."))
    currencies = {
        each.currency
        for each in performances
        if terms.event_id in (None, each.event_id) and terms.series_id in (None, each.series_id)
    }
    if terms.currency and terms.currency not in currencies:
        form.refuse("unit", say("No performance of this choice sells in {currency}.", currency=terms.currency))


def _terms(form: Form, units: list[str], scopes: dict[str, str]) -> Terms:
    unit = form.choice("unit", units)
    is_percent = unit == _PERCENT
    value = form.integer("value", 1, 100) if is_percent else form.amount("value", unit)
    if not value:
        form.refuse("value", say("Fill this in."))
    kind, _, number = form.choice("scope", list(scopes)).partition("-")
    return Terms(
        percent=value if is_percent else None,
        amount=None if is_percent else value,
        currency=None if is_percent else unit,
        uses_max=form.integer("uses_max", 1, USES_MAX),
        last_day=form.day("last_day"),
        event_id=int(number) if kind == "event" else None,
        series_id=int(number) if kind == "series" else None,
        note=form.text("note"),
    )
