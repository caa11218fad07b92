"""Our client on a real cluster whose nodes fail, come and go, and announce themselves in different ways."""

import socket
import subprocess
from collections import Counter
from contextlib import asynccontextmanager, suppress
from functools import partial

import pytest
import trio
from trio.to_thread import run_sync as in_thread

from host.base.errors import OutcomeUnknown, ServiceUnavailable
from host.services.redis import Missed, PubSubMessage
from tests.host.services import redis_kit
from tests.needs import missing, needed
from tests.servers.redis_cluster import PATIENCE_S, redis_cluster, slot_of
from tests.waiting import eventually

pytestmark = pytest.mark.slow
running = partial(redis_kit.running, patience_s=PATIENCE_S)


@pytest.fixture(scope="module")
def shared_cluster():
    with redis_cluster(3, replicas=1) as cluster:
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    for node in shared_cluster.nodes:
        if node.is_frozen:
            node.thaw()
        elif not node.is_up:
            node.start()
    shared_cluster.wait_until_settled()
    for node in shared_cluster.primaries:
        node.call("FLUSHALL")
    return shared_cluster


async def retried(call):
    while True:
        with suppress(ServiceUnavailable, OutcomeUnknown):
            return await call()
        await trio.sleep(0.02)


class Appender:
    """Appends a new number to one of some lists with each call, and remembers what it was told of each."""

    def __init__(self, redis, keys):
        self.redis, self.keys = redis, keys
        self.outcomes = {}
        self.done = Counter()

    @asynccontextmanager
    async def running(self):
        async with trio.open_nursery() as nursery:
            for key in self.keys * 2:
                nursery.start_soon(self._append, key)
            await self.progress()
            yield
            await self.progress()
            nursery.cancel_scope.cancel()

    async def progress(self):
        before = self.done.copy()
        await eventually(lambda: all(self.done[key] > before[key] + 5 for key in self.keys))

    async def stored(self):
        """The stored numbers. None is there twice, and none whose call was said to have had no effect."""
        numbers = [
            int(number) for key in self.keys for number in await retried(lambda k=key: self.redis.lrange(k, 0, -1))
        ]
        assert len(numbers) == len(set(numbers))
        assert not [number for number in numbers if self.outcomes[number] is ServiceUnavailable]
        return set(numbers)

    async def _append(self, key):
        while True:
            number = len(self.outcomes)
            self.outcomes[number] = "cancelled"
            pipe = self.redis.pipeline(transaction=number % 3 == 1)
            try:
                await (pipe.rpush(key, number).execute() if number % 3 else self.redis.rpush(key, number))
            except (ServiceUnavailable, OutcomeUnknown) as error:
                self.outcomes[number] = OutcomeUnknown if isinstance(error, OutcomeUnknown) else ServiceUnavailable
            else:
                self.outcomes[number] = "done"
                self.done[key] += 1
            await trio.sleep(0.005)


@pytest.mark.parametrize("fault", ["kill", "freeze"])
async def test_failed_seed_is_replaced_for_callers_subscribers_and_blocked_commands(cluster, fault):
    victim = cluster.owner(0)
    key = cluster.key_on(victim, "queue")
    async with running(victim.url) as redis, redis.pubsub() as pubsub, redis.dedicated() as own:
        await pubsub.subscribe("news")
        appender = Appender(redis, [cluster.key_on(node) for node in cluster.primaries])
        async with appender.running():
            async with trio.open_nursery() as nursery:

                async def fail():
                    await eventually(lambda: b"blocked_clients:1" in victim.call("INFO", "clients"))
                    getattr(victim, fault)()

                nursery.start_soon(fail)
                with pytest.raises(OutcomeUnknown):
                    await own.blpop(key, 0)
            await appender.progress()
            assert redis.statistics().connections_lost_total
            assert isinstance(await pubsub.receive(), Missed)
            await retried(lambda: redis.publish("news", "again"))
            while (item := await pubsub.receive()) != PubSubMessage("news", b"again"):
                assert isinstance(item, Missed)
                await retried(lambda: redis.publish("news", "again"))
            await in_thread(victim.start if fault == "kill" else victim.thaw)
            await in_thread(cluster.wait_until_settled)
        await appender.stored()
        await retried(redis.check_health)


