"""What the leader does for the store by itself: it upgrades it, sets its limits, and ends leases."""

import time
from contextlib import suppress
from typing import Final

import trio

from host.api import OutcomeUnknown
from plugins.raft import kv_client
from quartet_raft.core.effects import Role
from quartet_raft.core.store import (
    TICK_US,
    Changes,
    Configure,
    Limits,
    Store,
    Timekeeper,
    encode_changes,
    encode_command,
)
from quartet_raft.network.members import Members
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner

TICK_S: Final = TICK_US / 1_000_000
COMMAND_TIMEOUT_S: Final = 5.0
EXPIRY_S: Final = 0.5
"""How often the leader of a store that is not upgraded looks for keys whose lifetime is over."""


def wall_clock_ms() -> int:
    """The time that decides lifetimes until the store is upgraded."""
    return time.time_ns() // 1_000_000


async def wait_for_upgrade(store: Store) -> None:
    """Wait for the upgrade that the leader of a new group makes at once. Raises NotTaken if it does not come."""
    with trio.move_on_after(COMMAND_TIMEOUT_S):
        while not store.is_upgraded:  # noqa: ASYNC110 - once in the life of a group
            await trio.sleep(TICK_S / 4)
        return
    raise NotTaken("no-leader", 0)


async def run_upkeep(runner: NodeRunner, store: Store, members: Members, limits: Limits) -> None:
    """Look after the store whenever this node leads. Runs until cancelled."""
    keeper = Timekeeper(store, runner.node.settings.election_timeout_us)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(run_expiry, runner, store)
        while True:
            await trio.sleep(TICK_S)
            with suppress(NotTaken, OutcomeUnknown):
                while runner.node.role is Role.LEADER and await _take_step(runner, store, members, limits, keeper):
                    pass


async def _take_step(runner: NodeRunner, store: Store, members: Members, limits: Limits, keeper: Timekeeper) -> bool:
    """Propose what is needed now. Says whether more is due at once."""
    if store.limits != limits if store.is_upgraded else members.all_current():
        command = encode_command(Configure(*limits, wall_clock_ms()))
        await kv_client.write_command(runner, command, None, COMMAND_TIMEOUT_S)
    if not store.is_upgraded or not store.lease_count:
        return False
    term = runner.node.term
    await runner.read(b"", COMMAND_TIMEOUT_S)
    if runner.node.term != term or runner.node.role is not Role.LEADER:
        return False
    advance = keeper.confirmed(term, runner.clock.read())
    if advance is None:
        return False
    await kv_client.write_command(runner, advance, None, COMMAND_TIMEOUT_S)
    return store.timers.is_behind


async def run_expiry(runner: NodeRunner, machine: Store) -> None:
    """While this node leads a store that is not upgraded, have keys removed whose lifetime is over."""
    while True:
        await trio.sleep(EXPIRY_S)
        while (
            runner.node.role is Role.LEADER and not machine.is_upgraded and 0 < machine.next_end_ms <= wall_clock_ms()
        ):
            command = encode_changes(Changes(now_ms=wall_clock_ms()))
            try:
                await kv_client.write_command(runner, command, None, COMMAND_TIMEOUT_S)
            except (NotTaken, OutcomeUnknown):
                break
