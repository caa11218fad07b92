"""Carries out the store's requests on any node of the group."""

import secrets

import trio

from host.api import OutcomeUnknown
from plugins.raft.process.upkeep import wait_for_upgrade
from quartet_raft.core.store import Store, StoreError, check, encode_command, is_read
from quartet_raft.core.store.ranges import defer_range, scan
from quartet_raft.core.store.records import Range, Request, Result
from quartet_raft.replica import Replica


class _Ticket:
    """Takes the result of a write when this node applies it."""

    __slots__ = ("arrived", "result")

    def __init__(self) -> None:
        self.result: Result | StoreError | None = None
        self.arrived: trio.Event | None = None

    def finish(self, result: Result | StoreError) -> None:
        self.result = result
        if self.arrived is not None:
            self.arrived.set()


class StoreClient:
    """Results do not travel between nodes. Each node takes them from its own store, so it sees its own writes."""

    def __init__(self, replica: Replica, store: Store) -> None:
        self.store = store
        store.range_reader = defer_range
        self._replica = replica
        # Drawn by lot, so that no entry of another node or of an earlier run is taken for one of this run.
        self._ticket = secrets.randbits(62)

    async def execute(self, request: Request, stale: bool = False) -> Result:
        """Carry out a request at most once. A read is linearizable unless it may be `stale`.

        The ranges of a transaction come as `DeferredRange`, so that its answer is never in memory as a whole.

        Raises:
            StoreError, NotTaken: nothing happened.
            OutcomeUnknown: a write may have happened, or may yet.
        """
        check(request)
        if not self.store.is_upgraded:
            await self.wait_for_upgrade()
        if not is_read(request):
            return await self._write(request)
        if not stale:
            await self._replica.read(b"", self._replica.options.timeout_s)
        if type(request) is not Range:
            return self.store.query(request)
        steps = scan(self.store, request)
        while (result := next(steps)) is None:
            await trio.lowlevel.checkpoint()
        return result

    async def wait_for_upgrade(self) -> None:
        """Wait until the store has revisions. Raises StoreError while older members prevent that, or NotTaken."""
        replica = self._replica
        await replica.read(b"", replica.options.timeout_s)
        if replica.members is not None and replica.members.all_current():
            await wait_for_upgrade(self.store)
        if not self.store.is_upgraded:
            raise StoreError("not-upgraded")

    async def _write(self, request: Request) -> Result:
        self._ticket += 1
        number, ticket, timeout_s = self._ticket, _Ticket(), self._replica.options.timeout_s
        self.store.waiting[number] = ticket.finish
        try:
            await self._replica.propose(encode_command(request, number), timeout_s)
            if ticket.result is None:
                ticket.arrived = trio.Event()
                with trio.move_on_after(timeout_s):
                    await ticket.arrived.wait()
        except OutcomeUnknown:
            if ticket.result is None:
                raise
        finally:
            del self.store.waiting[number]
        if ticket.result is None:
            raise OutcomeUnknown("the group applied the request, but this node is behind and cannot tell its result")
        if isinstance(ticket.result, StoreError):
            raise ticket.result
        return ticket.result