async def test_planned_changes_lose_and_repeat_nothing(cluster):
    """A manual failover, a new node that gets slots from the maker's own tool, and that node's removal."""
    first = cluster.owner(0)
    tool = cluster.program.with_name(cluster.program.name.replace("server", "cli"))
    if not tool.exists():
        missing(f"there is no {tool.name} beside the server")

    def reshard(source, target):
        words = ["--cluster-from", source.id, "--cluster-to", target.id, "--cluster-slots", "40", "--cluster-yes"]
        subprocess.run(
            [tool, "--cluster", "reshard", f"127.0.0.1:{source.port}", *words], check=True, capture_output=True
        )
        cluster.wait_until_settled()

    keys = [key for n in range(3000) if slot_of(key := f"list{n}") < 40]
    async with running(first.url, timeout_s=30, connect_timeout_s=30, reconnect_wait_s=30) as redis:
        appender = Appender(redis, keys)
        async with appender.running():
            promoted = await in_thread(cluster.fail_over, first)
            added = await in_thread(cluster.add_node)
            await in_thread(reshard, promoted, added)
            await eventually(lambda: redis.statistics().primaries == 4)
            await in_thread(reshard, added, promoted)
            await appender.progress()
            await in_thread(cluster.remove_node, added)
        assert set(appender.outcomes.values()) <= {"done", "cancelled"}
        assert await appender.stored() >= {number for number, said in appender.outcomes.items() if said == "done"}
        await eventually(lambda: (redis.statistics().state, redis.statistics().primaries) == ("ready", 3))


async def test_primary_without_replica_fails_alone_and_is_reported_until_all_nodes_are_back():
    options = ["--cluster-require-full-coverage", "no"]
    with redis_cluster(3, node_timeout_ms=60_000, options=options) as cluster:
        frozen, killed, alive = cluster.nodes
        keys = {node: cluster.key_on(node) for node in cluster.nodes}
        frozen.freeze()
        killed.kill()
        async with running(cluster.url) as redis:
            assert await retried(lambda: redis.incr(keys[alive])) == 1
            await eventually(lambda: "2 of the cluster's 3 primaries" in redis.statistics().reason)
            assert redis.statistics().state == "down"
            assert await redis.ping()
            for call in (redis.check_health, redis.flushdb, lambda: redis.mget(keys.values())):
                with pytest.raises(ServiceUnavailable):
                    await call()
            with pytest.raises(OutcomeUnknown):
                await redis.delete(*keys.values())
            for node in cluster.nodes:
                node.kill()
            await eventually(lambda: "3 of the cluster's 3 primaries" in redis.statistics().reason)
            for node in cluster.nodes:
                await in_thread(node.start)
            await retried(redis.check_health)
            assert await redis.mset(dict.fromkeys(keys.values(), 1))


async def follows_moved_and_ask(cluster, url):
    async with running(url) as redis:
        keys = [cluster.key_on(node) for node in cluster.nodes]
        await redis.mset(dict.fromkeys(keys, 1))
        migration = cluster.begin_migration(keys[0])
        migration.move_some()
        assert await redis.incr(keys[0]) == 2
        migration.finish()
        assert await redis.mget(keys) == [b"2", b"1"]
        assert redis.statistics().primaries == 2
    cluster.wait_until_settled()


async def test_nodes_on_ipv6_are_reached():
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("this machine has no IPv6 loopback")
    with redis_cluster(2, host="::1", node_timeout_ms=60_000) as cluster:
        await follows_moved_and_ask(cluster, cluster.nodes[0].url)


async def test_nodes_that_announce_a_name_or_nothing_are_reached():
    with redis_cluster(2, node_timeout_ms=60_000) as cluster:
        if not cluster.nodes[0].call("CONFIG", "GET", "cluster-preferred-endpoint-type"):
            pytest.skip("announced names came with Redis 7")
        for kind, name in (("unknown-endpoint", ""), ("hostname", ""), ("hostname", "localhost")):
            for node in cluster.nodes:
                node.call("CONFIG", "SET", "cluster-preferred-endpoint-type", kind, "cluster-announce-hostname", name)
            await follows_moved_and_ask(cluster, cluster.nodes[0].url)


async def test_cluster_of_one_node_is_reached_by_its_url_and_may_become_a_single_server():
    with redis_cluster(1) as cluster:
        (node,) = cluster.nodes
        node.call("CONFIG", "SET", "cluster-announce-port", next(cluster.ports))
        async with running(node.url) as redis:
            assert await redis.mset({"a": 1, "b": 2})
            node.kill()
            words = [cluster.program, "--port", str(node.port), "--bind", cluster.host, "--save", ""]
            async with trio.open_nursery() as nursery:
                await nursery.start(partial(trio.run_process, words, stdout=subprocess.DEVNULL, cwd=cluster.folder))
                await retried(lambda: redis.set("a", 1))
                assert await redis.rename("a", "b")
                nursery.cancel_scope.cancel()


async def test_certificate_needs_only_the_name_of_the_seed(tmp_path):
    needed("openssl", "apt install openssl")
    certificate, key = tmp_path / "certificate.pem", tmp_path / "key.pem"
    words = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost"
    words += f" -addext subjectAltName=DNS:localhost -keyout {key} -out {certificate}"
    await trio.run_process(words.split(), capture_stderr=True)
    with redis_cluster(2, tls=(certificate, key), password="open-sesame", node_timeout_ms=60_000) as cluster:
        await follows_moved_and_ask(cluster, cluster.nodes[0].url.replace("127.0.0.1", "localhost"))
        async with running(cluster.nodes[0].url) as redis:
            with pytest.raises(ServiceUnavailable, match="certificate"):
                await redis.get("a")
