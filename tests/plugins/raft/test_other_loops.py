"""The library under asyncio and in threads, its notices of leadership, and the FastAPI example on uvicorn."""

import asyncio
import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from functools import wraps

import httpx
import pytest
import trio
import trio.testing

from host.api import HostError
from plugins.raft.process.local import free_addresses
from quartet_raft import (
    BlockingReplica,
    MachineError,
    OutcomeUnknown,
    ReplicaStopped,
    Settings,
    open_blocking_replica,
    open_replica,
)
from quartet_raft.leadership import Leadership
from tests.plugins.raft.test_library import ROOT, example

Counter = example("counter").Counter
ALONE = {1: "127.0.0.1:0"}
QUICK = Settings(election_timeout_us=20_000, heartbeat_us=5000)


def on_asyncio(test):
    @wraps(test)
    def run(**fixtures):
        with ThreadPoolExecutor(1) as pool:
            pool.submit(asyncio.run, asyncio.wait_for(test(**fixtures), 120)).result()

    return run


@pytest.fixture(autouse=True)
def no_thread_is_left():
    yield
    for thread in threading.enumerate():
        if thread.name == "quartet_raft":
            thread.join(30)
            assert not thread.is_alive()


@on_asyncio
async def test_tasks_and_threads_share_a_replica_that_opens_again(tmp_path):
    for before in (0, 201):
        async with open_replica(1, ALONE, tmp_path, Counter(), settings=QUICK) as replica:
            changes = aiter(replica.leadership())
            assert await anext(changes) is True
            in_thread = asyncio.to_thread(BlockingReplica(replica).propose, b"1", 60)
            results = await asyncio.gather(in_thread, *(replica.propose(b"1", timeout_s=60) for _ in range(200)))
            assert sorted(map(int, results)) == list(range(before + 1, before + 202))
        assert [leads async for leads in changes] == [False]
        assert not replica.is_leader
        with pytest.raises(ReplicaStopped, match="the node has stopped") as stopped:
            await replica.read(b"")
        assert stopped.value.reason == "stopped"
        assert stopped.value.leader == 0


@on_asyncio
async def test_loop_runs_and_cancels_while_apply_is_busy(tmp_path):
    entered, release = threading.Event(), threading.Event()

    class Busy(Counter):
        def apply(self, command):
            entered.set()
            assert release.wait(60)
            return super().apply(command)

    async with open_replica(1, ALONE, tmp_path, Busy(), settings=QUICK) as replica:
        first = asyncio.create_task(replica.propose(b"1", 60))
        await asyncio.to_thread(entered.wait, 60)
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(replica.read(b""), 0.01)
        first.cancel()
        release.set()
        assert await replica.propose(b"1", 60) == b"2"


@on_asyncio
async def test_cancelled_command_is_not_sent_to_a_later_leader(tmp_path):
    peers = dict(enumerate(free_addresses(2), start=1))
    async with open_replica(1, peers, tmp_path / "1", Counter()) as replica:
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(replica.propose(b"100", 60), 0.01)
        async with open_replica(2, peers, tmp_path / "2", Counter()):
            for _ in range(50):
                await replica.propose(b"1", 60)
            assert await replica.read(b"", 60) == b"50"


@on_asyncio
async def test_failure_of_the_node_cancels_the_block(tmp_path):
    async def program():
        async with open_replica(1, ALONE, tmp_path, Counter(), settings=QUICK) as replica:
            with suppress(OutcomeUnknown):
                await replica.propose(b"no number", 60)
            await asyncio.Event().wait()

    with pytest.raises(MachineError, match="apply raised ValueError"):
        await program()


@pytest.mark.parametrize("after_s", [0, 0.002, 0.05])
@on_asyncio
async def test_cancelled_program_frees_its_folder_and_port(tmp_path, after_s):
    peers = {1: free_addresses(1)[0]}
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(after_s), open_replica(1, peers, tmp_path, Counter()):
            await asyncio.Event().wait()
    async with open_replica(1, peers, tmp_path, Counter(), settings=QUICK) as replica:
        assert await replica.propose(b"1", 60) == b"1"
        with pytest.raises(HostError, match="cannot listen"):
            async with open_replica(1, peers, tmp_path / "other", Counter()):
                pass


def test_threads_learn_of_a_failure_from_each_call_and_at_the_end(tmp_path, caplog):
    stack = ExitStack()
    replica = stack.enter_context(open_blocking_replica(1, ALONE, tmp_path, Counter(), settings=QUICK))
    changes = replica.leadership()
    assert next(changes) is True
    with pytest.raises(OutcomeUnknown):
        replica.propose(b"no number", 60)
    assert list(changes) == [False]
    assert "apply raised" in replica.health.problem
    with pytest.raises(ReplicaStopped):
        replica.propose(b"1")
    with pytest.raises(MachineError, match="apply raised"):
        stack.close()
    assert "the node has stopped: Counter.apply raised" in caplog.text


def test_machine_that_calls_its_replica_gets_an_error(tmp_path):
    class Circular(Counter):
        def read(self, query):
            return replica.read(query)

    with (
        open_blocking_replica(1, ALONE, tmp_path, Circular(), settings=QUICK) as replica,
        pytest.raises(MachineError, match="cannot call its replica"),
    ):
        replica.read(b"", 60)


