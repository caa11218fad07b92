"""A refund or exchange of some places leaves the other places, and who was admitted, as they were."""

from plugins.frontrow.sale.order_lines import places_of
from tests.plugins.frontrow.office.app.kit import holds_all
from tests.plugins.frontrow.office.app.reductions_kit import buy, lines, offer

ADMIT = """
INSERT INTO frontrow.admissions (booking_id, place_id, nth, event_id, state, door)
VALUES (%s, %s, %s, %s, 'admitted', 'A')
"""
TICKETS = """
SELECT place_id, nth, holder, reduction, coalesce(state = 'admitted', false)
  FROM frontrow.valid_tickets LEFT JOIN frontrow.admissions USING (booking_id, place_id, nth)
 WHERE booking_id = %s ORDER BY 1, 2
"""
CHANGE = "SELECT payload FROM frontrow.outbox WHERE kind = 'booking.changed' ORDER BY position DESC LIMIT 1"


async def change(organiser, order, **fields):
    await organiser.see(f"/orders/{order['id']}")
    return await organiser.send(f"/orders/{order['id']}/places", **fields)


async def test_standing_places_keep_their_numbers_names_and_prices(organiser, shop):
    postgres = shop.front_row.ctx.postgres
    await offer(organiser, shop)
    token = await shop.hold(area=shop.area, quantity=5)
    order = await buy(shop, token, reductions=["", "Child", "Child"], holders=list("VWXYZ"), voucher="THIRD")
    before = (await places_of(postgres, [order["id"]]))[order["id"]]
    await postgres.execute(ADMIT, [order["id"], shop.area, 5, shop.event_id])
    await change(organiser, order, nth="2")
    assert (await shop.value(CHANGE))["given_back_names"] == ["1 × Floor (Child)"]
    for wrong in ({"nth": "2"}, {"nth": ["1", "1"]}, {"places": "4"}, {"seat": "0"}, {}):
        assert "not all of them" in await change(organiser, order, **wrong)
    await change(organiser, order, places="1")
    assert await postgres.fetch_all(TICKETS, [order["id"]]) == [
        (shop.area, 1, "V", "", False),
        (shop.area, 3, "X", "Child", False),
        (shop.area, 5, "Z", "", True),
    ]
    assert (await places_of(postgres, [order["id"]]))[order["id"]] == before[0::2]
    assert (await shop.ledger(order)).refunded == before[1].price + before[3].price
    assert await holds_all(shop)


async def test_exchanged_seat_keeps_its_name_reduction_and_admission(organiser, shop):
    postgres, seats = shop.front_row.ctx.postgres, shop.seats
    await offer(organiser, shop)
    await postgres.execute("UPDATE frontrow.tiers SET tax_rate = 7 WHERE code = 'gold'")
    order = await buy(shop, await shop.hold(0, 1), reductions=["Child"], holders=["Kim", "Lou"])
    await postgres.execute(ADMIT, [order["id"], seats[0], 0, shop.event_id])
    twice = {f"new-{seats[0]}": "B 4", f"new-{seats[1]}": "b4"}
    assert "as many free seats" in await change(organiser, order, exchange="yes", **twice)
    await change(organiser, order, exchange="yes", **{f"new-{seats[0]}": "B 4", f"new-{seats[1]}": "A 6"})
    assert await postgres.fetch_all(TICKETS, [order["id"]]) == [
        (seats[5], 0, "Lou", "", False),
        (seats[9], 0, "Kim", "Child", True),
    ]
    assert await lines(shop, order["id"]) == [("Main A 6", 5000), ("Main B 4 (Child)", 600)]
    assert [line.tax_rate for line in (await places_of(postgres, [order["id"]]))[order["id"]]] == [7, 0]
    told = await shop.value(CHANGE)
    assert (told["given_back_names"], told["taken_names"], told["refunded"]) == (
        ["Main A 1 (Child)", "Main A 2"],
        ["Main A 6", "Main B 4 (Child)"],
        1400,
    )
    assert told["taken"] == [seats[5], seats[9]]
    # The order had this seat before, for the child.
    await change(organiser, order, exchange="yes", **{f"new-{seats[5]}": "A 1", f"new-{seats[9]}": ""})
    assert (await postgres.fetch_all(TICKETS, [order["id"]]))[0] == (seats[0], 0, "Lou", "", False)
    assert "already has one" in await change(organiser, order, exchange="yes", **{f"new-{seats[9]}": "A 1"})
    # Kim takes Lou's seat, and Lou moves on by one. Then they swap.
    for lou, kim, names in ((1, 0, {9: "A 1", 0: "A 2"}), (0, 1, {0: "A 2", 1: "A 1"})):
        await change(organiser, order, exchange="yes", **{f"new-{seats[old]}": new for old, new in names.items()})
        tickets = [(seats[kim], 0, "Kim", "Child", True), (seats[lou], 0, "Lou", "", False)]
        assert await postgres.fetch_all(TICKETS, [order["id"]]) == sorted(tickets)
    assert (await shop.owner(9), (await shop.ledger(order)).refunded) == (None, 1400)
    assert await holds_all(shop)


async def test_cancelled_performance_neither_sells_nor_exchanges(organiser, shop):
    order = await buy(shop, await shop.hold(0))
    await shop.front_row.ctx.postgres.execute(
        """INSERT INTO frontrow.performances (event_id, cancelled_at) VALUES (%s, now())
           ON CONFLICT (event_id) DO UPDATE SET cancelled_at = now()""",
        [shop.event_id],
    )
    assert "is cancelled" in await change(organiser, order, exchange="yes", seat=str(shop.seats[0]), new_seats="A 2")
    sale = {"seat": str(shop.seats[1]), "method": "cash", "language": "en"}
    assert "is cancelled" in await organiser.send(f"/performances/{shop.event_id}/sell", **sale)
    assert await shop.owner(1) is None
