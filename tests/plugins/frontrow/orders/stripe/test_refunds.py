"""A refund is reported as Stripe has it, and no error makes FrontRow pay twice."""

import pytest

from plugins.frontrow.office.money import journal, summaries
from plugins.frontrow.office.open_refunds import Overpayment, overpayments
from plugins.frontrow.office.payouts import Payouts
from plugins.frontrow.orders.refunds import AlreadyPaid, Disputed
from tests.plugins.frontrow.orders.stripe.steps import bought, check_money, report
from tests.plugins.frontrow.stripe_mock.errors import StripeError


async def refund(shop, order):
    await shop.front_row.orders.checkout.refund(order["id"], "ill")


async def standing(shop, order):
    seen = await shop.see(order)
    return seen["state"], seen["refunded"], [(each["amount"], each["state"]) for each in seen["refunds"]]


async def let_time_pass(shop):
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.refunds SET try_at = now() WHERE try_at IS NOT NULL")
    await shop.front_row.orders.checkout.refunds.settle_due()
    # The background queue may have taken the refund first.
    for (order_id,) in await shop.front_row.ctx.postgres.fetch_all(WATCHED):
        await shop.front_row.orders.checkout.refunds.settle(order_id)


WATCHED = "SELECT DISTINCT order_id::text FROM frontrow.refunds WHERE try_at IS NOT NULL"


async def entries(shop):
    return [row async for page in journal(shop.front_row.ctx.postgres, event_id=shop.event_id) for row in page]


async def test_pending_refund_counts_when_it_is_done_also_without_a_webhook(shop, stripe):
    order = await bought(shop, stripe, 0)
    stripe.refund_status = "pending"
    await refund(shop, order)
    await report(shop, stripe, *stripe.events)
    assert await standing(shop, order) == ("refunding", 0, [(5000, "pending")])
    await check_money(shop, stripe)
    stripe.finish_refund(stripe.refunds_of(order["payment_id"])[0]["id"])
    await let_time_pass(shop)
    assert await standing(shop, order) == ("refunded", 5000, [(5000, "done")])


@pytest.mark.parametrize("has_webhook", [True, False])
async def test_refund_that_fails_weeks_later_is_owed_again(shop, stripe, has_webhook):
    order = await bought(shop, stripe, 0)
    await refund(shop, order)
    stripe.fail_refund(stripe.refunds_of(order["payment_id"])[0]["id"], "expired_or_canceled_card")
    await (report(shop, stripe, *reversed(stripe.events)) if has_webhook else let_time_pass(shop))
    assert await standing(shop, order) == ("refunding", 0, [(5000, "failed")])
    await check_money(shop, stripe)
    refunds = shop.front_row.orders.checkout.refunds
    (failed,) = await refunds.of_order(order["id"])
    assert failed.problem == "expired_or_canceled_card"
    for _ in range(2):
        await refunds.retry(failed.id, "ada")
    assert await standing(shop, order) == ("refunded", 5000, [(5000, "done")])
    rows = await entries(shop)
    assert [row.entry.gross for row in sorted(rows, key=lambda row: row.at)] == [5000, -5000, 5000, -5000]
    total = summaries(rows)["EUR"].total
    assert (total.paid, total.refunded) == (5000, 5000)
    await check_money(shop, stripe)


@pytest.mark.parametrize(("status", "is_after_effect"), [(500, False), (500, True), (429, False), (None, True)])
async def test_error_delays_a_refund_and_never_doubles_it(shop, stripe, status, is_after_effect):
    order = await bought(shop, stripe, 0, 1, 2)
    stripe.fail("refund", status, is_after_effect=is_after_effect)
    await shop.front_row.office.order_changes.give_back(order["id"], [shop.seats[0]], 0, "ill", "ada")
    if status == 500:
        assert await standing(shop, order) == ("confirmed", 0, [(5000, "requested")])
    await let_time_pass(shop)
    assert await standing(shop, order) == ("confirmed", 5000, [(5000, "done")])
    assert [each["amount"] for each in stripe.refunds_of(order["payment_id"])] == [5000]
    await check_money(shop, stripe)


async def test_refused_refund_is_not_sent_again_and_can_be_paid_by_hand(shop, stripe):
    order = await bought(shop, stripe, 0)
    stripe.fail("refund", 400)
    await refund(shop, order)
    await let_time_pass(shop)
    assert await standing(shop, order) == ("refunding", 0, [(5000, "failed")])
    await shop.front_row.orders.checkout.refunds.hand_back((await shop.see(order))["refunds"][0]["id"], "ada")
    assert await standing(shop, order) == ("refunded", 5000, [(5000, "done")])
    assert (stripe.refunds_of(order["payment_id"]), (await entries(shop))[-1].method) == ([], "by_hand")
    await check_money(shop, stripe)


async def test_refund_in_the_dashboard_pays_what_is_owed_before_it_lowers_the_price(shop, stripe):
    order = await bought(shop, stripe, 0, 1)
    stripe.fail("refund", 400)
    await shop.front_row.office.order_changes.give_back(order["id"], [shop.seats[0]], 0, "ill", "ada")
    stripe.calls.page_max = 1
    for amount, price, refunded in ((2000, 5000, 2000), (4000, 4000, 6000)):
        stripe.refund(order["payment_id"], amount)
        await report(shop, stripe, *stripe.take_events())
        seen = await shop.see(order)
        assert (seen["price"], seen["refunded"]) == (price, refunded)
        await check_money(shop, stripe)


