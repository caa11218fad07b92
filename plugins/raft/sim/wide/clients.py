"""Clients of the store. `judge` checks their results, and `Caller` that no read misses an earlier answer."""

from collections.abc import Sequence
from typing import Final, TypeVar

from plugins.raft.sim.clients import Caller
from plugins.raft.sim.plan import MS
from plugins.raft.sim.wide.environment import WideEnvironment
from plugins.raft.sim.wide.model import State, Timed
from quartet_raft.core import kv
from quartet_raft.core.prng import Prng
from quartet_raft.core.sessions import session_command
from quartet_raft.core.store import TIMED_CHANGES, Changes, Write, encode_changes, encode_command, is_read
from quartet_raft.core.store import records as r

T = TypeVar("T")
Wish = r.Request | kv.Operation | Changes | Timed

TICKET: Final = 1
"""Every node waits for this ticket, so that the judge sees each node's result."""
TTL_MS_MAX: Final = 900


def any_key(prng: Prng, keys: int) -> bytes:
    """One of so many keys."""
    return b"k%d" % prng.below(keys)


def any_range(prng: Prng, keys: int) -> tuple[bytes, bytes]:
    """One key, the keys from one on, a prefix, or the keys between two."""
    key = any_key(prng, keys)
    return _pick(prng, ((key, b""), (key, r.FROM_KEY), (b"k", b"l"), (key, any_key(prng, keys + 1))))


def _pick(prng: Prng, choices: Sequence[T]) -> T:
    return choices[prng.below(len(choices))]


