"""The examination of real servers names each fault of a set-up, and its remedy works."""

import re
import socket
import threading
from contextlib import contextmanager

import pytest
import trio

from host.api import PluginInfo, RedisRights
from host.base.errors import ServiceUnavailable
from host.base.secret import ServiceUrl
from host.commands.doctor.servers import check_redis
from host.services.redis.examination import examine
from host.services.redis.rights import needs_of
from tests.closed_port import CLOSED
from tests.host.services.redis.kit import PLUGINS, needs, user_rules
from tests.host.services.redis_kit import running
from tests.servers.redis_cluster import redis_cluster
from tests.servers.redis_sentinel import NAME, redis_sentinel, redis_server


@pytest.fixture(scope="module")
def group():
    with redis_sentinel(2, down_after_ms=60_000) as group:
        yield group


@pytest.fixture(scope="module")
def server():
    with redis_server("maxmemory 100mb", "maxmemory-policy allkeys-lru") as server:
        yield server


async def only_obstacle(url, plugins=()):
    (obstacle,) = (await examine(url, needs(*plugins))).obstacles
    return obstacle


async def assert_client_says_the_same(url, obstacle):
    async with running(url) as redis:
        with pytest.raises(ServiceUnavailable) as caught:
            await redis.ping()
    assert obstacle.cause in str(caught.value)
    assert obstacle.remedy in str(caught.value)


async def test_good_set_ups_are_described(group):
    for url, kind in ((group.primary.url, "a single server"), (group.url, f"the primary '{NAME}' of 2 Sentinels")):
        found = await examine(url, needs())
        assert re.fullmatch(rf"version [\d.]+, {kind}", found.description)
        assert (found.obstacles, found.eviction_policy) == ((), "noeviction")


@pytest.mark.parametrize(("login", "db"), [("", ""), (":hunter2@", "/2")])
async def test_sentinel_in_a_plain_url_gets_the_url_that_works(group, login, db):
    url = group.sentinels[0].url.replace("//", f"//{login}") + db
    obstacle = await only_obstacle(url)
    assert obstacle.is_fatal
    assert "hunter2" not in repr(obstacle)
    assert (await examine(re.search(r"redis\+sentinel://[^ ,]+", obstacle.remedy)[0])).obstacles == ()
    await assert_client_says_the_same(url, obstacle)


async def test_url_that_does_not_fit_its_servers_is_fatal(group):
    primary, replica = (f"127.0.0.1:{server.port}" for server in group.servers)
    for url, words in {
        f"{group.url}x": f"no primary named '{NAME}x'.*write '{NAME}'",
        f"redis+sentinel://{primary}/{NAME}": "is no Sentinel",
        f"redis://{primary},{replica}": "no node of a cluster",
        f"redis://{primary}/99": "no database 99",
        f"{group.url}/99": "no database 99",
    }.items():
        obstacle = await only_obstacle(url)
        assert obstacle.is_fatal
        assert re.search(words, f"{obstacle.cause} {obstacle.remedy}")
        await assert_client_says_the_same(url, obstacle)


async def test_replica_is_a_warning_because_a_failover_may_promote_it(group):
    obstacle = await only_obstacle(group.servers[1].url)
    assert ("replica" in obstacle.cause, obstacle.is_fatal) == (True, False)


async def test_what_may_pass_is_no_obstacle(group):
    for url in (
        f"redis://{CLOSED}",
        f"redis+sentinel://{CLOSED}/{NAME}",
        f"redis+sentinel://{CLOSED},127.0.0.1:{group.sentinels[0].port}/known-to-the-first",
        group.primary.url.replace("//", "//nobody:hunter2@"),
    ):
        with pytest.raises(ServiceUnavailable) as caught:
            await examine(url)
        assert "hunter2" not in str(caught.value)


@contextmanager
def answering(reply):
    def serve():
        with listener.accept()[0] as client:
            client.recv(999)
            client.sendall(reply)
            client.recv(1)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        yield listener.getsockname()[1]
        thread.join()


@pytest.mark.parametrize("reply", [b"HTTP/1.1 400 Bad Request\r\n\r\n", b"+OK\r\n" * 2])
async def test_server_that_is_not_redis_is_fatal(reply):
    with answering(reply) as port:
        obstacle = await only_obstacle(f"redis://127.0.0.1:{port}")
    assert ("does not speak" in obstacle.cause, obstacle.is_fatal) == (True, True)


@pytest.mark.parametrize(
    ("denied", "memory"),
    [("", ("allkeys-lru", 100 * 2**20)), ("-info", ("allkeys-lru", 100 * 2**20)), ("-info -config", (None, 0))],
)
async def test_eviction_policy_is_read_where_the_user_may(server, denied, memory):
    found = await examine(server.add_user("reader", f"~* &* +@all -client -command {denied}"), needs())
    assert (found.obstacles, (found.eviction_policy, found.memory_bytes_max)) == ((), memory)


