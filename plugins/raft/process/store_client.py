"""Carries out the store's requests on any node of the group, in batches."""

import secrets
import time
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any, Final, Protocol

import trio

from host.api import OutcomeUnknown
from plugins.raft.process.batches import Batches
from plugins.raft.process.upkeep import wait_for_revisions
from quartet_raft.core.store import Store, StoreError, check, encode_command, is_read
from quartet_raft.core.store.keyspace import Keyspace
from quartet_raft.core.store.ranges import STEP_KEYS, defer_range, read_page, scan
from quartet_raft.core.store.records import DeferredRange, Range, RangeResult, Request, Result
from quartet_raft.replica import Replica
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeStopped

_TURN_S: Final = 0.003
"""Other tasks run after a batch has answered for so long."""
_BEGUN_SCAN_BYTES: Final = 256 * STEP_KEYS


class Caller(Protocol):
    """Waits for the result of one request. A write is no longer sent once its caller `is_over`."""

    is_over: bool


Tell = Callable[[Any, Any], None]
"""Gets the caller, and the result or the exception. It must not raise."""


class _Task:
    def __init__(self) -> None:
        self.is_over, self.arrived = False, trio.Event()

    def finish(self, result: Result | Exception) -> None:
        self.result = result
        self.arrived.set()


def _read_in_transaction(keys: Keyspace, wanted: Range) -> RangeResult | DeferredRange:
    return (None if wanted.end else read_page(keys, wanted)) or defer_range(keys, wanted)


class StoreClient:
    """Results do not travel between nodes. Each node takes them from its own store, so it sees its own writes."""

    def __init__(self, replica: Replica, store: Store) -> None:
        assert replica.runner and replica.proposer and replica.nursery, "the node must run"  # noqa: PT018
        self.store = store
        store.range_reader = _read_in_transaction
        self._replica, self._runner, self._proposer = replica, replica.runner, replica.proposer
        # Random, so that no entry of another node or of an earlier run is taken for one of this run.
        self._ticket = secrets.randbits(62)
        self._writes = Batches(replica.nursery, self._write)
        self._reads = Batches(replica.nursery, partial(self._read, False))
        self._stale_reads = Batches(replica.nursery, partial(self._read, True))
        self._turn, self._scanning = trio.Lock(), trio.Lock()
        self.failed_writes = 0
        """Writes that got no result from the log."""

    @property
    def is_withdrawn(self) -> bool:
        """Whether the store is proven to differ from the majority's."""
        return self._runner.is_withdrawn

    @property
    def has_revisions(self) -> bool:
        """Whether this node has applied the store's first `Configure`."""
        return self.store.revision > 0

    def submit(self, request: Request, stale: bool, caller: Caller, tell: Tell) -> None:
        """`execute` without a task, on a store with revisions. Either it raises, or `tell` is called once, later."""
        batches, item, size_bytes = self._prepare(request, stale, caller, tell)
        batches.add(item, size_bytes)

    def _prepare(self, request: Request, stale: bool, caller: Caller, tell: Tell) -> tuple[Batches[Any], Any, int]:
        check(request)
        if not self._runner.started:
            raise NodeStopped("the node has stopped")
        if is_read(request):
            return self._stale_reads if stale else self._reads, (caller, tell, request), 0
        self._ticket += 1
        self._proposer.check_size(command := encode_command(request, self._ticket))
        return self._writes, (caller, tell, self._ticket, command), len(command)

    async def execute(self, request: Request, stale: bool = False, *, may_defer: bool = False) -> Result:
        """Carry out a request at most once. A read is linearizable unless it may be `stale`.

        The ranges of a transaction may come as `DeferredRange`, and with `may_defer` any range.

        Raises:
            StoreError, NotTaken: nothing happened.
            OutcomeUnknown: a write may have happened, or may yet.
        """
        if not self.has_revisions:
            check(request)
            await self.wait_for_revisions()
        await trio.lowlevel.checkpoint_if_cancelled()
        batches, item, size_bytes = self._prepare(request, stale, task := _Task(), _Task.finish)
        try:
            await batches.add_or_serve(item, size_bytes)
            if not task.arrived.is_set():
                await task.arrived.wait()
        finally:
            task.is_over = True
        if isinstance(result := task.result, Exception):
            # A batch shares its error, whose traceback would grow with each caller.
            raise result.with_traceback(None)
        return await self.read_out(result) if type(result) is DeferredRange and not may_defer else result

    async def read_out(self, deferred: DeferredRange, hold: Callable[[int], None] = lambda _: None) -> RangeResult:
        """Read a range. Long ones go one after the other; `hold` is told the bytes that one takes while it waits."""
        await self.take_turn()
        if (result := next(deferred.steps)) is None:
            hold(_BEGUN_SCAN_BYTES)
            async with self._scanning:
                while (result := next(deferred.steps)) is None:
                    await self.take_turn()
        return result

    async def take_turn(self) -> None:
        """Wait before a step of long work. However many tasks do, the loop runs one such step per turn."""
        async with self._turn:
            pass

    async def wait_for_revisions(self) -> None:
        """Wait for the store's first `Configure`. Raises NotTaken without a leader, StoreError if it writes none."""
        await self._replica.read(b"", self._replica.options.timeout_s)
        if not await wait_for_revisions(self.store):
            raise StoreError("not-upgraded")

    async def _read(self, stale: bool, batch: list[tuple[Caller, Tell, Request]]) -> None:
        """One ReadIndex serves all reads that came before it was asked for."""
        left = deque(batch)
        failure: Exception = NodeStopped("the node has stopped")
        try:
            if not stale:
                await self._replica.read(b"", self._replica.options.timeout_s)
            until_s = time.monotonic() + _TURN_S
            while left:
                caller, tell, request = left.popleft()
                tell(caller, failure if caller.is_over else self._query(request))
                if time.monotonic() > until_s:
                    await self.take_turn()
                    until_s = time.monotonic() + _TURN_S
        except NotTaken as error:
            failure = error
        finally:
            for caller, tell, _ in left:
                tell(caller, failure)

    def _query(self, request: Request) -> Result | Exception:
        store = self.store
        try:
            if type(request) is Range:
                return read_page(store, request) or DeferredRange(store.revision, scan(store, request))
            return store.query(request)
        except Exception as error:
            return error

    async def _write(self, batch: list[tuple[Caller, Tell, int, bytes]]) -> None:
        """Each caller is told while its entry is applied. Only a failure waits for the end of the proposal."""
        waiting, timeout_s = self.store.waiting, self._replica.options.timeout_s
        callers, _, tickets, commands = zip(*batch, strict=True)
        complete = trio.Event()
        failure: Exception = OutcomeUnknown("this node is behind or stops, and cannot tell the result of the request")

        def note(caller: Caller, tell: Tell, ticket: int, result: Result | StoreError) -> None:
            del waiting[ticket]
            tell(caller, result)
            if ticket == last:
                complete.set()

        def is_wanted(place: int) -> bool:
            return tickets[place] in waiting and not callers[place].is_over

        last = None
        for caller, tell, ticket, _ in batch:
            waiting[ticket] = partial(note, caller, tell, ticket)
        try:
            await self._proposer.propose_all(commands, trio.current_time() + timeout_s, is_wanted)
            if places := list(filter(is_wanted, range(len(batch)))):
                last = tickets[places[-1]]
                with trio.move_on_after(timeout_s):
                    await complete.wait()
        except (NotTaken, OutcomeUnknown) as error:
            failure = error
        finally:
            for caller, tell, ticket, _ in batch:
                if waiting.pop(ticket, None):
                    self.failed_writes += 1
                    tell(caller, failure)