def test_forked_child_is_told_to_open_its_own_replica(tmp_path):
    program = f"""
import os, trio, counter, quartet_raft
with quartet_raft.open_blocking_replica(1, {ALONE}, {str(tmp_path)!r}, counter.Counter()) as replica:
    if not os.fork():
        trio.lowlevel.TrioToken.run_sync_soon = lambda *_: os._exit(1)  # Its lock may have been held at the fork.
        replica.read(b"")
    os.wait()
"""
    folder = ROOT / "examples" / "replicated"
    done = subprocess.run([sys.executable, "-c", program], cwd=folder, capture_output=True, timeout=100, check=True)
    assert b"open it after the fork" in done.stderr


def test_secret_is_turned_on_one_node_at_a_time_while_threads_count(tmp_path):
    peers = dict(enumerate(free_addresses(3), start=1))
    with ExitStack() as stack, ThreadPoolExecutor(8) as pool:
        stacks = {number: stack.enter_context(ExitStack()) for number in peers}

        def restart(number, **options):
            stacks[number].close()
            opening = open_blocking_replica(number, peers, tmp_path / str(number), Counter(), **options)
            return stacks[number].enter_context(opening)

        replicas = {number: restart(number) for number in peers}
        results = [replica.propose(b"1", 60) for replica in replicas.values()]
        for number, writer in ((1, 3), (2, 1), (3, 3)):
            replicas[number] = restart(number, secret="sixteen letters!")
            results += pool.map(replicas[writer].propose, [b"1"] * 20, [60] * 20)
        assert sorted(map(int, results)) == list(range(1, 64))


async def test_leader_on_trio_learns_that_it_has_handed_over(tmp_path):
    peers = dict(enumerate(free_addresses(2), start=1))
    with trio.fail_after(100):
        async with (
            open_replica(1, peers, tmp_path / "1", Counter()) as one,
            open_replica(2, peers, tmp_path / "2", Counter()) as two,
        ):
            await one.propose(b"1", 60)
            follower, leader = sorted((one, two), key=lambda replica: replica.is_leader)
            old, new = aiter(leader.leadership()), aiter(follower.leadership())
            assert await anext(old) is True
            await leader.hand_over()
            assert (await anext(old), await anext(new)) == (False, True)
        assert [leads async for leads in new] + [leads async for leads in old] == [False]
        with pytest.raises(ReplicaStopped):
            await one.propose(b"1", 600)


async def test_read_on_trio_that_the_end_interrupts_raises_replica_stopped(tmp_path):
    async def read():
        with pytest.raises(ReplicaStopped):
            await replica.read(b"", 60)

    async with trio.open_nursery() as nursery, open_replica(1, ALONE, tmp_path, Counter(), settings=QUICK) as replica:
        await replica.propose(b"1", 60)
        replica.runner.pause()
        nursery.start_soon(read)
        await trio.testing.wait_all_tasks_blocked()


def test_slow_reader_learns_of_a_gap_and_skips_terms_that_are_over():
    leadership = Leadership()
    reader = iter(leadership)
    leadership.note(1)
    assert next(reader) is True
    for term in (0, 3, 0, 5):
        leadership.note(term)
    assert (next(reader), next(reader)) == (False, True)
    leadership.note(None)
    assert list(reader) == [False]


def test_fastapi_example_keeps_a_name_through_a_killed_leader(tmp_path):
    addresses = free_addresses(6)

    def ask(node, method, path):
        for _ in range(1000):
            with suppress(httpx.ConnectError):
                if (answer := client.request(method, f"http://{addresses[node + 2]}/names/{path}")).status_code != 503:
                    return answer
            time.sleep(0.1)
        raise AssertionError(f"node {node} does not answer")

    def leader():
        for _ in range(600):
            for node in nodes:
                if (tmp_path / f"{node}.log").read_text().endswith(f"node {node} leads\n"):
                    return node
            time.sleep(0.1)
        raise AssertionError("no node says that it leads")

    with ExitStack() as stack, httpx.Client(timeout=60) as client:
        nodes = {}
        for node in (1, 2, 3):
            command = [sys.executable, "-m", "uvicorn", "names:app", "--no-access-log"]
            command += ["--port", str(addresses[node + 2].port), "--app-dir", ROOT / "examples" / "replicated"]
            env = os.environ | {"NODE": str(node), "PEERS": ",".join(map(str, addresses[:3]))}
            log = stack.enter_context((tmp_path / f"{node}.log").open("w"))
            nodes[node] = stack.enter_context(subprocess.Popen(command, cwd=tmp_path, env=env, stdout=log))
            stack.callback(nodes[node].kill)
        assert [ask(node, "PUT", f"ada?owner={node}").status_code for node in nodes] == [200, 409, 409]
        nodes.pop(leader()).kill()
        assert [ask(node, "GET", "ada").json() for node in nodes] == [{"owner": 1}] * 2
        last = leader()
        nodes[last].terminate()
        nodes[last].wait(60)
        assert (tmp_path / f"{last}.log").read_text().endswith("no longer leads\n")
