"""Which statements are prepared on a connection: those that recur, up to a number, until the schema changes."""

import secrets
from collections import OrderedDict
from typing import ClassVar, Final

from psycopg import pq

PREPARED_MAX: Final = 100
"""Prepared statements on one connection; beyond it, the one that was not used for longest goes."""

GONE: Final = "26000"
STALE: Final = frozenset({"0A000", GONE})
"""The server says with these that a prepared statement is of no use any more: its result would have another type
(0A000, "cached plan must not change result type"), or it is gone (26000), after DEALLOCATE or behind a pooler."""

Key = tuple[bytes, tuple[int, ...]]

# The first four letters of a command's tag.
_SCHEMA_CHANGES: Final = frozenset({b"CREA", b"ALTE", b"DROP"})
_ALL_GONE: Final = frozenset({b"DEALLOCATE ALL", b"DISCARD ALL"})


def _new_mark() -> bytes:
    return b"\n/* quartet %s */" % secrets.token_hex(4).encode()


class PreparedStatements:
    """The books on one connection's prepared statements, by text and types of parameters.

    Attributes:
        threshold: after how many runs a statement is prepared; None is never.
        unwanted: names to be deallocated on the server; None stands for all.
        is_possible: whether the server or a pooler keeps statements for this connection.
        is_behind_pooler: whether a pooler stands before the server, in any mode.
        is_shared: whether other clients use the same server connections.
    """

    # A pooler shares one prepared statement among all clients that send the same text, and keeps it when they close it.
    # After a change of the schema only another text gets a new one, so the texts of this process end with a comment.
    _mark: ClassVar[bytes] = _new_mark()

    def __init__(self) -> None:
        self.threshold: int | None = 5
        self.count_max = PREPARED_MAX
        self.unwanted: list[bytes | None] = []
        self._names: OrderedDict[Key, bytes] = OrderedDict()
        self._runs: OrderedDict[Key, int] = OrderedDict()
        self.is_possible = True
        self.is_behind_pooler = False
        self.is_shared = False
        # No other connection has these names, so none can run our statements, even behind a pooler that we missed.
        self._prefix = b"quartet_" + secrets.token_hex(8).encode()
        self._named_total = 0
        self._schema_changed = False

    def find(self, key: Key) -> bytes | None:
        """The name of a statement that is prepared."""
        name = self._names.get(key)
        if name is not None:
            self._names.move_to_end(key)
        return name

    def is_due(self, key: Key) -> bool:
        """Count a run of a statement that is not prepared; whether it should be."""
        if self.threshold is None or not self.is_possible:
            return False
        runs = self._runs[key] = self._runs.get(key, 0) + 1
        self._runs.move_to_end(key)
        if len(self._runs) > self.count_max:
            self._runs.popitem(last=False)
        return runs > self.threshold

    def add(self, key: Key) -> bytes:
        """Name a statement that is being prepared."""
        self._runs.pop(key, None)
        name = self._names[key] = b"%s_%d" % (self._prefix, self._named_total)
        self._named_total += 1
        if len(self._names) > self.count_max:
            self.unwanted.append(self._names.popitem(last=False)[1])
        return name

    def text_of(self, key: Key) -> bytes:
        """The text to prepare for a statement."""
        return key[0] + self._mark if self.is_shared else key[0]

    def forget(self, key: Key) -> None:
        """Note that a statement is not prepared, or no longer."""
        name = self._names.pop(key, None)
        self._runs.pop(key, None)
        if name is not None and self.is_shared:
            self.unwanted.append(name)

    def note_refusal(self, sqlstate: str | None) -> None:
        """Learn from the error of a statement that may have been prepared."""
        if sqlstate == GONE and self.is_behind_pooler:
            # The pooler's configuration has changed, or we misjudged it.
            self.is_possible = False
            self._names.clear()
            self.unwanted = []
        elif sqlstate in STALE:
            self._renew_mark()

    def clear(self) -> None:
        """Force all statements to be prepared again."""
        self._runs.clear()
        if self._names:
            # DEALLOCATE ALL would take the statements of other clients too.
            self.unwanted = [*self.unwanted, *self._names.values()] if self.is_shared else [None]
            self._names.clear()

    def take_unwanted(self) -> list[bytes | None]:
        """The statements to deallocate now. None means all of them, leaving no statement prepared."""
        unwanted, self.unwanted = self.unwanted, []
        if None not in unwanted:
            return unwanted
        self._names.clear()
        return [None]

    def note(self, result: pq.abc.PGresult, *, in_transaction: bool) -> None:
        """Look at the tag of a command that was carried out: some end the life of prepared statements.

        What was dropped and created again has another identity, which a prepared statement may remember. A ROLLBACK
        does the same to a change of the schema.
        """
        tag = result.command_status or b""
        kind = tag[:4]
        if kind in _SCHEMA_CHANGES:
            self._schema_changed = True
        if kind == b"ALTE" or kind == b"DROP" or (kind == b"ROLL" and self._schema_changed):
            self.clear()
            self._renew_mark()
        elif tag in _ALL_GONE:
            self.clear()
            self.unwanted = []
        if not in_transaction:
            self._schema_changed = False

    def _renew_mark(self) -> None:
        if self.is_shared:
            PreparedStatements._mark = _new_mark()
