"""The state machine: it takes each kind of command to the part that carries it out."""

from collections.abc import Callable, Iterator
from typing import Final

from quartet_raft.core.kv import BAD, HEAD, KINDS, MISMATCH, MISSING, OK, Operation, decode_operation
from quartet_raft.core.store import leases, snapshots, transactions
from quartet_raft.core.store.changes import CHANGES, TIMED_CHANGES, Changes, decode_changes
from quartet_raft.core.store.checks import TTL_MS_MAX, check, is_read
from quartet_raft.core.store.commands import REQUEST, Advance, Command, Configure, Limits, decode_command
from quartet_raft.core.store.history import STAMP
from quartet_raft.core.store.keyspace import KEY_OWNER, Keyspace, Listener
from quartet_raft.core.store.loading import Loader
from quartet_raft.core.store.ranges import read_range
from quartet_raft.core.store.records import Compact, DeleteRange, Done, Put, Range, Request, Result, StoreError, Txn
from quartet_raft.core.store.timers import timer_bytes

FULL: Final = b"#"
REFUSED: Final = b"~"
"""Results beside those of `kv`: the store is at its quota, or it refused a request for another reason."""
PUT: Final = KINDS.index("put")
_HEAD_BYTES: Final = HEAD.size
_unpack_head: Final = HEAD.unpack_from


