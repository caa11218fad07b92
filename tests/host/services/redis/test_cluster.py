"""Our client on a real cluster whose slots move. The judge is redis-py on a real single server."""

import os
import random
import re
from collections.abc import Callable
from typing import Any

import pytest
import redis as redis_py
import trio
from redis.exceptions import NoScriptError, ResponseError, WatchError

from host.base.errors import HostError, OutcomeUnknown, ServiceUnavailable
from host.services.redis import CrossSlot, PubSubMessage
from host.services.redis.cluster.keys import KeyFinder
from host.services.redis.verbs import verb_of
from tests.host.services.redis_kit import own_redis, running
from tests.servers.redis_cluster import PATIENCE_S, redis_cluster, slot_of
from tests.waiting import eventually

SWAP = (
    "local a = redis.call('GET', KEYS[1]); redis.call('SET', KEYS[2], ARGV[1]); return {a, redis.call('GET', KEYS[2])}"
)
SEED = int(os.environ.get("SEED", "1"))
STEPS = 200
TAGS = ("a", "b", "c", "é")


@pytest.fixture(scope="module")
def shared_cluster():
    with redis_cluster(3, node_timeout_ms=60_000, password="open-sesame") as cluster:
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    for node in shared_cluster.nodes:
        node.call("FLUSHALL")
        node.call("SCRIPT", "FLUSH")
        node.call("CONFIG", "RESETSTAT")
    shared_cluster.wait_until_settled()
    return shared_cluster


def random_command(chance: random.Random, tag: str | None = None) -> Callable[[Any], Any]:
    """A call for either client, or its pipeline. With `tag`, all its keys are in that slot."""
    own = tag or chance.choice(TAGS)
    one, two = (f"{{{own}}}{chance.randrange(4)}" for _ in range(2))
    many = [f"{{{tag or chance.choice(TAGS)}}}{chance.randrange(4)}" for _ in range(chance.randint(1, 6))]
    n = chance.randrange(100)
    calls = [
        lambda r: r.set(one, n),
        lambda r: r.set(one.encode(), n, nx=True),
        lambda r: r.get(one),
        lambda r: r.incrby(one, n),
        lambda r: r.append(one, n % 10),
        lambda r: r.getdel(one),
        lambda r: r.type(one),
        lambda r: r.rpush(f"{one}l", n),
        lambda r: r.lrange(f"{one}l", 0, -1),
        lambda r: r.lpop(one),
        lambda r: r.lmove(f"{one}l", f"{two}l"),
        lambda r: r.sort(f"{one}l", store=f"{two}l"),
        lambda r: r.hset(f"{one}h", n % 3, n),
        lambda r: r.hgetall(f"{one}h"),
        lambda r: r.zadd(f"{one}z", {n % 5: n}),
        lambda r: r.zunion([f"{one}z", f"{two}z"], withscores=True),
        lambda r: r.zinterstore(f"{one}z", [f"{two}z"]),
        lambda r: r.xadd(f"{one}x", {"n": n}, id=f"{n}-1"),
        lambda r: r.xread({f"{one}x": 0, f"{two}x": 0}),
        lambda r: r.rename(one, two),
        lambda r: r.msetnx({one: n, two: n}),
        lambda r: r.eval(SWAP, 2, one, two, n),
        lambda r: r.mget(many),
        lambda r: r.mset({key: n + place for place, key in enumerate(many)}),
        lambda r: r.exists(*many),
        lambda r: r.touch(*many),
        lambda r: r.delete(*many),
        lambda r: r.unlink(*many),
        lambda r: r.echo(n),
        lambda r: r.eval("return ARGV[1]", 0, n),
    ]
    return chance.choice(calls if tag else [*calls, lambda r: r.dbsize()])


def random_step(chance: random.Random) -> Callable[[Any], Any]:
    kind = chance.choice(["single", "single", "pipeline", "transaction"])
    if kind == "single":
        return random_command(chance)
    tag = chance.choice(TAGS) if kind == "transaction" else None
    commands = [random_command(chance, tag) for _ in range(chance.choice([1, 2, 5, 12, 40]))]

    def step(client: Any) -> Any:
        pipe = client.pipeline(transaction=kind == "transaction")
        for command in commands:
            command(pipe)
        return pipe.execute(raise_on_error=False)

    return step


