"""A model of the store, from the semantics that etcd documents for its v3 API. It shares only records with the store.

It copies all keys for each command and forgets nothing. `judge` handles what the store may decide by itself: when it is
full, when it drops history, and when a lease ends.
"""

from collections.abc import Iterable
from typing import NamedTuple

from quartet_raft.core import kv
from quartet_raft.core.store import Changes
from quartet_raft.core.store import records as r
from quartet_raft.core.store.records import Event, Record


class Timed(NamedTuple):
    """`Changes` whose `ends_ms` are durations."""

    changes: Changes


class Refusal(Exception):
    """The request is wrong. The store may name any of `reasons`."""

    def __init__(self, *reasons: str) -> None:
        self.reasons = reasons


class Lifetime(NamedTuple):
    """A lease or a key lives for `ttl_ms` from `since_us` on, or, as in the release, until a wall clock's `ends_ms`."""

    ttl_ms: int = 0
    since_us: int = 0
    ends_ms: int = 0


def is_within(key: bytes, first: bytes, end: bytes) -> bool:
    """Whether a range holds a key."""
    if not end:
        return key == first
    return first <= key and (end == b"\0" or key < end)


class State:
    """The store after the log entry at `index`. The revision is 0 before the upgrade."""

    def __init__(self) -> None:
        self.index = 0
        self.revision = 0
        self.compacted = -1
        self.requested = -1
        """Clients have compacted the revisions before this one. `compacted` adds what the store has dropped."""
        self.keys: dict[bytes, Record] = {}
        self.lifetimes: dict[int | bytes, Lifetime] = {}
        """By the id of a lease, or by key."""
        self.past: dict[int, dict[bytes, Record]] = {}
        """The keys at each earlier revision."""
        self.events: list[Event] = []
        """The changes that this entry made."""
        self._writing = 0

    def following(self) -> "State":
        """A copy, to which the next entry is applied."""
        state = State()
        state.index, state.revision, state.compacted = self.index + 1, self.revision, self.compacted
        state.requested = self.requested
        state.keys, state.lifetimes, state.past = dict(self.keys), dict(self.lifetimes), self.past
        self.past[self.revision] = self.keys
        return state

    @property
    def leases(self) -> tuple[int, ...]:
        """The ids of all leases, in order."""
        return tuple(sorted(owner for owner in self.lifetimes if isinstance(owner, int)))

    # --- Single changes

    def _change(self, key: bytes, value: bytes | None, lease: int = 0) -> Record | None:
        """Set or delete a key, and return what it was. The first change of a request opens a revision."""
        old = self.keys.get(key)
        if value is None and old is None:
            return None
        if self.revision and not self._writing:
            self.past.setdefault(self.revision, dict(self.keys))
            self._writing = self.revision = self.revision + 1
        self.lifetimes.pop(key, None)
        if value is None:
            del self.keys[key]
        elif not self.revision:
            self.keys[key] = Record(key, value, 1, 1, 1, 0)
        else:
            created, version = (old.create_revision, old.version) if old else (self.revision, 0)
            self.keys[key] = Record(key, value, created, self.revision, version + 1, lease)
        self.events.append(Event(self.revision, self.index, key, self.keys.get(key), old))
        return old

    def keys_of(self, owner: int | bytes) -> list[bytes]:
        """The keys that end with a lifetime."""
        return [owner] if isinstance(owner, bytes) else sorted(k for k, one in self.keys.items() if one.lease == owner)

    def end(self, owner: int | bytes) -> None:
        """End a lifetime, in a revision of its own."""
        del self.lifetimes[owner]
        for key in self.keys_of(owner):
            self._change(key, None)
        self._writing = 0

    def upgrade(self) -> None:
        """Begin to count revisions. Keys that are there already have no history."""
        if not self.revision:
            self.revision, self.compacted = (2, 2) if self.keys else (1, -1)
            self.requested = self.compacted

    # --- The released commands

    def operate(self, operation: kv.Operation) -> bytes:
        """Carry out a command of `kv`."""
        kind, key, value, expected = operation
        old = self._value(key)
        if kind == "get":
            return kv.MISSING if old is None else kv.OK + old
        if kind == "delete":
            return kv.OK if self._change(key, None) else kv.MISSING
        if kind == "swap" and (old or b"") != expected:
            return kv.MISMATCH
        if kind == "append":
            self._change(key, (old or b"") + value)
            return kv.OK + self.keys[key].value
        self._change(key, value)
        return kv.OK

    def make(self, request: Changes | Timed, sent_us: int) -> bytes:
        """Carry out `Changes`."""
        changes = request.changes if isinstance(request, Timed) else request
        if not self.revision:
            if isinstance(request, Timed):
                return kv.BAD
            for ends_ms, owner in sorted((one.ends_ms, owner) for owner, one in self.lifetimes.items()):
                if ends_ms <= changes.now_ms:
                    self.end(owner)
        for key, expected in changes.conditions:
            if self._value(key) != expected:
                return kv.MISMATCH + key
        for key, value, ms in changes.writes:
            self._change(key, value)
            if ms and value is not None:
                self.lifetimes[key] = Lifetime(ms, sent_us) if isinstance(request, Timed) else Lifetime(ends_ms=ms)
        return kv.OK

    def _value(self, key: bytes) -> bytes | None:
        return self.keys[key].value if key in self.keys else None

    # --- etcd's requests

    def run(self, request: r.Request, sent_us: int = 0) -> r.Result:
        """Carry out a request; a read changes nothing. Raises Refusal before any change."""
        if not self.revision:
            raise Refusal("not-upgraded")
        if isinstance(request, r.Operation):
            # etcd evaluates the comparisons of nested transactions, too, before the first write.
            path: list[bool] = []
            if reasons := [reason for one in self._taken(request, path) for reason in self._faults(one)]:
                raise Refusal(*reasons)
            return self._carry_out(request, path)
        if isinstance(request, r.Compact):
            if request.revision <= self.requested:
                raise Refusal("compacted")
            if request.revision > self.revision:
                raise Refusal("future-revision")
            self.requested = request.revision
            self.compacted = max(self.compacted, request.revision)
            return r.Done(self.revision)
        if isinstance(request, r.ListLeases):
            return r.LeaseList(self.revision, self.leases)
        return self._on_lease(request, sent_us)

    def _on_lease(self, request: r.Grant | r.Revoke | r.KeepAlive | r.TimeToLive, sent_us: int) -> r.Result:
        if isinstance(request, r.Grant):
            if request.id in self.lifetimes:
                raise Refusal("lease-exists")
            self.lifetimes[request.id] = Lifetime(request.ttl_ms, sent_us)
        if request.id not in self.lifetimes:
            raise Refusal("lease-not-found")
        ttl_ms, since_us, _ = self.lifetimes[request.id]
        if isinstance(request, r.Revoke):
            self.end(request.id)
            return r.Done(self.revision)
        if isinstance(request, r.TimeToLive):
            keys = tuple(self.keys_of(request.id)) if request.keys else ()
            return r.LeaseResult(self.revision, request.id, ttl_ms, ttl_ms, keys)
        self.lifetimes[request.id] = Lifetime(ttl_ms, max(since_us, sent_us))
        return r.LeaseResult(self.revision, request.id, ttl_ms, ttl_ms)

    def _taken(self, operation: r.Operation, path: list[bool]) -> Iterable[r.Operation]:
        """The operations that will be carried out. Adds the verdict of each transaction on the way to `path`."""
        if not isinstance(operation, r.Txn):
            yield operation
            return
        holds = all(self._holds(compare) for compare in operation.compare)
        path.append(holds)
        for inner in operation.success if holds else operation.failure:
            yield from self._taken(inner, path)

    def _holds(self, compare: r.Compare) -> bool:
        found = _select(self.keys, compare.key, compare.end)
        if compare.target == r.VALUE:
            orders = [(one.value > compare.value) - (one.value < compare.value) for one in found]
        else:
            field = {r.VERSION: "version", r.CREATE: "create_revision", r.MOD: "mod_revision", r.LEASE: "lease"}
            numbers = [getattr(one, field[compare.target]) for one in found] or [0]
            orders = [(number > compare.number) - (number < compare.number) for number in numbers]
        allowed = {r.EQUAL: (0,), r.GREATER: (1,), r.LESS: (-1,), r.NOT_EQUAL: (-1, 1)}[compare.result]
        return bool(orders) and all(order in allowed for order in orders)

    def _faults(self, operation: r.Operation) -> Iterable[str]:
        if isinstance(operation, r.Put):
            if operation.lease and operation.lease not in self.lifetimes:
                yield "lease-not-found"
            if (operation.ignore_value or operation.ignore_lease) and operation.key not in self.keys:
                yield "key-not-found"
        elif isinstance(operation, r.Range):
            if operation.revision > self.revision:
                yield "future-revision"
            elif 0 < operation.revision < self.compacted:
                yield "compacted"

    def _carry_out(self, operation: r.Operation, path: list[bool]) -> r.OperationResult:
        if isinstance(operation, r.Range):
            return self._range(operation)
        if isinstance(operation, r.Txn):
            holds = path.pop(0)
            results = [self._carry_out(inner, path) for inner in (operation.success if holds else operation.failure)]
            return r.TxnResult(self.revision, holds, tuple(results))
        if isinstance(operation, r.DeleteRange):
            found = _select(self.keys, operation.key, operation.end)
            for one in found:
                self._change(one.key, None)
            return r.DeleteResult(self.revision, len(found), tuple(found) if operation.prev_kv else ())
        key = operation.key
        value = self.keys[key].value if operation.ignore_value else operation.value
        old = self._change(key, value, self.keys[key].lease if operation.ignore_lease else operation.lease)
        return r.PutResult(self.revision, old if operation.prev_kv else None)

    def _range(self, request: r.Range) -> r.RangeResult:
        keys = self.past[request.revision] if 0 < request.revision < self.revision else self.keys
        found = _select(keys, request.key, request.end)
        count = len(found)
        found = [one for one in found if one.mod_revision >= request.min_mod_revision and not request.count_only]
        if request.sort_order == r.DESCEND:
            found.reverse()
        shown = found[: request.limit or None]
        if request.keys_only:
            shown = [one._replace(value=b"") for one in shown]
        return r.RangeResult(self.revision, tuple(shown), len(shown) < len(found), count)


def _select(keys: dict[bytes, Record], first: bytes, end: bytes) -> list[Record]:
    return [keys[key] for key in sorted(keys) if is_within(key, first, end)]
