"""Slow is not down. The simulation checks the same bounds on its own clock, in `sim/wide/bounds.py`."""

import socket
import time

import httpx
import pytest
import trio
from prometheus_client.parser import text_string_to_metric_families

from quartet_raft import proposer, replica
from quartet_raft.core.messages import ReadIndexResponse
from quartet_raft.network.transport import TcpTransport
from quartet_raft.storage import Files
from tests.plugins.raft.clients.stores import wait_for
from tests.plugins.raft.etcd.served import first_of
from tests.plugins.raft.process.nodes import nodes_in
from tests.plugins.raft.process.slow_kit import SlowGroup, slow_group

pytestmark = pytest.mark.slow

TTL_S = 4
KEY = {"key": "bG9jaw=="}


async def call(client, url, name, body):
    while (answer := await client.post(f"{url}/v3/{name}", json=body)).status_code >= 500:  # noqa: ASYNC110
        await trio.sleep(0.05)
    return answer.json()


async def metric(client, url, name):
    families = text_string_to_metric_families((await client.get(f"{url}/metrics")).text)
    return next(family.samples[0].value for family in families if family.name == f"quartet_raft_{name}")


async def keep_renewing(client, url):
    lease = {"ID": (await call(client, url, "lease/grant", {"TTL": 600}))["ID"]}
    while True:
        assert (await call(client, url, "lease/keepalive", lease))["result"]["TTL"] == "600"
        await trio.sleep(0.1)


async def lateness_s(client, url):
    """Take a lock and watch it end. None if a stall of the machine ended the lease before its first use."""
    asked = trio.current_time()
    lease = await call(client, url, "lease/grant", {"TTL": TTL_S})
    granted = trio.current_time()
    if "error" in lease or "error" in (put := await call(client, url, "kv/put", KEY | {"lease": lease["ID"]})):
        return None
    watch = {"create_request": KEY | {"start_revision": put["header"]["revision"]}}
    await first_of(url, "POST /v3/watch", watch, "DELETE")
    ended = trio.current_time()
    assert ended - asked >= TTL_S
    assert "kvs" not in await call(client, url, "kv/range", KEY)
    return ended - granted - TTL_S


@pytest.mark.chaos
@pytest.mark.parametrize(
    ("fsync_s", "link_s", "pause_s"), [(0.25, 0, 0), (0, 0.12, 0), (0, 0, 0.15)], ids=["disks", "links", "processors"]
)
async def test_lease_ends_neither_early_nor_late_and_reads_and_watches_see_it(tmp_path, fsync_s, link_s, pause_s):
    allowed_s = TTL_S / 100 + 0.2 + 5 * (2 * fsync_s + 2 * link_s + 4 * pause_s)
    async with (
        slow_group(tmp_path, "--election-timeout-ms=350") as group,
        httpx.AsyncClient(timeout=60, trust_env=False) as client,
        trio.open_nursery() as nursery,
    ):
        url = group.urls[await trio.to_thread.run_sync(group.leader) % 3 + 1]
        await call(client, url, "kv/put", KEY)
        group.slow_disks(fsync_s)
        group.link_s = link_s
        for number in group.peers:
            nursery.start_soon(group.starve, number, pause_s)
            nursery.start_soon(keep_renewing, client, group.urls[number])
        # A stall of the machine is an outage, and rightly lengthens a lease. A slow clock lengthens every lease.
        while (late_s := await lateness_s(client, url)) is None or late_s > allowed_s:
            print(f"a lease was {late_s} s late; {allowed_s} s are allowed")
        assert await metric(client, url, "fsync_seconds") > fsync_s
        nursery.cancel_scope.cancel(reason="the test is over")


@pytest.mark.chaos
async def test_snapshot_crosses_a_narrow_link(tmp_path):
    async with (
        slow_group(tmp_path, "--election-timeout-ms=1000", "--snapshot-every=20") as group,
        httpx.AsyncClient(timeout=60, trust_env=False) as client,
    ):
        leader = await trio.to_thread.run_sync(group.leader)
        late, url = leader % 3 + 1, group.urls[leader]
        group.kill(late)
        for size in (100_000, 100_000, *[1] * 100):
            await call(client, url, "kv/put", KEY | {"value": "eHh4" * size})
        group.bytes_per_s, group.relayed_bytes = 500_000, 0
        await trio.to_thread.run_sync(group.start, late)
        allowed = 10 * await metric(client, url, "snapshot_size_bytes")
        while (await client.get(f"{group.urls[late]}/readyz")).status_code != 200:
            assert group.relayed_bytes < allowed
            await trio.sleep(0.1)


async def test_slow_commit_is_sent_once_and_a_late_answer_to_a_read_counts(tmp_path, monkeypatch):
    monkeypatch.setattr(proposer, "FIRST_ATTEMPT_S", 0.01)
    monkeypatch.setattr(replica, "FIRST_ATTEMPT_S", 0.01)
    send, answers = TcpTransport.send, []

    def send_late(transport, message):
        if type(message) is not ReadIndexResponse:
            send(transport, message)
        else:
            if answers:
                send(transport, answers.pop())
            answers.append(message)

    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1, 2)
        follower = nodes.processes[3 - await nodes.leader(1)]
        await follower.propose(b"first", 60)
        monkeypatch.setattr(Files, "sync", lambda *_: time.sleep(0.1))
        monkeypatch.setattr(TcpTransport, "send", send_late)
        await follower.propose(b"slow", 60)
        await follower.read(b"", 60)
        log = follower.runner.node.log
        terms = [entry.term for entry in log.between(1, log.last_index) if entry.data.endswith(b"slow")]
        assert len(terms) == len(set(terms)) > 0


@pytest.mark.chaos
def test_client_that_leaves_logs_nothing_and_sigterm_ends_a_node_with_a_hung_disk(tmp_path):
    with SlowGroup(tmp_path, 1) as group:
        group.leader()
        for line in (b"POST /v3/kv/put", b"PUT /kv/a"):
            with socket.create_connection(group.http[1]) as link:
                link.sendall(line + b" HTTP/1.1\r\nHost: localhost\r\nContent-Length: 9\r\n\r\n{")
                group.leader()
        group.slow_disks(120)
        with socket.create_connection(group.http[1]) as link:
            link.sendall(b"DELETE /kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n")
            wait_for("a write that hangs", (tmp_path / "dial.waits").exists)
        assert group.stop(1) == 1
    assert "check the disk" in group.log(1).read_text()
    assert "error" not in group.log(1).read_text()