def comparable(reply: Any) -> Any:
    if isinstance(reply, list):
        return [comparable(item) for item in reply]
    return type(reply) if isinstance(reply, Exception) else reply


async def outcome(step: Callable[[Any], Any], client: Any) -> Any:
    try:
        reply = step(client)
        return comparable(reply if isinstance(client, redis_py.Redis) else await reply)
    except ResponseError as error:
        return type(error)


class Mover:
    """Moves one slot at a time, a key per step. It hurries when the client has been told to try again."""

    def __init__(self, cluster, chance):
        self._cluster, self._chance, self._migration = cluster, chance, None

    def step(self):
        if self._migration is None:
            self._migration = self._cluster.begin_migration(self._chance.choice(TAGS))
        elif not self._migration.move_some(self._chance.randint(1, 4)):
            self.finish()

    def finish(self):
        if self._migration is not None:
            self._migration.finish()
            self._migration = None
            self._cluster.wait_until_settled()

    async def hurry(self, refusals):
        await eventually(lambda: refusals_of(self._cluster) > refusals + 1)
        self.finish()


def refusals_of(cluster):
    """How often the nodes have answered TRYAGAIN."""
    texts = [node.call("INFO", "errorstats") for node in cluster.nodes]
    return sum(int(count) for text in texts for count in re.findall(rb"TRYAGAIN:count=(\d+)", text))


@pytest.mark.slow
@pytest.mark.parametrize("way", ["shared", "dedicated"])
async def test_random_commands_while_slots_move_answer_as_a_single_server(cluster, way):
    chance = random.Random(f"{way} {SEED}")
    mover = Mover(cluster, chance)
    with own_redis() as single, redis_py.Redis(unix_socket_path=single.path, protocol=2) as judge:
        async with running(cluster.nodes[0].url, PATIENCE_S, timeout_s=30) as redis, redis.dedicated() as dedicated:
            try:
                for number in range(STEPS):
                    if chance.random() < 0.4:
                        mover.step()
                    step = random_step(chance)
                    async with trio.open_nursery() as nursery:
                        nursery.start_soon(mover.hurry, refusals_of(cluster))
                        ours = await outcome(step, redis if way == "shared" else dedicated)
                        nursery.cancel_scope.cancel()
                    assert ours == await outcome(step, judge), f"step {number}"
            finally:
                mover.finish()
            assert sorted(await redis.keys()) == sorted(judge.keys())
            assert sorted([key async for key in redis.scan_iter(count=3)]) == sorted(judge.keys())
            assert redis.statistics().redirections_total > 20
            assert refusals_of(cluster) > 5


KEYED = """GET k1|MSET k1 v k2 v|DEL k1 k2 k3|BLPOP k1 k2 0|RENAME k1 k2|BITOP AND k1 k2|OBJECT ENCODING k1
XINFO STREAM k1
XGROUP CREATE k1 g 0|MEMORY USAGE k1|EVAL s 2 k1 k2 v|EVALSHA s 1 k1 k2|ZUNIONSTORE k1 2 k2 k3 WEIGHTS 1 2|ZDIFF 2 k1 k2
XREAD COUNT 1 STREAMS k1 k2 0 0|XREADGROUP GROUP g c BLOCK 0 streams k1 >|SORT k1 LIMIT 0 1 STORE k2|SMOVE k1 k2 m
GEORADIUS k1 0 0 1 m STOREDIST k2|MIGRATE h 1 k1 0 1|COPY k1 k2 REPLACE|PFMERGE k1 k2|ZRANGESTORE k1 k2 0 1"""


@pytest.mark.parametrize("may_run_command", [True, False])
def test_keys_of_commands_are_those_that_the_server_names(cluster, may_run_command):
    finder, node = KeyFinder(), cluster.nodes[0]
    if may_run_command:
        finder.learn(node.call("COMMAND"))
    for words in map(str.split, KEYED.replace("\n", "|").split("|")):
        name = finder.name_of(verb_of(words[0].lower()), words)
        assert sorted(finder.keys_of(name, words)) == sorted(node.call("COMMAND", "GETKEYS", *words)), words


