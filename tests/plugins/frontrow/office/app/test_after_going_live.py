"""What is left of a rehearsal does no harm once payments are real."""

import pytest

from plugins.frontrow.office.attention import read_attention
from tests.plugins.frontrow.door.kit import Phone, phone_at, tickets_by_seat
from tests.plugins.frontrow.office.app.kit import address, exchange, holds_all, sell
from tests.plugins.frontrow.office.app.rehearsal_kit import theatre as theatre
from tests.plugins.frontrow.orders.stripe.conftest import stripe as stripe
from tests.plugins.frontrow.orders.stripe.steps import REPORTS, go_to_pay
from tests.plugins.frontrow.shop import ORDERS
from tests.plugins.frontrow.stripe_mock import KEY, TEST_KEY, WEBHOOK_SECRET
from tests.plugins.frontrow.tickets.kit import DATE


async def payment_problems(shop):
    front_row = shop.front_row
    entries = await read_attention(front_row.ctx.postgres, front_row.ctx.config, front_row.office, "payments")
    return [entry.kind for entry in entries]


async def deliver(shop, stripe, event, secret):
    body, headers = stripe.signed(event, secret)
    return await shop.client.post(REPORTS, content=body, headers=headers)


@pytest.mark.parametrize("bought", [(0,), (0, 1)], ids=["all tickets", "one of two"])
async def test_exchanged_rehearsal_keeps_its_tickets(theatre, bought):
    async with theatre.running(TEST_KEY):
        first = await theatre.buy(*bought)
    async with theatre.running(KEY) as shop:
        new = await exchange(theatre.office, address(first["id"], shop.seats[:1], shop, 2))
        for each in (first["id"], new):
            await shop.front_row.orders.checkout.refunds.settle(each)
        assert [await shop.owner(place) for place in (1, 2)] == [first["id"] if len(bought) > 1 else None, new]
        await theatre.office.send(f"/orders/{new}/refund")
        await shop.until_resumed({"url": f"{ORDERS}/{new}"}, "refunded")
        assert await holds_all(shop)


@pytest.mark.parametrize("secret", ["whsec_of_the_test_mode", WEBHOOK_SECRET], ids=["other secret", "same secret"])
async def test_late_test_webhook_changes_nothing_and_a_real_one_still_warns(theatre, stripe, secret):
    async with theatre.running(TEST_KEY) as shop:
        await theatre.buy(0)
        unreported = await go_to_pay(shop, await shop.order(1))
    stripe.pay(unreported)
    late = list(stripe.events)
    async with theatre.running(KEY) as shop:
        for event in late:
            assert not (await deliver(shop, stripe, event, secret)).json().get("noted")
        assert await payment_problems(shop) == []
        assert await shop.owner(1) is None
        await theatre.buy(2)
        await deliver(shop, stripe, stripe.events[-1], "whsec_wrong")
        await deliver(shop, stripe, late[-1], secret)
        assert await payment_problems(shop) == ["webhooks_refused"]


@pytest.mark.parametrize(("starts_in", "is_free"), [("2 days", True), ("4 hours", True), ("10 minutes", False)])
async def test_removal_frees_the_door_list_unless_real_guests_are_coming_in(theatre, starts_in, is_free):
    async with theatre.running(TEST_KEY) as shop:
        postgres = shop.front_row.ctx.postgres
        await postgres.execute(DATE, [shop.event_id])
        rehearsing = await phone_at(shop)
        assert (await rehearsing.sync())["is_keeper"]
        # The staff may also try a real ticket, such as one from the desk.
        for order_id in ((await theatre.buy(0))["id"], await sell(theatre.office, shop, 1)):
            (ticket,) = (await tickets_by_seat(shop, order_id)).values()
            assert await rehearsing.scan(ticket["code"]) == ["admitted"]
        await postgres.execute("UPDATE frontrow.performances SET starts_at = now() + %s::interval", [starts_in])
    async with theatre.running(KEY) as shop:
        await theatre.office.see("/rehearsals")
        await theatre.office.send("/rehearsals/remove")
        usher = Phone(shop, rehearsing.headers["cookie"].partition("=")[2])
        assert (await usher.sync())["is_keeper"] == is_free
