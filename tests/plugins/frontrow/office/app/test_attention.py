"""Each outside service fails as its provider would. The start page and the health checks say so until it is mended."""

import re

import pytest
import trio

from host.api import ServiceUnavailable
from plugins import frontrow
from plugins.frontrow.orders.simulated.server import serve_loopback
from plugins.frontrow.outbox.relay import RedisStream
from plugins.frontrow.service import Plugin
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.mail_server import serve_mail
from tests.plugins.frontrow.office.app.kit import sell
from tests.plugins.frontrow.orders.stripe.conftest import stripe as stripe
from tests.plugins.frontrow.orders.stripe.steps import REPORTS, bought, go_to_pay, report
from tests.plugins.frontrow.stripe_mock import WEBHOOK_SECRET
from tests.plugins.frontrow.stripe_mock.errors import StripeError
from tests.waiting import eventually


@pytest.fixture
def mail_server(monkeypatch, tmp_path):
    yield from serve_mail(monkeypatch, tmp_path)


@pytest.fixture
async def front_row(stripe, mail_server, postgres_url, redis_url, tmp_path, monkeypatch):
    stripe.key = "sk_live_mock"
    secrets = {"stripe_key": stripe.key, "stripe_webhook_secret": WEBHOOK_SECRET, "mail_password": "office"}
    for name, value in secrets.items():
        monkeypatch.setenv(name.upper(), value)
    settings = {name: {"env": name.upper()} for name in secrets} | {
        "stripe_url": stripe.address,
        "payment_timeout": 60,
        "public_url": "https://tickets.example.org",
        "mail_server": mail_server.address,
        "mail_from": "tickets@example.org",
        "mail_username": "box",
    }
    async with open_front_row(postgres_url, redis_url, tmp_path, **settings) as opened:
        yield opened


@pytest.fixture
def listed(organiser, front_row):
    """Waits until the list has exactly these kinds, and exactly these checks fail with these words."""
    plugin = Plugin(front_row.ctx)
    plugin._front_row = front_row

    async def wait(*kinds, **checks):
        async def agree():
            failing = {}
            for each in frontrow.quartet_health(front_row.ctx, plugin):
                try:
                    await each.check()
                except ServiceUnavailable as error:
                    failing[each.name] = str(error)
            assert "@" not in str(failing)
            page = await organiser.see("/")
            return (
                tuple(re.findall(r'data-kind="(\w+)"', organiser.page.text)) == kinds
                and failing.keys() == checks.keys()
                and all(words in failing[name] and words in page for name, words in checks.items())
            )

        await eventually(agree)

    return wait


async def press(organiser, text):
    action = rf'action="/frontrow/office([^"]+)">(?:<input[^>]*>)*<button[^>]*>{text}<'
    return await organiser.send(re.search(action, organiser.page.text)[1])


async def shows(organiser, path, text):
    async def is_there():
        return text in await organiser.see(path)

    await eventually(is_there)


async def is_done(organiser, step):
    await organiser.see("/setup")
    return f'id="step-{step}" data-done="yes"' in organiser.page.text


async def test_cancellation_gets_through_a_daily_limit(organiser, shop, mail_server, listed):
    assert not await is_done(organiser, "mail")
    for place in range(9):
        await sell(organiser, shop, place, method="free")
    await eventually(lambda: shop.value("SELECT bool_and(sent_at IS NOT NULL) FROM frontrow.outbox"))
    postgres, path = shop.front_row.ctx.postgres, f"/performances/{shop.event_id}"
    addresses = "UPDATE frontrow.orders SET buyer_email = id || '@example.org' WHERE seats[1] <> %s"
    await postgres.execute(addresses, [shop.seats[0]])
    mail_server.limit = 2
    await organiser.send(f"{path}/cancel", sure="yes")
    await listed("mail_waiting", mail="550 5.4.5 Daily user sending limit")
    await shows(organiser, path, "2 sent, 6 waiting")
    assert "Buyers who get no e-mail: 1." in organiser.text
    assert not await is_done(organiser, "mail")
    mail_server.limit = 100
    await shows(organiser, path, "8 sent, 0 waiting")
    await listed()
    told = [mail["to"] for mail in mail_server.taken if mail["subject"] == "Cancelled: Gala"]
    assert len(told) == len(set(told)) == 8
    assert await is_done(organiser, "mail")


async def test_refused_address_is_listed_until_it_is_corrected_or_settled(organiser, shop, mail_server, listed):
    mail_server.refusals = ["550 5.1.1 <zeo@example.org>: no such mailbox"] * 3
    first, _ = [await sell(organiser, shop, place, email="zeo@example.org") for place in range(2)]
    await listed("mail_lost", "mail_lost", mail="no such mailbox")
    await press(organiser, "Try again")
    await listed("mail_lost", "mail_lost", mail="no such mailbox")
    await press(organiser, "Mark as settled")
    await organiser.send(f"/orders/{first}", email="zoe@example.org", language="en")
    await shows(organiser, f"/orders/{first}", "has taken the last e-mail")
    await listed()
    assert mail_server.recipients == ["zoe@example.org"]