async def test_each_missing_rule_is_found_and_its_remedy_works(server):
    rules = user_rules()
    for rule in {*rules} - {"resetchannels", "+info"}:
        url = server.add_user("short", " ".join(other for other in rules if other != rule))
        obstacles = (await examine(url, needs())).obstacles
        assert obstacles, rule
        assert all(f"lacks {rule}," in obstacle.cause for obstacle in obstacles)
        server.call(*obstacles[0].remedy.partition(": ")[2].partition(" (")[0].split())
        assert (await examine(url, needs())).obstacles == ()


@pytest.mark.parametrize(
    ("rules", "plugins", "fatal"),
    [
        ("~* +@all", PLUGINS, [False]),
        ("~* &* +@all -@scripting", ["frontrow", "liveboard"], [True]),
        ("~* &* +@all -@scripting", ["liveboard"], []),
        ("~quartet:* ~frontrow:ours:* &* +@all", PLUGINS, [False]),
        ("~other:* &* +@all", ["gateway"], [False, True]),
    ],
)
async def test_only_what_an_enabled_plugin_cannot_work_without_is_fatal(server, rules, plugins, fatal):
    found = await examine(server.add_user("some", rules), needs(*plugins))
    assert [obstacle.is_fatal for obstacle in found.obstacles] == fatal


def declaring(*rights):
    return needs_of("weather", PluginInfo("", redis_rights=rights))


async def test_any_declared_command_is_tried_and_none_takes_effect(server):
    declared = declaring(
        RedisRights("&news:*", "subscribe publish psubscribe"),
        RedisRights("~weather:*", "get lpush incr lmove flushall watch multi exec xgroup|create"),
        RedisRights("~today", "del set"),
    )
    server.call("SET", "today", "rain")
    rules = {rule for need in declared for rule in need.rules}

    async def causes(*without):
        granted = " ".join({*rules, "+discard"} - {*without})
        url = server.add_user("theirs", f"resetchannels ~quartet:check +ping +setrange +unsubscribe {granted}")
        return [obstacle.cause for obstacle in (await examine(url, declared)).obstacles]

    assert await causes() == []
    for rule in rules - {"+multi"}:
        assert await causes(rule) == [f"the user lacks {rule}, so plugin weather may fail"]
    for rule in ("+multi", "+discard"):
        assert "+del +set could not be tried on ~today" in await causes(rule)
    assert (server.call("GETDEL", "today"), server.call("KEYS", "weather:*")) == (b"rain", [])
    (misspelt,) = (await examine(server.url, declaring(RedisRights("~a:*", "lpusj quit reset")))).obstacles
    assert "no command LPUSJ," in misspelt.cause


@pytest.mark.parametrize("fields", [("a:*", "get"), ("~a:*:b", "get"), ("~a", ("get",)), ("~a", "get", "", ("get",))])
def test_malformed_declaration_is_refused(fields):
    with pytest.raises(ValueError, match="found"):
        RedisRights(*fields)


async def test_examination_changes_nothing():
    with redis_server() as server:
        await examine(server.url)
        assert b"rdb_changes_since_last_save:0\r" in server.call("INFO", "persistence")
        assert b"number_of_cached_scripts:0\r" in server.call("INFO", "memory")


@pytest.mark.slow
async def test_cluster_is_described_and_its_faults_are_found():
    with redis_cluster(2) as cluster:
        first, second = cluster.nodes
        found = await examine(first.url, needs())
        assert (found.description.endswith("a cluster of 2 primaries"), found.obstacles) == (True, ())
        assert "the cluster has no database 1" in (await only_obstacle(f"{cluster.url}/1")).cause
        empty = cluster.start_node()
        obstacle = await only_obstacle(empty.url)
        assert ("only 0 of" in obstacle.cause, obstacle.is_fatal) == (True, True)
        assert (await examine(cluster.url_of([empty, first]))).obstacles == ()
        second.kill()
        obstacle = await only_obstacle(first.url)
        assert (obstacle.cause.endswith(f":{second.port}"), obstacle.is_fatal) == (True, False)
        first.call("CONFIG", "SET", "cluster-announce-port", second.port)
        obstacle = await only_obstacle(first.url)
        assert ("cannot be reached" in obstacle.cause, obstacle.is_fatal) == (True, True)


async def test_a_server_that_evicts_is_a_risk_and_one_that_takes_no_writes_is_an_outage(server, group):
    found = await examine(server.url)
    assert (found.outage, ["allkeys-lru" in risk.cause for risk in found.risks]) == (None, [True])
    assert "READONLY" in (await examine(group.servers[1].url)).outage.cause
    for line, remedy in [("maxmemory 1", "raise maxmemory"), ("min-replicas-to-write 1", "start its replicas")]:
        with redis_server(line) as refusing:
            assert remedy in (await examine(refusing.url)).outage.remedy
            assert (await trio.to_thread.run_sync(check_redis, ServiceUrl(refusing.url))).state == "failure"
