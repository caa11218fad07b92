"""Records each removal of a person, so that a plugin which was disabled then does its part when it next starts.

The record is a file in the data folder, because a site need not have Postgres. All workers share it.
"""

import sqlite3
from collections.abc import Collection, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Final

import structlog
import trio

from host.base.belongings import Belongings
from host.base.errors import HostError, HttpProblem
from host.base.person import Person

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.people")

REMOVAL_S: Final = 20.0
"""How long one plugin has for one person."""
_TABLES: Final = """
CREATE TABLE IF NOT EXISTS removals (person text PRIMARY KEY, successor text, successor_name text);
CREATE TABLE IF NOT EXISTS asked (person text, plugin text, PRIMARY KEY (person, plugin));
"""
_MISSED: Final = """
SELECT person, successor, successor_name FROM removals
 WHERE person NOT IN (SELECT person FROM asked WHERE plugin = ?) ORDER BY rowid
"""
_ASKED: Final = "INSERT OR IGNORE INTO asked VALUES (?, ?)"


class Removals:
    """The removals on this host. Methods raise `HostError` if the file cannot be used."""

    def __init__(self, data_dir: Path) -> None:
        self._file = data_dir / "removals.sqlite"

    async def record(self, person_id: str, successor: Person | None, plugins: Collection[str]) -> None:
        """Record a removal in which these plugins take part."""
        await trio.to_thread.run_sync(self._record, person_id, successor, plugins)

    async def catch_up(self, plugin: str, belongings: Belongings) -> None:
        """Let a starting plugin do the removals that it has missed. Any failure but a refusal keeps it from serving."""
        for person_id, successor in await trio.to_thread.run_sync(self._missed_by, plugin):
            try:
                with trio.fail_after(REMOVAL_S):
                    notes = await belongings.remove(person_id, successor)
            except HttpProblem as refusal:
                if refusal.status >= 500:
                    raise
                # The person stays in the list of people, where the administrator can finish the removal.
                log.warning("a person was removed in part", removed=person_id, not_done=[plugin], reason=refusal.detail)
            else:
                log.info("a plugin has caught up on a removal", removed=person_id, plugin=plugin, notes=notes)
            await trio.to_thread.run_sync(self._record_asked, person_id, plugin)

    def _record(self, person_id: str, successor: Person | None, plugins: Collection[str]) -> None:
        successor_columns = (None, None) if successor is None else (successor.id, successor.name)
        with self._transaction() as database:
            database.execute("REPLACE INTO removals VALUES (?, ?, ?)", (person_id, *successor_columns))
            database.execute("DELETE FROM asked WHERE person = ?", (person_id,))
            database.executemany(_ASKED, [(person_id, plugin) for plugin in plugins])

    def _record_asked(self, person_id: str, plugin: str) -> None:
        with self._transaction() as database:
            database.execute(_ASKED, (person_id, plugin))

    def _missed_by(self, plugin: str) -> list[tuple[str, Person | None]]:
        if not self._file.exists():
            return []
        with self._transaction() as database:
            rows = database.execute(_MISSED, (plugin,)).fetchall()
        return [(person, None if successor is None else Person(successor, name)) for person, successor, name in rows]

    @contextmanager
    def _transaction(self) -> Iterator[sqlite3.Connection]:
        try:
            with closing(sqlite3.connect(self._file)) as database, database:
                database.executescript(_TABLES)
                yield database
        except sqlite3.Error as error:
            raise HostError(f"the record of removed people, {self._file}, cannot be used: {error}") from None