class StoreCaller(Caller):
    """Sends any request. It peeks at the model, so that its comparisons and revisions are often near the truth."""

    world: WideEnvironment
    _query: r.Request | kv.Operation = r.ListLeases()

    def _begin(self) -> bytes | None:
        wish = self._wish(self.world.judge.states[-1])
        if isinstance(wish, Timed):
            command = encode_changes(wish.changes, TIMED_CHANGES)
        elif isinstance(wish, Changes):
            command = encode_changes(wish)
        elif wish.kind == "get" if isinstance(wish, kv.Operation) else is_read(wish):
            self._query = wish
            return None
        else:
            command = kv.encode_operation(wish) if isinstance(wish, kv.Operation) else encode_command(wish, TICKET)
        self.world.judge.sent(session_command(self.session, self.sequence, command), wish)
        return command

    def _read(self, node: int, index: int) -> None:
        self.world.judge.read(node, index, self._query, self.world.store_at(node))
        self._done(index)

    def _written(self, index: int, result: bytes, command: bytes) -> None:
        self._done(index)

    def give_up(self) -> None:
        """Nothing stays open, because the judge has seen every command that was applied."""

    def _wish(self, state: State) -> Wish:
        prng = self.prng
        dice = prng.below(100)
        if self.home:
            return self._range(state) if state.revision else kv.Operation("get", self._key())
        if dice < (18 if state.revision else 92):
            return self._released(state)
        if dice < 38:
            return self._range(state)
        if dice < 58:
            return self._put(state, self._key())
        if dice < 66:
            return r.DeleteRange(*any_range(prng, self.world.plan.keys), prev_kv=prng.chance(500))
        if dice < 91:
            return self._txn(state, [b"k%d" % n for n in range(self.world.plan.keys)])
        if dice < 95:
            return r.Compact(self._revision(state))
        return r.ListLeases() if dice < 97 else r.TimeToLive(self._lease(state), keys=True)

    def _key(self) -> bytes:
        return any_key(self.prng, self.world.plan.keys)

    def _value(self) -> bytes:
        return b"%d.%d" % (self.number, self.sequence) + b"x" * _pick(self.prng, (0, 0, 20, 300))

    def _revision(self, state: State) -> int:
        return max(1, state.revision + 1 - self.prng.below(8))

    def _lease(self, state: State) -> int:
        return _pick(self.prng, (*state.leases, *state.leases, -1))

    def _released(self, state: State) -> Wish:
        prng, key = self.prng, self._key()
        old = state.keys[key].value if key in state.keys else None
        if prng.chance(600):
            kind = _pick(prng, kv.KINDS)
            return kv.Operation(kind, key, self._value(), (old or b"") if kind == "swap" else b"")
        ttl_ms = _pick(prng, (0, 1 + prng.below(TTL_MS_MAX)))
        if ttl_ms and not state.revision:
            ttl_ms += self.world.wall_ms(self.target)
        writes = (Write(key, self._value(), ttl_ms), Write(self._key(), _pick(prng, (None, b""))))
        changes = Changes(((key, old),)[: prng.below(2)], writes[: 1 + prng.below(2)])
        return Timed(changes) if ttl_ms and state.revision else changes

    def _range(self, state: State) -> r.Range:
        prng = self.prng
        request = r.Range(*any_range(prng, self.world.plan.keys))
        if prng.chance(400):
            request = request._replace(revision=self._revision(state))
        if prng.chance(300):
            return request._replace(
                limit=prng.below(3),
                sort_order=prng.below(3),
                keys_only=prng.chance(300),
                count_only=prng.chance(200),
                min_mod_revision=_pick(prng, (0, self._revision(state))),
            )
        return request

    def _put(self, state: State, key: bytes) -> r.Put:
        dice = self.prng.below(10)
        value, lease = b"" if dice == 0 else self._value(), self._lease(state) if dice > 7 else 0
        return r.Put(key, value, lease, self.prng.chance(500), ignore_value=dice == 0, ignore_lease=dice == 1)

    def _txn(self, state: State, keys: list[bytes]) -> r.Txn:
        """A transaction that writes only `keys`, each at most once."""
        compare = tuple(self._compare(state) for _ in range(self.prng.below(3)))
        return r.Txn(compare, self._branch(state, keys.copy()), self._branch(state, keys.copy()))

    def _branch(self, state: State, keys: list[bytes]) -> tuple[r.Operation, ...]:
        operations: list[r.Operation] = []
        for _ in range(self.prng.below(4)):
            dice = self.prng.below(10)
            if dice < 3 or not keys:
                operations.append(self._range(state))
                continue
            key = keys.pop(self.prng.below(len(keys)))
            if dice < 7:
                operations.append(self._put(state, key))
            else:
                operations.append(r.DeleteRange(key, prev_kv=True) if dice < 9 else self._txn(state, [key]))
        return tuple(operations)

    def _compare(self, state: State) -> r.Compare:
        prng = self.prng
        key, end = any_range(prng, self.world.plan.keys) if prng.chance(200) else (self._key(), b"")
        old = state.keys.get(key, r.Record(key, b"", 0, 0, 0, 0))
        numbers = {r.VERSION: old.version, r.CREATE: old.create_revision, r.MOD: old.mod_revision, r.LEASE: old.lease}
        target, result = _pick(prng, (*numbers, r.VALUE)), r.EQUAL if prng.chance(600) else prng.below(4)
        return r.Compare(key, end, target, result, numbers.get(target, 0), old.value if target == r.VALUE else b"")


class Holder(StoreCaller):
    """Takes a lock with a lease and keeps it alive for a while. Then it revokes the lease or lets it run out."""

    _held = 0
    _ttl_ms = 0

    def _wish(self, state: State) -> Wish:
        prng, lease = self.prng, self._held
        if lease not in state.lifetimes:
            self._held, self._ttl_ms = self.number << 16 | self.sequence, 50 + prng.below(TTL_MS_MAX - 50)
            return r.Grant(self._held, self._ttl_ms)
        if lease & 0xFFFF == self.sequence - 1:
            key = self._key()
            return r.Txn((r.Compare(key, target=r.LEASE),), (r.Put(key, self._value(), lease),), (r.Range(key),))
        if prng.chance(250):
            self._held = 0
            if prng.chance(300):
                return r.Revoke(lease)
        return r.KeepAlive(lease)

    def _pause_us(self) -> int:
        return 1 + self.prng.below(max(20, self._ttl_ms // 3) * MS)
