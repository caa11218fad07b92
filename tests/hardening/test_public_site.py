"""One visitor presses everything for a minute, on a site that is configured as `docs/operating/public-site.md` says.

Meanwhile a second visitor's buttons work, and real orders, boards and keys stay as they were. Disk and memory stay
bounded.
"""

import os
import re
import subprocess
from collections import Counter
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path

import psycopg
import pytest
import trio

from host.api import Clocks, PoolLimits, open_client
from host.http.guards.turns import WAIT_MAX_S
from host.testing import started_host
from tests.hardening.conftest import FAILURES
from tests.hardening.eager_visitor import EagerVisitor
from tests.plugins.liveboard.conftest import Client

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]

MANUAL = Path(__file__).parents[2] / "docs/operating/public-site.md"
TOKEN = "an-admin-token-that-nobody-guesses"
EAGER, SECOND, CUSTOMER = "203.0.113.1", "203.0.113.2", "203.0.113.3"
PRESSING_S = 60
SAMPLES = 3
LOG_PAGE = 200
GROWTH_MIB_MAX = {"disk": 400, "memory": 400}
CHAT = {"model": "real/m", "messages": [{"role": "user", "content": "Hello"}]}


@pytest.fixture
def site(tmp_path, postgres_url, redis_url, provider_url):
    (tmp_path / "token").write_text(TOKEN)
    config = re.search(r"```toml\n(.*?)```", MANUAL.read_text(), re.DOTALL)[1]
    config = config.replace("quartet.example", "127.0.0.1")
    (tmp_path / "config.toml").write_text(config)
    sets = (
        "server.port=0",
        f'admin.token={{ file = "{tmp_path}/token" }}',
        f"data.dir={tmp_path}/data",
        f"postgres.url={postgres_url}",
        f"redis.url={redis_url}",
        "plugins.gateway.providers_from_environment=false",
        f"plugins.gateway.providers.real.base_url={provider_url}",
        "plugins.gateway.prices.m.input=1",
    )
    with started_host(tmp_path / "config.toml", sets=sets) as host:
        yield host


def drawer(address):
    client = Client()
    client.headers = [(b"x-forwarded-for", address.encode())]
    return client


async def call(http, method, url, **request):
    began = trio.current_time()
    answer = await http.request(method, url, **request)
    if answer.status_code == 429 and trio.current_time() - began >= WAIT_MAX_S:
        # On a starved machine, the one proof ahead in the line can outlast the longest wait.
        print(f"{method} {url} is repeated: {answer.text}")
        answer = await http.request(method, url, **request)
    if (took_s := trio.current_time() - began) > 1:
        print(f"{method} {url} took {took_s:.1f} s")
    assert answer.is_success, f"{method} {url}: {answer.status_code} {answer.text[:300]}"
    return answer.json() if "json" in answer.headers.get("content-type", "") else answer.text


async def buy(http, event_id, buyer):
    """Buy the last free seat, and return the order, or the booking where seats have no price."""
    seats = (await call(http, "GET", f"/api/frontrow/events/{event_id}/seats"))["seats"]
    for seat in reversed(seats):
        held = await http.post(
            "/api/frontrow/holds", json={"event_id": event_id, "seats": [seat["id"]], "buyer": buyer}
        )
        if held.status_code != 409:
            break
    assert held.status_code == 201, held.text
    wish = {
        "json": {"token": held.json()["token"], "buyer": buyer},
        "headers": {"idempotency-key": f"{buyer}-{event_id}"},
    }
    if (await call(http, "GET", f"/api/frontrow/events/{event_id}"))["currency"] is None:
        return await call(http, "POST", "/api/frontrow/bookings", **wish)
    order = await call(http, "POST", "/api/frontrow/orders", **wish)
    return await call(http, "POST", f"{order['url']}/payment", json={}, headers=wish["headers"])


class RealWork:
    """An order, a board with a person on it, and a key with requests."""

    def __init__(self, admin, customer):
        self._admin, self._customer = admin, customer
        self.drawer = drawer(CUSTOMER)
        self.chats = 0

    async def begin(self, stack):
        venues = (await call(self._admin, "GET", "/api/frontrow/venues"))["venues"]
        wish = {"name": "A real concert", "venue_id": venues[0]["id"], "tax_rate": 0}
        self.event = await call(self._admin, "POST", "/api/frontrow/events", json=wish)
        self.order = await buy(self._admin, self.event["id"], "customer")
        assert self.order["state"] == "confirmed"
        self._key = (await call(self._admin, "POST", "/api/gateway/keys", json={"name": "alice"}))["key"]
        board = await call(self._customer, "POST", "/api/liveboard/rooms", json={"title": "Plans"})
        url = str(self._customer.base_url)
        await stack.enter_async_context(self.drawer.connected(url, board["room"], key=board["edit_key"]))
        await self.step()

    async def step(self):
        """Go on working. The drawer never connects again, so a restart of its board fails the test."""
        await self.drawer.draw()
        await self.drawer.saved()
        self.chats += 1
        headers = {"authorization": f"Bearer {self._key}"}
        await call(
            self._customer, "POST", "/v1/chat/completions", json=CHAT | {"user": str(self.chats)}, headers=headers
        )
        await call(self._customer, "GET", "/readyz")

    async def keep_working(self, stop):
        while not stop.is_set():
            await self.step()
            with trio.move_on_after(1):
                await stop.wait()

    async def books(self):
        """What the operator sees of sales and keys, apart from the counts that real work changes."""
        keys = (await call(self._admin, "GET", "/api/gateway/keys"))["keys"]
        return {
            "order": await call(self._customer, "GET", self.order["url"]),
            "orders": await call(self._admin, "GET", "/api/frontrow/orders.csv"),
            "keys": [key["name"] for key in keys],
        }

    async def logged_keys(self):
        requests = (await call(self._admin, "GET", f"/api/gateway/requests?limit={LOG_PAGE}"))["requests"]
        return Counter(request["key"] for request in requests)


