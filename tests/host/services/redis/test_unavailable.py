"""Servers that are there and answer "not now": full, demoted, loading, busy. Nothing is done then."""

import signal
import socket
from functools import partial

import pytest
import redis.exceptions
import trio

from host.base.errors import OutcomeUnknown, ServiceUnavailable
from host.services.redis import Missed
from host.services.redis.replies import ErrorReplies
from host.services.redis.transport import RECEIVE_BYTES
from tests.host.services.proxy import open_proxy
from tests.host.services.redis_kit import own_redis, running
from tests.waiting import eventually

IN_SCRIPT = "ERR Error running script (call to f_7b6149474e93dc3661a8a719fd6876221f0e5f0c): @user_script:1: "
# Loaded at 10 ms each, until the test says otherwise.
KEYS = 3000


@pytest.fixture
def server():
    with own_redis() as server:
        yield server


@pytest.fixture
def demote():
    """Makes a server the replica of one that never answers it."""
    with socket.create_server(("127.0.0.1", 0)) as primary:
        yield lambda server: server.order("REPLICAOF", *primary.getsockname())


@pytest.mark.parametrize(
    "reply",
    [
        "OOM command not allowed when used memory > 'maxmemory'.",
        "READONLY You can't write against a read only replica.",
        "MISCONF Redis is configured to save RDB snapshots, but it is currently not able to persist on disk.",
        "LOADING Redis is loading the dataset in memory",
        "CLUSTERDOWN The cluster is down",
        "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
        "NOREPLICAS Not enough good replicas to write.",
        "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
        "TRYAGAIN Multiple keys request during rehashing of slot",
        "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)",
        "ERR max number of clients reached",
        # From within a script, by Redis 7 and by Redis 6.2; the last is what `redis.pcall` returned there.
        "OOM command not allowed when used memory > 'maxmemory'. script: 7b61, on @user_script:1.",
        IN_SCRIPT + "@user_script: 1: -OOM command not allowed when used memory > 'maxmemory'.",
        "@user_script: 1: -READONLY You can't write against a read only replica.",
        "EXECABORT Transaction discarded because of: READONLY You can't write against a read only replica.",
    ],
)
def test_reply_that_means_not_now_is_an_unavailable_service(reply):
    error = ErrorReplies()(reply)
    assert isinstance(error, ServiceUnavailable)
    assert "Redis" in str(error)
    assert reply in str(error)


@pytest.mark.parametrize(
    "reply",
    [
        "BUSYGROUP Consumer Group name already exists",
        "BUSYKEY Target key name already exists.",
        "UNBLOCKED client unblocked via CLIENT UNBLOCK",
        "WRONGTYPE Operation against a key holding the wrong kind of value",
        "ERR unknown command 'OOM', with args beginning with: ",
        IN_SCRIPT + "the script said OOM itself",
        "EXECABORT Transaction discarded because of previous errors.",
    ],
)
def test_every_other_error_reply_is_redis_pys_error(reply):
    assert isinstance(ErrorReplies()(reply), redis.exceptions.ResponseError)


@pytest.mark.parametrize(("setting", "reason"), [("maxmemory", "OOM"), ("min-replicas-to-write", "NOREPLICAS")])
async def test_server_that_takes_no_writes_now_serves_the_rest(server, setting, reason):
    async with running(server.url) as client:
        await client.set("k", "v")
        script = client.register_script("return redis.call('SET', KEYS[1], ARGV[1])")
        assert await script(["k"], ["v"]) == b"OK"

        def piped(transaction):
            pipe = client.pipeline(transaction=transaction)
            pipe.set("k", 1)
            pipe.set("l", 2)
            return pipe.execute()

        writes = [partial(client.set, "k", 1), partial(script, ["k"], [1]), partial(piped, True), partial(piped, False)]
        server.order("CONFIG", "SET", setting, 1)
        for write in writes:
            with pytest.raises(ServiceUnavailable, match=f"Redis refuses commands: .*{reason}"):
                await write()
        async with client.dedicated() as connection:
            with pytest.raises(ServiceUnavailable, match=reason):
                await connection.set("k", 1)
            assert await connection.get("k") == b"v"
        assert await client.get("k") == b"v"

        server.order("CONFIG", "SET", setting, 0)
        for write in writes:
            await write()
        now = client.statistics()
        assert (now.state, now.connections_lost_total) == ("ready", 0)
        assert now.refusals_total >= len(writes)


async def test_transaction_whose_server_fills_up_before_exec_is_not_done(server):
    async with running(server.url) as client, client.dedicated() as connection:
        await connection.execute_command("MULTI")
        await connection.execute_command("SET", "k", 1)
        server.order("CONFIG", "SET", "maxmemory", 1)
        with pytest.raises(ServiceUnavailable, match="OOM"):
            await connection.execute_command("EXEC")
        assert await client.exists("k") == 0


