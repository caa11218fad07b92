"""etcd's locks and elections. Each contender puts a key with its lease below the name, and the oldest key wins.

etcd's client libraries lay out their keys in the same way, so their locks and these exclude each other.
"""

import math
from collections import Counter
from contextlib import suppress
from typing import Final, cast
from weakref import WeakSet

import trio

from plugins.raft.process.etcd import messages
from plugins.raft.process.etcd.calls import Asked, Channel, Fields
from plugins.raft.process.etcd.errors import FAILURES, INVALID_ARGUMENT, UNKNOWN, EtcdError
from plugins.raft.process.etcd.fields import described
from plugins.raft.process.etcd.idle import IdleWatches
from plugins.raft.process.etcd.member import LeaderGuard, Member
from plugins.raft.process.store_client import StoreClient
from quartet_raft.core.store import Watcher, records
from quartet_raft.core.store.keyspace import lease_owner
from quartet_raft.core.store.records import Compare, DeleteRange, Put, Range, RangeResult, Record, Txn, TxnResult

DEFAULT_TTL_S: Final = 60
"""A contender without a lease gets one of this lifetime, as in etcd."""

_LOCK: Final = described("LockRequest", "Lock")
_UNLOCK: Final = described("UnlockRequest", "Unlock")
_CAMPAIGN: Final = described("CampaignRequest", "Campaign")
_LEADER_KEY: Final = described("LeaderKey", "Office")
_PROCLAIM: Final = described("ProclaimRequest", "Proclaim", leader=_LEADER_KEY.read)
_RESIGN: Final = described("ResignRequest", "Resign", leader=_LEADER_KEY.read)
_LEADER: Final = described("LeaderRequest", "Election")


