"""Renders the page of one order, for every form that stands on it."""

from collections.abc import Awaitable, Callable, Sequence
from typing import Final
from uuid import UUID

from quart import abort, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import HttpProblem, PluginContext
from plugins.frontrow.core.desk import IMPORTED, PAID_LATER
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.questions import Link, Question, ask
from plugins.frontrow.office.app.texts import method_of, money, reason_of, say, when
from plugins.frontrow.office.order_search import FoundOrder, find_order
from plugins.frontrow.orders.disputes import disputes_of
from plugins.frontrow.texts import LANGUAGE_NAMES
from plugins.frontrow.trail import log_action

# The same step for each ticket of a group makes one line. An exchange is logged under the old order.
_HISTORY: Final = """
SELECT min(at), actor, action, count(*) FROM frontrow.operations
 WHERE %(id)s IN (detail->>'order', detail->>'new_order')
   AND detail->>'order' IN (%(id)s, (SELECT source_id::text FROM frontrow.exchanges WHERE order_id = %(id)s::uuid))
 GROUP BY date_trunc('minute', at), actor, action ORDER BY min(id)
"""


class OrderPage:
    """`parts` has a reader for each further value of the template, by the value's name."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._office = guard.office
        self._ctx = ctx
        self.parts: dict[str, Callable[[FoundOrder], Awaitable[object]]] = {}

    async def found(self, order_id: UUID) -> FoundOrder:
        return await find_order(self._ctx.postgres, str(order_id)) or abort(404)

    async def undisputed(self, order_id: UUID) -> FoundOrder:
        if any(each.state == "open" for each in await disputes_of(self._ctx.postgres, str(order_id))):
            raise HttpProblem(409, say("This payment is disputed. Wait until the dispute is closed."))
        return await self.found(order_id)

    async def note(self, order: FoundOrder, action: str) -> None:
        """Add a step to the order's history. Steps that move places or money add their own, in their transaction."""
        await log_action(self._ctx.postgres, account().name, action, order.event_id, {"order": order.id})

    def saved(self, order_id: UUID) -> ResponseReturnValue:
        return redirect(url_for("order", order_id=order_id, saved=1), 303)

    async def refuse(self, order_id: UUID, text: str, sent: Form | None = None) -> ResponseReturnValue:
        """The page with a refusal, and with what the clerk has typed."""
        sent = sent or Form(await request.form)
        return await self.render(order_id, Form({}), refused=text, sent=sent), sent.refusal_status

    async def refuse_stale(self, order: FoundOrder) -> ResponseReturnValue | None:
        """A refusal if the form's page showed another payment or sum than the order has now."""
        if (await request.form).get("seen") in (None, _seen(order)):
            return None
        return await self.refuse(UUID(order.id), say("This order has changed meanwhile. Check it, then try again."))

    async def ask(
        self,
        order: FoundOrder,
        title: str,
        amount: int,
        lines: Sequence[str],
        button: str,
        back: str = "",
        other_way: Link | None = None,
    ) -> ResponseReturnValue:
        """The question before an order's money moves."""
        about = (order.who or say("Order without a name"), order.event, when(order.starts_at))
        subject = " · ".join(filter(None, about))
        if order.is_rehearsal:
            lines = [say("This order is a rehearsal. Only pretend to take or return its money."), *lines]
        back = back or url_for("order", order_id=order.id)
        return await ask(Question(title, subject, amount, lines, button, back, other_way))

    async def refund_lines(self, order: FoundOrder, amount: int) -> list[str]:
        """For a question: how much a refund pays, and in which way."""
        if order.method == IMPORTED:
            return [say("FrontRow has no money for imported tickets. Refund them in the old system.")]
        if not amount:
            return [say("No money goes back.")]
        lines = [say("The buyer gets {sum} back.", sum=money(amount, order.currency))]
        purchase = await self._office().orders.checkout.refunds.purchase(order.id)
        if len(purchase.orders) > 1:
            ways = purchase.ways_back(order.id, amount)
            parts = [f"{money(part, order.currency)} ({method_of(method)})" for method, part in ways.items()]
            lines.append(f"{say('The money goes back the way it came:')} {' + '.join(parts)}")
        elif order.method in PAID_LATER:
            lines.append(say("It goes on the list of refunds to hand back."))
        else:
            lines.append(say("The payment provider pays it. This cannot be undone."))
        return lines

    async def render(self, order_id: UUID, form: Form, *, refused: str = "", sent: Form | None = None) -> str:
        order = await self.found(order_id)
        more = {name: await read(order) for name, read in self.parts.items()}
        return await render_template(
            "order.html",
            form=form,
            sent=sent or Form({}),
            empty=Form({}),
            order=order,
            seen=_seen(order),
            disputes=await disputes_of(self._ctx.postgres, str(order_id)),
            mail=await self._office().mails.last_state(str(order_id)),
            history=await self._ctx.postgres.fetch_all(_HISTORY, {"id": order.id}),
            ticket_languages=list(LANGUAGE_NAMES.items()),
            sold="sold" in request.args,
            saved=say("Saved.") if "saved" in request.args else "",
            refused=refused,
            reason_of=reason_of,
            **more,
        )


def _seen(order: FoundOrder) -> str:
    return f"{'paid' if order.state == 'confirmed' else 'unpaid'} {order.price}"
