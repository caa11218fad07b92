"""The clients of the failover proof, and what each of them was told.

Each write appends its own number to one key. So one read returns them all, a write that was applied twice shows, and
the lab's store does not grow.
"""

import contextlib
import secrets
from collections import Counter
from typing import Final

import trio

from host.api import HttpProblem
from plugins.raft.lab.live.clients import PROOF_KEY, LabStore
from plugins.raft.lab.live.cluster import Cluster
from quartet_raft.core.kv import Operation

CLIENTS: Final = 50
"""They write at once. The leader takes their writes in one step, which keeps recordings small."""


class ProofWrites:
    """The writes of one run; call `begin` first. A step starts no further attempt after `patience_s`."""

    def __init__(self, cluster: Cluster, store: LabStore, patience_s: float) -> None:
        self.sent = 0
        self.acknowledged: set[bytes] = set()
        self.unanswered: set[bytes] = set()
        """Raft may keep or drop these. A refused write is in neither set."""
        self._cluster = cluster
        self._history = cluster.history
        self._store = store
        self._patience_s = patience_s
        self._token = secrets.token_hex(4).encode()
        self._first_index = 0

    @property
    def were_overwritten(self) -> bool:
        """Whether somebody has reset the lab, or replaced the key's value, since `begin`."""
        return self._cluster.history is not self._history or self._history.replaced_at(PROOF_KEY) > self._first_index

    async def begin(self) -> None:
        """Replace an earlier run's value with this run's token. Raises HttpProblem."""
        self._first_index = (await self._store.write(Operation("put", PROOF_KEY, self._token), None, None)).index

    async def end(self) -> None:
        """Shorten the value, which the lab's page shows. If that fails, the next run replaces it."""
        with contextlib.suppress(HttpProblem):
            await self._store.write(Operation("put", PROOF_KEY, self._token), None, None)

    def start_round(self, nursery: trio.Nursery, clients: int = CLIENTS) -> set[bytes]:
        """Let so many clients send one write each, and return the writes' numbers."""
        numbers = [b"%d" % (self.sent + client + 1) for client in range(clients)]
        self.sent += clients
        for number in numbers:
            nursery.start_soon(self._write, number)
        return set(numbers)

    async def write_rounds(self, rounds: int, clients: int = CLIENTS) -> None:
        """Write until so many rounds are acknowledged. A change of leader costs a round, so it tries a few more."""
        wanted = len(self.acknowledged) + rounds * clients
        deadline = trio.current_time() + self._patience_s
        for _ in range(rounds + 3):
            await self._cluster.wait_for_leader(self._patience_s)
            async with trio.open_nursery() as nursery:
                self.start_round(nursery, clients)
            if len(self.acknowledged) >= wanted or trio.current_time() >= deadline:
                return

    async def read_back(self) -> Counter[bytes] | None:
        """How often the store has each number, by a linearizable read. None if no leader answers in time."""
        deadline = trio.current_time() + self._patience_s
        while trio.current_time() < deadline:
            with contextlib.suppress(HttpProblem):
                answer = await self._store.read(PROOF_KEY, None, is_stale=False)
                token, *numbers = (answer.value or b"").split(b" ")
                return Counter(numbers if token == self._token else ())
            await trio.sleep(self._cluster.settings.heartbeat)
        return None

    async def _write(self, number: bytes) -> None:
        try:
            await self._store.write(Operation("append", PROOF_KEY, b" " + number), None, None)
        except HttpProblem as problem:
            if problem.type == "unknown":
                self.unanswered.add(number)
        else:
            self.acknowledged.add(number)
