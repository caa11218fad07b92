"""Carries out etcd's calls, for both encodings. Every call may raise one of `errors.FAILURES`."""

from typing import Any, Final, cast

import trio

from host.api import Scope
from plugins.raft.process.etcd import messages, room
from plugins.raft.process.etcd.calls import Asked, Call, Channel, Fields
from plugins.raft.process.etcd.errors import (
    INVALID_ARGUMENT,
    NO_LEADER,
    NO_LOGIN,
    TOO_MANY_REQUESTS,
    UNAVAILABLE,
    EtcdError,
)
from plugins.raft.process.etcd.idle import IdleWatches
from plugins.raft.process.etcd.locks import Locks
from plugins.raft.process.etcd.maintenance import Maintenance
from plugins.raft.process.etcd.member import Member
from plugins.raft.process.etcd.meters import Meter, new_meters
from plugins.raft.process.etcd.watching import WatchStream
from plugins.raft.process.login import Login
from plugins.raft.process.store_client import StoreClient
from plugins.raft.process.watch import Feed
from plugins.raft.process.withdrawal import REFUSAL, is_for_operators
from quartet_raft.core.store import check, is_read, records
from quartet_raft.core.store.records import KeepAlive, LeaseResult, Operation, Result, StoreError, TimeToLive
from quartet_raft.health import Health

RENEWALS_MAX: Final = 64
"""The renewals of one stream that share a commit. A client may keep thousands of leases alive through one stream."""
_NO_ROOM: Final = "the request was carried out, but this node holds too many large answers: read later, or with a limit"
_REFERENCE_BYTES: Final = 16
"""What a result holds for each of its records."""


