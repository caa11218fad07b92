"""Set-ups as providers offer them, where one address hides the servers. What worked in a release keeps working."""

import time
from contextlib import asynccontextmanager, suppress
from functools import partial

import pytest
import trio

from host.base.errors import ServiceUnavailable
from host.services.redis.cluster import router
from host.services.redis.examination import examine
from tests.host.services import redis_kit
from tests.host.services.redis.kit import needs
from tests.servers.redis_cluster import PATIENCE_S, redis_cluster, wait_until
from tests.servers.redis_sentinel import redis_server

running = partial(redis_kit.running, patience_s=PATIENCE_S)


@asynccontextmanager
async def proxy_that_calls_itself_a_cluster(port):
    """Forwards to a single server, so it takes any keys together, as the proxies of sharded services do."""

    async def copy(source, target):
        with suppress(trio.BrokenResourceError, trio.ClosedResourceError):
            async with target:
                async for data in source:
                    await target.send_all(data.replace(b"$10\r\nstandalone", b"$7\r\ncluster"))

    async def forward(client):
        async with await trio.open_tcp_stream("127.0.0.1", port) as server, trio.open_nursery() as both:
            both.start_soon(copy, client, server)
            both.start_soon(copy, server, client)

    async with trio.open_nursery() as nursery:
        (listener,) = await nursery.start(partial(trio.serve_tcp, forward, 0, host="127.0.0.1"))
        yield f"redis://127.0.0.1:{listener.socket.getsockname()[1]}"
        nursery.cancel_scope.cancel()


async def test_proxy_that_takes_any_keys_together_is_used_as_a_single_server():
    with redis_server() as server:
        async with proxy_that_calls_itself_a_cluster(server.port) as url, running(url) as redis:
            assert await redis.pipeline().incr("a").incr("b").execute() == [1, 1]
            assert sorted([key async for key in redis.scan_iter()]) == [b"a", b"b"]
            async with redis.dedicated() as own:
                assert await own.rename("a", "b")
            assert (await examine(url, needs())).description.endswith("a single server")


@pytest.mark.slow
@pytest.mark.parametrize(("replicas", "rules"), [(0, ""), (0, "-cluster +cluster|slots"), (1, "")])
async def test_one_shard_behind_a_forwarded_port_is_accepted_and_reached_by_its_url(replicas, rules):
    with redis_cluster(1, replicas, node_timeout_ms=60_000) as cluster:
        primary = cluster.nodes[0]
        primary.call("ACL", "SETUSER", "app", "on", ">secret", "~*", "&*", "+@all", *rules.split())
        closed_port = next(cluster.ports)
        for node in cluster.nodes:
            node.call("CONFIG", "SET", "cluster-announce-port", closed_port)
        wait_until(lambda: primary.call("CLUSTER", "SLOTS")[0][2][1] == closed_port, "the node announces the port")
        url = primary.url.replace("//", "//app:secret@")
        assert not [obstacle for obstacle in (await examine(url, needs())).obstacles if obstacle.is_fatal]
        async with running(url) as redis:
            assert await redis.incr("a") == 1
            await redis.check_health()


@pytest.fixture(scope="module")
def cluster():
    with redis_cluster(2, node_timeout_ms=60_000) as cluster:
        yield cluster


@pytest.mark.slow
async def test_nodes_that_lack_the_host_name_which_they_should_announce_are_accepted(cluster):
    if not cluster.nodes[0].call("CONFIG", "GET", "cluster-preferred-endpoint-type"):
        pytest.skip("announced names came with Redis 7")
    cluster.nodes[0].call("CONFIG", "SET", "cluster-preferred-endpoint-type", "hostname")
    assert (await examine(cluster.nodes[0].url, needs())).obstacles == ()


@pytest.mark.slow
async def test_call_whose_time_ran_out_while_the_process_stood_still_is_not_sent(cluster, monkeypatch):
    keys = [cluster.key_on(node) for node in cluster.nodes]
    async with running(cluster.url) as redis:
        await redis.check_health()

        class Pause(trio.abc.Instrument):
            def task_spawned(self, task):
                if task.parent_nursery.parent_task is caller:
                    monkeypatch.setattr(router, "monotonic", lambda: time.monotonic() + 20)

        caller = trio.lowlevel.current_task()
        trio.lowlevel.add_instrument(Pause())
        with pytest.raises(ServiceUnavailable):
            await redis.mset(dict.fromkeys(keys, 1))
        monkeypatch.undo()
    assert [node.call("DBSIZE") for node in cluster.nodes] == [0, 0]


async def test_remedy_for_a_renamed_command_is_no_acl_rule():
    with redis_server('rename-command EVAL ""') as server:
        (obstacle,) = (await examine(server.url, needs("frontrow"))).obstacles
    assert ("no command EVAL" in obstacle.cause, obstacle.is_fatal) == (True, True)
    assert "rename-command" in obstacle.remedy
    assert "ACL" not in obstacle.remedy
