"""What other plugins get of FrontRow: events, and the payment hook with a provider that misbehaves."""

import asyncio
import json
import uuid
from argparse import Namespace
from contextlib import nullcontext
from dataclasses import replace

import httpx
import pytest
import trio

from host.api import Extensions, HostError, OutcomeUnknown, ServiceUnavailable
from plugins import frontrow
from plugins.frontrow.core.demo_ids import as_demo
from plugins.frontrow.extension import Payment, PaymentRefused, Refund
from plugins.frontrow.orders import payment_status
from plugins.frontrow.settings import Settings
from plugins.frontrow.shared_service import SharedFrontRow
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.shop import ORDERS, opened
from tests.waiting import eventually

ACME = {"payment_plugin": "acme", "public_url": "https://tickets.example.org"}
THANKS = "https://theatre.example.org/thanks"
ANNOUNCE = "INSERT INTO frontrow.outbox (booking_id, event_id, kind, payload) VALUES (%s, %s, %s, '{}')"


class Acme:
    """A simulated provider. `payments` has its answer for each order: a value, an error, or a function to wait for."""

    def __init__(self):
        self.payments, self.is_up, self.captures = {}, True, True

    def use(self, plugin, hook):
        if not self.is_up:
            raise ServiceUnavailable("it is down")
        return nullcontext(self)

    def unit(self, currency):
        return 1

    minimum = unit

    async def close(self, order_id=""):
        pass

    check = close

    async def find(self, order_id):
        if isinstance(answer := self.payments.get(order_id), BaseException):
            raise answer
        return await answer() if callable(answer) else answer

    async def start(self, order):
        self.started = order
        return await self.find(order.id)

    def set(self, order_id, state, **more):
        self.payments[order_id] = Payment(**{"id": order_id, "amount": 5000, "state": state} | more)
        return self.payments[order_id]

    async def capture(self, payment_id):
        return self.set(payment_id, "captured" if self.captures else "authorised")

    async def refund(self, payment_id, total, refund_id, attempt):
        return self.set(payment_id, "captured", refunds=[Refund(id=refund_id, amount=total, state="done")])


@pytest.fixture
def acme():
    return Acme()


@pytest.fixture
async def shop(postgres_url, redis_url, tmp_path, acme):
    options = ACME | {"extensions_of": lambda hook: Extensions(hook, use=acme.use)}
    async with open_front_row(postgres_url, redis_url, tmp_path, return_urls=[THANKS], **options) as front_row:
        yield await opened(front_row)


def service_of(shop):
    return SharedFrontRow(lambda: shop.front_row.ctx.postgres, lambda: shop.front_row.orders.checkout)


async def test_reader_misses_no_late_commit_and_is_told_of_a_deleted_event(shop):
    service, postgres, booking = service_of(shop), shop.front_row.ctx.postgres, str(uuid.uuid4())

    async def kinds(reader):
        return [event.kind for event in await service.read_events(reader)]

    await postgres.execute(ANNOUNCE, [booking, shop.event_id, "before"])
    for reader in ("quick", "slow", "slow"):
        await service.subscribe(reader)
    await postgres.execute(ANNOUNCE, [as_demo(booking), shop.event_id, "demo"])
    async with postgres.transaction() as connection:
        await connection.execute(ANNOUNCE, [uuid.uuid4(), shop.event_id, "late"])
        await postgres.execute(ANNOUNCE, [booking, shop.event_id, "early"])
        (event,) = await service.read_events("quick")
        assert (event.kind, event.booking_id, event.event_name) == ("early", booking, "Gala")
        await service.acknowledge("quick", event)
    assert await kinds("quick") == await kinds("quick") == ["late"]
    await postgres.execute("DELETE FROM frontrow.outbox WHERE kind = 'late'")
    assert await kinds("slow") == ["event.lost", "early"]
    await service.unsubscribe("slow")
    with pytest.raises(HostError, match="subscribe first"):
        await kinds("slow")


