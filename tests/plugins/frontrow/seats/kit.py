"""Holds, and claims that wait for a lock."""

from plugins.frontrow.core.tokens import Hold
from plugins.frontrow.seats.box_office import new_nonce
from plugins.frontrow.seats.claims import BatchedClaims
from tests.waiting import eventually


async def until_blocked(postgres, waiting):
    """Until that many sessions wait for a lock."""
    blocked = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'"

    async def are_blocked():
        return await postgres.fetch_value(blocked) >= waiting

    await eventually(are_blocked)


EVENT = 7


def hold_of(*seats):
    return Hold(EVENT, seats, new_nonce())


async def ask(desk, hold):
    return await desk.hold(desk.request(hold))


class LoneClaims(BatchedClaims):
    """Gives each claim a batcher of its own, as if each came from another host."""

    async def claim(self, claim, *, is_repeated=False):
        alone = BatchedClaims(self._postgres, sql=self._sql)
        try:
            async with alone.running():
                return await alone.claim(claim, is_repeated=is_repeated)
        except ExceptionGroup as errors:
            raise errors.exceptions[0] from None
