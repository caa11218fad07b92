"""Running groups with a state that differs, a damaged disk, a new version, and a slow state machine."""

import threading
import time
from pathlib import Path

import pytest
import trio

from plugins.raft.process.etcd.maintenance import Alarm
from plugins.raft.process.local import free_addresses
from quartet_raft import MachineError, NotTaken, comparer, comparison, open_blocking_replica, open_replica
from quartet_raft.core.messages import AppendEntries, SnapshotResponse
from quartet_raft.machine import CheckedSessions
from quartet_raft.network.directory import load_directory
from quartet_raft.storage import Files, StorageDamaged
from quartet_raft.storage.snapshot_files import BLOCK_BYTES, SnapshotWriter, read_snapshot
from tests.plugins.raft.etcd.grpc_kit import ask_unready, connected
from tests.plugins.raft.machines_kit import NewRegister, Register
from tests.plugins.raft.process.nodes import PATIENT, nodes_in
from tests.waiting import eventually

ALL = (1, 2, 3)


def damage(path: Path, old: bytes, new: bytes) -> None:
    with path.open("r+b") as file:
        file.seek(file.read().index(old))
        file.write(new)


async def test_node_that_differs_stops_answering_and_damaged_copies_are_replaced(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for module, name in ((comparison, "PAUSE_S"), (comparer, "PAUSE_S"), (comparer, "POLL_S")):
        monkeypatch.setattr(module, name, 0.05)
    for name in ("PAUSE_FACTOR", "REST_FACTOR", "IDLE_PAUSE_S"):
        monkeypatch.setattr(comparison, name, 0)
    settings = PATIENT._replace(snapshot_trailing_entries=0)

    async def take_snapshot(number: int) -> Path:
        runner = nodes.processes[number].runner
        runner.snapshots._entries_max = 1
        await eventually(lambda: runner.node.snapshot.index)
        runner.snapshots._entries_max = 1 << 30
        await eventually(lambda: runner.storage._snapshot[0] == runner.snapshots._asked)
        return runner.node.snapshot.data.path

    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(*ALL, settings=settings)
        await nodes.put(1, "account", "balance=1000")
        assert [await nodes.get(number, "account") for number in ALL] == ["balance=1000"] * 3
        bad = await nodes.leader(1)
        good, node = [number for number in ALL if number != bad], nodes.processes[bad]
        with connected(node.http_url) as client:
            over_grpc = client.start("Watch", create_request={"key": b"account"})
            assert (await over_grpc.next()).created
            async with nodes.client.stream("GET", f"{node.http_url}/watch") as watch:
                values = node.machine.machine.values
                values.put(b"account", values.get(b"account").replace(b"=1", b"=9"))
                await watch.aread()
            assert (await over_grpc.next()).startswith("UNAVAILABLE: the state of this node differs")
            # The client is sent away, and its next connection never becomes ready.
            states = []
            client.channel.subscribe(states.append)
            await eventually(lambda: states and states[-1].name != "READY")
        alarms = (await nodes.ask(bad, "POST", "/v3/maintenance/alarm"))[1]["alarms"]
        assert alarms == [{"memberID": str(bad), "alarm": Alarm.CORRUPT.name}]
        assert (await nodes.ask(bad, "POST", "/v3/maintenance/snapshot"))[0] == 503
        for method, path in (("GET", "/kv/account?stale=true"), ("GET", "/backup"), ("POST", "/v3/kv/range")):
            status, answer = await nodes.ask(bad, method, path)
            assert (status, "differs from the majority" in str(answer)) == (503, True)
        url = f"{node.http_url}/etcdserverpb.KV/Range"
        refusal = await ask_unready("POST", url, headers={"content-type": "application/grpc"})
        assert refusal.headers["grpc-status"] == "14"
        await eventually(lambda: all(one.health.difference for one in nodes.processes.values()) and not node.is_leader)
        index = node.health.differences()[node.runner.id]
        await eventually(lambda: f"node {bad} differs from the majority's at entry {index}." in node.health.problem)
        assert node.health.problem in nodes.log
        assert (await nodes.ask(bad, "GET", "/readyz"))[0] == 503
        assert f"differs_at_index {index}.0" in (await nodes.client.get(f"{node.http_url}/metrics")).text
        assert (await nodes.insist(good[0], "GET", "/readyz"))[0] == 200
        assert (await nodes.insist(good[0], "GET", "/health"))[0] == 200
        assert (await nodes.ask(bad, "GET", "/health?serializable=true"))[1]["reason"] == "ALARM CORRUPT"
        assert (await nodes.ask(bad, "GET", "/health?serializable=true&exclude=CORRUPT"))[0] == 200
        assert (await nodes.client.get(f"{node.http_url}/readyz/data_corruption")).status_code == 503

        own = await take_snapshot(bad)
        await eventually(lambda: load_directory(nodes.data_dir(bad)).outvoted_at)
        await nodes.stop(bad)
        await nodes.start(bad, among=ALL, settings=settings)
        await eventually(lambda: nodes.processes[bad].runner)
        assert nodes.processes[bad].runner.comparison.outvoted_at == index

        await nodes.stop(bad)
        for path in [own, *[await take_snapshot(number) for number in good]]:
            damage(path, b"balance=", b"balance=5")
        await nodes.start(bad, among=ALL, settings=settings)
        assert await nodes.get(bad, "account") == "balance=1000"
        assert list(nodes.data_dir(bad).glob("damaged-*/*.snapshot"))
        await eventually(lambda: any("A new snapshot from memory replaces it" in line for line in nodes.log))
        await eventually(lambda: not any(one.health.difference for one in nodes.processes.values()))

        await nodes.stop(*good)
        damage(nodes.data_dir(good[0]) / "node.json", b'"starts": 0', b'"starts": 8')
        with pytest.raises(RuntimeError):
            await nodes.start(good[0], among=ALL)
        assert "checksum" in str(nodes.ended[good[0]]), "without a majority, the folder stays"


def test_each_read_of_a_snapshot_is_checked(tmp_path: Path) -> None:
    data = bytes(range(251)) * 5000 + b"end"
    writer = SnapshotWriter(tmp_path, 1, 1, b"members", Files())
    for at in range(0, len(data), 50_001):
        writer.write(data[at : at + 50_001])
    copies = writer.finish().data, read_snapshot(tmp_path, 1, 1).data
    assert [copy[:] == data for copy in copies] == [True, True]
    damage(copies[0].path, b"end", b"And")
    for copy in copies:
        assert copy[BLOCK_BYTES - 1 : 2 * BLOCK_BYTES + 1] == data[BLOCK_BYTES - 1 : 2 * BLOCK_BYTES + 1]
        with pytest.raises(StorageDamaged, match="checksum"):
            copy[-5:]


async def test_new_command_waits_for_all_members_and_older_code_cannot_return(tmp_path: Path) -> None:
    peers = dict(enumerate(map(str, free_addresses(2)), start=1))

    def replica(number: int, machine: Register):
        return open_replica(number, peers, tmp_path / str(number), machine)

    async with replica(1, NewRegister()) as first:
        async with replica(2, Register()):
            await first.propose(b"old", 60)
            with pytest.raises(NotTaken):
                await first.propose(b"new", 0.2)
            assert await first.read(b"", 60) == b"old"
        async with replica(2, NewRegister()) as second:
            await first.propose(b"new", 60)
            assert await second.read(b"", 60) == b"new"
        with pytest.RaisesGroup(pytest.RaisesExc(MachineError, match="needs version 2")):
            async with replica(2, Register()):
                await trio.sleep(60)
        with pytest.raises(MachineError, match="needs version 2"):
            CheckedSessions(Register()).restore(first.machine.snapshot())


async def test_loop_runs_between_slow_commands_and_a_read_waits_for_them(tmp_path: Path) -> None:
    class Slow(Register):
        def apply(self, command: bytes) -> bytes:
            time.sleep(0.011)
            return super().apply(self.value + b"x")

    machine = Slow()
    async with open_replica(1, {1: "127.0.0.1:0"}, tmp_path, machine) as replica:
        await replica.read(b"", 60)
        replica.runner.submit_all([(0, b"\xff" * 16)] * 8, lambda *_: None)
        while not machine.value:
            await trio.lowlevel.checkpoint()
        assert len(machine.value) < 8
        assert await replica.read(b"", 60) == b"x" * 8


def test_node_gives_signs_of_life_while_one_command_blocks_it(tmp_path: Path) -> None:
    signs, waits = threading.Semaphore(0), []

    class Blocking(Register):
        def apply(self, command: bytes) -> bytes:
            waits.extend(signs.acquire(timeout=10) for _ in range(4))
            return b""

    def receive(messages: list) -> None:
        for message in messages:
            if type(message) is SnapshotResponse or (type(message) is AppendEntries and not message.round):
                signs.release()
        receive_now(messages)

    peers = dict(enumerate(map(str, free_addresses(2)), start=1))
    with (
        open_blocking_replica(1, peers, tmp_path / "1", Blocking(), secret=b"s" * 32) as blocked,
        open_blocking_replica(2, peers, tmp_path / "2", Register(), secret=b"s" * 32) as other,
    ):
        other.read(b"", 60)
        runner = other.health._runner
        receive_now, runner.receive_now = runner.receive_now, receive
        blocked.propose(b"", 60)
        blocked.read(b"", 60)
    assert waits == [True] * 4
