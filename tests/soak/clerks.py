"""The box office beside the crowd: clerks sell the same places, change orders, hand back cash, and correct prices."""

import re
from random import Random
from typing import Any
from urllib.parse import urlencode

from tests.soak.house import House
from tests.soak.visitors import Tally, Visitor

OFFICE = "/frontrow/office"
CLERKS = 5
ACCOUNT = {"name": "Clerk", "password": "a password of the soak"}
_TOKEN = re.compile(r'name="form_token" value="([^"]+)"')
_ORDER = re.compile(r"/orders/([0-9a-f-]{36})")
_DIFFERENCE = re.compile(r'name="difference" value="(-?\d+)"')
VOUCHERS = {"THIRD": (33, 6), "FREE": (100, 3)}
"""The percentage and the limit of uses of each code."""
CODES = ("", "", "", *VOUCHERS)
DONE, REFUSED = 303, 422


async def open_office(house: House) -> str:
    """Create the first account and the vouchers. Returns the token that forms must carry."""
    page = await house.http.get(f"{OFFICE}/first-account")
    found = _TOKEN.search(page.text)
    assert found is not None, page.text
    made = await house.http.post(f"{OFFICE}/first-account", data=ACCOUNT | {"form_token": found[1]})
    assert made.status_code == DONE, made.text
    found = _TOKEN.search((await house.http.get(f"{OFFICE}/")).text)
    assert found is not None
    for code, (percent, uses_max) in VOUCHERS.items():
        form = {"code": code, "value": percent, "unit": "%", "uses_max": uses_max, "scope": "", "form_token": found[1]}
        assert (await house.http.post(f"{OFFICE}/vouchers", data=form)).status_code == DONE
    return found[1]


class Clerk(Visitor):
    """Does one thing after the other, by lot. `events` have an id, the names of seats by their ids, and an area."""

    def __init__(
        self, house: House, tally: Tally, lot: Random, events: list[tuple[int, dict[int, str], int]], token: str
    ) -> None:
        super().__init__(house, tally, lot)
        self._events = events
        self._token = token

    async def visit(self) -> None:
        event_id, seats, area = self.lot.choice(self._events)
        what = self.lot.random()
        if what < 0.5:
            await self._sell(event_id, seats, area)
        elif what < 0.95:
            await self._change(event_id, seats)
        else:
            price = {"name-a": "A", "price-a": str(self.lot.randint(8, 12)), "tax-a": "5.5"}
            await self._send(f"/performances/{event_id}/prices", price)
        await self.pause(0.2)

    async def _sell(self, event_id: int, seats: dict[int, str], area: int) -> None:
        count = self.lot.randint(1, 3)
        places: dict[str, Any] = {f"area-{area}": str(count)}
        if self.lot.random() < 0.5:
            places = {"seat": list(map(str, self.lot.sample(list(seats), count)))}
        method = self.lot.choice(("cash", "terminal", "free"))
        await self._send(
            f"/performances/{event_id}/sell",
            places | {"method": method, "language": "en", "voucher": self.lot.choice(CODES), "email": "a@example.org"},
        )

    async def _change(self, event_id: int, seats: dict[int, str]) -> None:
        page = await self.http.get(f"{OFFICE}/orders", params={"performance": event_id})
        orders = _ORDER.findall(page.text)
        if not orders:
            return
        order_id = self.lot.choice(orders)
        order = (await self.http.get(f"/api/frontrow/orders/{order_id}")).json()
        what = self.lot.random()
        waiting = [each["id"] for each in order.get("refunds", ()) if each["state"] == "to_hand_back"]
        if waiting:
            await self._send(f"/refunds/{waiting[0]}/handed-back", {})
        elif what < 0.3:
            await self._send(f"/orders/{order_id}/refund", {"why": "by lot"})
        elif not order.get("seats"):
            await self._send(f"/orders/{order_id}/places", {"places": "1"})
        elif what < 0.6:
            await self._send(f"/orders/{order_id}/places", {"seat": str(self.lot.choice(order["seats"]))})
        else:
            other = {"exchange": "yes", "new_seats": self.lot.choice(list(seats.values()))}
            await self._send(f"/orders/{order_id}/places", other | {"seat": str(self.lot.choice(order["seats"]))})

    async def _send(self, path: str, form: dict[str, Any]) -> None:
        answer = await self.http.post(OFFICE + path, data=form | {"form_token": self._token})
        if self.tally.check("clerks", answer, DONE, REFUSED):
            self.tally.note(f"office {path.partition('?')[0].rpartition('/')[2]}: {answer.status_code}")


class GroupClerk(Clerk):
    """Also reserves places, takes their payment, and exchanges tickets to another date. Needs 0.1.4."""

    async def visit(self) -> None:
        await super().visit()
        event_id, seats, area = self.lot.choice(self._events)
        page = await self.http.get(f"{OFFICE}/orders", params={"performance": self.lot.choice(self._events)[0]})
        if not (orders := _ORDER.findall(page.text)):
            return
        order = (await self.http.get(f"/api/frontrow/orders/{self.lot.choice(orders)}")).json()
        tickets = order.get("seats", [])[:2] or [1]
        places = self.lot.choice(({"seat": self.lot.sample(list(seats), len(tickets))}, {f"area-{area}": len(tickets)}))
        if order.get("method") == "reserved":
            await self._send(f"/orders/{order['id']}/reservation/payment", {"method": "cash", "amount": order["price"]})
        elif order.get("state") == "confirmed":
            query = urlencode({"ticket": tickets, "to": event_id, "quote": "yes"} | places, doseq=True)
            path = f"/orders/{order['id']}/exchange?{query}"
            if found := _DIFFERENCE.search((await self.http.get(OFFICE + path)).text):
                method = self.lot.choice(("waived", "cash" if int(found[1]) > 0 else "refunded"))
                await self._send(path, {"difference": found[1], "method": method})
        else:
            reservation = {"method": "reserved", "name": "Class 4b", "until": "2999-01-01T10:00", "language": "en"}
            await self._send(f"/performances/{event_id}/sell", places | reservation)