async def test_what_cannot_be_atomic_is_refused_before_anything_is_sent(cluster):
    async with running(cluster.url) as redis:
        for call in (
            lambda: redis.pipeline().set("a", 1).set("b", 1).execute(),
            lambda: redis.pipeline(transaction=False).set("a", 1).rename("a", "b").execute(),
            lambda: redis.msetnx({"a": 1, "b": 1}),
            lambda: redis.register_script(SWAP)(["a", "b"], [1]),
        ):
            with pytest.raises(CrossSlot, match="hash tag"):
                await call()
        with pytest.raises(CrossSlot, match="transaction=False"):
            await redis.pipeline().set("a", 1).flushdb().execute()
        assert await redis.dbsize() == 0


async def test_pipeline_keeps_order_per_key_behind_a_command_that_must_wait(cluster):
    async with running(cluster.url, timeout_s=30) as redis, trio.open_nursery() as nursery:
        await redis.set("{a}1", "old")
        migration = cluster.begin_migration("a")

        async def finish():
            await eventually(lambda: redis.statistics().refusals_total)
            migration.finish()

        nursery.start_soon(finish)
        pipe = redis.pipeline(transaction=False).mset({"{a}1": "new", "{a}2": "new"}).append("{a}1", "er")
        assert await pipe.get("{a}1").execute() == [True, 5, b"newer"]


@pytest.mark.parametrize("rights", ["+multi", "-multi"])
async def test_pipeline_of_overlapping_commands_needs_few_round_trips(cluster, rights):
    for node in cluster.nodes:
        node.call("ACL", "SETUSER", "plain", "reset", "on", ">pw", "~*", "+@all", rights)
    async with running(f"redis://plain:pw@127.0.0.1:{cluster.nodes[0].port}") as redis:
        pipe = redis.pipeline(transaction=False).rpush("{a}", *range(500))
        for number in range(500):
            pipe.lmove("{a}", f"{{a}}{number}")
        assert await pipe.execute() == [500, *(b"%d" % number for number in range(500))]
        assert redis.statistics().calls_sent_total < 100


async def test_script_with_half_moved_keys_fails_without_effect_when_the_time_is_up(cluster):
    async with running(cluster.url, timeout_s=1) as redis:
        await redis.mset({"{a}1": 1, "{a}2": 2})
        migration = cluster.begin_migration("a")
        migration.move("{a}1")
        with pytest.raises((ServiceUnavailable, OutcomeUnknown), match="within 1 s"):
            await redis.register_script(SWAP)(["{a}1", "{a}2"], [3])
        migration.finish()
        assert await redis.mget("{a}1", "{a}2") == [b"1", b"2"]


async def test_script_is_sent_in_full_to_the_node_that_an_ask_names(cluster):
    async with running(cluster.url) as redis:
        script = redis.register_script("return redis.call('INCR', KEYS[1])")
        assert await script(["a"]) == 1
        migration = cluster.begin_migration("a")
        migration.move("a")
        assert await script(["a"]) == 2
        migration.finish()


async def test_script_stopped_half_way_is_unknown_and_not_repeated(cluster):
    async with running(cluster.url) as redis:
        with pytest.raises(OutcomeUnknown, match="outside KEYS"):
            await redis.eval("redis.call('INCR', KEYS[1]); redis.call('GET', ARGV[1])", 1, "a", other_key(cluster, "a"))
        for number, text in enumerate(["TRYAGAIN later", "ASK me later", "MOVED away", "CLUSTERDOWN now"], 2):
            with pytest.raises((ResponseError, ServiceUnavailable)):
                await redis.eval("redis.call('INCR', KEYS[1]); return {err = ARGV[1]}", 1, "a", text)
            assert int(await redis.get("a")) == number


def other_key(cluster, key):
    return cluster.key_on(next(node for node in cluster.nodes if node is not cluster.owner(key)))


async def test_scripts_and_flushes_cover_all_primaries(cluster):
    keys = [cluster.key_on(node) for node in cluster.nodes]
    async with running(cluster.url) as redis:
        sha = await redis.script_load("return redis.call('INCR', KEYS[1])")
        assert [await redis.evalsha(sha, 1, key) for key in keys] == [1, 1, 1]
        assert await redis.script_exists(sha, "0" * 40) == [True, False]
        cluster.nodes[2].call("SCRIPT", "FLUSH")
        assert await redis.execute_command("script", "exists", sha) == [0]
        assert await redis.script_flush()
        with pytest.raises(NoScriptError):
            await redis.evalsha(sha, 1, keys[1])
        assert (await redis.randomkey()).decode() in keys
        assert await redis.pipeline(transaction=False).dbsize().flushdb().set("a", 1).dbsize().execute() == [3, 1, 1, 1]
        with pytest.raises(ResponseError, match="invalid cursor"):
            await redis.scan("nonsense")


