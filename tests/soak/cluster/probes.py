"""Measures when the site serves again, with real work through nginx and on each worker of each host that is up."""

import itertools
from collections import deque
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

import httpx
import trio

from plugins.liveboard.core.operations import OpId
from tests.plugins.frontrow.stripe_mock import StripeMock
from tests.plugins.gateway.budgets.meter import question
from tests.plugins.liveboard.storm import UNREACHABLE
from tests.soak.buyers import API, Sold
from tests.soak.cluster.front import Drawer, Front, Route, Workers
from tests.soak.cluster.payments import pay_at
from tests.soak.site import PATIENCE_S
from tests.soak.spenders import Accounts
from tests.soak.visitors import AWAY

STREAK: Final = 3
"""Work counts as served after this many successes in a row. Three sales in a row use all three Redis primaries."""
ATTEMPT_S: Final = 6.0
"""The limit of the first attempt. Each time-out adds half of the limit, so that a slow machine passes in the end."""
PAUSE_S: Final = 0.2
ROOM: Final = "probe"
KEY: Final = "probe"
_BUDGET: Final = {"budget_usd": 1000, "budget_period": "total"}


class NotServed(Exception):
    """The site answered, but did not do the work."""


@dataclass
class Service:
    """When each kind of work was served on each route, and why the last attempt before that failed."""

    served_at_s: dict[str, float] = field(default_factory=dict)
    obstacles: dict[str, str] = field(default_factory=dict)
    missing: set[str] = field(default_factory=set)


