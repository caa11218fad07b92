"""A small venue on sale, and a buyer's way through it."""

import json
import time
import uuid

import httpx

from plugins.frontrow.core.signature import HEADER, sign
from plugins.frontrow.orders.service import payment_secret
from tests.plugins.frontrow.small_venue import hold, open_house
from tests.waiting import eventually

ORDERS = "/api/frontrow/orders"


class Shop:
    """A house on sale, and a buyer's way through it."""

    def __init__(self, front_row, client, event_id, seats, area):
        self.front_row, self.client = front_row, client
        self.event_id, self.seats, self.area = event_id, seats, area

    async def hold(self, *places, buyer="ann", **more):
        async def asked():
            answer = await hold(self.client, self.event_id, *(self.seats[p] for p in places), buyer=buyer, **more)
            # An order that has expired gives its hold back a moment after it says so.
            return None if answer.status_code == 409 and answer.json()["type"] == "held" else answer

        answer = await eventually(asked)
        assert answer.status_code == 201, answer.text
        return answer.json()["token"]

    async def order(self, *places, buyer="ann", method="card", **more):
        token = await self.hold(*places, buyer=buyer, **more)
        answer = await self.client.post(ORDERS, json={"token": token, "buyer": buyer, "method": method})
        assert answer.status_code == 201, answer.text
        return answer.json()

    async def pay(self, order, card="ok", key=None):
        headers = {"idempotency-key": key} if key else {}
        return await self.client.post(f"{order['url']}/payment", json={"card": card}, headers=headers)

    async def see(self, order):
        return (await self.client.get(order["url"])).json()

    async def until(self, order, *states):
        async def is_there():
            seen = await self.see(order)
            return seen if seen["state"] in states else None

        return await eventually(is_there)

    async def until_resumed(self, order, state):
        """Wait for a state without waiting for the pauses between tries."""

        async def is_there():
            await self.resume_pending()
            return (await self.see(order))["state"] == state

        await eventually(is_there)

    async def ledger(self, order):
        return await self.front_row.orders.simulated._ledger.of_order(order["id"])

    async def value(self, sql, *parameters):
        return await self.front_row.ctx.postgres.fetch_value(sql, list(parameters))

    async def owner(self, place):
        return await self.value("SELECT booking_id::text FROM frontrow.seats WHERE id = %s", self.seats[place])

    async def expire(self, order):
        """Let its time be over, by the database's clock, and nobody have the hold any more."""
        sql = "UPDATE frontrow.orders SET pay_by = clock_timestamp(), try_at = clock_timestamp() WHERE id = %s"
        await self.front_row.ctx.postgres.execute(sql, [order["id"]])
        await self.front_row.orders.checkout.resume_pending()
        return await self.until(order, "expired")

    async def resume_pending(self):
        await self.front_row.ctx.postgres.execute("UPDATE frontrow.orders SET try_at = now() WHERE try_at IS NOT NULL")
        await self.front_row.orders.checkout.resume_pending()

    def hurry(self, order):
        self.front_row.orders.simulated.hurry(order["id"])

    async def report(self, order, kind, *, event=None, secret=None, **sums):
        return await self.send_report(event_of(order, kind, event, **sums), secret)

    async def send_report(self, document, secret=None):
        body = json.dumps(document).encode()
        if secret is None:
            secret = payment_secret(self.front_row.ctx.config, await self.front_row.seats.inventory.installation())
        headers = {"content-type": "application/json", HEADER: sign(body, secret, round(time.time()))}
        return await self.client.post("/api/frontrow/payments/events", content=body, headers=headers)


def event_of(order, kind, event=None, **sums):
    return {
        "id": event or f"evt_{uuid.uuid4()}",
        "type": kind,
        "payment_id": f"pay_of_{order['id']}",
        "order_id": order["id"],
        "amount": order["price"],
        **({"authorised": 0, "captured": 0, "refunded": 0} | sums),
    }


async def opened(front_row, headers=None, **house):
    transport = httpx.ASGITransport(app=front_row.router)
    client = httpx.AsyncClient(transport=transport, base_url="http://test", timeout=30, headers=headers)
    return Shop(front_row, client, *await open_house(client, **house))