async def test_pipeline_carried_out_in_part_is_no_unavailable_service(server):
    """`ServiceUnavailable` says that nothing was done: who tries again then must not do half of it twice."""
    async with running(server.url) as client:
        await client.set("n", 1)
        server.order("CONFIG", "SET", "maxmemory", 1)

        def staged():
            pipe = client.pipeline(transaction=False)
            pipe.delete("n")
            pipe.set("k", 1)
            return pipe

        with pytest.raises(OutcomeUnknown, match=r"in part.*OOM"):
            await staged().execute()
        deleted, refused = await staged().execute(raise_on_error=False)
        assert deleted == 0
        assert isinstance(refused, ServiceUnavailable)


async def test_write_refused_by_a_replica_moves_everything_to_the_new_primary(server, demote):
    """The address leads to another server after a failover, as that of a managed Redis does."""
    with own_redis() as new_primary:
        async with (
            open_proxy(server.path) as proxy,
            running(f"redis://127.0.0.1:{proxy.port}") as client,
            client.pubsub() as pubsub,
        ):
            await pubsub.subscribe("news")
            await client.set("k", "old")
            demote(server)
            with pytest.raises(ServiceUnavailable, match="READONLY"):
                await client.set("k", 1)
            await eventually(lambda: client.statistics().state == "down")
            with pytest.raises(ServiceUnavailable, match="replica"):
                await client.get("k")

            proxy.target = new_primary.path
            await eventually(lambda: client.statistics().state == "ready")
            assert await client.get("k") is None
            await client.set("k", "new")
            assert await pubsub.receive() == Missed("reconnected")
            await client.publish("news", "hello")
            assert (await pubsub.receive()).data == b"hello"


async def test_replies_under_way_arrive_before_a_replicas_connection_is_given_up(server, demote):
    replies = []

    async def ask(client):
        replies.append(await client.get("big"))

    async def write(client):
        with pytest.raises(ServiceUnavailable):
            await client.set("k", 1)

    async with running(server.url) as client:
        await client.set("big", bytes(RECEIVE_BYTES))
        demote(server)
        server.signal(signal.SIGSTOP)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(write, client)
            await eventually(lambda: client.statistics().in_flight == 1)
            for _ in range(10):
                nursery.start_soon(ask, client)
            await eventually(lambda: client.statistics().in_flight == 11)
            server.signal(signal.SIGCONT)
        assert len(replies) == 10
        server.order("REPLICAOF", "NO", "ONE")
        await eventually(
            lambda: client.statistics().state == "ready" and client.statistics().connections_lost_total == 1
        )
        await client.set("k", 1)


async def test_blocking_command_on_a_server_that_is_demoted_is_unavailable(server, demote):
    async with running(server.url) as client, client.dedicated() as connection:

        async def pop():
            with pytest.raises(ServiceUnavailable, match="UNBLOCKED"):
                await connection.blpop("list", 0)

        async with trio.open_nursery() as nursery:
            nursery.start_soon(pop)
            await eventually(lambda: server.order("INFO", "clients")["blocked_clients"] == 1)
            demote(server)
        with pytest.raises(ServiceUnavailable, match="replica"):
            await connection.get("k")


async def test_server_that_loads_its_data_is_waited_for(server):
    server.order("CONFIG", "SET", "rdbcompression", "no")
    server.order("EVAL", f"for n = 1, {KEYS} do redis.call('SET', n, string.rep('x', 1024)) end", 0)
    server.order("SAVE")
    server.kill()
    server.start("--key-load-delay", "10000", "--loading-process-events-interval-bytes", "1024")
    async with running(server.url) as client:
        assert client.statistics().state == "down"
        with pytest.raises(ServiceUnavailable, match="LOADING"):
            await client.get("1")
        server.order("CONFIG", "SET", "key-load-delay", 0)
        await eventually(lambda: client.statistics().state == "ready")
        assert await client.dbsize() == KEYS


async def test_server_busy_with_a_script_refuses_everybody_else_until_it_ends(server):
    server.order("CONFIG", "SET", "lua-time-limit", 1)
    async with running(server.url) as client, running(server.url) as other:

        async def hold_up():
            with pytest.raises(redis.exceptions.ResponseError, match="killed"):
                await other.eval("while true do end", 0)

        async def ask_until_refused():
            while True:
                await client.get("k")

        async with trio.open_nursery() as nursery:
            nursery.start_soon(hold_up)
            with pytest.raises(ServiceUnavailable, match="BUSY"):
                await ask_until_refused()
            server.order("SCRIPT", "KILL")
        assert await client.set("k", 1)
        assert client.statistics().connections_lost_total == 0
