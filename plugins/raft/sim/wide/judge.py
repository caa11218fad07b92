"""Compares what the nodes' stores do with `model`.

The first node that applies an entry is compared with the model, and every later node with the first.

| name | statement |
| --- | --- |
| StoreResult | each result, refusal and change is the model's, and a session's command happens once |
| StoreEqual | nodes that applied the same entries have the same results, sizes and snapshots |
| Quota | the store grows only up to its quota, and refuses only a write that may not fit |
| History | the history stays within its limit, and only `Compact` or that limit shortens it |
| LeaseEarly | a lease lasts its lifetime (see `lease_time`) from the sending of its last keep-alive |
| SnapshotIntegrity | a restored store is the model's store at that index |
"""

from collections import Counter
from typing import Final, NamedTuple

from plugins.raft.sim.plan import MS
from plugins.raft.sim.violation import Violation
from plugins.raft.sim.wide.lease_time import LeaseTime
from plugins.raft.sim.wide.model import Refusal, State, Timed
from quartet_raft.core import kv
from quartet_raft.core.sessions import STALE
from quartet_raft.core.store import FULL, Changes, Configure, Store, StoreError
from quartet_raft.core.store import records as r

OVERHEAD_BYTES_MAX: Final = 450
"""The most that the store may count for a key, a lifetime or a past change, beside keys and values."""
ALL_KEYS: Final = r.Range(b"\0", r.FROM_KEY)


class Tick(NamedTuple):
    """A command of the leader's `Timekeeper`."""


Meaning = r.Request | kv.Operation | Changes | Timed | Configure | Tick


class Applied(NamedTuple):
    """What one node did with an entry, and its store's figures afterwards."""

    output: bytes
    told: tuple[r.Result | str, ...]
    """The result, or the reason of the refusal, for whoever waits for it."""
    heard: tuple[tuple[bytes, bytes | None], ...]
    """The changes that the store's listener heard."""
    revision: int
    compacted: int
    size_bytes: int
    lease_count: int


class Annex(NamedTuple):
    """The annex of a snapshot, and its node's `Server.blind_before`."""

    data: bytes
    blind_before: int


