"""Words the list of what needs a person, and takes its buttons."""

from uuid import UUID

from quart import redirect, request, url_for
from quart.typing import ResponseReturnValue

from host.api import PluginContext, read_flag
from plugins.frontrow.office.app.guard import Guard, account
from plugins.frontrow.office.app.inputs import FLAG, Takes, texts
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.attention import AREAS, Entry, mend, read_attention, read_rehearsals


def sentence_of(entry: Entry) -> str:
    """What is wrong, in the page's language or else in English. It names nobody."""
    return {
        "key": say("Online payments fail. The payment provider refuses our key."),
        "provider": say("The last request to the payment provider failed. Buyers may be unable to pay."),
        "no_provider": say(
            "This shop has taken real money, but no payment provider is set. Nobody can pay online, and refunds wait."
        ),
        "test_key": say(
            "This shop has taken real money, but Stripe is in test mode. Visitors cannot pay, and real refunds wait."
        ),
        "rehearsals": say("Payments are real now. Test orders that are left from rehearsals: {count}."),
        "test_payments": say("Test payments that still count as real money: {count}."),
        "webhooks_refused": say("Stripe’s webhooks are refused. Check the signing secret and the host’s clock."),
        "webhooks_missing": say("Payments without a webhook from Stripe: {count}. Disputes can go unnoticed."),
        "order_stuck": say("The payment provider does not finish a payment. The buyer has no tickets."),
        "mail_server": say("The mail server did not take the last e-mail."),
        "mail_waiting": say("E-mails that wait for the mail server: {count}. FrontRow keeps trying."),
        "mail_no_server": say("E-mails that wait until a mail server is set: {count}."),
        "mail_lost": say("E-mails to a buyer that were not sent: {count}."),
        "dispute": say("A buyer disputes a payment. Answer at the payment provider."),
        "refund_failed": say("Refunds that did not go through: {count}."),
        "refund_waiting": say("Refunds that wait for the payment provider: {count}. FrontRow keeps trying."),
        "refund_slow": say("Refunds still pending after two weeks: {count}. Ask the payment provider."),
        "refund_at_desk": say("Refunds to hand back at the desk: {count}."),
        "stream": say("Events that wait for Kafka or Redis: {count}. Tell whoever runs the host."),
        "subscriber_waiting": say("Webhooks that wait for their receiver: {count}. FrontRow keeps trying."),
        "subscriber_lost": say("Webhooks that were given up: {count}."),
        "subscriber_gone": say("A receiver of webhooks has ended its subscription. It gets no more events."),
        "stream_refused": say("Events that Kafka has refused: {count}. Later events go on."),
        "reader_waiting": say("Events that wait for a plugin: {count}. Tell whoever runs the host."),
        "reader_lost": say("Events that a plugin did not take for a day: {count}."),
        "job": say("A background job fails. Sales go on, and FrontRow keeps trying. Tell whoever runs the host."),
        "no_tax_rate": say("A published performance has no tax rate, so nobody can buy its tickets."),
        "audit": say("The recount of seats and money found a fault. Tell whoever runs the host."),
    }[entry.kind].format(count=entry.count)


class AttentionPages:
    """Gives templates `attention`, `notices_of` and `has_mail`."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._office = guard.office
        self._ctx = ctx
        guard.app.jinja_env.globals.update(
            attention=self._entries,
            sentence_of=sentence_of,
            notices_of=self._notices,
            has_mail=bool(ctx.config.mail_server),
        )
        guard.add_action("/mails/retry", self.retry_mails, "box-office")
        guard.add_action("/orders/<uuid:key>/mails/retry", self.retry_mails, "box-office")
        guard.add_action("/orders/<uuid:key>/mails/dismiss", self.dismiss_mails, "box-office")
        guard.add_action("/orders/<uuid:key>/dispute/dismiss", self.dismiss_dispute)
        guard.add_action("/subscriptions/<int:key>/retry", self.retry_webhooks)
        guard.add_action("/subscriptions/<int:key>/dismiss", self.dismiss_webhooks)
        guard.add_action("/events/<any(stream,reader):receiver>/<any(retry,dismiss):verb>", self.mend_events)
        guard.add_action("/events/reader/forget", self.forget_reader)
        guard.add_action("/recount", self.recount)

    @Takes(query={"waiting": FLAG})
    async def retry_mails(self, key: UUID | None = None) -> ResponseReturnValue:
        await self._office().mails.retry(str(key) if key else None, with_lost=not read_flag(request.args, "waiting"))
        return redirect(url_for("home", retried=1), 303)

    @Takes()
    async def dismiss_mails(self, key: UUID) -> ResponseReturnValue:
        return await self._mend("dismiss e-mails", str(key))

    @Takes()
    async def dismiss_dispute(self, key: UUID) -> ResponseReturnValue:
        return await self._mend("dismiss dispute", str(key))

    @Takes()
    async def retry_webhooks(self, key: int) -> ResponseReturnValue:
        return await self._mend("retry webhooks", key, retried=1)

    @Takes()
    async def dismiss_webhooks(self, key: int) -> ResponseReturnValue:
        return await self._mend("dismiss webhooks", key)

    @Takes(query=texts("key"))
    async def mend_events(self, receiver: str, verb: str) -> ResponseReturnValue:
        reader = request.args.get("key", "").replace("\0", "")
        return await self._mend(f"{verb} {receiver}", reader, retried=1 if verb == "retry" else None)

    @Takes(query=texts("key"))
    async def forget_reader(self) -> ResponseReturnValue:
        return await self.mend_events("reader", "forget")

    @Takes()
    async def recount(self) -> ResponseReturnValue:
        await self._office().auditor.check("office")
        return redirect(url_for("home"), 303)

    async def _mend(self, action: str, key: str | int, retried: int | None = None) -> ResponseReturnValue:
        await mend(self._ctx.postgres, action, key, account().name)
        return redirect(url_for("home", retried=retried), 303)

    async def _notices(self, event_id: int) -> dict[str, int]:
        return await self._office().mails.count_notices(event_id)

    async def _entries(self) -> list[Entry]:
        postgres, settings = self._ctx.postgres, self._ctx.config
        entries = [each for area in AREAS for each in await read_attention(postgres, settings, self._office(), area)]
        return entries + await read_rehearsals(self._office())
