"""The effects that a node returns. The package's docstring gives the order in which to carry them out."""

from enum import IntEnum
from typing import Literal, NamedTuple

from quartet_raft.core.messages import Entry, Message, Snapshot


class Role(IntEnum):
    """A node's role in its term."""

    FOLLOWER = 0
    PRECANDIDATE = 1
    CANDIDATE = 2
    LEADER = 3


Reason = Literal[
    "not-leader",
    "no-leader",
    "overloaded",
    "too-large",
    "transferring",
    "change-pending",
    "no-commit-in-term",
    "invalid-change",
    "invalid-target",
    "stepped-down",
    "old-member",
    "stopped",
]
"""Why a request was refused. "stepped-down" alone leaves open what became of it."""


class Persist(NamedTuple):
    """One unit for the disk; afterwards, and after every unit with a lower token, it must survive a crash.

    Order within: `term` and `vote` (0 is none) always replace what was there, as one record; `snapshot`, when not
    None, replaces the one before; `reset` empties the log, which then begins after the snapshot; otherwise entries up
    to `compact_to` may be deleted. Then `entries`: the log from `entries[0].index` on becomes exactly these.
    """

    token: int
    term: int
    vote: int
    compact_to: int
    reset: bool
    snapshot: Snapshot | None
    entries: tuple[Entry, ...]


class Accepted(NamedTuple):
    """The leader appended the commands to its log in `term`, at consecutive indexes from `index`."""

    index: int  # type: ignore[assignment]
    term: int
    request_ids: tuple[int, ...]


class Refused(NamedTuple):
    """The requests were rejected. `leader` is a redirect hint, or 0 if the leader is unknown."""

    leader: int
    reason: Reason
    request_ids: tuple[int, ...]


class ReadReady(NamedTuple):
    """These reads may be served now from the state machine, which has applied at least `index`."""

    index: int  # type: ignore[assignment]
    request_ids: tuple[int, ...]


class Changed(NamedTuple):
    """The change of members, or the transfer of leadership, that was asked for is done."""

    request_id: int


Answer = Accepted | Refused | ReadReady | Changed


class Status(NamedTuple):
    """A node's status. `configuration` is the index of the entry that set the members."""

    term: int
    role: Role
    leader: int
    configuration: int


class Effects(NamedTuple):
    """The effects of one input."""

    persist: Persist | None
    send: tuple[Message, ...]
    restore: Snapshot | None
    apply: tuple[Entry, ...]
    answers: tuple[Answer, ...]
    status: Status | None