class Service:
    """`calls` has each call under its path in the JSON API. `run` first."""

    def __init__(
        self,
        client: StoreClient,
        feed: Feed,
        member: Member,
        health: Health,
        login: Login | None,
        meters: dict[str, Meter] | None = None,
    ) -> None:
        self.member = member
        self._idle = IdleWatches(client.store, feed)
        self.client = client
        self.meters = meters or new_meters()
        self.requests = room.Room(room.REQUESTS_BYTES_MAX, TOO_MANY_REQUESTS[1])
        self.answers = room.Room(room.ANSWERS_BYTES_MAX, _NO_ROOM)
        self._feed = feed
        self._login = login
        self.locks = locks = Locks(client, member, self._idle)
        maintenance = Maintenance(client, member, health)
        self.calls = {
            "kv/range": Call(lambda asked: self.operate(asked.size_bytes, *messages.read_range(asked.document))),
            "kv/put": Call(lambda asked: self.operate(asked.size_bytes, messages.read_put(asked.document))),
            "kv/deleterange": Call(lambda asked: self.operate(asked.size_bytes, messages.read_delete(asked.document))),
            "kv/txn": Call(lambda asked: self.operate(asked.size_bytes, *messages.read_transaction(asked.document))),
            "kv/compaction": Call(self._compact),
            "watch": Call(self._watch, is_stream=True),
            "lease/grant": Call(self._grant),
            "lease/revoke": Call(self._revoke),
            "lease/timetolive": Call(self._time_to_live),
            "lease/leases": Call(self._leases),
            "lease/keepalive": Call(self._keep_alive, is_stream=True),
            "lock/lock": Call(locks.lock),
            "lock/unlock": Call(locks.unlock),
            "election/campaign": Call(locks.campaign),
            "election/proclaim": Call(locks.proclaim),
            "election/leader": Call(locks.leader),
            "election/observe": Call(locks.observe, is_stream=True),
            "election/resign": Call(locks.resign),
            "cluster/member/list": Call(maintenance.members, is_open=True),
            "maintenance/status": Call(maintenance.status, is_open=True),
            "maintenance/hash": Call(maintenance.hash),
            "maintenance/hashkv": Call(maintenance.hash_keys),
            "maintenance/alarm": Call(maintenance.alarms),
            "auth/authenticate": Call(self._authenticate, is_open=True),
        }

    async def run(self) -> None:
        """Do the background work until cancelled."""
        try:
            await self._idle.run()
        finally:
            self.locks.stop()

    def admit(self, call: Call, scope: Scope, *, needs_leader: bool) -> None:
        """Refuse a call before its request is read. JSON and both paths of gRPC share these guards.

        Raises HttpProblem for the login, and EtcdError.
        """
        if self.client.is_withdrawn and not is_for_operators(scope["path"]):
            raise EtcdError(UNAVAILABLE, REFUSAL)
        if self._login is not None and not call.is_open:
            self._login.admit(scope)
        if call.admit is not None:
            call.admit(scope)
        if needs_leader and not self.member.has_leader:
            raise EtcdError(*NO_LEADER)

    async def operate(self, size_bytes: int, operation: Operation, is_serializable: bool = False) -> Result:
        """Carry out the operation in a request of this size. Its result goes through `read_out`."""
        if size_bytes > messages.WRITE_BYTES_MAX:
            check(operation)
            messages.check_size(operation, is_write=not is_read(operation))
        return await self.client.execute(operation, stale=is_serializable, may_defer=True)

    async def read_out(self, result: Any, hold: room.Hold) -> Any:
        """The same result with all its ranges read."""
        if type(result) is records.TxnResult:
            return result._replace(results=tuple([await self.read_out(inner, hold) for inner in result.results]))
        if type(result) is records.DeferredRange:
            result = await self.client.read_out(result, hold)
        if type(result) is records.RangeResult:
            hold(_REFERENCE_BYTES * len(result.records))
        return result

    async def _compact(self, asked: Asked) -> Fields:
        return self.member.answer((await self.client.execute(messages.read_compaction(asked.document))).revision)

    async def _watch(self, channel: Channel, *, needs_leader: bool) -> None:
        store, requests = self.client.store, messages.read_watches(await channel.receive())
        if not requests and not channel.is_duplex:
            raise EtcdError(INVALID_ARGUMENT, "the body needs a create_request")
        if not self.client.has_revisions:
            await self.client.wait_for_revisions()
        watches = WatchStream(channel, store, self._feed, self.member, self._idle, needs_leader=needs_leader)
        await (watches.serve_duplex if channel.is_duplex else watches.serve)(requests)

    async def _grant(self, asked: Asked) -> Fields:
        lease = cast("LeaseResult", await self.client.execute(messages.read_grant(asked.document)))
        return self.member.answer(lease.revision, ID=lease.id, TTL=_granted_s(lease))

    async def _revoke(self, asked: Asked) -> Fields:
        result = await self.client.execute(records.Revoke(messages.REVOKE.read(asked.document).get("ID", 0)))
        return self.member.answer(result.revision)

    async def _keep_alive(self, channel: Channel, *, needs_leader: bool) -> None:
        while documents := await channel.receive():
            ids = [messages.KEEP_ALIVE.read(one).get("ID", 0) for one in documents]
            for first in range(0, len(ids), RENEWALS_MAX):
                for lease in await self._renew(ids[first : first + RENEWALS_MAX]):
                    await channel.answer(self.member.answer(lease.revision, ID=lease.id, TTL=_granted_s(lease)))

    async def _renew(self, ids: list[int]) -> list[LeaseResult]:
        renewed = {}

        async def renew(lease_id: int) -> None:
            renewed[lease_id] = await self._ask_lease(KeepAlive(lease_id))

        async with trio.open_nursery() as nursery:
            for lease_id in set(ids):
                nursery.start_soon(renew, lease_id)
        return [renewed[lease_id] for lease_id in ids]

    async def _time_to_live(self, asked: Asked) -> Fields:
        fields = messages.TIME_TO_LIVE.read(asked.document)
        lease = await self._ask_lease(TimeToLive(fields.get("ID", 0), fields.get("keys", False)))
        lifetimes = {"TTL": lease.remaining_ms // 1000, "grantedTTL": _granted_s(lease)}
        return self.member.answer(lease.revision, ID=lease.id, **lifetimes, keys=lease.keys)

    async def _ask_lease(self, request: KeepAlive | TimeToLive) -> LeaseResult:
        """In these two calls, a lease that does not exist is no error. It has -1 s left."""
        try:
            return cast("LeaseResult", await self.client.execute(request))
        except StoreError as error:
            if error.reason != "lease-not-found":
                raise
            return LeaseResult(self.client.store.revision, request.id, ttl_ms=0, remaining_ms=-1000)

    async def _leases(self, asked: Asked) -> Fields:
        messages.LEASES.read(asked.document)
        # etcd lists them without a majority, too.
        leases = cast(
            "records.LeaseList", await self.client.execute(records.ListLeases(), stale=not self.member.has_leader)
        )
        return self.member.answer(leases.revision, leases=[{"ID": lease} for lease in leases.ids])

    async def _authenticate(self, asked: Asked) -> Fields:
        fields = messages.AUTHENTICATE.read(asked.document)
        if self._login is None:
            raise EtcdError(*NO_LOGIN)
        name, password = fields.get("name", "").encode(), fields.get("password", "").encode()
        return self.member.answer(token=self._login.authenticate(asked.scope, name, password).decode())


def _granted_s(lease: LeaseResult) -> int:
    return -(-lease.ttl_ms // 1000)
