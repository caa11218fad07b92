"""Remembers for all workers whether an outside service worked when FrontRow last used it."""

import hashlib
from typing import Final

from host.api import Postgres

_NOTE: Final = """
INSERT INTO frontrow.last_answers SELECT %(service)s, %(problem)s EXCEPT TABLE frontrow.last_answers
    ON CONFLICT (service) DO UPDATE SET problem = excluded.problem
"""
_READ: Final = "SELECT problem FROM frontrow.last_answers WHERE service = %s"


class LastAnswer:
    """An answer counts only for the `settings` with which it came."""

    def __init__(self, postgres: Postgres, service: str, *settings: str) -> None:
        self._postgres = postgres
        self._service = f"{service} {hashlib.sha256(repr(settings).encode()).hexdigest()[:8]}"

    async def note(self, problem: str = "") -> bool:
        """Store a problem, or that there was none. Returns whether that is news."""
        return await self._postgres.execute(_NOTE, {"service": self._service, "problem": problem}) > 0

    async def problem(self) -> str | None:
        """The last problem, "" if the service worked, or None if it has not been used yet."""
        found: str | None = await self._postgres.fetch_value(_READ, [self._service])
        return found
