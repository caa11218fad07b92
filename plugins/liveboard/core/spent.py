"""Finds the *spent* operations of a board: the pruned ones, and those that only change or remove spent ones.

They can never affect the picture again. So they count towards no limit of the board, and a lean client holds one
operation with the sum of their hashes instead. The log keeps them, because a client that comes back with a deleted mark
still needs its removal.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from plugins.liveboard.core import digests
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import KINDS, decode_operation, decode_stamp, encode_operation
from plugins.liveboard.core.ids import MOVER_SITE, STAND_IN_SITE
from plugins.liveboard.core.opset import light_entry

MARK_KINDS: Final = frozenset(KINDS[kind] for kind in o.MARKS)
Run = tuple[bytes, int, int]
"""A site, and the first and the last of consecutive seqs."""


@dataclass(frozen=True, slots=True)
class Spent:
    """How much of a board's first `rev` operations is spent, and which of them are live.

    `versions` are those of the board at `rev`. `balance` is the operation that holds the sum of the spent hashes.
    """

    rev: int = 0
    operations: int = 0
    size: int = 0
    sites: int = 0
    balance: bytes = b""
    live_revs: Sequence[int] = ()
    live_runs: Sequence[Run] = ()
    versions: dict[bytes, int] = field(default_factory=dict)


def spent_of(datas: Sequence[bytes]) -> Spent:
    """Look at a board's operations, which are given by revision. Raises `CodecError`."""
    versions: dict[bytes, int] = {}
    live: dict[o.OpId, int] = {}
    first_marks: dict[bytes, int] = {}
    digest = size = lamport = 0

    def is_spent(id: o.OpId) -> bool:
        # A change of a pruned stand-in still changes its original.
        return id.seq <= versions.get(id.site, 0) and id not in live and id.site != STAND_IN_SITE

    def has_no_effect(operation: o.Operation) -> bool:
        body = operation.body
        if isinstance(body, o.Clear):
            return all(seq < first_marks.get(site, versions.get(site, 0) + 1) for site, seq in body.seen)
        if isinstance(body, o.Visibility):
            return all(is_spent(o.OpId(operation.site, seq)) for seq in body.seqs)
        if isinstance(body, o.CHANGES):
            return bool(body.targets) and all(map(is_spent, body.targets))
        return isinstance(body, o.Pruned)

    for rev, data in enumerate(datas, 1):
        is_mark = data[0] in MARK_KINDS
        operation = decode_stamp(data) if is_mark else decode_operation(data)
        if has_no_effect(operation):
            digest = digests.add_hash(digest, light_entry(data).leaf)
            size, lamport = size + len(data), max(lamport, operation.lamport)
        else:
            live[operation.id] = rev
        if is_mark:
            first_marks.setdefault(operation.site, operation.seq)
        versions[operation.site] = operation.seq
    balance = o.Operation(MOVER_SITE, o.INTEGER_MAX, lamport or 1, o.Pruned(digests.digest_bytes(digest)))
    return Spent(
        rev=len(datas),
        operations=len(datas) - len(live),
        size=size,
        sites=len(versions) - len({id.site for id in live}),
        balance=encode_operation(balance),
        live_revs=tuple(live.values()),
        live_runs=_runs(sorted(live)),
        versions=versions,
    )


def _runs(ids: Sequence[o.OpId]) -> list[Run]:
    runs: list[Run] = []
    for site, seq in ids:
        follows = runs and (runs[-1][0], runs[-1][2]) == (site, seq - 1)
        runs.append((site, runs.pop()[1] if follows else seq, seq))
    return runs