async def test_functions_are_loaded_on_all_primaries(cluster):
    async with running(cluster.url) as redis:
        if int(redis.statistics().server_version.split(".")[0]) < 7:
            pytest.skip("functions came with Redis 7")
        code = "#!lua name=own\nredis.register_function('first', function(keys) return keys[1] end)"
        await redis.function_load(code, replace=True)
        for key in map(cluster.key_on, cluster.nodes):
            assert await redis.fcall("first", 1, key) == key.encode()


async def test_write_that_one_node_refuses_is_unknown_and_fails_the_health_check(cluster):
    keys = [cluster.key_on(node) for node in cluster.nodes]
    async with running(cluster.url) as redis:
        await redis.check_health()
        assert await redis.dbsize() == 0
        cluster.nodes[2].call("CONFIG", "SET", "maxmemory", 1)
        try:
            with pytest.raises(OutcomeUnknown, match="part of the cluster"):
                await redis.mset(dict.fromkeys(keys, 1))
            with pytest.raises(OutcomeUnknown, match="in part"):
                await redis.pipeline(transaction=False).incr(keys[2]).incr(keys[0]).execute()
            with pytest.raises(ServiceUnavailable, match="OOM"):
                await redis.check_health()
        finally:
            cluster.nodes[2].call("CONFIG", "SET", "maxmemory", 0)


async def test_watch_notices_changes_and_moves_and_nothing_else(cluster):
    async with running(cluster.url) as redis, redis.dedicated() as own:

        async def increment(meanwhile):
            await own.watch("a")
            await own.get(other_key(cluster, "a"))
            meanwhile()
            return await own.pipeline().incr("a").execute()

        assert await increment(lambda: None) == [1]
        with pytest.raises(WatchError):
            await increment(lambda: cluster.owner("a").call("INCR", "a"))
        migration = cluster.begin_migration("a")
        with pytest.raises(WatchError):
            await increment(migration.move_some)
        assert await increment(lambda: None) == [3]
        migration.finish()
        await own.watch("a")
        with pytest.raises(CrossSlot):
            await own.pipeline().incr("b").execute()
        await own.unwatch()
        for words in (["MULTI"], ["INCR", "b"], ["INCR", "b"]):
            await own.execute_command(*words)
        assert await own.execute_command("EXEC") == [1, 2]


async def test_blocking_command_follows_its_slot(cluster):
    async with running(cluster.url) as redis, redis.dedicated() as own, trio.open_nursery() as nursery:

        async def push():
            await eventually(lambda: b"blocked_clients:1" in cluster.owner("a").call("INFO", "clients"))
            cluster.move_slot("a")
            await redis.rpush("a", "job")

        nursery.start_soon(push)
        assert await own.blpop("a", 0) == (b"a", b"job")


async def test_subscriber_hears_what_is_published_on_any_node(cluster):
    async with running(cluster.url) as redis, redis.pubsub() as pubsub:
        await pubsub.subscribe("news")
        for node in cluster.nodes:
            node.call("PUBLISH", "news", node.port)
            assert await pubsub.receive() == PubSubMessage("news", b"%d" % node.port)
        assert await redis.pubsub_numsub("news") == [(b"news", 1)]


@pytest.mark.parametrize("denied", [["-command"], ["-command", "-cluster", "-info"]])
async def test_user_with_few_rights_is_routed_all_the_same(cluster, denied):
    for node in cluster.nodes:
        node.call("ACL", "SETUSER", "few", "reset", "on", ">pw", "~*", "+@all", *denied)
    values = {f"key{number}": b"%d" % number for number in range(30)}
    async with running(f"redis://few:pw@127.0.0.1:{cluster.nodes[0].port}") as redis:
        await redis.mset(values)
        cluster.move_slot(slot_of("key1"))
        assert await redis.mget(values) == list(values.values())
        await redis.check_health()
        if "-cluster" in denied:
            with pytest.raises(HostError, match=r"\+cluster\|slots"):
                await redis.dbsize()
        else:
            assert await redis.dbsize() == len(values)


async def test_database_that_the_cluster_lacks_is_refused_in_words(cluster):
    async with running(f"{cluster.nodes[0].url}/3") as redis:
        with pytest.raises(ServiceUnavailable, match="database"):
            await redis.get("a")