class Judge:
    """The model's state after each entry. All checks raise Violation."""

    def __init__(self, lease_time: LeaseTime, counts: Counter[str]) -> None:
        self.states = [State()]
        self.events: list[r.Event] = []
        self.annexes: dict[int, Annex] = {}
        """By the index of their snapshot."""
        self._lease_time = lease_time
        self._counts = counts
        self._applied = [Applied(b"", (), (), 0, -1, 0, 0)]
        self._sent: dict[bytes, tuple[Meaning, int]] = {}
        self._outputs: dict[bytes, bytes] = {}
        self._snapshots: dict[int, bytes] = {}
        self._limits: Configure | None = None

    def sent(self, data: bytes, meaning: Meaning) -> None:
        """Note what a command means, and when it was first sent."""
        self._sent.setdefault(data, (meaning, self._lease_time.counted_us()))

    def unblinded(self, index: int, data: bytes, applied: Applied, blind_before: int) -> Applied:
        """What a node would have done if it knew all dropped revisions. It refuses to compact the unknown ones."""
        meaning, _ = self._sent.get(data, (None, 0))
        if not isinstance(meaning, r.Compact) or not applied.told:
            return applied
        if not self.states[index - 1].requested < meaning.revision <= blind_before:
            return applied
        _expect(f"the result of {meaning} at {index}", applied.told, ("compacted",))
        return applied._replace(told=(r.Done(applied.revision),))

    def applied(self, node: int, index: int, data: bytes, applied: Applied, store: Store) -> None:
        """Check what a node did with the entry at `index`."""
        if index < len(self._applied):
            if applied != self._applied[index]:
                raise Violation("StoreEqual", f"node {node} has {applied} at {index}, not {self._applied[index]}")
            return
        before = self.states[-1]
        state = before.following()
        if data in self._outputs:
            self._counts["repeated commands"] += 1
            if applied.told or applied.output not in (self._outputs[data], STALE):
                raise Violation("StoreResult", f"node {node} carried out a command again at {index}")
        elif data in self._sent:
            state = self._carry_out(data, before, state, applied, store)
        _expect(
            f"the changes at {index}", applied.heard, tuple((e.key, e.record and e.record.value) for e in state.events)
        )
        _expect(f"the revision at {index}", applied.revision, state.revision)
        _expect(f"the number of lifetimes at {index}", applied.lease_count, len(state.lifetimes))
        self.events += state.events
        if state.events or state.compacted != applied.compacted or applied.size_bytes != self._applied[-1].size_bytes:
            self._check_size(state, applied.size_bytes)
            self._check_history(state, applied.compacted)
        self.states.append(state)
        self._applied.append(applied)

    def _carry_out(self, data: bytes, before: State, state: State, applied: Applied, store: Store) -> State:
        meaning, sent_us = self._sent[data]
        if isinstance(meaning, Tick):
            self._end_lifetimes(state, applied, store)
            return state
        if isinstance(meaning, Configure):
            self._counts["upgrades of a store with keys"] += bool(state.keys and not state.revision)
            self._limits = meaning
            state.upgrade()
            return state
        if not isinstance(meaning, Changes) or not meaning.now_ms:
            self._outputs[data] = applied.output
        what = f"the result of {meaning} at {state.index}"
        if isinstance(meaning, kv.Operation | Changes | Timed):
            self._counts["released commands"] += 1
            output = state.operate(meaning) if isinstance(meaning, kv.Operation) else state.make(meaning, sent_us)
            if applied.output == FULL:
                return self._refused_as_full(before, state)
            _expect(what, applied.output, output)
        elif applied.told == ("no-space",):
            try:
                state.run(meaning)
            except Refusal:
                return before.following()  # A request that is wrong anyway may be refused for either reason.
            return self._refused_as_full(before, state)
        else:
            _expect(f"the number of results at {state.index}", len(applied.told), 1)
            self._check_result(what, state, meaning, applied.told[0], sent_us)
            # A compaction of dropped revisions changes nothing that is replicated, and its output says so.
            is_late = isinstance(meaning, r.Compact) and meaning.revision <= before.compacted
            self._counts["compactions of dropped revisions"] += is_late and state.requested > before.requested
            _expect(what, applied.output == kv.OK, not isinstance(applied.told[0], str) and not is_late)
        return state

    def _check_result(self, what: str, state: State, request: r.Request, got: r.Result | str, sent_us: int = 0) -> None:
        try:
            wanted = state.run(request, sent_us)
        except Refusal as refusal:
            self._counts["refused requests"] += 1
            _expect(what, got, got if got in refusal.reasons else refusal.reasons[0])
            return
        self._counts[f"requests: {type(request).__name__}"] += 1
        if isinstance(request, r.TimeToLive) and isinstance(got, r.LeaseResult) and 0 <= got.remaining_ms <= got.ttl_ms:
            got = got._replace(remaining_ms=got.ttl_ms)
        _expect(what, _without_nested_revisions(got), _without_nested_revisions(wanted))

    def read(self, node: int, index: int, request: r.Request | kv.Operation, store: Store) -> None:
        """Read from a store that has applied up to `index`, and check the result."""
        state = self.states[index]
        what = f"the result of {request} on node {node} at {index}"
        if isinstance(request, kv.Operation):
            _expect(what, store.read(request.key), state.operate(request))
            return
        try:
            got: r.Result | str = store.query(request)
        except StoreError as error:
            got = error.reason
        self._check_result(what, state, request, got)

    # --- What the store decides by itself

    def _end_lifetimes(self, state: State, applied: Applied, store: Store) -> None:
        """End in the model what has ended in the store, in the order of the deletions, unless it is too early."""
        listed = store.query(r.ListLeases())
        assert isinstance(listed, r.LeaseList)
        ended = [state.keys[key].lease or key for key, _ in applied.heard if key in state.keys]
        for owner in dict.fromkeys([*ended, *(lease for lease in state.leases if lease not in listed.ids)]):
            lifetime = state.lifetimes.get(owner)
            if lifetime is None:
                raise Violation("StoreResult", f"key {owner!r} has no lifetime, and ended at {state.index}")
            lived_us = self._lease_time.counted_us() - lifetime.since_us
            if lived_us < lifetime.ttl_ms * MS:
                text = f"lease {owner!r} of {lifetime.ttl_ms} ms ended at {state.index}, after {lived_us // MS} ms"
                raise Violation("LeaseEarly", text)
            self._counts["leases that ran out"] += not lifetime.ends_ms
            state.end(owner)

    def _refused_as_full(self, before: State, wanted: State) -> State:
        """The store refused to go from `before` to `wanted`. Returns the state that stays."""
        self._counts["writes refused at the quota"] += 1
        written = [event.record for event in wanted.events if event.record]
        items = len(written) + len(wanted.lifetimes.keys() - before.lifetimes.keys())
        growth = sum(len(one.key) + len(one.value) for one in written) + items * OVERHEAD_BYTES_MAX
        if not growth or self._limits is None or self._applied[-1].size_bytes + growth <= self._limits.quota_bytes:
            raise Violation("Quota", f"the store refused the write at {wanted.index}, which fits")
        return before.following()

    def _check_size(self, state: State, size_bytes: int) -> None:
        least = sum(len(key) + len(one.value) for key, one in state.keys.items())
        if not least <= size_bytes <= least + OVERHEAD_BYTES_MAX * (len(state.keys) + len(state.lifetimes)):
            raise Violation("Quota", f"the store counts {size_bytes} bytes at {state.index} for {least} of data")
        if self._limits is not None and size_bytes > max(self._limits.quota_bytes, self._applied[-1].size_bytes):
            raise Violation("Quota", f"the store grew to {size_bytes} bytes at {state.index}, beyond its quota")

    def _check_history(self, state: State, compacted: int) -> None:
        limit = self._limits.history_bytes if self._limits is not None else 0
        if compacted != state.compacted:
            self._counts["compactions at the history's limit"] += 1
            sizes = self._sizes_from(compacted - 1)
            is_needed = sum(sizes) + OVERHEAD_BYTES_MAX * len(sizes) > limit
            if not (is_needed and state.compacted < compacted <= state.revision):
                raise Violation("History", f"the store compacted up to {compacted} at {state.index} without need")
            state.compacted = compacted
        kept = self._sizes_from(compacted)
        # The latest revision may stay whole, whatever its size.
        if sum(kept) > limit and len(kept) > len(self._sizes_from(state.revision)):
            raise Violation("History", f"the history is beyond its limit at {state.index}")

    def _sizes_from(self, revision: int) -> list[int]:
        sizes = []
        for event in reversed(self.events):
            if event.revision < max(revision, 1):
                break
            sizes.append(len(event.key) + sum(len(one.value) for one in (event.record, event.previous) if one))
        return sizes

    # --- Snapshots

    def check_snapshot(self, node: int, index: int, data: bytes) -> None:
        """Check that all snapshots at one index are equal."""
        if self._snapshots.setdefault(index, data) != data:
            raise Violation("StoreEqual", f"node {node} has another snapshot at {index} than was taken there before")

    def check_restored(self, node: int, index: int, store: Store) -> None:
        """Check a store that was restored from a snapshot at `index`."""
        if index >= len(self.states):
            raise Violation("SnapshotIntegrity", f"node {node} installed a snapshot at {index}, which nobody applied")
        state = self.states[index]
        got: list[object] = [
            store.revision,
            store.compacted,
            store.size_bytes,
            store.lease_count,
            dict(store.items(b"")),
        ]
        wanted: list[object] = [*self._applied[index][3:], {key: one.value for key, one in state.keys.items()}]
        if state.revision and store.revision:
            for request in (ALL_KEYS, ALL_KEYS._replace(revision=max(1, state.compacted)), r.ListLeases()):
                got.append(store.query(request))
                wanted.append(state.run(request))
        if got != wanted:
            raise Violation("SnapshotIntegrity", f"node {node} restored {got} at {index}, not {wanted}")


def _expect(what: str, got: object, wanted: object) -> None:
    if got != wanted:
        raise Violation("StoreResult", f"{what} is {got!r}, and the model has {wanted!r}")


def _without_nested_revisions(result: r.Result | str) -> object:
    """etcd does not say which revision a nested transaction reports."""
    if not isinstance(result, r.TxnResult):
        return result
    return (
        result.revision,
        result.succeeded,
        [one[1:] if isinstance(one, r.TxnResult) else one for one in result.results],
    )
