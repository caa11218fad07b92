"""Two host processes on a Redis Cluster of three primaries, with Postgres behind PgBouncer in transaction mode."""

import itertools
from collections import Counter
from contextlib import ExitStack, asynccontextmanager

import httpx
import pytest
import trio

from host.testing import ADMIN_HEADERS, host_process
from host.testing_servers import fresh_database
from tests.needs import missing
from tests.plugins.frontrow.small_venue import hold, open_house
from tests.plugins.liveboard.conftest import Client
from tests.servers.pgbouncer import pgbouncer, program
from tests.servers.redis_cluster import redis_cluster
from tests.waiting import eventually

pytestmark = pytest.mark.slow

PATIENCE_S = 60
PLUGINS = {
    "frontrow": {"samples": False},
    # Only a hint through Redis can bring a stroke to the other host.
    "liveboard": {"poll_interval": "1h"},
    "gateway": {"use_redis": True, "use_postgres": True, "providers_from_environment": False},
}
SETS = (
    "plugins.gateway.simulated.enabled=on",
    "plugins.gateway.simulated.first_token=0",
    "plugins.gateway.simulated.token_interval=0",
    "plugins.gateway.limits.redis_timeout=10",
)
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def cluster():
    # With this time-out, the other shards go on serving while a test has killed one.
    with redis_cluster(node_timeout_ms=600_000) as started:
        yield started


@pytest.fixture(scope="module")
def urls(cluster, postgres_server_url, tmp_path_factory):
    if program() is None:
        missing("there is no pgbouncer on this machine: apt install pgbouncer")
    with fresh_database(postgres_server_url) as database, pgbouncer(database) as bouncer, ExitStack() as stack:
        servers = {"postgres_url": bouncer.url, "redis_url": cluster.nodes[0].url}
        folders = [tmp_path_factory.mktemp("host") for _ in range(2)]
        yield [stack.enter_context(host_process(PLUGINS, data_dir=each, sets=SETS, **servers)).url for each in folders]


@pytest.fixture
async def hosts(urls):
    async with (
        httpx.AsyncClient(base_url=urls[0], headers=ADMIN_HEADERS, timeout=PATIENCE_S) as one,
        httpx.AsyncClient(base_url=urls[1], headers=ADMIN_HEADERS, timeout=PATIENCE_S) as two,
    ):
        yield one, two


@asynccontextmanager
async def killed(cluster, node):
    node.kill()
    try:
        yield
    finally:
        await trio.to_thread.run_sync(node.start)
        await trio.to_thread.run_sync(cluster.wait_until_settled)


def verdict(answer):
    return answer.json()["protected"] if answer.status_code == 201 else answer.json()["type"]


async def new_key(hosts, **limits):
    """A key that both hosts know."""
    name = f"key-{next(NUMBERS)}"
    key = (await hosts[0].post("/api/gateway/keys", json={"name": name, **limits})).json()["key"]

    async def is_known():
        return f'"{name}"' in (await hosts[1].get("/api/gateway/keys")).text

    await eventually(is_known, PATIENCE_S)
    return key


async def chat(host, key, text):
    body = {"model": "simulated/echo", "temperature": 0, "messages": [{"role": "user", "content": text}]}
    return await host.post("/v1/chat/completions", json=body, headers={"authorization": f"Bearer {key}"})


async def test_thousand_buyers_for_one_seat_are_turned_away_by_redis(hosts):
    run = (await hosts[0].post("/api/frontrow/stampede", json={"buyers": 1000, "seats": 1})).json()
    assert (run["verdict"], run["booked"], run["oversold"]) == ("holds", 1, 0)
    assert run["holds_missing"] == 0


async def test_holds_of_several_seats_and_of_standing_places_count_on_both_hosts(hosts):
    one, two = hosts
    event, seats, area = await open_house(one, name="Both hosts", most=4)
    assert verdict(await hold(one, event, *seats[:3], key="{a}{b}")) is True
    assert verdict(await hold(two, event, *seats[2:4], buyer="}bob{")) == "held"
    assert verdict(await hold(two, event, area=area, quantity=4, buyer="}bob{")) is True
    assert verdict(await hold(one, event, area=area, quantity=2, buyer="eve")) == "held"
    assert verdict(await hold(two, event, *seats[4:6])) == "limit"


async def test_limits_and_budgets_count_on_both_hosts(hosts):
    limited, poor = await new_key(hosts, requests_per_minute=1), await new_key(hosts, budget_usd=1e-9)
    for key in (limited, poor):
        statuses = [(await chat(hosts[n % 2], key, f"question {n}")).status_code for n in range(4)]
        assert Counter(statuses) == {200: 1, 429: 3}


async def test_cache_is_shared_and_is_cleared_on_every_shard(hosts, cluster):
    key = await new_key(hosts)

    def cached():
        return [len(node.call("KEYS", "quartet:gateway:answer:*")) for node in cluster.nodes]

    async def is_written():
        await trio.lowlevel.checkpoint()
        return sum(cached()) == 20

    assert (await hosts[0].post("/api/gateway/cache/clear", json={})).status_code == 200
    for n in range(20):
        await chat(hosts[0], key, f"cached {n}")
    await eventually(is_written, PATIENCE_S)
    assert (await chat(hosts[1], key, "cached 7")).headers["x-quartet-cache"] == "hit"
    assert (await hosts[0].post("/api/gateway/cache/clear", json={})).status_code == 200
    assert cached() == [0, 0, 0]


async def test_board_crosses_two_hosts(urls):
    one, two = Client("one"), Client("two")
    async with one.connected(urls[0], "shared"), two.connected(urls[1], "shared"):
        await one.until(lambda: "two" in one.names())
        await two.until(lambda: "one" in two.names())
        await one.draw()
        await two.has(1)
        await two.draw()
        await one.has(2)
        assert one.board.root == two.board.root


async def test_failed_shard_leaves_the_events_of_the_others_protected(hosts, cluster):
    one = hosts[0]
    lost, lost_seats, _ = await open_house(one, name="Lost")
    node = cluster.owner(f"{{{lost}}}")
    for n in itertools.count():
        kept, kept_seats, _ = await open_house(one, name=f"Kept {n}")
        if cluster.owner(f"{{{kept}}}") is not node:
            break
    key = await new_key(hosts, requests_per_minute=1000)
    async with killed(cluster, node):
        for seat in kept_seats[:3]:
            assert [verdict(await hold(one, lost, lost_seats[0])) for _ in range(4)] == [False] * 4
            assert verdict(await hold(one, kept, seat)) is True
        assert {(await chat(one, key, f"one shard less {n}")).status_code for n in range(10)} == {200}
