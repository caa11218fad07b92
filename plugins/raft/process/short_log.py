"""Takes a snapshot when a node is quiet or stops, because a start loads a snapshot far faster than it replays a log."""

from typing import Final

import trio

from quartet_raft.runner import NodeRunner

TAIL_BYTES_MIN: Final = 256 * 1024
TAIL_SHARE_MIN: Final = 1 / 32
"""A log is worth a snapshot from both of these sizes on. The share is of the last snapshot's size."""
QUIET_S: Final = 2.0
QUIET_BYTES: Final = 16 * 1024
"""A node is quiet if its log grows by less than this within `QUIET_S`."""
STOP_S: Final = 2.5
"""How long a stop waits for its snapshot."""
_POLL_S: Final = 0.01


async def snapshot_when_quiet(runner: NodeRunner) -> None:
    """Runs until cancelled."""
    while True:
        before = _tail_bytes(runner)
        await trio.sleep(QUIET_S)
        if 0 <= _tail_bytes(runner) - before < QUIET_BYTES and _is_worth_a_snapshot(runner):
            runner.snapshots.ask()


async def snapshot_before_stop(runner: NodeRunner) -> None:
    if not _is_worth_a_snapshot(runner):
        return
    with trio.move_on_after(STOP_S):
        await runner.snapshots.renew()
        # A snapshot counts once the log names it.
        token = runner.node.token
        while runner.persisted < token:  # noqa: ASYNC110 - once in the life of a process
            await trio.sleep(_POLL_S)


def _tail_bytes(runner: NodeRunner) -> int:
    node = runner.node
    return node.log.bytes_between(node.snapshot.index, node.last_applied)


def _is_worth_a_snapshot(runner: NodeRunner) -> bool:
    bytes_min = max(TAIL_BYTES_MIN, len(runner.node.snapshot.data) * TAIL_SHARE_MIN)
    return not runner.is_withdrawn and _tail_bytes(runner) >= bytes_min
