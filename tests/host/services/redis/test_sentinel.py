"""The client finds the primary through real Sentinels, and follows their failovers."""

import shlex
import socket
import subprocess
from contextlib import asynccontextmanager, closing, suppress

import pytest
import trio
from trio.to_thread import run_sync

from host.base.errors import OutcomeUnknown, ServiceUnavailable
from host.services.redis import Missed, PubSubMessage, Redis
from host.services.redis.connection import open_connection
from host.services.redis.rights import SENTINEL_RULES
from host.services.redis.url import parse_redis_url
from tests.needs import missing, needed
from tests.servers.redis_cluster import PATIENCE_S
from tests.servers.redis_sentinel import NAME, redis_sentinel

pytestmark = pytest.mark.timeout(180)


@pytest.fixture(scope="module")
def shared_group():
    with redis_sentinel(down_after_ms=60_000, password="da@ta/1", sentinel_password="sen&ti@nel") as group:
        yield group


@pytest.fixture
def group(shared_group):
    """A group that does not fail over."""
    yield shared_group
    for server in (*shared_group.sentinels, *shared_group.servers):
        if server.is_frozen:
            server.thaw()
        elif not server.is_up:
            server.start()


@asynccontextmanager
async def running(url, **options):
    """A client whose own time-out never helps it to leave a server."""
    redis = Redis(url, name="test", timeout_s=2 * PATIENCE_S, **options)
    with trio.fail_after(2 * PATIENCE_S):
        async with trio.open_nursery() as nursery:
            await nursery.start(redis.run)
            yield redis
            nursery.cancel_scope.cancel()


async def port_of(commands):
    return (await commands.info("server"))["tcp_port"]


async def until_served_by(redis, server):
    while True:
        with suppress(ServiceUnavailable, OutcomeUnknown):
            if await port_of(redis) == server.port:
                return
        await trio.sleep(0.01)


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["kill", "freeze", "by hand"])
async def test_every_kind_of_connection_follows_a_failover(fault):
    with redis_sentinel(1) as group:
        async with running(group.url + "/3") as redis, redis.pubsub() as pubsub, redis.dedicated() as earlier:
            old = group.primary
            await pubsub.subscribe("news")
            await run_sync({"kill": old.kill, "freeze": old.freeze, "by hand": group.fail_over}[fault])
            new = await run_sync(group.wait_for_failover, old)
            await until_served_by(redis, new)
            if old.is_frozen:
                old.thaw()
            # The old primary takes writes until the Sentinels demote it, some seconds from now.
            with pytest.raises(ServiceUnavailable, match="as the new primary"):
                await earlier.incr("count")
            async with redis.dedicated() as later:
                assert [await later.incr("count"), await redis.incr("count")] == [1, 2]
            assert b"db3:keys=1" in new.call("INFO", "keyspace")
            assert await pubsub.receive() == Missed("reconnected")
            assert new.call("PUBLISH", "news", "x") == 1
            assert await pubsub.receive() == PubSubMessage("news", b"x")


@pytest.mark.slow
async def test_sentinel_that_missed_the_failover_does_not_lead_back_to_the_old_primary():
    with redis_sentinel(1, down_after_ms=60_000) as group, redis_sentinel(1, 0) as other:
        old, informed, outdated = group.primary, group.sentinels[0], other.sentinels[0]
        # The first Sentinel starts to watch the old primary only after the failover, so no news reaches it.
        url = f"redis+sentinel://127.0.0.1:{outdated.port},127.0.0.1:{informed.port}/{NAME}"
        outdated.call("SENTINEL", "REMOVE", NAME)
        async with running(url) as redis:
            new = await run_sync(group.fail_over)
            await until_served_by(redis, new)
            informed.freeze()
            old.call("REPLICAOF", "NO", "ONE")
            outdated.call("SENTINEL", "MONITOR", NAME, "127.0.0.1", old.port, 9)
            for _ in range(2):
                async with redis.dedicated() as dedicated:
                    assert await port_of(dedicated) == new.port
            assert await port_of(redis) == new.port


