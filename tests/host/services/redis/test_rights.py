"""Users with few rights on a real server: what works, what is refused, and that the manual's rules are enough."""

import re
from pathlib import Path

import httpx
import pytest
import trio
from redis.exceptions import NoPermissionError, ResponseError

from host.base.errors import ServiceUnavailable
from host.services.redis import Missed, PubSubMessage, pubsub
from host.services.redis.connection import open_connection
from host.services.redis.url import parse_redis_url
from host.testing import host_process
from tests.host.services.redis.kit import PLUGINS, user_rules
from tests.host.services.redis_kit import running
from tests.servers.redis_cluster import PATIENCE_S, redis_cluster, wait_until
from tests.servers.redis_sentinel import redis_server
from tests.waiting import eventually

TOKEN = "adm-0123456789abcdef0123456789abcdef"
ROOT = Path(__file__).parents[4]


@pytest.fixture(scope="module")
def server():
    with redis_server() as server:
        yield server


async def test_refused_channel_fails_its_caller_alone_and_works_once_granted(server, monkeypatch):
    monkeypatch.setattr(pubsub, "REFUSAL_RETRY_S", 0.05)
    url = server.add_user("partial", "+@all &open &also")
    async with running(url, timeout_s=PATIENCE_S) as redis, redis.pubsub() as subscriber:
        await subscriber.subscribe("open")
        for _ in range(2):
            with pytest.raises(ServiceUnavailable, match=r"refuses the subscription to 'closed': .*permissions"):
                await subscriber.subscribe("closed", "also")
        with pytest.raises(ServiceUnavailable, match="refuses the subscription to 'c"):
            await subscriber.psubscribe("c*")
        subscriber.punsubscribe("c*")
        for channel in ("open", "also"):
            assert await redis.publish(channel, "x") == 1
            assert await subscriber.receive() == PubSubMessage(channel, b"x")
        server.call("ACL", "SETUSER", "partial", "allchannels")
        assert await subscriber.receive() == Missed("reconnected")
        assert await redis.publish("closed", "x") == 1
        assert await subscriber.receive() == PubSubMessage("closed", b"x")
        assert subscriber.statistics().reconnections == 0


async def test_channel_that_is_taken_away_leaves_the_others_and_returns_on_request(server):
    url = server.add_user("revoked", "+@all &kept &taken")
    async with running(url) as redis, redis.pubsub() as subscriber:
        await subscriber.subscribe("kept", "taken")
        server.call("ACL", "SETUSER", "revoked", "resetchannels", "&kept")
        assert await subscriber.receive() == Missed("reconnected")
        assert server.call("PUBLISH", "kept", "x") == 1
        assert await subscriber.receive() == PubSubMessage("kept", b"x")
        server.call("ACL", "SETUSER", "revoked", "&taken")
        await subscriber.subscribe("taken")
        assert server.call("PUBLISH", "taken", "x") == 1
        assert subscriber.statistics().reconnections == 1


async def test_subscriber_without_ping_and_unsubscribe_keeps_its_connection(server):
    address = parse_redis_url(server.add_user("mute", "+subscribe &*"))
    server.call("ACL", "LOG", "RESET")

    async def connect():
        connection = await open_connection(address, "test", PATIENCE_S)
        server.call("ACL", "LOG", "RESET")
        return connection

    subscriber = pubsub.PubSub(connect, timeout_s=PATIENCE_S, queue_items=9, queue_bytes=999, ping_interval_s=0.01)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(subscriber.run)
        await subscriber.subscribe("a", "b")
        subscriber.unsubscribe("a")
        await eventually(lambda: {*server.denials()} == {("command", "ping"), ("command", "unsubscribe")})
        for channel in "ab":
            server.call("PUBLISH", channel, "x")
        assert await subscriber.receive() == PubSubMessage("b", b"x")
        assert subscriber.statistics().reconnections == 0
        subscriber.close()


@pytest.mark.parametrize("rules", ["+@all ~*", "+@all -publish ~* &*"])
async def test_refused_publish_had_no_effect_unless_a_script_sent_it(server, rules):
    async with running(server.add_user("publisher", rules)) as redis:
        with pytest.raises(ServiceUnavailable) as caught:
            await redis.publish("news", "x")
        assert isinstance(caught.value, NoPermissionError)
        with pytest.raises(ResponseError) as caught:
            await redis.eval("redis.call('INCR', KEYS[1]) redis.call('PUBLISH', 'news', 'x')", 1, "written")
        assert not isinstance(caught.value, ServiceUnavailable)