class Locks:
    """The calls of both services. All their state is in the store, so a client may go on at any node."""

    def __init__(self, client: StoreClient, member: Member, idle: IdleWatches) -> None:
        self._client = client
        self._member = member
        self._idle = idle
        self._shields: WeakSet[trio.CancelScope] = WeakSet()
        self._callers: Counter[bytes] = Counter()
        self._is_stopping = False

    def stop(self) -> None:
        """Let the node stop without waiting for writes. Its contenders keep their places until their leases end."""
        self._is_stopping = True
        for scope in self._shields:
            scope.shield = False

    async def lock(self, asked: Asked) -> Fields:
        """Wait for a lock."""
        own = await self._contend(**_LOCK.read(asked.document))
        return self._member.answer(key=own.key)

    async def unlock(self, asked: Asked) -> Fields:
        """Release a lock."""
        result = await self._client.execute(DeleteRange(_UNLOCK.read(asked.document).get("key", b"")))
        return self._member.answer(result.revision)

    async def campaign(self, asked: Asked) -> Fields:
        """Wait to be elected."""
        fields = _CAMPAIGN.read(asked.document)
        fields.setdefault("value", b"")
        own = await self._contend(**fields)
        leader = {"name": fields.get("name"), "key": own.key, "rev": own.create_revision, "lease": own.lease}
        return self._member.answer(leader=leader)

    async def proclaim(self, asked: Asked) -> Fields:
        """Change the leader's value."""
        fields = _PROCLAIM.read(asked.document)
        key, created = _leader_in(fields)
        result = await self._if_created(key, created, Put(key, fields.get("value", b""), ignore_lease=True))
        if not result.succeeded:
            raise EtcdError(UNKNOWN, "election: not leader")
        return self._member.answer(result.revision)

    async def resign(self, asked: Asked) -> Fields:
        """Make way for the next contender."""
        key, created = _leader_in(_RESIGN.read(asked.document))
        return self._member.answer((await self._if_created(key, created, DeleteRange(key))).revision)

    async def leader(self, asked: Asked) -> Fields:
        """Name the leader."""
        revision, leader = await self._first(_oldest(**_LEADER.read(asked.document)))
        if leader is None:
            raise EtcdError(UNKNOWN, "election: no leader")
        return self._member.answer(revision, kv=leader._asdict())

    async def observe(self, channel: Channel, *, needs_leader: bool) -> None:
        """Send each leader and each of its values, in order."""
        if len(requests := await channel.receive()) != 1:
            raise EtcdError(INVALID_ARGUMENT, "this call takes exactly one request")
        oldest, guard = _oldest(**_LEADER.read(requests[0])), LeaderGuard(self._member, needs_leader=needs_leader)
        revision, told = await self._first(oldest)
        watcher = Watcher(self._client.store, oldest.key, oldest.end, revision + 1)
        if told:
            await channel.answer(self._member.answer(revision, kv=told._asdict()))
        while True:
            await trio.lowlevel.checkpoint()
            if not watcher.is_behind:
                unchanged = await self._idle.sleep([(oldest.key, oldest.end)], guard.next_check_at())
                watcher.next_revision = max(watcher.next_revision, unchanged + 1)
            guard.check()
            for event in watcher.take():
                if told is None or event.key == told.key:
                    _, leader = await self._first(oldest._replace(revision=event.revision), stale=True)
                    if leader and leader != told:
                        await channel.answer(self._member.answer(event.revision, kv=leader._asdict()))
                    told = leader

    async def _contend(self, name: bytes = b"", lease: int = 0, value: bytes | None = None) -> Record:
        """Join the queue, or keep the place that this lease has, and wait to be the first."""
        if not lease:
            await self._client.execute(grant := messages.read_grant({"TTL": DEFAULT_TTL_S}))
            lease = grant.id
        put = Put(key := b"%b/%x" % (name, lease), value or b"", lease)
        messages.check_size(put, is_write=True)
        # A repeated call writes only a candidate's new value.
        renew = () if value is None else (Txn((Compare(key, target=records.VALUE, value=value),), (), (put,)),)
        join = Txn((Compare(key, target=records.CREATE),), (put,), renew)
        self._callers[key] += 1
        try:
            while True:
                with self._shield():
                    is_new = cast("TxnResult", await self._client.execute(join)).succeeded
                    _, holder = await self._first(_oldest(name), stale=True)
                if own := holder if holder and holder.key == key else await self._wait_for_turn(name, key):
                    return own
                # A repeated call joins again, because the end of the first call at another node removes the key.
                if is_new or self._client.store.timers.get(lease_owner(lease)) is None:
                    break
        except BaseException:
            if self._callers[key] == 1 and not self._is_stopping:
                await self._leave(name, key)
            raise
        finally:
            self._callers[key] -= 1
            if not self._callers[key]:
                del self._callers[key]
        raise EtcdError(UNKNOWN, "mutex: session is expired")

    def _shield(self) -> trio.CancelScope:
        """Writes go on when the client leaves, so that its key blocks nobody. Each has its own deadline."""
        self._shields.add(scope := trio.CancelScope(shield=not self._is_stopping))
        return scope

    async def _leave(self, name: bytes, key: bytes) -> None:
        """Remove a waiting key. The first in the queue stays, because a repeated call may have returned it."""
        if own := next(self._client.store.records(key, b""), None):
            is_first = Compare(name + b"/", name + b"0", records.CREATE, records.GREATER, own.create_revision - 1)
            with self._shield(), suppress(*FAILURES):
                await self._if_created(key, own.create_revision, Txn((is_first,), (), (DeleteRange(key),)))

    async def _wait_for_turn(self, name: bytes, key: bytes) -> Record | None:
        store = self._client.store
        while True:
            _, own = await self._first(Range(key))
            if own is None:
                return None
            before = _oldest(name)._replace(sort_order=records.DESCEND, max_create_revision=own.create_revision - 1)
            _, ahead = await self._first(before, stale=True)
            if ahead is None and own in store.records(key, b""):
                return own
            while ahead and all(one in store.records(one.key, b"") for one in (own, ahead)):
                await self._idle.sleep([(key, b""), (ahead.key, b"")], math.inf)

    async def _first(self, wanted: Range, *, stale: bool = False) -> tuple[int, Record | None]:
        result = cast("RangeResult", await self._client.execute(wanted, stale))
        return result.revision, next(iter(result.records), None)

    async def _if_created(self, key: bytes, revision: int, operation: records.Operation) -> TxnResult:
        messages.check_size(operation, is_write=True)
        txn = Txn((Compare(key, target=records.CREATE, number=revision),), (operation,))
        return cast("TxnResult", await self._client.execute(txn))


def _oldest(name: bytes = b"") -> Range:
    return Range(name + b"/", name + b"0", limit=1, sort_order=records.ASCEND, sort_target=records.CREATE)


def _leader_in(fields: Fields) -> tuple[bytes, int]:
    if "leader" not in fields:
        raise EtcdError(UNKNOWN, '"leader" field must be provided')
    return fields["leader"].get("key", b""), fields["leader"].get("rev", 0)
