"""The library: the examples on three nodes, old names, and a program that has a package `plugins` of its own."""

import subprocess
import sys
from contextlib import AsyncExitStack
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from typing import Any

import pytest
import trio

from plugins.raft.process.local import free_addresses
from quartet_raft import MembershipError, NotTaken, Replica, open_replica, proposer
from tests.plugins.raft.kit import three
from tests.plugins.raft.process.nodes import PATIENT

ROOT = Path(__file__).parents[3]
PROGRAM = "import plugins, quartet_raft\nprint(plugins.mine, quartet_raft.open_replica)\n"


def example(name: str) -> Any:
    spec = spec_from_file_location(name, ROOT / "examples" / "replicated" / f"{name}.py")
    assert spec is not None
    assert spec.loader is not None
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


@pytest.mark.parametrize("again", [False, True])
async def test_counter_counts_on_every_node(tmp_path: Path, again: bool) -> None:
    for _ in range(1 + again):
        with trio.fail_after(100):
            async with AsyncExitStack() as stack:
                replicas = await three(stack, tmp_path, example("counter").Counter)
                before = int(await replicas[0].read(b"", 60))
                for replica in replicas * 4:
                    await replica.propose(b"2", 60)
                assert [int(await replica.read(b"", 60)) for replica in replicas] == [before + 24] * 3
    assert before == (24 if again else 0)


async def test_job_is_given_to_one_worker_and_comes_back(tmp_path: Path) -> None:
    jobs = example("jobs")
    with trio.fail_after(100):
        async with AsyncExitStack() as stack:
            replicas = await three(stack, tmp_path, jobs.Jobs)
            await replicas[0].read(b"", 60)
            queues = [jobs.JobQueue(replica) for replica in replicas]
            assert [await queue.add({"n": n}) for n, queue in enumerate(queues)] == [1, 2, 3]
            assert await queues[0].take("a", seconds=0) == (1, {"n": 0})
            assert await queues[1].take("b") == (1, {"n": 0})
            assert await queues[2].finish(1, "a") is False
            assert await queues[2].finish(1, "b") is True
            assert await queues[0].take("a") == (2, {"n": 1})


@pytest.mark.slow
async def test_commands_are_applied_once_while_the_leader_freezes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # No attempt ends by its own timeout, so only the change of leader can make the followers try again.
    monkeypatch.setattr(proposer, "FIRST_ATTEMPT_S", 600)
    results: list[int] = []

    async def count(replica: Replica) -> None:
        for _ in range(10):
            results.append(int(await replica.propose(b"1", 60)))
            if len(results) == 20:
                leader.runner.pause()

    async with AsyncExitStack() as stack:
        replicas = await three(stack, tmp_path, example("counter").Counter)
        for replica in replicas:
            await replica.read(b"", 60)
        *followers, leader = sorted(replicas, key=lambda replica: replica.is_leader)
        async with trio.open_nursery() as nursery:
            for replica in followers * 4:
                nursery.start_soon(count, replica)
        leader.runner.resume()
        assert sorted(results) == list(range(1, 81))
        assert await leader.read(b"", 60) == b"80"
        with pytest.raises(NotTaken, match="too large"):
            await followers[0].propose(b"1" * 2_000_000)


async def test_any_result_comes_back_and_an_expired_session_is_replaced(tmp_path: Path) -> None:
    class Echo(example("counter").Counter):
        def apply(self, command: bytes) -> bytes:
            return command

    async with open_replica(1, {1: "127.0.0.1:0"}, tmp_path, Echo()) as replica:
        for result in (b"x", b"<", b"=", b""):
            assert await replica.propose(result, 60) == result
            replica.machine.clients.clear()


async def test_program_adds_a_member_and_cannot_remove_the_last_one(tmp_path: Path) -> None:
    counter = example("counter").Counter
    one, two = map(str, free_addresses(2))
    async with open_replica(1, {1: one}, tmp_path / "1", counter(), settings=PATIENT) as first:
        await first.propose(b"7", 60)
        with pytest.raises(MembershipError, match="only voter"):
            await first.remove_member(1)
        async with open_replica(2, {1: one, 2: two}, tmp_path / "2", counter(), settings=PATIENT, joins=True) as second:
            await first.add_member(2, two)
            assert await second.propose(b"1", 60) == b"8"


async def test_mistakes_are_reported_before_the_node_starts(tmp_path: Path) -> None:
    async with AsyncExitStack() as stack:
        with pytest.raises(ValueError, match="node 2 is not among the peers"):
            await stack.enter_async_context(open_replica(2, {1: "127.0.0.1:0"}, tmp_path, example("jobs").Jobs()))
        with pytest.raises(TypeError, match="apply, read, snapshot, restore"):
            await stack.enter_async_context(open_replica(1, {1: "127.0.0.1:0"}, tmp_path, object()))


def test_library_works_in_a_program_with_a_package_named_plugins(tmp_path: Path) -> None:
    (tmp_path / "plugins").mkdir()
    (tmp_path / "plugins" / "__init__.py").write_text("mine = True\n")
    (tmp_path / "program.py").write_text(PROGRAM)
    done = subprocess.run([sys.executable, "program.py"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert done.stdout.startswith("True")
