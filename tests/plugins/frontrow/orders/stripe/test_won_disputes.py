"""A dispute that is won late or in part is booked as the bank has decided it."""

import pytest

from plugins.frontrow.office.overview import list_performances
from plugins.frontrow.office.payouts import Payouts
from tests.plugins.frontrow.office.app.kit import balances
from tests.plugins.frontrow.orders.stripe.steps import bought, check_money, report


async def lost(shop, stripe, order, amount=None):
    stripe.dispute(order["payment_id"], amount)
    stripe.close_dispute("lost")
    await report(shop, stripe, stripe.events[-1])


async def win(shop, stripe, order, amount):
    stripe.reinstate(order["payment_id"], amount)
    await report(shop, stripe, *stripe.events[::-1])


async def check_kept(shop, stripe, amount):
    postgres = shop.front_row.ctx.postgres
    assert await balances(shop) == {"card": amount}
    assert await Payouts(postgres).outstanding() == {"EUR": amount}
    assert sum(each.money for each in (await list_performances(postgres))[0]) == amount
    await check_money(shop, stripe)


async def test_partial_win_keeps_the_tickets_and_that_part(shop, stripe):
    order = await bought(shop, stripe, 0)
    stripe.dispute(order["payment_id"])
    await win(shop, stripe, order, 3000)
    assert (await shop.see(order))["state"] == "confirmed"
    await check_kept(shop, stripe, 3000)


@pytest.mark.parametrize("status", ["appeal_needs_response", "appeal_under_review"])
async def test_loss_stays_booked_until_its_appeal_is_won(shop, stripe, status):
    order = await bought(shop, stripe, 0)
    await lost(shop, stripe, order, 3000)
    stripe.disputes[-1]["status"] = status
    await shop.front_row.orders.checkout.refunds.compare(order["id"])
    assert await balances(shop) == {"card": 2000}
    await win(shop, stripe, order, 3000)
    await check_kept(shop, stripe, 5000)


@pytest.mark.parametrize("disputed", [5000, 3000])
async def test_late_win_is_kept_until_the_office_refunds_it(shop, stripe, disputed):
    order, checkout = await bought(shop, stripe, 0), shop.front_row.orders.checkout
    await lost(shop, stripe, order, disputed)
    stale, events = await checkout.provider.find(order["id"]), await shop.value("SELECT count(*) FROM frontrow.outbox")
    for amount, kept in ((disputed - 1000, 4000), (1000, 5000)):
        await win(shop, stripe, order, amount)
        await checkout.refunds.accept(order["id"], stale)
        await check_kept(shop, stripe, kept)
    assert await shop.value("SELECT state FROM frontrow.disputes") == "won"
    assert await shop.value("SELECT count(*) FROM frontrow.outbox") == events
    if disputed < 5000:
        await checkout.end(order["id"], "ill")
    else:
        for each in await checkout.refunds.of_order(order["id"]) * 2:
            await checkout.refunds.retry(each.id, "ada")
    await check_kept(shop, stripe, 0)


async def test_refund_that_the_lost_dispute_had_paid_is_owed_again(shop, stripe):
    order = await bought(shop, stripe, 0)
    stripe.refund_status = "failed"
    await shop.front_row.orders.checkout.end(order["id"], "ill")
    stripe.refund_status = "succeeded"
    await lost(shop, stripe, order)
    await win(shop, stripe, order, 5000)
    await shop.until(order, "refunded")
    assert stripe.refunds_of(order["payment_id"])[-1]["status"] == "succeeded"
    await check_kept(shop, stripe, 0)


async def test_late_win_ends_an_overpayment(shop, stripe):
    order = await bought(shop, stripe, 0)
    await shop.front_row.orders.checkout.end(order["id"], "ill")
    await lost(shop, stripe, order)
    await win(shop, stripe, order, 5000)
    await check_kept(shop, stripe, 0)
