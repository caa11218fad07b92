"""Runs a replica's `Comparison`: proposes the positions, hashes between other work, and asks the peers."""

import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from itertools import count
from typing import Final

import trio

from host.api import OutcomeUnknown, backoff_s
from quartet_raft.applier import Applier
from quartet_raft.comparison import COMPARE, PAUSE_S
from quartet_raft.digests import Digest
from quartet_raft.network.peering import Peering
from quartet_raft.proposer import Proposer
from quartet_raft.requests import NotTaken
from quartet_raft.snapshot_task import PAUSE_FACTOR
from quartet_raft.storage.snapshot_files import damage_of

POLL_S: Final = 0.2
STEP_S: Final = 0.002
ASK_PAUSE_S_MAX: Final = 5.0


class Comparer:
    """`run` first. `step_aside` is called again and again while a majority has another state."""

    def __init__(
        self, peering: Peering, applier: Applier, proposer: Proposer, step_aside: Callable[[], Awaitable[None]]
    ) -> None:
        self._peering = peering
        self._node = applier.node
        self._busy = applier.busy
        self._comparison = applier.comparison
        self._proposer = proposer
        self._step_aside = step_aside

    async def run(self) -> None:
        """Compare until cancelled. Raises MachineError, StorageFailed."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._run_proposals)
            while True:
                if self._comparison.steps is None:
                    await trio.sleep(POLL_S)
                else:
                    self._comparison.finish(await self._hash(self._comparison.steps))
                    await self._judge()

    async def _run_proposals(self) -> None:
        node, comparison, proposed = self._node, self._comparison, 0
        while True:
            await trio.sleep(PAUSE_S / 2)
            if comparison.outvoted_at:
                await self._step_aside()
            has_use = len(node.configuration.members) > 1 or comparison.differences()
            is_due = has_use and comparison.is_due(trio.current_time(), is_leader=node.leader == node.id)
            # The snapshot that replaces a damaged one needs a new index, also in an idle group.
            if (is_due or damage_of(node.snapshot)) and node.leader and node.last_applied >= proposed:
                with suppress(NotTaken, OutcomeUnknown):
                    deadline = trio.current_time() + self._peering.options.timeout_s
                    proposed = (await self._proposer.send_entry(COMPARE, deadline)).index

    async def _hash(self, steps: Iterator[Digest | None]) -> Digest:
        while True:
            began_s = time.monotonic()
            with self._busy:
                while (digest := next(steps)) is None and time.monotonic() < began_s + STEP_S:
                    pass
            self._comparison.charge(time.monotonic() - began_s)
            if digest is not None:
                return digest
            await trio.sleep(STEP_S * PAUSE_FACTOR)

    async def _judge(self) -> None:
        """Ask the peers until each has hashed this position, or the next comparison begins."""
        comparison = self._comparison
        for attempt in count(1):
            await trio.sleep(backoff_s(attempt, first_s=POLL_S, max_s=ASK_PAUSE_S_MAX))
            answers = await self._peering.ask_members()
            reports = {member: one.digests for member, one in answers.items() if one.digests is not None}
            is_complete = comparison.judge(reports, self._node.configuration)
            await self._peering.save_outvoted(comparison.outvoted_at)
            if is_complete or comparison.steps is not None:
                return
