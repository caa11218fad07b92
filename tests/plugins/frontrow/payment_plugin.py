"""The judge's payment plugin. It speaks to the Stripe stand-in, with public names only."""

import hmac
import json
import uuid
from contextlib import suppress
from fractions import Fraction

import httpx
from pydantic import BaseModel

from host.api import (
    HostError,
    HttpProblem,
    Mount,
    Operation,
    OutcomeUnknown,
    PluginInfo,
    Router,
    Secret,
    Task,
    hookimpl,
    json_response,
)
from plugins.frontrow.extension import (
    AttemptFailed,
    Dispute,
    FrontRow,
    Payment,
    PaymentProvider,
    PaymentRefused,
    Refund,
)

# Only the judge's currencies. `SCALE` is Stripe's amount for one smallest unit.
SCALE = {"ISK": 100, "MGA": Fraction(1, 100)}
UNIT = {"MGA": 100, "KWD": 10}
MINIMUM = {"EUR": 50, "GBP": 30, "JPY": 50, "HUF": 17_500}
STATES = {"requires_capture": "authorised", "succeeded": "captured", "canceled": "ended"}
REFUND_STATES = {"succeeded": "done", "failed": "failed", "canceled": "failed"}
TABLE = (
    "CREATE TABLE IF NOT EXISTS payment_pages (order_id text, attempt int, id text, PRIMARY KEY (order_id, attempt))"
)
LAST_PAGE = "SELECT attempt, id FROM payment_pages WHERE order_id = %s ORDER BY attempt DESC LIMIT 1"
KEEP_PAGE = "INSERT INTO payment_pages VALUES (%s, %s, %s) ON CONFLICT DO NOTHING"


class Settings(BaseModel):
    stripe_url: str
    stripe_key: Secret
    stripe_webhook_secret: Secret


def theirs(amount, currency):
    return int(amount * SCALE.get(currency.upper(), 1))


