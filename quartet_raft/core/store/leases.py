"""The requests about leases."""

from typing import Final

from quartet_raft.core.store.commands import Advance
from quartet_raft.core.store.keyspace import LEASE_OWNER, Keyspace, lease_of, lease_owner
from quartet_raft.core.store.records import (
    Done,
    Grant,
    KeepAlive,
    LeaseList,
    LeaseResult,
    ListLeases,
    Revoke,
    StoreError,
    TimeToLive,
)
from quartet_raft.core.store.timers import EXPIRED_MAX, timer_bytes

ADVANCE_MS: Final = 1000
"""While there are timers, the leader advances the clock at least this often. A change of leader loses no more."""


def run(
    keys: Keyspace, request: Grant | Revoke | KeepAlive | TimeToLive | ListLeases
) -> Done | LeaseResult | LeaseList:
    """Carry out a request. Raises StoreError before it changes anything."""
    timers = keys.timers
    if isinstance(request, ListLeases):
        return LeaseList(keys.revision, tuple(map(lease_of, timers.owners(LEASE_OWNER))))
    owner = lease_owner(request.id)
    timer = timers.get(owner)
    if isinstance(request, Grant):
        if timer is not None or not request.id:
            raise StoreError("lease-exists")
        keys.must_fit({}, timer_bytes(owner))
        timer = (max(request.ttl_ms, 0), 0, 0)
    if timer is None:
        raise StoreError("lease-not-found")
    ttl_ms, deadline_ms, renewal = timer
    if isinstance(request, Revoke):
        keys.end(owner)
        return Done(keys.revision)
    if isinstance(request, TimeToLive):
        # The clock may lag by one advance.
        remaining_ms = max(0, (ttl_ms if renewal else deadline_ms - timers.clock_ms) - ADVANCE_MS)
        attached = tuple(keys.keys_of(request.id)) if request.keys else ()
        return LeaseResult(keys.revision, request.id, ttl_ms, remaining_ms, attached)
    timers.renew(owner, ttl_ms)
    return LeaseResult(keys.revision, request.id, ttl_ms, ttl_ms)


def advance(keys: Keyspace, command: Advance) -> None:
    """Move the lease clock, and end what is due. An advance that another one has overtaken does nothing."""
    timers = keys.timers
    if command.number == timers.advances and 0 <= command.elapsed_ms < 1 << 40:
        timers.advance(command.elapsed_ms, command.renewal)
        deleted = 0
        for owner in timers.due(timers.clock_ms):
            deleted += keys.end(owner)
            if deleted >= EXPIRED_MAX:
                # The other timers stay due, so the leader sends the next advance at once.
                break
