"""Results of best-seat searches, stored by Idempotency-Key.

The seats are noted before they are held. A search that is repeated because its answer got lost asks for the same ones
first, which are its own still, and not for the next best beside them.
"""

from typing import Any, Final, get_args

from plugins.frontrow.core.best_available import Found, How
from plugins.frontrow.core.idempotency import fingerprint
from plugins.frontrow.seats.holds import SeatHolds

_ROUTE: Final = "best-available"


class SearchResults:
    """Notes and finds, in Redis, where the holds are; both are lost with it."""

    def __init__(self, holds: SeatHolds, ttl_ms: int) -> None:
        self._holds = holds
        self._ttl_ms = ttl_ms

    async def found(self, asked: dict[str, Any]) -> Found | None:
        """The last result of this search, or None if the search is new or Redis is unavailable."""
        how, _, positions = (await self._holds.get_value(_name(asked)) or "").partition(":")
        return next((Found(tuple(map(int, positions.split(","))), each) for each in get_args(How) if each == how), None)

    async def save(self, asked: dict[str, Any], found: Found) -> None:
        """Store the seats that a search is about to hold."""
        await self._holds.set_value(_name(asked), f"{found.how}:{','.join(map(str, found.positions))}", self._ttl_ms)


def _name(asked: dict[str, Any]) -> str:
    return fingerprint(_ROUTE, asked).hex()
