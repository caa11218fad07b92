"""Decides whether a board accepts an operation, and names the reason for each refusal.

The server and the simulation both use these rules. They never rewrite an operation, because two versions of one id
would make replicas differ.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final, Protocol

from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import KINDS
from plugins.liveboard.core.errors import Refusal
from plugins.liveboard.core.opset import Entry
from plugins.liveboard.core.spent import Spent

LAMPORT_JUMP_MAX: Final = 1 << 20
"""How far an operation's clock may be ahead of the board's. One that ran away would lie above all others for ever and
use up the numbers; this leaves room for a million strokes drawn offline, and 2^33 jumps before the numbers end."""


@dataclass(frozen=True, slots=True)
class Refused:
    """`detail` is a number that helps: the expected seq for GAP, the largest clock for CLOCK.

    For EQUIVOCATION it is 1 if the board's operation is a `visibility`, which the server may have added to the site.
    """

    reason: Refusal
    detail: int = 0


@dataclass(frozen=True, slots=True)
class Rules:
    """A board's current, variable limits. The codec defines the size limits."""

    operations_max: int = 200_000
    bytes_max: int = 64 * 2**20
    sites_max: int = 10_000
    lamport_jump_max: int = LAMPORT_JUMP_MAX
    spent: Spent = field(default_factory=Spent, compare=False)


class Board(Protocol):
    """The board state used for validation: an `OperationSet` or a `Ledger`."""

    lamport_max: int
    versions: dict[bytes, int]

    def __len__(self) -> int: ...

    def get(self, id: o.OpId) -> Entry | None: ...


class Draft:
    """A board plus pending operations, so that a batch can be validated one operation at a time."""

    __slots__ = ("_board", "_new", "bytes", "entries", "lamport_max", "versions")

    def __init__(self, board: Board, board_bytes: int) -> None:
        self._board = board
        self._new: dict[o.OpId, Entry] = {}
        self.bytes = board_bytes
        self.lamport_max = board.lamport_max
        self.versions = dict(board.versions)
        self.entries: list[Entry] = []

    def __len__(self) -> int:
        return len(self._board) + len(self.entries)

    @property
    def sites(self) -> int:
        """How many sites have written."""
        return len(self.versions)

    def get(self, id: o.OpId) -> Entry | None:
        return self._new.get(id) or self._board.get(id)

    def add(self, entry: Entry) -> None:
        """Count an operation that was admitted as being there."""
        operation = entry.operation
        self._new[operation.id] = entry
        self.entries.append(entry)
        self.bytes += len(entry.data)
        self.lamport_max = max(self.lamport_max, operation.lamport)
        self.versions[operation.site] = operation.seq


def admit(
    board: Draft,
    entry: Entry,
    rules: Rules,
    may_change: Callable[[o.Operation], bool] | None = None,
) -> Refused | None:
    """Whether the board takes `entry`: None is yes, also for one that it has already.

    `may_change` decides about those that change others' marks.
    """
    operation = entry.operation
    if isinstance(operation.body, o.Pruned):
        return Refused(Refusal.MALFORMED)
    known = board.get(operation.id)
    if known is not None:
        if known.leaf == entry.leaf:
            return None
        return Refused(Refusal.EQUIVOCATION, int(known.data[0] == KINDS[o.Visibility]))
    last = board.versions.get(operation.site, 0)
    if operation.seq != last + 1:
        return Refused(Refusal.GAP, last + 1)
    clock_max = min(board.lamport_max + rules.lamport_jump_max, o.INTEGER_MAX)
    if operation.lamport > clock_max:
        return Refused(Refusal.CLOCK, clock_max)
    if last == 0 and board.sites - rules.spent.sites >= rules.sites_max:
        return Refused(Refusal.LIMIT, rules.sites_max)
    # On a full board one can still undo, delete and clear: for these there is a tenth more room.
    share = 1.1 if isinstance(operation.body, (o.Visibility, o.Erase, o.Clear)) else 1
    if len(board) - rules.spent.operations >= rules.operations_max * share:
        return Refused(Refusal.BOARD_FULL, rules.operations_max)
    if board.bytes - rules.spent.size + len(entry.data) > rules.bytes_max * share:
        return Refused(Refusal.BOARD_FULL, rules.bytes_max)
    if may_change is not None and not may_change(operation):
        return Refused(Refusal.FORBIDDEN)
    return None
