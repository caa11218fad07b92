"""Mistakes in a user's state machine, and results of any content and size."""

from collections.abc import Iterator
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import pytest
import trio

from quartet_raft import MachineError, NotTaken, Replica, open_replica
from quartet_raft.core.messages import COMMAND, Entry
from quartet_raft.core.sessions import session_command
from quartet_raft.machine import CheckedSessions, result_of
from quartet_raft.network.wire import FRAME_BYTES_MAX
from tests.plugins.raft.kit import three

RESULTS = {b"none": None, b"text": "text", b"array": bytearray(b"array")}


class Sloppy:
    """Returns its command or query, apart from some special ones."""

    def apply(self, command: bytes) -> Any:
        if command == b"raise":
            raise KeyError(command)
        return bytes(int(command)) if command.isdigit() else RESULTS.get(command, command)

    read = apply

    def snapshot(self) -> Any:
        return b""

    def restore(self, data: bytes) -> None:
        pass


def entry(index: int, command: bytes) -> Entry:
    return Entry(index, 1, COMMAND, session_command(-1, 0, command))


async def by_role(stack: AsyncExitStack, folder: Path) -> list[Replica]:
    replicas = await three(stack, folder, Sloppy)
    for replica in replicas:
        await replica.read(b"", 60)
    return sorted(replicas, key=lambda replica: not replica.is_leader)


async def test_wrong_results_fail_alone_on_leader_and_follower(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    async with AsyncExitStack() as stack:
        for replica in (await by_role(stack, tmp_path))[:2]:
            with pytest.raises(MachineError, match=r"Sloppy\.apply returned str at entry \d+, not bytes"):
                await replica.propose(b"text", 60)
            for query in (b"none", b"text", b"raise"):
                with pytest.raises(MachineError, match=r"Sloppy\.read (returned|raised) .* at entry \d+"):
                    await replica.read(query, 60)
            for command, result in ((b"none", b""), (b"array", b"array"), (b"x", b"x"), (b"<", b"<"), (b"=", b"=")):
                assert await replica.propose(command, 60) == result
    assert "Sloppy.apply returned None" in caplog.text
    assert "is the leader in term" in caplog.text


async def test_forwarded_results_of_any_size_arrive_and_an_oversized_command_fails_alone(tmp_path: Path) -> None:
    sizes = [1, 2 * FRAME_BYTES_MAX + 1, 2, *[FRAME_BYTES_MAX // 3] * 4, 3]
    found: list[int] = []

    async def ask(size: int) -> None:
        found.append(len(await follower.propose(b"%d" % size, 60)))

    async with AsyncExitStack() as stack:
        *_, follower = await by_role(stack, tmp_path)
        async with trio.open_nursery() as nursery:
            for size in sizes:
                nursery.start_soon(ask, size)
            with pytest.raises(NotTaken, match="too large"):
                await follower.propose(bytes(FRAME_BYTES_MAX), 60)
    assert sorted(found) == sorted(sizes)


async def test_exception_in_apply_stops_the_node_with_its_cause(tmp_path: Path) -> None:
    with pytest.RaisesGroup(MachineError, flatten_subgroups=True) as caught:
        async with open_replica(1, {1: "127.0.0.1:0"}, tmp_path, Sloppy()) as replica:
            await replica.propose(b"raise", 60)
    (error,) = caught.value.exceptions
    assert "Sloppy.apply raised KeyError(b'raise') at entry 3" in str(error)
    assert isinstance(error.__cause__, KeyError)


def test_result_that_looks_like_a_mistake_is_a_result() -> None:
    sessions = CheckedSessions(Sloppy())
    mistake = sessions.apply(entry(1, b"text"))
    assert result_of(sessions.apply(entry(2, mistake))) == mistake


@pytest.mark.parametrize("method", ["apply", "snapshot", "restore", "freeze"])
def test_async_method_is_refused_at_the_start(method: str) -> None:
    async def wrong(*arguments: object) -> None: ...

    with pytest.raises(TypeError, match=rf"Odd\.{method} is `async def`"):
        CheckedSessions(type("Odd", (Sloppy,), {method: wrong})())


@pytest.mark.parametrize(
    ("method", "wrong"),
    [
        ("snapshot", lambda self: None),
        ("snapshot", lambda self: 1 // 0),
        ("freeze", lambda self: b"whole"),
        ("freeze", lambda self: iter([b"a", "b"])),
        ("freeze", lambda self: (b"a" * (1 // n) for n in (1, 0))),
        ("restore", lambda self, data: int(data)),
    ],
)
def test_mistake_in_saving_or_restoring_names_method_and_entry(method: str, wrong: Any) -> None:
    sessions = CheckedSessions(type("Odd", (Sloppy,), {method: wrong})())
    sessions.apply(entry(1, b"a"))
    with pytest.raises(MachineError, match=rf"Odd\.{method} .* at entry 1"):
        sessions.restore(b"".join(sessions.freeze()))


def test_generator_freeze_sees_the_state_of_its_entry() -> None:
    class Lazy(Sloppy):
        def apply(self, command: bytes) -> bytes:
            self.state = command
            return b""

        def freeze(self) -> Iterator[bytes]:
            yield self.state

    sessions = CheckedSessions(Lazy())
    sessions.apply(entry(1, b"old"))
    parts = sessions.freeze()
    sessions.apply(entry(2, b"new"))
    assert b"".join(parts).endswith(b"old")