class Store(Keyspace):
    """The state machine. Set `index` if its history is to be read by log index."""

    __slots__ = ("range_reader", "waiting")

    def __init__(self, listener: Listener | None = None) -> None:
        super().__init__(listener)
        self.waiting: dict[int, Callable[[Result | StoreError], None]] = {}
        """By ticket, who is told the result of a request. This belongs to one node and is not replicated."""
        self.range_reader: transactions.RangeReader = read_range
        """Reads the ranges of a transaction whose result this node wants. A server sets `ranges.defer_range`."""

    def __len__(self) -> int:
        return len(self.values)

    @property
    def compacted(self) -> int:
        """The oldest revision at which every key can be read and watched; -1 while the history is whole."""
        return self.history.compacted

    @property
    def lease_count(self) -> int:
        """The number of leases and of keys with a lifetime."""
        return len(self.timers)

    # --- Commands

    def apply(self, command: bytes) -> bytes:
        """Execute the command and return its result, as in `kv`."""
        kind = command[0] if command else -1
        if kind == PUT and len(command) >= _HEAD_BYTES:
            # Most commands are puts that fit. They skip the records of the general way below.
            _, key_size, value_size = _unpack_head(command)
            middle = _HEAD_BYTES + key_size
            end = middle + value_size
            if end <= len(command) and self.has_room_for(end - _HEAD_BYTES):
                self.put(command[_HEAD_BYTES:middle], command[middle:end])
                self.commit()
                return OK
        if kind == REQUEST:
            return self._request(command)
        try:
            if kind == CHANGES or (kind == TIMED_CHANGES and self.revision):
                changes = decode_changes(command)
                result = BAD if changes is None else self._change(changes, is_timed=kind == TIMED_CHANGES)
            else:
                operation = decode_operation(command)
                result = BAD if operation is None else self._operate(operation)
        except StoreError:
            return FULL
        self.commit()
        return result

    def _operate(self, operation: Operation) -> bytes:
        kind, key, value, expected = operation
        if kind == "get":
            return self.read(key)
        if kind == "delete":
            return OK if self.delete(key) else MISSING
        if kind == "append":
            value = (self.value_of(key) or b"") + value
        elif kind == "swap" and (self.value_of(key) or b"") != expected:
            return MISMATCH
        self.must_fit({key: value})
        self.put(key, value)
        return OK + value if kind == "append" else OK

    def _change(self, changes: Changes, *, is_timed: bool) -> bytes:
        timers = self.timers
        if changes.now_ms and not self.revision:
            for owner in timers.due(changes.now_ms):
                self.end(owner)
        for key, expected in changes.conditions:
            if self.value_of(key) != expected:
                return MISMATCH + key
        has_lifetime = {key: ends_ms and value is not None for key, value, ends_ms in changes.writes}
        new_timers = sum(timer_bytes(KEY_OWNER + key) for key in has_lifetime if has_lifetime[key])
        self.must_fit({key: value for key, value, _ in changes.writes}, new_timers)
        for key, value, ends_ms in changes.writes:
            if value is None:
                self.delete(key)
                continue
            self.put(key, value)
            if ends_ms and is_timed:
                timers.renew(KEY_OWNER + key, min(max(ends_ms, 0), TTL_MS_MAX))
            elif ends_ms:
                timers.set(KEY_OWNER + key, 0, ends_ms)
        return OK

    def _request(self, data: bytes) -> bytes:
        decoded = decode_command(data)
        if decoded is None:
            return BAD
        command, ticket = decoded
        tell = self.waiting.get(ticket)
        result: Result | StoreError
        try:
            result, output = self._run(command, is_wanted=tell is not None), OK
        except StoreError as error:
            result, output = error.with_traceback(None), FULL if error.reason == "no-space" else REFUSED
            if isinstance(command, Compact) and self.history.traces.since < command.revision <= self.compacted:
                # No client knows that the store has dropped this revision by itself, so the compaction succeeds.
                # Only the traces change. They may differ between nodes, so the replicated output stays a refusal.
                self.history.compact(command.revision)
                result = Done(self.revision)
        if tell is not None:
            tell(result)
        return output

    def _run(self, command: Command, *, is_wanted: bool = True) -> Result:
        check(command)
        if isinstance(command, Configure):
            if not self.revision:
                self.upgrade(min(max(command.now_ms, 0), TTL_MS_MAX))
            self.limits = Limits(command.quota_bytes, max(command.history_bytes, 0))
            self.commit()
        elif not self.revision:
            raise StoreError("not-upgraded")
        elif isinstance(command, (Put, Txn, Range, DeleteRange)):
            read = self.range_reader if isinstance(command, Txn) else read_range
            return transactions.run(self, command, read if is_wanted else None)
        elif isinstance(command, Advance):
            leases.advance(self, command)
        elif isinstance(command, Compact):
            if not self.compacted < command.revision <= self.revision:
                raise StoreError("future-revision" if command.revision > self.revision else "compacted")
            self.history.compact(command.revision)
        else:
            return leases.run(self, command)
        return Done(self.revision)

    # --- Reading

    def query(self, request: Request) -> Result:
        """Answer a request for which `is_read` holds. Raises StoreError."""
        assert is_read(request), "a write must go through the log"
        return self._run(request)

    def read(self, query: bytes) -> bytes:
        """Read a key: return OK and the value, or MISSING."""
        value = self.value_of(query)
        return MISSING if value is None else OK + value

    def items(self, prefix: bytes, after: bytes = b"") -> Iterator[tuple[bytes, bytes]]:
        """The keys that begin with `prefix`, in order, from the one behind `after` on. Nothing may change meanwhile."""
        for key, stamped in self.values.items_from(max(prefix, after + b"\0" if after else b"")):
            if not key.startswith(prefix):
                return
            yield key, stamped[STAMP.size :]

    # --- Snapshots

    def snapshot(self) -> bytes:
        """The whole store."""
        return b"".join(self.freeze())

    def freeze(self) -> Iterator[bytes]:
        """A point-in-time snapshot, generated lazily in parts while the store keeps running."""
        return snapshots.freeze(self)

    @property
    def is_comparable(self) -> bool:
        """False at revision 0, where nodes of 0.4.0 hash another format, and would outvote a sound node."""
        return self.revision > 0

    def canonical_state(self) -> Iterator[bytes]:
        """What replicas compare. Equal stores have snapshots with equal bytes."""
        return self.freeze()

    def snapshot_annex(self) -> bytes:
        """What a snapshot holds beside the compared state: the traces of the dropped history."""
        return snapshots.annex_of(self)

    def restore_annex(self, data: bytes) -> None:
        """Take the annex of the snapshot that was just restored. Raises ValueError for any other bytes."""
        snapshots.restore_annex(self, data)

    def restore(self, data: bytes) -> None:
        """Become the store that a snapshot was made of. Raises ValueError for any other bytes."""
        loader = self.open_loader()
        loader.add(data)
        self.restore_loaded(loader)

    def open_loader(self) -> Loader:
        """Takes a snapshot in parts, while the store goes on unchanged."""
        return Loader()

    def restore_loaded(self, loader: Loader) -> None:
        """`restore` the parts that the loader has taken."""
        loader.fill(self)
        if self.listener is not None:
            self.listener.replaced()