def id_and_amount(thing, field="amount"):
    return {"id": thing["id"], "amount": thing[field] // SCALE.get(thing["currency"].upper(), 1)}


class Provider(PaymentProvider):
    def __init__(self, ctx):
        self.ctx = ctx

    def unit(self, currency):
        return UNIT.get(currency, 1)

    def minimum(self, currency):
        return MINIMUM.get(currency, 1)

    async def check(self):
        await self.call("checkout/sessions?limit=1")

    async def start(self, order):
        attempt, page = await self.last_page(order.id)
        if page and (payment := await self.of_page(page)).state != "ended":
            return payment
        form = {
            "mode": "payment",
            "line_items[0][quantity]": 1,
            "line_items[0][price_data][currency]": order.currency.lower(),
            "line_items[0][price_data][unit_amount]": theirs(order.amount, order.currency),
            "line_items[0][price_data][product_data][name]": order.event_name,
            "payment_intent_data[capture_method]": "manual" if order.method == "card" else "automatic",
            "payment_intent_data[metadata][order_id]": order.id,
            "success_url": order.paid_url,
            "cancel_url": order.cancel_url,
        }
        # Of two pages that open at once, buyers only get the one that is stored.
        page = await self.call("checkout/sessions", form)
        await self.ctx.postgres.execute(KEEP_PAGE, [order.id, attempt + 1, page["id"]])
        return await self.find(order.id)

    async def find(self, order_id):
        _, page = await self.last_page(order_id)
        return page and await self.of_page(page)

    async def close(self, order_id):
        _, page = await self.last_page(order_id)
        if page and page["status"] == "open":
            with suppress(PaymentRefused):
                await self.call(f"checkout/sessions/{page['id']}/expire", {})

    async def capture(self, payment_id):
        return await self.change(payment_id, "capture", "captured")

    async def void(self, payment_id):
        return await self.change(payment_id, "cancel", "ended")

    async def refund(self, payment_id, total, refund_id, attempt):
        payment, intent = await self.read(payment_id)
        returned = sum(
            each.amount for each in (*payment.refunds, *payment.disputes) if each.state in ("pending", "done", "lost")
        )
        if (missing := min(total, payment.amount) - returned) <= 0:
            return payment
        form = {
            "payment_intent": payment_id,
            "amount": theirs(missing, intent["currency"]),
            "metadata[refund_id]": refund_id,
        }
        try:
            await self.call("refunds", form, f"{refund_id}-{attempt}")
        except PaymentRefused as refused:
            if any(each.state == "open" for each in payment.disputes):
                raise AttemptFailed(str(refused)) from None
            raise
        return (await self.read(payment_id))[0]

    async def change(self, payment_id, action, wanted):
        payment, _ = await self.read(payment_id)
        if payment.state == "authorised":
            with suppress(PaymentRefused):
                await self.call(f"payment_intents/{payment_id}/{action}", {})
            payment, _ = await self.read(payment_id)
        if payment.state != wanted:
            raise PaymentRefused(f"the payment is {payment.state}")
        return payment

    async def last_page(self, order_id):
        attempt, page_id = await self.ctx.postgres.fetch_one(LAST_PAGE, [order_id]) or (0, None)
        return attempt, page_id and await self.call(f"checkout/sessions/{page_id}")

    async def of_page(self, page):
        if page["status"] == "open":
            return Payment(**id_and_amount(page, "amount_total"), state="pending", url=page["url"])
        if page["payment_intent"]:
            payment, intent = await self.read(page["payment_intent"])
            if intent["status"] != "requires_payment_method":
                return payment
        return Payment(**id_and_amount(page, "amount_total"), state="ended")

    async def read(self, payment_id):
        intent, query = await self.call(f"payment_intents/{payment_id}"), f"?limit=100&payment_intent={payment_id}"
        refunds = [
            Refund(
                **id_and_amount(each),
                state=REFUND_STATES.get(each["status"], "pending"),
                refund_id=each["metadata"].get("refund_id", ""),
                problem=each.get("failure_reason") or "",
                created_at=each["created"],
            )
            for each in reversed((await self.call(f"refunds{query}"))["data"])
        ]
        disputes = [
            Dispute(
                **id_and_amount(
                    each | {"amount": -sum(one["amount"] for one in each["balance_transactions"]) or each["amount"]}
                ),
                state=each["status"] if each["status"] in ("won", "lost") else "open",
                reason=each["reason"],
                due_by=each["evidence_details"]["due_by"],
            )
            for each in (await self.call(f"disputes{query}"))["data"]
        ]
        state = STATES.get(intent["status"], "pending")
        return Payment(**id_and_amount(intent), state=state, refunds=refunds, disputes=disputes), intent

    async def call(self, path, form=None, key=None):
        config = self.ctx.config
        headers = {"authorization": f"Bearer {config.stripe_key.reveal()}", "stripe-version": "2026-12-16.endive"}
        if form is not None:
            headers["idempotency-key"] = key or str(uuid.uuid4())
        method = "GET" if form is None else "POST"
        answer = await self.ctx.http.request(method, f"{config.stripe_url}/v1/{path}", data=form, headers=headers)
        if answer.is_success:
            return answer.json()
        error = answer.json()["error"]
        if answer.is_server_error or error.get("type") == "idempotency_error":
            raise AttemptFailed(error["message"])
        raise (OutcomeUnknown if answer.status_code in (401, 403, 409, 429) else PaymentRefused)(error["message"])

    async def create_table(self, *, task_status):
        async with self.ctx.postgres.transaction() as connection:
            await connection.execute("SELECT pg_advisory_xact_lock(hashtext('payment_pages'))")
            await connection.execute(TABLE)
        task_status.started()


@hookimpl
def quartet_info():
    return PluginInfo(
        summary="Pays at a simulated Stripe.",
        requires_api="1.7",
        extends=("frontrow",),
        services=frozenset({"postgres", "http"}),
        config=Settings,
        workers="every",
    )


@hookimpl
def quartet_setup(ctx):
    return Provider(ctx)


@hookimpl
def quartet_tasks(state):
    return [Task("table", state.create_table, restart="transient")]


@hookimpl
def quartet_frontrow_payment_provider(state):
    return state


@hookimpl
def quartet_routes(ctx, state):
    @Operation("POST", "/api/payments", "The provider's notifications", own_inputs=True)
    async def notify(request):
        body = await request.body(256 * 1024)
        at, _, signature = request.headers.get("stripe-signature", "").removeprefix("t=").partition(",v1=")
        expected = hmac.new(ctx.config.stripe_webhook_secret.reveal().encode(), f"{at}.".encode() + body, "sha256")
        if not hmac.compare_digest(signature.encode(), expected.hexdigest().encode()):
            raise HttpProblem(401, "wrong signature")
        about = json.loads(body)["data"]["object"]
        if about.get("payment_intent"):
            try:
                about = await state.call(f"payment_intents/{about['payment_intent']}")
            except (HostError, httpx.HTTPError) as error:
                raise HttpProblem(503, "the provider does not answer") from error
        with ctx.borrow("frontrow", FrontRow) as frontrow:
            return json_response(
                {"noted": await frontrow.payment_changed(about.get("metadata", {}).get("order_id", ""))}
            )

    return [Mount("/api/payments", Router(notify))]
