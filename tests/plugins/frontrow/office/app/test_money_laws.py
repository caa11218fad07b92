"""Four laws of money, on seeded chains of sales, exchanges, refunds and edits in the office.

`make test-long` runs most of the 500 chains.
"""

import random

import pytest

from tests.plugins.frontrow.office.app.chains import NEW_VOUCHER, VOUCHERS, Party, open_evening
from tests.plugins.frontrow.office.app.kit import holds_all
from tests.plugins.frontrow.shop import Shop
from tests.plugins.frontrow.small_venue import open_house

pytestmark = pytest.mark.usefixtures("real_money")

CHAINS = [pytest.param(seed, marks=pytest.mark.long if seed >= 10 else ()) for seed in range(500)]
STEPS = 8


def direct_price(guests, percent, amount):
    """What the manual says that these places cost."""
    prices = [guest.list_price - (guest.list_price * percent + 50) // 100 for guest in guests]
    return max(sum(prices) - amount, 0)


@pytest.mark.parametrize("seed", CHAINS)
async def test_laws_of_money(organiser, shop, seed):
    chance = random.Random(seed)
    sunday = Shop(shop.front_row, shop.client, *await open_house(shop.client, name="Sunday"))
    evenings = [await open_evening(organiser, each, chance) for each in (shop, sunday)]
    code = list(VOUCHERS)[seed % len(VOUCHERS)]
    percent, amount = VOUCHERS[code]
    await shop.front_row.ctx.postgres.execute(NEW_VOUCHER, {"code": code, "percent": percent, "amount": amount})
    is_plain = chance.random() < 0.5
    party = Party(organiser, evenings, chance, may_waive=not is_plain)
    is_free = not is_plain and not code and chance.random() < 0.2
    await party.order(code, "free" if is_free else chance.choice(["online", "cash"]))
    exchanges = [party.change_seats, party.change_date]
    edits = [party.rename, party.change_rate]
    if not is_plain:
        edits += [party.change_price, party.remove_category]

    entries = await party.entries()
    refunds = {guest: await party.refund_of(guest) for guest in party.guests}
    for _ in range(STEPS):
        prices = {guest: guest.list_price for guest in party.guests}
        cost = await party.cost()
        step = chance.choice([*exchanges * 4, party.refund_one, party.refund_one, party.correct_invoices, *edits])
        changed = await step()

        past, entries = entries, await party.entries()
        assert past <= entries, ("a figure of the past has changed", party.story)
        if step in edits:
            assert past == entries, ("an edit has booked money", party.story)

        offered, refunds = refunds, {guest: await party.refund_of(guest) for guest in party.guests}
        for guest in party.guests:
            if guest not in changed and not (amount and changed):
                assert refunds[guest] == offered[guest], ("another guest's refund has changed", party.story)

        if step in exchanges and changed and all(guest.list_price == prices[guest] for guest in changed):
            moved = party.was_asked_for_money, await party.cost()
            assert moved == (False, cost), ("places of the same price have moved money", party.story)

        if is_plain:
            expected = direct_price(party.guests, percent, amount)
            assert await party.cost() == expected, ("the way has changed the cost", party.story)

    assert not (await shop.front_row.office.operators.reconcile(None)).differences, party.story
    assert await holds_all(shop), party.story