async def press_each_button(http, samples, round_):
    """Press as the second visitor: every press must be accepted, and every proof must hold."""
    cards = (await call(http, "GET", "/-/overview.json"))["cards"]
    proofs = [(card["proof_url"], card["proof_body"]) for card in cards]
    assert len(proofs) == 4
    for url, body in (*proofs, ("/api/gateway/proof/budget", {})):
        assert (await call(http, "POST", url, json=body))["verdict"] == "holds", url
    for event_id in samples:
        await buy(http, event_id, f"second-{round_}")
    killed = await call(http, "POST", "/api/frontrow/stampede", json={"fault": "redis-kill"})
    assert killed["verdict"] == "holds"
    await call(http, "POST", "/api/frontrow/comparisons", json={"buyers": 200})
    await call(http, "POST", "/api/raft/runs", json={"lesson": "figure-8"})
    write = {"action": "propose", "key": "x", "value": "second"}
    # On a slow machine the election after the other visitor's fault can outlast a write, which then says so.
    for _ in range(5):
        if (written := await http.post("/api/raft/actions", json=write)).status_code != 503:
            break
    assert written.status_code == 200, written.text
    await call(http, "POST", "/api/raft/actions", json={"action": "heal"})
    board = await call(http, "POST", "/api/liveboard/rooms", json={})
    headers = {"content-type": "image/jpeg", "x-liveboard-key": board["edit_key"]}
    picture = b"\xff\xd8\xff" + os.urandom(2**20)
    await call(http, "POST", f"/api/liveboard/rooms/{board['room']}/images", content=picture, headers=headers)
    async with drawer(SECOND).connected(str(http.base_url), board["room"], key=board["edit_key"]) as client:
        await client.draw()
        await client.saved()


async def sample_places(http):
    """Wait until the samples are on sale, and return how many places each has."""
    with trio.fail_after(120):
        while len(events := (await call(http, "GET", "/api/frontrow/events"))["events"]) < SAMPLES:  # noqa: ASYNC110
            await trio.sleep(0.2)
    return {event["id"]: event["places"] for event in events}


def sizes_mib(site, postgres_url):
    with psycopg.connect(postgres_url) as database:
        (stored,) = database.execute("SELECT pg_database_size(current_database())").fetchone()
    files = sum(path.stat().st_size for path in site.config.parent.rglob("*") if path.is_file())
    resident_kib = int(subprocess.check_output(["ps", "-o", "rss=", "-p", str(site.pid)]))
    return {"disk": (stored + files) / 2**20, "memory": resident_kib / 2**10}


async def test_eager_visitor_spoils_nothing_for_a_second_one_or_for_real_work(site, postgres_url):
    async with AsyncExitStack() as stack:

        async def client(address, **headers):
            headers["x-forwarded-for"] = address
            limits = PoolLimits(connections_max=200, connections_per_origin_max=200, idle_s=5)
            http = open_client(base_url=site.url, headers=headers, clocks=Clocks(total_s=120), limits=limits)
            return await stack.enter_async_context(http)

        second = await client(SECOND)
        samples = await sample_places(second)
        work = RealWork(await client(CUSTOMER, authorization=f"Bearer {TOKEN}"), await client(CUSTOMER))
        await work.begin(stack)
        document = await call(second, "GET", "/openapi.json")
        eager = EagerVisitor(await client(EAGER), document, samples, partial(drawer, EAGER))
        books, before = await work.books(), sizes_mib(site, postgres_url)

        stop = trio.Event()
        async with trio.open_nursery() as working:
            working.start_soon(work.keep_working, stop)
            async with trio.open_nursery() as pressing:
                pressing.start_soon(eager.run)
                began = trio.current_time()
                for round_, at_s in enumerate((5, PRESSING_S - 15)):
                    await trio.sleep_until(began + at_s)
                    await press_each_button(second, samples, round_)
                await trio.sleep_until(began + PRESSING_S)
                pressing.cancel_scope.cancel()
            stop.set()

        growth = {name: round(size - before[name]) for name, size in sizes_mib(site, postgres_url).items()}
        print(f"growth in MiB: {growth}; held: {dict(eager.places_held)}; accepted: {dict(eager.accepted)}")
        assert all(growth[name] < GROWTH_MIB_MAX[name] for name in growth), growth
        assert eager.failures == []
        # Which proofs are among them varies, because the eager visitor's own presses wait for each other.
        assert {"pictures", "strokes", "lab", "lessons"} <= set(+eager.accepted)
        assert len(+eager.accepted) >= 12
        assert all(0 < eager.places_held[event_id] < places / 2 for event_id, places in samples.items())
        assert await work.books() == books
        expected = min(work.chats, LOG_PAGE)
        with trio.fail_after(30):
            while (logged := await work.logged_keys())["alice"] < expected:  # noqa: ASYNC110 (the log is written later)
                await trio.sleep(0.2)
        assert logged == {"alice": expected}
        plugins = (await call(second, "GET", "/-/plugins.json"))["host"]["plugins"]
        assert {(plugin["state"], plugin["restarts"]) for plugin in plugins} == {("ready", 0)}
    assert [line for line in site.output if any(mark in line for mark in FAILURES)] == []
