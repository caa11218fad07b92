"""The store of `quartet raft node`: keys with revisions, transactions, leases and watches, as in etcd.

It also takes all commands of `kv`, and `Changes`. A group's first leader writes a `Configure`, from which the store
counts revisions. Logs of earlier releases can hold clients' commands before that entry, or lack it. Those commands
replay at revision 0: without revisions, leases or a quota, and with lifetimes that end by a wall clock.

`Store` is the state machine. It decodes each command into a request record, applies it, and keeps the history that a
`Watcher` follows. The store must not read a clock, because all nodes have to reach the same state. The leader's
`Timekeeper` therefore advances the leases' clock through commands in the log.
"""

from quartet_raft.core.store.changes import (
    CHANGES,
    TIMED_CHANGES,
    Changes,
    Write,
    decode_changes,
    encode_changes,
)
from quartet_raft.core.store.checks import check, is_read
from quartet_raft.core.store.commands import Configure, Limits, encode_command
from quartet_raft.core.store.keyspace import Listener
from quartet_raft.core.store.machine import FULL, PUT, Store
from quartet_raft.core.store.records import StoreError
from quartet_raft.core.store.timekeeper import TICK_US, Timekeeper
from quartet_raft.core.store.timers import EXPIRED_MAX
from quartet_raft.core.store.watcher import Watcher

__all__ = [
    "CHANGES",
    "EXPIRED_MAX",
    "FULL",
    "PUT",
    "TICK_US",
    "TIMED_CHANGES",
    "Changes",
    "Configure",
    "Limits",
    "Listener",
    "Store",
    "StoreError",
    "Timekeeper",
    "Watcher",
    "Write",
    "check",
    "decode_changes",
    "encode_changes",
    "encode_command",
    "is_read",
]
