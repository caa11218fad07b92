"""A purchase and its tickets."""

from tests.plugins.frontrow.shop import ORDERS

DATE = """
INSERT INTO frontrow.performances (event_id, starts_at, time_zone, place, address)
VALUES (%s, '2083-01-15T19:00Z', 'Europe/Paris', 'Grande salle', E'1 rue du Port\n44000 Nantes')
"""


async def buy(shop, *places, **more):
    """A paid order; `more` may have the area and who it is for."""
    area = {name: more.pop(name) for name in ("area", "quantity") if name in more}
    token = await shop.hold(*places, **area)
    answer = await shop.client.post(ORDERS, json={"token": token, "buyer": "ann", **more})
    assert answer.status_code == 201, answer.text
    assert (await shop.pay(answer.json())).status_code == 200
    return answer.json()


async def tickets_of(shop, order, language="en"):
    return (await shop.client.get(f"{order['url']}/tickets?lang={language}")).json()["tickets"]