async def test_provider_that_reports_two_payments_for_one_seat_refunds_one(shop, acme, capsys):
    service, late = service_of(shop), await shop.order(0)
    await shop.expire(late)
    wish = {"token": await shop.hold(0, buyer="bob"), "buyer": "bob", "return_url": THANKS}
    order = (await shop.client.post(ORDERS, json=wish)).json()
    acme.set(order["id"], "pending", url="https://pay.example.org/1")
    assert (await shop.pay(order)).json()["pay_url"] == "https://pay.example.org/1"
    assert acme.started.paid_url == f"{THANKS}?order={order['id']}&paid=1"
    for each, state, result in ((order, "authorised", "confirmed"), (late, "captured", "refunded")):
        acme.set(each["id"], state)
        assert await service.payment_changed(each["id"])
        await shop.until(each, result)
    assert await shop.owner(0) == order["id"]
    assert not await service.payment_changed("another shop's")

    # A command has no plugin beside it, and asks the host.
    host = httpx.AsyncClient(transport=httpx.ASGITransport(shop.front_row.router), base_url="http://test")
    ctx = replace(shop.front_row.ctx, open_host_client=lambda **options: host, extensions_of=Extensions)
    reconcile = next(each for each in frontrow.quartet_commands() if each.name == "reconcile")
    assert await reconcile.run(ctx, Namespace(event=None)) == 0
    assert json.dumps({"orders": 2, "under_way": 0, "differences": []}, indent=2) in capsys.readouterr().out


async def test_no_error_or_nonsense_of_the_provider_gives_tickets(shop, acme):
    ctx, other, order = shop.front_row.ctx, await shop.order(1), await shop.order(0)
    used, good = acme.set(other["id"], "captured"), acme.set(order["id"], "authorised")
    assert (await shop.pay(other)).status_code == 200
    changes = [
        {"amount": 1},
        {"amount": 5001},
        {"state": "paid"},
        {"url": "here"},
        {"id": "desk_1"},
        {"id": "pay_demo_"},
    ]
    errors = [SystemExit(), asyncio.CancelledError(), KeyError("a bug")]
    for answer in (*errors, "yes", used, *(good.model_copy(update=each) for each in changes), trio.sleep_forever):
        acme.payments[order["id"]] = answer
        ctx.config = ctx.config.model_copy(update={"payment_timeout": 0.01})
        assert (await shop.pay(order)).json()["type"] == "payment-unavailable", answer
        with pytest.raises(OutcomeUnknown):
            await service_of(shop).payment_changed(order["id"])
    assert "no answer" in await shop.front_row.orders.payment_status.pages.problem()
    acme.payments[order["id"]] = PaymentRefused("not from this country")
    assert (await shop.pay(order)).status_code == 402
    assert await shop.owner(0) is None
    acme.payments[order["id"]], acme.captures = good, False
    assert (await shop.pay(order)).json()["state"] == "claimed"
    acme.captures = True
    await shop.until_resumed(order, "confirmed")


async def test_nobody_pays_at_the_simulated_provider_while_the_plugin_is_down(shop, acme, monkeypatch):
    monkeypatch.setattr(payment_status, "LOOK_INTERVAL_S", 0.02)
    order, status = await shop.order(0), shop.front_row.orders.payment_status
    async with trio.open_nursery() as nursery:
        nursery.start_soon(status.run)
        await eventually(lambda: shop.value("SELECT count(*) FROM frontrow.last_answers WHERE service ~ 'provider'"))
        acme.is_up = False
        assert "it is down" in await eventually(status.connection.problem)
        nursery.cancel_scope.cancel()
    ordered = await shop.client.post(ORDERS, json={"token": await shop.hold(1), "buyer": "ann"})
    assert ordered.json()["type"] == (await shop.pay(order)).json()["type"] == "payment-unavailable"
    assert shop.front_row.orders.simulated is None
    assert not await shop.value("SELECT count(*) FROM frontrow.simulated_payments")


@pytest.mark.parametrize("wrong", [{"public_url": ""}, {"payment_url": "https://pay.example.org"}])
def test_payment_plugin_needs_an_address_and_no_second_provider(wrong):
    with pytest.raises(ValueError, match="payment_plugin: "):
        Settings(**ACME | wrong)


async def test_a_payment_waits_while_a_reload_restarts_its_plugin(shop, acme, monkeypatch):
    async def come_back(*_):
        acme.is_up = True

    await shop.order(0)
    acme.is_up = False
    monkeypatch.setattr(Extensions, "is_coming", lambda *_: not acme.is_up)
    monkeypatch.setattr(Extensions, "wait", come_back)
    order = await shop.order(1)
    acme.set(order["id"], "authorised")
    assert (await shop.pay(order)).is_success
