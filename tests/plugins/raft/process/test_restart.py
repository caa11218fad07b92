"""A node's start and its catching up do little work, and none of it in one long piece."""

import subprocess
import sys
from pathlib import Path

import pytest
import trio

from plugins.raft.process import short_log
from quartet_raft.core.store.loading import Loader
from quartet_raft.snapshot_task import LOAD_BYTES
from quartet_raft.storage.parts import Parts
from quartet_raft.storage.recovery import recover
from tests.plugins.raft.process.nodes import nodes_in

VALUE = "v" * 200_000


@pytest.fixture
def part_sizes(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    sizes, add = [], Loader.add
    monkeypatch.setattr(Loader, "add", lambda loader, part: sizes.append(len(part)) or add(loader, part))
    return sizes


def test_a_node_starts_without_the_libraries_that_its_first_answer_does_not_need() -> None:
    late = "{'pydantic', 'structlog', 'prometheus_client', 'werkzeug', 'jinja2', 'asyncio', 'httpx', 'pluggy'}"
    script = f"import plugins.raft.process.running, sys; print(sorted({late} & sys.modules.keys()))"
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True)
    assert done.stdout == "[]\n"


async def test_a_stop_leaves_no_log_to_replay_and_the_start_loads_in_parts(
    tmp_path: Path, part_sizes: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(short_log, "QUIET_S", 1000)
    monkeypatch.setattr(short_log, "STOP_S", 1000)
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        for key in "abcd":
            await nodes.put(1, key, VALUE)
        await nodes.processes[1].drain()
        await nodes.stop(1)
        assert recover(nodes.data_dir(1), 1).entries == []
        assert sum(path.stat().st_size for path in nodes.data_dir(1).glob("*.wal")) < 1000
        await nodes.start(1)
        assert await nodes.get(1, "d") == VALUE
    assert sum(part_sizes) > 4 * LOAD_BYTES >= 4 * max(part_sizes)


async def test_a_quiet_node_takes_a_snapshot_and_a_late_one_loads_it_as_it_arrives(
    tmp_path: Path, part_sizes: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(short_log, "QUIET_S", 0.05)
    async with nodes_in(tmp_path, 3) as nodes:
        await nodes.start(1, 2, 3)
        await nodes.settled(1, 2, 3)
        await nodes.stop(3)
        for key in "abcd":
            await nodes.put(1, key, VALUE)
        for number in (1, 2):
            node = nodes.processes[number].runner.node
            while not node.snapshot.index:  # noqa: ASYNC110
                await trio.sleep(0.01)
        # After a restart, no node has the entries before its snapshot.
        await nodes.stop(1, 2)
        await nodes.start(1, 2, among=(1, 2, 3))
        await nodes.put(1, "e", "e")
        assert await nodes.get(2, "e") == "e"
        part_sizes.clear()
        await nodes.start(3, among=(1, 2, 3))
        assert await nodes.get(3, "a") == VALUE
        late = nodes.processes[3]
        assert 0 < max(part_sizes) <= late.options.settings.snapshot_chunk_bytes
        assert late.runner.node.snapshot.data.stored is not None


def test_parts_read_like_their_bytes() -> None:
    parts = Parts([b"", b"ab", b"", b"cde", b"f"])
    for start in range(8):
        assert [parts[start:stop] for stop in range(8)] == [b"abcdef"[start:stop] for stop in range(8)]
