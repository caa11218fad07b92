"""The office's finance pages: revenue by performance and month, taxes, payouts, accounting export."""

from contextlib import suppress
from datetime import UTC, date, datetime, timedelta
from functools import partial
from typing import Final

from quart import Response, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import HttpProblem, OutcomeUnknown, PluginContext
from plugins.frontrow.office.app.forms import Form, id_of
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import NUMBER, Takes, texts
from plugins.frontrow.office.app.newest import newest
from plugins.frontrow.office.app.texts import method_of, say
from plugins.frontrow.office.money import Summary, add_to, categories, journal
from plugins.frontrow.office.open_refunds import overpayments
from plugins.frontrow.office.payouts import SHOWN_MAX, Payout, Payouts
from plugins.frontrow.office.spreadsheet import WORDS, workbook
from plugins.frontrow.office.xlsx import MEDIA_TYPE
from plugins.frontrow.orders.payments import Refused
from plugins.frontrow.orders.reconciliation import Reconciliation
from plugins.frontrow.orders.store import NoOrder

DIFFERENCES_SHOWN: Final = 50
_METHODS: Final = ("cash", "terminal", "card", "by_hand", "transfer", "exchange")


class MoneyPages:
    """For organisers alone."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._office = guard.office
        self._performance = guard.performance
        self._postgres = ctx.postgres
        self._payouts = Payouts(ctx.postgres)
        guard.add("/money", self.money, post=self.add_payout)
        guard.add("/money.xlsx", self.money_file)
        guard.add("/performances/<int:event_id>/money", self.event_money, post=self.compare_money, is_repeatable=True)
        guard.add_action("/payouts/<int:payout_id>/remove", self.remove_payout)

    @Takes(query=texts("from", "to"))
    async def money(self) -> ResponseReturnValue:
        return await self._page(Form({}))

    @Takes(texts("paid_on", "amount", "fee", "currency", "reference"))
    async def add_payout(self) -> ResponseReturnValue:
        form = Form(await request.form)
        currency, paid_on = form.currency("currency"), form.day("paid_on")
        amount, fee = form.amount("amount", currency), form.amount("fee", currency) if form.values.get("fee") else 0
        reference = form.text("reference")
        if paid_on is None:
            form.refuse("paid_on", say("Fill this in."))
        if form.errors or paid_on is None:
            return await self._page(form), 422
        await self._payouts.add(Payout(0, paid_on, currency, amount, fee, reference), account().name)
        return redirect(url_for("money"), 303)

    @Takes()
    async def remove_payout(self, payout_id: int) -> ResponseReturnValue:
        await self._payouts.remove(payout_id, account().name)
        return redirect(url_for("money"), 303)

    @Takes(query={"performance": NUMBER, **texts("from", "to")})
    async def money_file(self) -> ResponseReturnValue:
        event_id = request.args.get("performance", type=id_of)
        first, last = (None, None) if event_id is not None else _days(Form(request.args))
        words = {text: say(text) for text in WORDS} | {name: method_of(name) for name in _METHODS}
        # The journal names the invoice of the latest sale, too.
        await self._office().orders.invoices.issue_due()
        invoices = self._office().orders.invoices.pages(event_id, first, last)
        content = workbook(journal(self._postgres, event_id=event_id, first=first, last=last), invoices, words)
        name = f"performance-{event_id}" if event_id is not None else f"{first}-{last}"
        headers = {"content-disposition": f'attachment; filename="frontrow-{name}.xlsx"'}
        return Response(content, content_type=MEDIA_TYPE, headers=headers)

    async def event_money(self, event_id: int) -> ResponseReturnValue:
        return await self._event_page(event_id)

    @Takes()
    async def compare_money(self, event_id: int) -> ResponseReturnValue:
        """Compare every order of the performance with the payment provider's books."""
        office = self._office()
        try:
            compared = await office.operators.reconcile(event_id)
            if missed := {each.order_id for each in compared.differences if each.what == "refunded"}:
                # Their webhooks were lost. The second comparison reports an order that cannot be read.
                for order_id in missed:
                    with suppress(Refused, OutcomeUnknown, NoOrder):
                        await office.orders.checkout.refunds.compare(order_id)
                compared = await office.operators.reconcile(event_id)
        except OutcomeUnknown:
            return await self._event_page(event_id, unanswered=True)
        return await self._event_page(event_id, compared=compared)

    async def _event_page(
        self, event_id: int, *, compared: Reconciliation | None = None, unanswered: bool = False
    ) -> str:
        performance = await self._performance(event_id)
        return await render_template(
            "event_money.html",
            performance=performance,
            summaries=await self._sums(event_id=event_id),
            overpayments=await newest(partial(overpayments, self._postgres, event_id=event_id), SHOWN_MAX),
            categories=await categories(self._postgres, event_id),
            compared=compared,
            differences_shown=DIFFERENCES_SHOWN,
            unanswered=unanswered,
        )

    async def _page(self, form: Form) -> str:
        days = Form(request.args)
        first, last = _days(days)
        return await render_template(
            "money.html",
            form=form,
            first=first,
            last=last,
            summaries=await self._sums(first=first, last=last),
            overpayments=await newest(partial(overpayments, self._postgres), SHOWN_MAX),
            payouts=await newest(self._payouts.latest, SHOWN_MAX),
            outstanding=await self._payouts.outstanding(),
        )

    async def _sums(
        self, *, event_id: int | None = None, first: date | None = None, last: date | None = None
    ) -> list[Summary]:
        found: dict[str, Summary] = {}
        async for booked in journal(self._postgres, event_id=event_id, first=first, last=last, folded=True):
            add_to(found, booked)
        return [found[currency] for currency in sorted(found)]


def _days(form: Form) -> tuple[date, date]:
    """The span of days that is asked for; this month without."""
    today = datetime.now(UTC).date()
    first = form.day("from") or today.replace(day=1)
    following = (first.replace(day=1) + timedelta(days=32)).replace(day=1)
    last = form.day("to") or following - timedelta(days=1)
    if form.errors:
        name = next(iter(form.errors))
        text = say("The value of “{name}” in this address cannot be read.", name=name)
        raise HttpProblem(422, f"{text} {form.errors[name]}")
    return first, last