async def test_dispute_that_is_lost_after_a_cancellation_pays_the_refused_refund(shop, stripe):
    order = await bought(shop, stripe, 0)
    stripe.dispute(order["payment_id"])
    await refund(shop, order)
    assert await standing(shop, order) == ("refunding", 0, [(5000, "requested")])
    stripe.close_dispute("lost")
    await report(shop, stripe, *stripe.events)
    assert await standing(shop, order) == ("refunded", 5000, [(5000, "done")])
    await check_money(shop, stripe)


async def test_failed_refund_waits_while_the_payment_is_disputed(shop, stripe):
    order = await bought(shop, stripe, 0)
    stripe.fail("refund", 400)
    stripe.dispute(order["payment_id"])
    await report(shop, stripe, stripe.events[-1])
    await refund(shop, order)
    refunds = shop.front_row.orders.checkout.refunds
    (failed,) = await refunds.of_order(order["id"])
    for action in (refunds.hand_back, refunds.retry):
        with pytest.raises(Disputed):
            await action(failed.id, "ada")
    stripe.close_dispute("won")
    await report(shop, stripe, stripe.events[-1])
    await refunds.retry(failed.id, "ada")
    with pytest.raises(AlreadyPaid):
        await refunds.hand_back(failed.id, "ada")
    await check_money(shop, stripe)


async def test_dispute_that_is_lost_after_a_refund_by_hand_is_shown_as_a_loss(shop, stripe):
    order = await bought(shop, stripe, 0)
    stripe.fail("refund", 500, times=100)
    await refund(shop, order)
    refunds, postgres = shop.front_row.orders.checkout.refunds, shop.front_row.ctx.postgres
    (stuck,) = await refunds.of_order(order["id"])
    with pytest.raises(AlreadyPaid):
        await refunds.hand_back(stuck.id, "ada")
    for action in (refunds.stop, refunds.hand_back, refunds.hand_back):
        await action(stuck.id, "ada")
    assert await Payouts(postgres).outstanding() == {"EUR": 5000}
    stripe.dispute(order["payment_id"])
    stripe.close_dispute("lost")
    await report(shop, stripe, *stripe.events)
    assert await overpayments(postgres) == [Overpayment(order["id"], 5000, "EUR")]
    assert await Payouts(postgres).outstanding() == {"EUR": 0}


async def test_second_partial_refund_sends_only_its_own_amount(shop, stripe):
    order = await bought(shop, stripe, 0, 1, 2)
    stripe.refund_status = "pending"
    for seat in shop.seats[:2]:
        await shop.front_row.office.order_changes.give_back(order["id"], [seat], 0, "ill", "ada")
    assert [each["amount"] for each in stripe.refunds_of(order["payment_id"])] == [5000, 5000]


async def test_each_place_costs_an_amount_that_stripe_can_refund(shop, stripe):
    postgres = shop.front_row.ctx.postgres
    await postgres.execute("UPDATE frontrow.events SET currency = 'KWD' WHERE id = %s", [shop.event_id])
    await postgres.execute("UPDATE frontrow.tiers SET price = 5005 WHERE event_id = %s", [shop.event_id])
    shop.front_row.sale.venues.forget(shop.event_id)
    order = await bought(shop, stripe, 0, 1)
    await shop.front_row.office.order_changes.give_back(order["id"], [shop.seats[0]], 0, "ill", "ada")
    assert await standing(shop, order) == ("confirmed", 5000, [(5000, "done")])
    assert (await shop.see(order))["price"] == 5000
    await check_money(shop, stripe)


@pytest.mark.parametrize(("was_pending", "has_webhooks"), [(False, True), (False, False), (True, True), (True, False)])
async def test_refund_goes_on_by_itself_when_the_dispute_is_won(shop, stripe, was_pending, has_webhooks):
    order = await bought(shop, stripe, 0)
    if was_pending:
        stripe.refund_status = "pending"
        await refund(shop, order)
        stripe.refund_status = "succeeded"
    stripe.dispute(order["payment_id"])
    await refund(shop, order)
    await let_time_pass(shop)
    assert await standing(shop, order) == ("refunding", 0, [(5000, "failed" if was_pending else "requested")])
    stripe.close_dispute("won")
    await (report(shop, stripe, stripe.events[-1]) if has_webhooks else let_time_pass(shop))
    await shop.until(order, "refunded")
    assert await shop.value("SELECT state FROM frontrow.disputes") == "won"
    await check_money(shop, stripe)


async def test_refund_waits_for_the_balance(shop, stripe):
    order = await bought(shop, stripe, 0)
    stripe.refusals["refund"] = StripeError("Your balance is too low for this.", "balance_insufficient")
    await refund(shop, order)
    assert await standing(shop, order) == ("refunding", 0, [(5000, "requested")])
    stripe.refusals.clear()
    await let_time_pass(shop)
    await shop.until(order, "refunded")


async def test_refund_of_an_earlier_releases_place_is_rounded_up(shop, stripe):
    postgres = shop.front_row.ctx.postgres
    await postgres.execute("UPDATE frontrow.events SET currency = 'KWD' WHERE id = %s", [shop.event_id])
    shop.front_row.sale.venues.forget(shop.event_id)
    order = await bought(shop, stripe, 0, 1)
    uneven = "UPDATE frontrow.sold_places SET waived = CASE seat_id WHEN %s THEN 5 ELSE -5 END"
    await postgres.execute(uneven, [shop.seats[0]])
    await shop.front_row.office.order_changes.give_back(order["id"], [shop.seats[0]], 0, "ill", "ada")
    assert await standing(shop, order) == ("confirmed", 5000, [(5000, "done")])
    await check_money(shop, stripe)
