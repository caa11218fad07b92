"""Offering and buying reduced prices."""

from plugins.frontrow.sale.order_lines import lines_of
from tests.plugins.frontrow.shop import ORDERS


async def reduce(organiser, shop, name, **fields):
    """Send a reduction's form. Other names than those of its buttons and limits are categories."""
    path = f"/performances/{shop.event_id}/prices"
    await organiser.see(path)
    own = "was", "remove", "per_order_max", "desk_only"
    sent = {key if key in own else f"reduced-{key}": value for key, value in fields.items()}
    return await organiser.send(f"{path}/reductions", reduction=name, **sent)


async def offer(organiser, shop):
    """Children pay 20.00, 6.00 and 4.00. Carers stand for free. The voucher THIRD takes 33 per cent off."""
    await reduce(organiser, shop, "Child", gold="20", tin="6", floor="4")
    await reduce(organiser, shop, "Carer", floor="0")
    await shop.front_row.ctx.postgres.execute("INSERT INTO frontrow.vouchers (code, percent) VALUES ('THIRD', 33)")


async def buy(shop, token, **more):
    made = await shop.client.post(ORDERS, json={"token": token, "buyer": "ann", "name": "Ann"} | more)
    assert made.status_code == 201, made.text
    assert (await shop.pay(made.json())).status_code == 200
    return made.json()


async def lines(shop, order_id):
    found = (await lines_of(shop.front_row.ctx.postgres, [order_id]))[order_id]
    return [(line.description, line.price) for line in found]
