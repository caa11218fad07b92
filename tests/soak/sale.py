"""A small house sold at random over HTTP while Redis is killed, and then counted again.

    python -m tests.soak.sale [--seconds 60] [--seed 0]

Clients hold, search, lengthen holds, pay with good and bad cards, give up, are refunded, and keep seats back, all for
the same few places. Clerks sell them at the desk, exchange them, and refund parts of orders. Afterwards `recount` looks
for whatever is wrong, and every place that is free must still be sold to somebody who asks for it. The exit code is 1
when something was found.
"""

import argparse
import json
import os
import signal
import sys
import tempfile
import uuid
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from typing import Any

import httpx
import trio

from tests.soak.clerks import CLERKS, CODES, GroupClerk, open_office
from tests.soak.house import SECTIONS, House
from tests.soak.recount import recount_once_ended
from tests.soak.visitors import AWAY, Tally, Visitor

API = "/api/frontrow"
CLIENTS = 100
BUYERS = 40
"""Names that the clients share: one buyer asks for several things at once."""
PLACES = 40
ROW = 10
PER_BUYER_MAX = 5
CARDS = ("ok",) * 8 + (
    "declined",
    "capture-refused",
    "capture-lost",
    "lost",
    "twice",
    "reordered",
    "refund-flaky",
    "late",
)
ENDS_WITHIN_S = 90.0
"""Holds lapse and orders end within some ten seconds; on a busy machine it takes longer."""
QUICK = {
    "hold_ttl": "3s",
    "payment_ttl": "3s",
    "checkout_margin": "1s",
    "payment_timeout": "2s",
    "audit_interval": "5s",
    "samples": False,
}
OFF = ("raft", "liveboard", "gateway")
PLAN = {
    "format": "frontrow-venue/1",
    "name": "Small",
    "tiers": [{"code": "a", "name": "A", "price": 1000}],
    "sections": [
        {
            "name": "Stalls",
            "tier": "a",
            "rows": [
                {
                    "label": str(row),
                    "line": {"count": ROW, "start": {"x": 0, "y": row}, "end": {"x": ROW - 1, "y": row}},
                }
                for row in range(1, PLACES // ROW + 1)
            ],
        }
    ],
    "areas": [{"name": "Floor", "tier": "a", "capacity": PLACES}],
}


@dataclass
class Event:
    """What is sold."""

    id: int
    seats: list[int]
    area: int
    blocked: set[int] = field(default_factory=set)
    """Seats that an operator may have kept back."""

    @property
    def names(self) -> dict[int, str]:
        """The seats as clerks type them: "2-7" is the seventh of the second row."""
        return {seat: f"{place // ROW + 1}-{place % ROW + 1}" for place, seat in enumerate(self.seats)}


class Customer(Visitor):
    """Does one thing after the other, each by lot. Its requests carry keys, and are repeated until answered."""

    def __init__(self, house: House, tally: Tally, lot: Random, events: list[Event]) -> None:
        super().__init__(house, tally, lot)
        self._events = events

    async def visit(self) -> None:
        event = self.lot.choice(self._events)
        if self.lot.random() < 0.05:
            return await self._keep_back(event)
        buyer = f"buyer-{self.lot.randrange(BUYERS)}"
        held = await self._hold(event, buyer)
        if held is None:
            return await self.pause(0.1)
        what = self.lot.random()
        if what < 0.15:
            await self._ask("DELETE", f"{API}/holds/{held['token']}", None, 204)
        elif what < 0.9:
            await self._order(held["token"], buyer)
        return None

    async def _hold(self, event: Event, buyer: str) -> dict[str, Any] | None:
        count, how = self.lot.randint(1, 3), self.lot.random()
        body: dict[str, Any] = {"event_id": event.id, "buyer": buyer}
        path = f"{API}/holds"
        if how < 0.4:
            body |= {"seats": self.lot.sample(event.seats, count)}
        elif how < 0.8:
            body |= {"area": event.area, "quantity": count}
        else:
            path, body = f"{API}/events/{event.id}/best-available", {"tier": "a", "count": count, "buyer": buyer}
        answer = await self._ask("POST", path, body, 201, 409)
        return answer if answer is not None and "token" in answer else None

    async def _order(self, token: str, buyer: str) -> None:
        body = {"token": token, "buyer": buyer, "method": self.lot.choice(("card", "card", "instant"))}
        voucher = self.lot.choice(CODES)
        order = await self._ask("POST", f"{API}/orders", body | {"voucher": voucher}, 201, 409, 422)
        if order is not None and order.get("status") == httpx.codes.UNPROCESSABLE_ENTITY:
            order = await self._ask("POST", f"{API}/orders", body, 201, 409)
        if order is None or "id" not in order:
            return
        path = f"{API}/orders/{order['id']}"
        if self.lot.random() < 0.1:
            await self._ask("DELETE", path, None, 200, 409)
        for _ in range(self.lot.randint(0, 2)):
            await self._ask("POST", f"{path}/payment", {"card": self.lot.choice(CARDS)}, 200, 202, 402, 409)
        if self.lot.random() < 0.5:
            await self._ask("POST", f"{path}/refund", {"reason": "by lot"}, 200, 409)

    async def _keep_back(self, event: Event) -> None:
        seats, is_blocked = self.lot.sample(event.seats, 3), self.lot.random() < 0.5
        event.blocked |= set(seats)
        await self._ask("POST", f"{API}/events/{event.id}/blocks", {"seats": seats, "blocked": is_blocked}, 200)

    async def _ask(
        self, method: str, path: str, body: Mapping[str, Any] | None, *allowed: int
    ) -> dict[str, Any] | None:
        """The answer, None when there is none to be had before the doors close."""
        headers = {"idempotency-key": f"{self.lot.getrandbits(96):x}"} if body is not None else {}
        while not self.house.is_closing.is_set():
            try:
                answer = await self.http.request(method, path, json=body, headers=headers)
            except AWAY:
                self.tally.note("asked again")
                continue
            if self.tally.check("customers", answer, *allowed):
                what = f"{method} {path.rstrip('/').rpartition('/')[2] if body is not None else ''}".strip()
                self.tally.note(f"{what}: {answer.status_code}")
                return answer.json() if answer.content else {}
            await trio.sleep(0.1)
        return None


async def sell(folder: Path, seconds: float, seed: int) -> dict[str, Any]:
    """Sell for so long, kill Redis in the middle, and count again; `wrong` is empty when all is well."""
    lot, tally = Random(seed), Tally()
    sections = SECTIONS | {"plugins.frontrow": QUICK} | {f"plugins.{name}": {"enabled": False} for name in OFF}
    house = House(folder, sections)
    await house.start()
    try:
        events = [await open_event(house, most) for most in (None, PER_BUYER_MAX)]
        token = await open_office(house)
        offered = [(event.id, event.names, event.area) for event in events]
        async with trio.open_nursery() as nursery:
            for _ in range(CLIENTS):
                nursery.start_soon(Customer(house, tally, Random(lot.random()), events).run)
            for _ in range(CLERKS):
                nursery.start_soon(GroupClerk(house, tally, Random(lot.random()), offered, token).run)
            house.let_in()
            await trio.sleep(seconds / 2)
            pid = await trio.to_thread.run_sync(house.redis)
            assert pid is not None, "Redis was not there to be killed"
            os.kill(pid, signal.SIGKILL)
            await trio.sleep(seconds / 2)
            await house.close()
            nursery.cancel_scope.cancel("all have left")
        wrong = tally.broken + await recount_once_ended(house.conninfo(), ENDS_WITHIN_S)
        for event in events:
            refusals = await _sell_the_rest(house, event)
            wrong += [f"event {event.id}: a place is free, and nobody can have it: {refusal}" for refusal in refusals]
        wrong += await recount_once_ended(house.conninfo(), ENDS_WITHIN_S)
    finally:
        await house.stop()
        await house.http.aclose()
    return {"seed": seed, "seconds": seconds, "counts": dict(sorted(tally.counts.items())), "wrong": wrong}


async def open_event(house: House, most: int | None) -> Event:
    venue = await house.http.post(f"{API}/venues", json=PLAN | {"name": f"Small, {most}"})
    body = {"name": "By lot", "venue_id": venue.json()["id"], "places_per_buyer_max": most, "tax_rate": 0}
    made = await house.http.post(f"{API}/events", json=body)
    assert made.status_code == 201, made.text
    event_id = made.json()["id"]
    seats = (await house.http.get(f"{API}/events/{event_id}/seats")).json()["seats"]
    area = (await house.http.get(f"{API}/events/{event_id}")).json()["areas"][0]["id"]
    return Event(event_id, [seat["id"] for seat in seats], area)


async def _sell_the_rest(house: House, event: Event) -> list[str]:
    """Buy every place that is free, each for somebody new; the answers about those that cannot be had."""
    blocks = {"seats": sorted(event.blocked), "blocked": False}
    if event.blocked:
        await house.http.post(f"{API}/events/{event.id}/blocks", json=blocks)
    refusals: list[str] = []
    # On a busy machine a hold can lapse before it is paid: its place is then free once more.
    with trio.move_on_after(ENDS_WITHIN_S):
        while refusals := [refusal async for refusal in _buy_each(house, event)]:  # noqa: ASYNC110
            await trio.sleep(0.5)
    return refusals


async def _buy_each(house: House, event: Event) -> AsyncIterator[str]:
    seats = (await house.http.get(f"{API}/events/{event.id}/seats")).json()["seats"]
    free = (await house.http.get(f"{API}/events/{event.id}")).json()["areas"][0]["free"]
    wishes: list[dict[str, Any]] = [{"seats": [seat["id"]]} for seat in seats if not seat["sold"]]
    wishes += [{"area": event.area, "quantity": 1}] * free
    for wish in wishes:
        who = {"buyer": f"last-{uuid.uuid4()}"}
        answer = await house.http.post(f"{API}/holds", json={"event_id": event.id, **wish, **who})
        if answer.status_code == httpx.codes.CREATED:
            answer = await house.http.post(f"{API}/orders", json={"token": answer.json()["token"], **who})
            if answer.status_code == httpx.codes.CREATED:
                answer = await house.http.post(f"{answer.json()['url']}/payment", json={"card": "ok"})
        if answer.status_code != httpx.codes.OK:
            yield f"{wish}: {answer.status_code} {answer.text}"


def run(seconds: float, seed: int) -> dict[str, Any]:
    """The sale in a folder of its own."""
    with tempfile.TemporaryDirectory(prefix="quartet-sale-") as folder:
        # The embedded Postgres runs as another user when this one is root.
        Path(folder).chmod(0o755)
        return trio.run(sell, Path(folder), seconds, seed)


def main() -> None:
    """Run it and say what it came to."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--seed", type=int, default=0)
    options = parser.parse_args()
    outcome = run(options.seconds, options.seed)
    print(json.dumps(outcome, indent=1))
    sys.exit(1 if outcome["wrong"] else 0)


if __name__ == "__main__":
    main()
