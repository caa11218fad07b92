"""What the leader does for the store by itself: it sets the store's limits, and ends leases."""

import time
from contextlib import suppress
from typing import Final

import trio

from host.api import OutcomeUnknown
from plugins.raft import kv_client
from quartet_raft.core.effects import Role
from quartet_raft.core.store import TICK_US, Configure, Limits, Store, Timekeeper, encode_command
from quartet_raft.health import Health
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner

TICK_S: Final = TICK_US / 1_000_000
COMMAND_TIMEOUT_S: Final = 5.0


async def wait_for_revisions(store: Store) -> bool:
    """Wait for the `Configure` that the leader of a new group writes at once. Returns whether it came."""
    with trio.move_on_after(COMMAND_TIMEOUT_S):
        while not store.revision:  # noqa: ASYNC110 - once in the life of a group
            await trio.sleep(TICK_S / 4)
    return store.revision > 0


async def run_upkeep(runner: NodeRunner, store: Store, limits: Limits, health: Health) -> None:
    """Look after the store whenever this node leads. Runs until cancelled."""
    async with trio.open_nursery() as nursery:
        nursery.start_soon(_run_lease_clock, runner, store, health)
        while True:
            await trio.sleep(TICK_S)
            if runner.node.role is Role.LEADER and (not store.revision or store.limits != limits):
                command = encode_command(Configure(*limits, now_ms=time.time_ns() // 1_000_000))
                with suppress(NotTaken, OutcomeUnknown):
                    await kv_client.write_command(runner, command, None, COMMAND_TIMEOUT_S)


async def _run_lease_clock(runner: NodeRunner, store: Store, health: Health) -> None:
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
        health.lease_commit_s = keeper.commit_us / 1_000_000 if runner.node.role is Role.LEADER else 0
