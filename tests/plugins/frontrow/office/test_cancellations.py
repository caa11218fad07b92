"""A cancelled performance is refunded in bulk, with the same books as order by order."""

import pytest
import trio

from host.services.postgres.session import Session
from plugins.frontrow.office.desk import DeskSale
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.small_venue import PLAN
from tests.waiting import eventually

pytestmark = pytest.mark.usefixtures("real_money")

ROW = {"label": "A", "line": {"count": 60, "start": {"x": 0, "y": 1}, "end": {"x": 60, "y": 1}}}
HALL = PLAN | {"sections": [{"name": "Main", "tier": "gold", "rows": [ROW]}]}
OPEN = "SELECT count(*) FROM frontrow.orders WHERE state NOT IN ('refunded', 'cancelled')"
BOOKS = """
SELECT known.state, known.refunded, known.try_at,
       ARRAY(SELECT (amount, state, is_whole, credit_note <> '')::text FROM frontrow.refunds
              WHERE order_id = known.id ORDER BY position),
       ARRAY(SELECT (kind, total)::text FROM frontrow.invoices WHERE order_id = known.id ORDER BY position),
       ARRAY(SELECT kind FROM frontrow.outbox WHERE booking_id = known.id AND kind NOT LIKE 'performance.%%'
              ORDER BY position)
  FROM frontrow.orders AS known WHERE event_id = %s ORDER BY created_at
"""


async def test_each_kind_of_order_ends_as_it_would_alone(front_row):
    office, shops = front_row.office, [await opened(front_row, name=name, most=9) for name in ("Alone", "Together")]
    for shop in shops:
        orders = [await shop.order(0, 1), await shop.order(2, 3), await shop.order(area=shop.area, quantity=2)]
        orders.append(await shop.order(area=shop.area, quantity=1))
        for order in orders:
            await shop.pay(order)
        await office.order_changes.give_back(orders[1]["id"], [shop.seats[3]], 0, "ill", "ada")
        for method, seat in (("cash", 4), ("free", 5)):
            await office.desk.sell(DeskSale(shop.event_id, method, (shop.seats[seat],)), "ada")
        await shop.client.aclose()
    postgres, (alone, together) = front_row.ctx.postgres, (shop.event_id for shop in shops)
    for (order_id,) in await postgres.fetch_all("SELECT id::text FROM frontrow.orders WHERE event_id = %s", [alone]):
        await front_row.orders.checkout.end(order_id, "ill")
    await office.programme.cancel(together, "ill", "ada")

    async def are_alike():
        return await postgres.fetch_all(BOOKS, [together]) == await postgres.fetch_all(BOOKS, [alone])

    await eventually(are_alike)
    assert (await office.auditor.check("test", is_full=True))["verdict"] == "holds"


async def test_refunds_go_out_together_and_take_few_statements(front_row, monkeypatch):
    shop = await opened(front_row, plan=HALL)

    async def buy(place):
        await shop.pay(await shop.order(place))

    async with trio.open_nursery() as nursery:
        for place in range(48):
            nursery.start_soon(buy, place)
    await shop.client.aclose()
    provider, statements, sent, several = front_row.orders.checkout.provider, [], [], trio.Event()
    refund, perform = provider.refund, Session.perform

    async def refund_with_others(*arguments):
        sent.append(arguments[0])
        if len(sent) == 8:
            several.set()
        await several.wait()
        return await refund(*arguments)

    def counted(self, statement, *more, **options):
        if b"frontrow.refunds" in statement.text and b"min(try_at)" not in statement.text:
            statements.append(statement)
        return perform(self, statement, *more, **options)

    monkeypatch.setattr(provider, "refund", refund_with_others)
    monkeypatch.setattr(Session, "perform", counted)
    await front_row.office.programme.cancel(shop.event_id, "ill", "ada")

    async def is_done():
        return await shop.value(OPEN) == 0

    await eventually(is_done)
    assert len(sent) == len(set(sent)) == 48
    assert 0 < len(statements) < 4 * 48
