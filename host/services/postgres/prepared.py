"""Which statements are prepared on a connection: those that recur, up to a number, until the schema changes."""

from collections import OrderedDict
from typing import Final

from psycopg import pq

PREPARED_MAX: Final = 100
"""Prepared statements on one connection; beyond it, the one that was not used for longest goes."""

STALE: Final = frozenset({"0A000", "26000"})
"""The server says with these that a prepared statement is of no use any more: its result would have another type
(0A000, "cached plan must not change result type"), or it is gone (26000), after DEALLOCATE or behind a pooler."""

Key = tuple[bytes, tuple[int, ...]]

# The first four letters of a command's tag.
_SCHEMA_CHANGES: Final = frozenset({b"CREA", b"ALTE", b"DROP"})
_ALL_GONE: Final = frozenset({b"DEALLOCATE ALL", b"DISCARD ALL"})


class PreparedStatements:
    """The books on one connection's prepared statements, by text and types of parameters.

    Attributes:
        threshold: after how many runs a statement is prepared; None is never.
        unwanted: names to be deallocated on the server; None stands for all.
    """

    def __init__(self) -> None:
        self.threshold: int | None = 5
        self.count_max = PREPARED_MAX
        self.unwanted: list[bytes | None] = []
        self._names: OrderedDict[Key, bytes] = OrderedDict()
        self._runs: OrderedDict[Key, int] = OrderedDict()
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
        if self.threshold is None:
            return False
        runs = self._runs[key] = self._runs.get(key, 0) + 1
        self._runs.move_to_end(key)
        if len(self._runs) > self.count_max:
            self._runs.popitem(last=False)
        return runs > self.threshold

    def add(self, key: Key) -> bytes:
        """Name a statement that is being prepared."""
        self._runs.pop(key, None)
        name = self._names[key] = b"quartet_%d" % self._named_total
        self._named_total += 1
        if len(self._names) > self.count_max:
            self.unwanted.append(self._names.popitem(last=False)[1])
        return name

    def forget(self, key: Key) -> None:
        """Note that a statement is not prepared, or no longer."""
        self._names.pop(key, None)
        self._runs.pop(key, None)

    def clear(self) -> None:
        """Force all statements to be prepared again."""
        self._runs.clear()
        if self._names:
            self._names.clear()
            self.unwanted = [None]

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
        elif tag in _ALL_GONE:
            self.clear()
            self.unwanted = []
        if not in_transaction:
            self._schema_changed = False
