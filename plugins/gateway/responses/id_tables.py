"""The tables about providers' ids. They are in Postgres, or else in a file, so that they outlive a restart."""

import sqlite3
from collections.abc import Collection, Sequence
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import trio
from pydantic_core import to_json

from host.api import ServiceError

if TYPE_CHECKING:
    from host.api import Postgres

FAILURES: Final = (ServiceError, sqlite3.Error)
IDS: Final = "(SELECT value FROM {each})"


class IdTable:
    """Runs statements that both databases understand. `definition` creates the table in the file.

    With neither Postgres nor a file, nothing is recorded.
    """

    def __init__(self, postgres: "Postgres | None", file: Path | None, definition: str) -> None:
        self._postgres = postgres
        self._file = file
        self._definition = definition
        self._one_thread = trio.CapacityLimiter(1)

    @property
    def exists(self) -> bool:
        """Whether there may be records."""
        return self._postgres is not None or (self._file is not None and self._file.exists())

    async def run(self, query: str, *values: Any, ids: Collection[str] | None = None) -> Sequence[Any]:
        """The rows of a statement, in which `{each}` stands for the rows of `ids`. Raises one of `FAILURES`."""
        if ids is not None:
            if not ids:
                return []
            values += (to_json(list(ids)).decode(),)
        if self._postgres is None:
            query = query.format(each="json_each(%s)").replace("%s", "?")
            return await trio.to_thread.run_sync(self._run_in_file, query, values, limiter=self._one_thread)
        query = query.format(each="json_array_elements_text(%s::text::json)")
        if query.startswith("SELECT"):
            return await self._postgres.fetch_all(query, values)
        await self._postgres.execute(query, values)
        return []

    def _run_in_file(self, query: str, values: tuple[Any, ...]) -> Sequence[Any]:
        with closing(sqlite3.connect(":memory:", isolation_level=None)) as database:
            database.execute("ATTACH ? AS gateway", (str(self._file or ":memory:"),))
            database.execute(self._definition)
            return database.execute(query, values).fetchall()
