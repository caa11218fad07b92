"""A host whose provider is the meter."""

from collections import Counter
from contextlib import asynccontextmanager

import httpx
import trio

from host.api import OutcomeUnknown, PoolLimits, ServiceUnavailable, TrioTransport
from tests.plugins.gateway.budgets.meter import PRICE
from tests.plugins.gateway.keys.limits_kit import outcome
from tests.plugins.gateway.kit import AS_ADMIN, open_house


class Unreliable:
    """Loses some requests to a book, and some of its answers."""

    def __init__(self, book, lot):
        self.book, self.lot, self.rate = book, lot, 0.05

    async def settle(self, batch, claims):
        if self.lot.random() < self.rate:
            raise ServiceUnavailable("lost on the way there")
        grants = await self.book.settle(batch, claims)
        if self.lot.random() < self.rate:
            raise OutcomeUnknown("lost on the way back")
        return grants


@asynccontextmanager
async def metered(folder, meter, wait=None, **config):
    """A host whose provider is the meter, with a client that has no limit on connections."""
    providers, prices = {"meter": {"base_url": meter.url}}, {"m": PRICE, **config.pop("prices", {})}
    limits = {} if wait is None else {"wait": wait}
    transport = TrioTransport(limits=PoolLimits(connections_max=500, connections_per_origin_max=500))
    async with (
        open_house(folder, providers=providers, prices=prices, limits=limits, **config) as house,
        httpx.AsyncClient(base_url=house.url, transport=transport, timeout=90, headers=AS_ADMIN) as house.http,
    ):
        yield house


async def ask(house, key, body, **headers):
    return await house.http.post("/v1/chat/completions", json=body, headers={"x-api-key": key, **headers})


async def all_at_once(house, asked):
    outcomes = Counter()

    async def one(key, body):
        answer = await ask(house, key, body)
        outcomes[outcome(answer)] += 1

    async with trio.open_nursery() as nursery:
        for key, body in asked:
            nursery.start_soon(one, key, body)
    return outcomes


async def row_of(house, name):
    return next(key for key in (await house.http.get("/api/gateway/keys")).json()["keys"] if key["name"] == name)