async def test_account_that_cannot_charge_fails_the_test(organiser, shop, stripe, listed):
    stripe.refusals["session"] = StripeError("Your account cannot currently make live charges.")
    assert (await shop.pay(await shop.order(0))).status_code == 503
    await listed("provider", payments="cannot currently make live charges")
    assert "The test failed" in await press(organiser, "Test the connection")
    stripe.refusals.clear()
    assert "accepts our requests" in await press(organiser, "Test the connection")
    await listed()
    assert [each["status"] for each in stripe.sessions.values()] == ["expired"]


async def test_wrong_webhook_secret_is_listed_and_a_made_up_event_is_not(organiser, shop, stripe, listed):
    async def send_wrongly(event):
        body, headers = stripe.signed(event, "whsec_other")
        assert (await shop.client.post(REPORTS, content=body, headers=headers)).status_code == 401

    order = await shop.order(0)
    session = await go_to_pay(shop, order)
    for about in ({"id": session, "metadata": {"order_id": order["id"]}}, {"id": "\x00"}, []):
        await send_wrongly({"data": {"object": about}})
    await listed()
    assert not await is_done(organiser, "payments")
    stripe.pay(session)
    await send_wrongly(stripe.events[0])
    await listed("webhooks_refused", payments="signing secret")
    await shop.until(order, "confirmed")
    await report(shop, stripe, stripe.events[0])
    await listed()
    assert await is_done(organiser, "payments")


async def test_stuck_payment_and_missing_webhooks_are_listed(shop, stripe, listed):
    order, postgres = await shop.order(0), shop.front_row.ctx.postgres
    stripe.pay(await go_to_pay(shop, order))
    stripe.fail("capture", times=1000)
    await shop.until_resumed(order, "claimed")
    await postgres.execute("UPDATE frontrow.orders SET changed_at = now() - interval '1 hour'")
    await listed("order_stuck", payments="no tickets")
    stripe.recover()
    await shop.until_resumed(order, "confirmed")
    await eventually(lambda: shop.value("SELECT count(*) FROM frontrow.invoices"))
    await postgres.execute("ALTER TABLE frontrow.invoices DISABLE TRIGGER invoices_are_kept")
    await postgres.execute("UPDATE frontrow.invoices SET issued_at = now() - interval '1 hour'")
    await listed("webhooks_missing", payments="without a webhook from Stripe: 1.")
    await report(shop, stripe, *stripe.events)
    await listed()


async def test_disputes_refunds_and_a_wrong_recount_are_listed(organiser, shop, stripe, listed):
    orders = [await bought(shop, stripe, place) for place in range(2)]
    stripe.dispute(orders[1]["payment_id"])
    stripe.fail("refund", 400)
    for order in orders:
        await shop.front_row.orders.checkout.refund(order["id"], "ill")
    await listed("dispute", "refund_failed", refunds="cannot be refunded")
    await press(organiser, "Mark as answered")
    await organiser.send(f"/refunds/{(await shop.see(orders[0]))['refunds'][0]['id']}/retry")
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.areas SET sold = 1")
    await organiser.send("/recount")
    await listed("audit", books="recount")
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.areas SET sold = 0")
    await press(organiser, "Count again")
    await listed()


async def test_events_that_nobody_takes_are_listed(organiser, shop, listed, monkeypatch):
    status = 500

    async def receive(*request):
        return status, {}

    async def refuse(*events):
        raise ServiceUnavailable("the stream is full")

    async with trio.open_nursery() as nursery:
        port = await nursery.start(lambda **started: serve_loopback(receive, **started))
        await shop.front_row.outbox.webhooks.subscribe(f"http://127.0.0.1:{port}/s3cret", [])
        with monkeypatch.context() as patch:
            patch.setattr(RedisStream, "append", refuse)
            await sell(organiser, shop, 0)
            await listed("stream", "subscriber_waiting", events="the stream is full")
        assert "s3cret" not in organiser.text
        await shop.front_row.ctx.postgres.execute("UPDATE frontrow.deliveries SET tries = 100, try_at = now()")
        await listed("subscriber_lost", events="500")
        status = 410
        await press(organiser, "Try again")
        await listed("subscriber_gone", events="410")
        status = 200
        await press(organiser, "Try again")
        await listed()
        assert await shop.value("SELECT state FROM frontrow.deliveries") == "delivered"
        nursery.cancel_scope.cancel("the test is over")