@pytest.mark.parametrize("rules", ["+@all", "+@all -info", "+@all -info -role -cluster -client -config -command -ping"])
async def test_client_works_without_hello_and_the_commands_that_replace_it(rules):
    with redis_server('rename-command HELLO ""') as server:
        async with running(server.add_user("plain", f"~* {rules}")) as redis:
            assert await redis.incr("count") == 1


@pytest.mark.slow
async def test_cluster_is_recognised_without_hello():
    with redis_cluster(1, options=("--rename-command", "HELLO", "")) as cluster:
        for rules in ("+@all", "+@all -info -role"):
            cluster.nodes[0].call("ACL", "SETUSER", "plain", "on", ">secret", *rules.split())
            address = parse_redis_url(cluster.url.replace("//", "//plain:secret@"))
            connection = await open_connection(address, "test", PATIENCE_S)
            connection.close()
            assert connection.mode == "cluster"


@pytest.mark.parametrize("plugin", PLUGINS)
def test_rules_have_every_command_of_a_plugins_scripts(plugin):
    files = [path for path in (ROOT / "plugins" / plugin).rglob("*") if path.suffix in (".py", ".lua")]
    called = {name for path in files for name in re.findall(r"""redis\.p?call\(\s*["'](\w+)""", path.read_text())}
    assert {f"+{name.lower()}" for name in called} <= {*PLUGINS[plugin].rules}


@pytest.mark.slow
@pytest.mark.timeout(300)
@pytest.mark.parametrize("is_cluster", [False, True], ids=["single", "cluster"])
def test_host_with_all_plugins_needs_no_other_right(is_cluster, postgres_url, tmp_path):
    with redis_cluster(2) if is_cluster else redis_server() as servers:
        nodes = servers.nodes if is_cluster else [servers]
        for node in nodes:
            node.call("ACL", "SETUSER", "quartet", "on", ">hunter2", *user_rules(is_cluster=is_cluster))
        url = servers.url.replace("//", "//quartet:hunter2@")
        sets = (f"admin.token={{file='{tmp_path / 'token'}'}}", "plugins.gateway.use_redis=true")
        (tmp_path / "token").write_text(TOKEN)

        def has_run(*commands):
            counted = b"".join(node.call("INFO", "commandstats") for node in nodes).decode()
            return all(f"cmdstat_{command}:" in counted for command in commands)

        with (
            host_process(postgres_url=postgres_url, redis_url=url, data_dir=tmp_path, sets=sets) as host,
            httpx.Client(base_url=host.url, headers={"authorization": f"Bearer {TOKEN}"}, timeout=PATIENCE_S) as http,
        ):
            use_all_plugins(http)
            assert http.get("/readyz").status_code == 200
            assert "hunter2" not in http.get("/-/plugins.json").text
        assert [entry for node in nodes for entry in node.call("ACL", "LOG")] == []
        assert "hunter2" not in "".join(host.output)
        wait_until(lambda: has_run("xadd", "zadd", "zrem", "hset", "unlink", "publish"), "the plugins used Redis")


def use_all_plugins(http):
    def post(path, body, **options):
        return http.post(f"/api/{path}", json=body, **options).raise_for_status().json()

    post("frontrow/stampede", {"buyers": 20, "seats": 2})
    for event in http.get("/api/frontrow/events").json()["events"]:
        path = f"/api/frontrow/events/{event['id']}"
        with http.stream("GET", f"{path}/changes") as changes:
            areas = next(line for line in changes.iter_lines() if line.startswith("data:"))
        for area in re.findall(r'"areas": ?\[\{"id": ?(\d+)', areas):
            wanted = {"event_id": event["id"], "area": int(area), "quantity": 2}
            hold = post("frontrow/holds", wanted, headers={"idempotency-key": "k" * 20})
            http.delete(f"/api/frontrow/holds/{hold['token']}").raise_for_status()
    key = post("gateway/keys", {"name": "k", "requests_per_minute": 600})["key"]
    question = {"model": "demo", "temperature": 0, "messages": [{"role": "user", "content": "hi"}]}
    for _ in range(2):
        http.post("/v1/chat/completions", json=question, headers={"authorization": f"Bearer {key}"}).raise_for_status()
    http.post("/api/gateway/cache/clear", json={}).raise_for_status()
    post("liveboard/proof", {})


def test_manual_and_cluster_file_have_these_rules():
    manual = (ROOT / "docs/operating/postgres-and-redis.md").read_text()
    assert re.search(r">PASSWORD (.*)", manual)[1].split() == user_rules()
    for rule in set(user_rules(is_cluster=True)) - set(user_rules()):
        assert rule.replace("|", r"\|") in manual
    (in_file,) = re.findall(r"^user quartet on >\w+ (.*)", (ROOT / "deploy/cluster/redis.conf").read_text(), re.M)
    assert set(in_file.split()) == set(user_rules(is_cluster=True))
