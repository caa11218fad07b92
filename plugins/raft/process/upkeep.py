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
from quartet_raft.health import Health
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


async def run_upkeep(
    runner: NodeRunner, store: Store, members: Members, limits: Limits, health: Health | None = None
) -> None:
    """Look after the store whenever this node leads. Runs until cancelled."""
    async with trio.open_nursery() as nursery:
        nursery.start_soon(run_expiry, runner, store)
        nursery.start_soon(_run_lease_clock, runner, store, health)
        while True:
            await trio.sleep(TICK_S)
            if runner.node.role is Role.LEADER and (
                store.limits != limits if store.is_upgraded else members.all_current()
            ):
                command = encode_command(Configure(*limits, wall_clock_ms()))
                with suppress(NotTaken, OutcomeUnknown):
                    await kv_client.write_command(runner, command, None, COMMAND_TIMEOUT_S)


async def _run_lease_clock(runner: NodeRunner, store: Store, health: Health | None) -> None:
    """Let the timekeeper look once per tick, however long its commands take."""
    keeper = Timekeeper(store, runner.node.settings.election_timeout_us)
    while True:
        with trio.move_on_after(TICK_S):
            with suppress(NotTaken, OutcomeUnknown):
                while advance := keeper.look(runner.node, runner.clock.read()):
                    await kv_client.write_command(runner, advance, None, COMMAND_TIMEOUT_S)
                    if not store.timers.is_behind:
                        break
            await trio.sleep_forever()
        if health is not None:
            health.lease_commit_s = keeper.commit_us / 1_000_000 if runner.node.role is Role.LEADER else 0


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
            except NotTaken, OutcomeUnknown:
                break