class Probes:
    """Call `prepare` first. What the probes buy, draw and spend is recounted like the visitors' work."""

    def __init__(self, front: Front, stripe: StripeMock, sold: Sold, accounts: Accounts) -> None:
        self.acknowledged: set[OpId] = set()
        self._front = front
        self._stripe = stripe
        self._sold = sold
        self._accounts = accounts
        self._numbers = itertools.count()
        self._seats: dict[int, deque[int]] = {}
        self._key = ""

    @property
    def event_ids(self) -> list[int]:
        """The events at which the probes buy."""
        return list(self._seats)

    async def prepare(self) -> None:
        """Make a gateway key with a budget, and put one event on sale per Redis primary."""
        http, redis, owners = self._front.http, self._front.deployment.redis, set()
        while len(owners) < len(redis.primaries):
            event = {"name": "Probe", "sample": "theatre", "state": "open", "tax_rate": 0}
            event_id = _document(await http.post(f"{API}/events", json=event), 201)["id"]
            # An event's id is the hash tag of its holds.
            if (owner := redis.owner(str(event_id))) not in owners:
                owners.add(owner)
                seats = _document(await http.get(f"{API}/events/{event_id}/seats"), 200)["seats"]
                self._seats[event_id] = deque(seat["id"] for seat in seats)
        wanted = _BUDGET | {"name": KEY, "requests_per_minute": 100_000}
        self._key = _document(await http.post("/api/gateway/keys", json=wanted), 201)["key"]
        self._accounts.issued.add(KEY)

    async def measure(self) -> Service:
        """Try all work until it is served. After `PATIENCE_S`, the rest is `missing`."""
        service, nginx = Service(), self._front.nginx
        with trio.move_on_after(PATIENCE_S), ExitStack() as stack:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(self._work_at, service, nginx, nginx)
                by_host = []
                for host in self._front.deployment.hosts:
                    if host.is_up:
                        workers = stack.enter_context(closing(Workers(host.name, host.port)))
                        await _repeat(service, f"a connection to each worker of {host.name}", workers.find, 1)
                        by_host.append(workers.routes)
                # Neighbours in this list belong to different hosts.
                routes = [route for some in zip(*by_host, strict=True) for route in some]
                for route, partner in zip(routes, routes[1:] + routes[:1], strict=True):
                    nursery.start_soon(self._work_at, service, route, partner)
        return service

    async def _work_at(self, service: Service, route: Route, partner: Route) -> None:
        async with self._front.client_of(route) as http, trio.open_nursery() as nursery:
            works = {
                "a sale": (partial(self._sell, http, itertools.cycle(self._seats)), STREAK),
                "a chat": (partial(self._chat, http), STREAK),
                "a Raft write": (partial(self._write, http), STREAK),
                "strokes": (partial(self._draw, route, partner), 1),
            }
            for name, (work, streak) in works.items():
                nursery.start_soon(_repeat, service, f"{name} at {route.name}", work, streak)

    async def _sell(self, http: httpx.AsyncClient, event_ids: Iterator[int]) -> None:
        """A hold that Redis protects, an order, and its payment."""
        event_id, buyer = next(event_ids), {"buyer": f"probe-{next(self._numbers)}"}
        seats = self._seats[event_id]
        seats.rotate()
        seat = seats[0]
        hold = _document(await http.post(f"{API}/holds", json=buyer | {"event_id": event_id, "seats": [seat]}), 201)
        if not hold["protected"]:
            raise NotServed("Redis does not protect the hold")
        seats.remove(seat)
        order = _document(await http.post(f"{API}/orders", json=buyer | {"token": hold["token"]}), 201)
        payment = f"{order['url']}/payment"
        pay_url = _document(await http.post(payment, json={}), 202).get("pay_url")
        if pay_url is None or not pay_at(self._stripe, pay_url):
            raise NotServed("the order has no open payment page")
        while (answer := await http.post(payment, json={})).status_code == httpx.codes.ACCEPTED:  # noqa: ASYNC110
            await trio.sleep(PAUSE_S)
        self._sold.confirm(self._front.tally, _document(answer, 200))

    async def _chat(self, http: httpx.AsyncClient) -> None:
        """An answer that counts against a budget."""
        body, headers = question(KEY, words=10, max_tokens=10), {"authorization": f"Bearer {self._key}"}
        _document(await http.post("/v1/chat/completions", json=body, headers=headers), 200)

    async def _draw(self, route: Route, partner: Route) -> None:
        """Strokes that are saved and that the partner sees, with their author's name, which only Redis carries."""
        number = next(self._numbers)
        author, viewer = Drawer(route, f"author {number}"), Drawer(partner, f"viewer {number}")
        async with viewer.connected(partner.url, ROOM), author.connected(route.url, ROOM):
            if not (author.is_synced and viewer.is_synced):
                raise NotServed("the board refused a client")
            for _ in range(STREAK):
                await author.draw()
                await author.saved()
                self.acknowledged |= author.acknowledged
            await viewer.until(lambda: all(id in viewer.board for id in author.acknowledged))
            await viewer.until(lambda: author.name in viewer.names())

    async def _write(self, http: httpx.AsyncClient) -> None:
        _document(await http.put("/api/raft/kv/probe", json={"value": "served"}), 200)


async def _repeat(service: Service, name: str, work: Callable[[], Awaitable[None]], streak: int) -> None:
    """Attempt the work until it succeeds `streak` times in a row."""
    service.missing.add(name)
    successes = timeouts = 0
    while successes < streak:
        try:
            with trio.fail_after(ATTEMPT_S * 1.5**timeouts):
                await work()
            successes += 1
        except* (NotServed, *AWAY, *UNREACHABLE) as errors:
            service.obstacles[name] = repr(_first_of(errors))
            successes, timeouts = 0, timeouts + isinstance(errors.exceptions[0], trio.TooSlowError)
            await trio.sleep(PAUSE_S)
    service.missing.remove(name)
    service.served_at_s[name] = trio.current_time()


def _first_of(error: BaseException) -> BaseException:
    return _first_of(error.exceptions[0]) if isinstance(error, BaseExceptionGroup) else error


def _document(answer: httpx.Response, status: int) -> dict[str, Any]:
    if answer.status_code != status:
        raise NotServed(f"{answer.request.url.path} answered {answer.status_code}: {answer.text[:200]}")
    return answer.json()
