"""Pages to find, correct, refund and exchange orders."""

from typing import Final
from uuid import UUID

import trio
from quart import Response, abort, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import HttpProblem, PluginContext
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.texts import say, say_in, when_in
from plugins.frontrow.office.invoices import WORDS, invoice_of, invoice_pdf
from plugins.frontrow.office.order_changes import InvalidChange
from plugins.frontrow.office.order_search import FoundOrder, find_order, find_orders, seats_named
from plugins.frontrow.orders.disputes import disputes_of
from plugins.frontrow.texts import LANGUAGE_NAMES

_PAGES_MAX: Final = 10_000
_SET_BUYER: Final = """
UPDATE frontrow.orders SET buyer_name = %s, buyer_email = %s, buyer_address = %s, language = %s WHERE id = %s
"""


class OrderPages:
    """For the box office."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._office = guard.office
        self._ctx = ctx
        guard.add("/orders", self.orders, "box-office")
        guard.add("/orders/<uuid:order_id>", self.order, "box-office", post=self.save_buyer)
        guard.add("/orders/<uuid:order_id>/invoice.pdf", self.invoice, "box-office")
        guard.add_action("/orders/<uuid:order_id>/refund", self.refund_order, "box-office")
        guard.add_action("/orders/<uuid:order_id>/ticket", self.send_ticket, "box-office")
        guard.add_action("/orders/<uuid:order_id>/places", self.change_places, "box-office")

    async def orders(self) -> ResponseReturnValue:
        words = request.args.get("words", "").strip()[:100].replace("\x00", "")
        event_id = request.args.get("performance", type=int)
        page = min(max(request.args.get("page", 0, type=int), 0), _PAGES_MAX)
        found, has_more = await find_orders(self._ctx.postgres, words, event_id=event_id, page=page)
        performance = None if event_id is None else await self._office().sale.performances.find(event_id)
        return await render_template(
            "orders.html", orders=found, has_more=has_more, words=words, page=page, performance=performance
        )

    async def order(self, order_id: UUID) -> ResponseReturnValue:
        return await self._page(order_id, Form({}))

    async def invoice(self, order_id: UUID) -> ResponseReturnValue:
        """In the buyer's language."""
        found = await self._found(order_id)
        invoice = await invoice_of(self._ctx.postgres, found, await self._office().sale.performances.organiser())
        if invoice is None:
            return await self._refuse(order_id, say("Only a paid order has an invoice."))
        words = {word: say_in(found.language, word) for word in WORDS}
        day, performed = (
            when_in(found.language, invoice.issued_at.astimezone(found.created_at.tzinfo)),
            when_in(found.language, found.starts_at),
        )
        content = await trio.to_thread.run_sync(
            invoice_pdf, invoice, words, day, performed, self._ctx.config.ticket_fonts
        )
        headers = {"content-disposition": f'attachment; filename="{invoice.number}.pdf"'}
        return Response(content, content_type="application/pdf", headers=headers)

    async def save_buyer(self, order_id: UUID) -> ResponseReturnValue:
        await self._found(order_id)
        form = Form(await request.form)
        values = [form.text("name"), form.email("email"), form.text("address", chars_max=500)]
        language = form.choice("language", list(LANGUAGE_NAMES))
        if form.errors:
            return await self._page(order_id, form), 422
        await self._ctx.postgres.execute(_SET_BUYER, [*values, language, str(order_id)])
        return self._saved(order_id)

    async def send_ticket(self, order_id: UUID) -> ResponseReturnValue:
        """Send the tickets by e-mail once more."""
        found = await self._found(order_id)
        if not await self._office().mails.add("tickets", booking_id=found.id):
            return await self._refuse(order_id, say("Not sent: the order has no e-mail, or this host no mail server."))
        return self._saved(order_id)

    async def refund_order(self, order_id: UUID) -> ResponseReturnValue:
        found = await self._undisputed(order_id)
        form = Form(await request.form)
        reason = form.text("why", chars_max=200) or say("by the box office")
        order, _ = await self._office().operators.refund(found.id, reason, account().name)
        if order.state not in ("refunding", "refunded"):
            return await self._refuse(order_id, say("Only a paid order can be refunded."))
        return self._saved(order_id)

    async def change_places(self, order_id: UUID) -> ResponseReturnValue:
        """Give some places back, or exchange them for the seats that are named."""
        found = await self._undisputed(order_id)
        values = await request.form
        form = Form(values)
        seats = [int(seat) for seat in values.getlist("seat") if seat.isascii() and seat.isdecimal()]
        places = form.integer("places", 1, 1000) or 0
        changes = self._office().order_changes
        try:
            if form.is_checked("exchange"):
                names = [name.strip() for name in form.text("new_seats", chars_max=500).split(",") if name.strip()]
                new = await seats_named(self._ctx.postgres, found.event_id, names)
                if missing := [name for name, seat in zip(names, new, strict=True) if seat is None]:
                    return await self._refuse(order_id, say("There is no seat {name}.", name=missing[0]))
                await changes.exchange(found.id, seats, [seat for seat in new if seat is not None], account().name)
            else:
                reason = form.text("reason", chars_max=200) or say("by the box office")
                await changes.give_back(found.id, seats, places, reason, account().name)
        except InvalidChange as error:
            return await self._refuse(order_id, say("Not possible: {reason}.", reason=str(error)))
        except HttpProblem as problem:
            if problem.status != 409:
                raise
            return await self._refuse(order_id, say("Somebody else has one of these places."))
        return self._saved(order_id)

    async def _found(self, order_id: UUID) -> FoundOrder:
        found = await find_order(self._ctx.postgres, str(order_id))
        if found is None:
            abort(404)
        return found

    async def _undisputed(self, order_id: UUID) -> FoundOrder:
        if any(each.state == "open" for each in await disputes_of(self._ctx.postgres, str(order_id))):
            raise HttpProblem(409, say("This payment is disputed. Wait until the dispute is closed."))
        return await self._found(order_id)

    def _saved(self, order_id: UUID) -> ResponseReturnValue:
        return redirect(url_for("order", order_id=order_id, saved=1), 303)

    async def _refuse(self, order_id: UUID, text: str) -> ResponseReturnValue:
        return await self._page(order_id, Form({}), refused=text), 422

    async def _page(self, order_id: UUID, form: Form, *, refused: str = "") -> str:
        return await render_template(
            "order.html",
            form=form,
            empty=Form({}),
            order=await self._found(order_id),
            disputes=await disputes_of(self._ctx.postgres, str(order_id)),
            mail=await self._office().mails.last_state(str(order_id)),
            ticket_languages=list(LANGUAGE_NAMES.items()),
            sold="sold" in request.args,
            saved=say("Saved.") if "saved" in request.args else "",
            refused=refused,
        )