@pytest.mark.parametrize("fault", ["kill", "freeze"])
async def test_first_sentinel_that_is_away_is_passed_over_and_not_asked_first_again(group, fault):
    first, address = group.sentinels[0], parse_redis_url(group.url)
    getattr(first, fault)()
    with trio.fail_after(PATIENCE_S), closing(await open_connection(address, "test", 10 * PATIENCE_S)) as connection:
        assert (await connection.ask(("ROLE",)))[0][0] == b"master"
    first.thaw() if first.is_frozen else first.start()
    first.call("SENTINEL", "REMOVE", NAME)
    try:
        # It would now name the replica, and that attempt would fail.
        first.call("SENTINEL", "MONITOR", NAME, "127.0.0.1", group.servers[1].port, 9)
        (await open_connection(address, "test", PATIENCE_S)).close()
    finally:
        monitor_again(group, first)


def monitor_again(group, sentinel):
    sentinel.call("SENTINEL", "REMOVE", NAME)
    sentinel.call("SENTINEL", "MONITOR", NAME, "127.0.0.1", group.servers[0].port, 9)


async def test_server_that_is_no_primary_is_refused_and_the_next_sentinel_is_asked(group):
    first, address = group.sentinels[0], parse_redis_url(group.url)
    first.call("SENTINEL", "REMOVE", NAME)
    first.call("SENTINEL", "MONITOR", NAME, "127.0.0.1", group.servers[1].port, 9)
    try:
        for other in group.sentinels[1:]:
            other.freeze()
        with pytest.raises(ServiceUnavailable, match="another role"):
            await open_connection(address, "test", PATIENCE_S)
        for other in group.sentinels[1:]:
            other.thaw()
        async with running(group.url) as redis:
            await until_served_by(redis, group.servers[0])
    finally:
        monitor_again(group, first)


async def test_client_goes_on_when_all_sentinels_are_away(group):
    async with running(group.url) as redis:
        await redis.set("key", 1)
        for sentinel in group.sentinels:
            sentinel.kill()
        async with redis.dedicated() as dedicated, redis.pubsub() as pubsub:
            await pubsub.subscribe("news")
            assert await dedicated.get("key") == await redis.get("key") == b"1"
        assert redis.statistics().connections_lost_total == 0


@pytest.mark.parametrize(
    ("right", "wrong", "message"),
    [
        ("da%40ta", "hunter2", "as the primary: .*WRONGPASS"),
        ("sen%26ti", "hunter2", "no Sentinel names the primary .*WRONGPASS"),
        ("sentinel_password", "username", r"add \?sentinel_password="),
    ],
)
async def test_wrong_password_is_named_and_not_shown(group, right, wrong, message):
    with pytest.raises(ServiceUnavailable, match=message) as caught:
        await open_connection(parse_redis_url(group.url.replace(right, wrong)), "test", PATIENCE_S)
    assert not any(part in str(caught.value) for part in ("hunter2", "ta/1", "@nel", "%"))


async def test_sentinels_and_data_servers_have_users_of_their_own(group):
    sentinel = group.sentinels[1]
    group.servers[0].add_user("app", "+ping +incrby ~*", "one")
    url = f"redis+sentinel://app:one@127.0.0.1:{sentinel.port}/{NAME}?sentinel_username=asker&sentinel_password=two"
    sentinel.add_user("asker", "+ping", "two")
    with pytest.raises(ServiceUnavailable, match=r"ACL SETUSER asker \+"):
        await open_connection(parse_redis_url(url), "test", PATIENCE_S)
    sentinel.add_user("asker", " ".join(SENTINEL_RULES), "two")
    for server in (sentinel, group.servers[0]):
        server.call("ACL", "LOG", "RESET")
    async with running(url) as redis:
        assert await redis.incr("users") == 1
    assert sentinel.denials() == group.servers[0].denials() == []


@pytest.mark.slow
@pytest.mark.parametrize("host", ["localhost", "::1"])
async def test_failover_works_over_tls_with_host_names_and_with_ipv6(host, tmp_path):
    needed("openssl", "apt-get install openssl")
    try:
        socket.create_server((host, 0), family=socket.AF_INET6 if ":" in host else socket.AF_INET).close()
    except OSError:
        missing(f"this machine has no address {host}")
    tls = (tmp_path / "certificate.pem", tmp_path / "key.pem")
    words = shlex.split("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -addext")
    names = "subjectAltName=DNS:localhost,IP:::1"
    await trio.run_process([*words, names, "-out", tls[0], "-keyout", tls[1]], stderr=subprocess.DEVNULL)
    with redis_sentinel(2, down_after_ms=60_000, host=host, tls=tls) as group:
        async with running(group.url) as redis:
            assert await redis.ping()
            await until_served_by(redis, await run_sync(group.fail_over))
