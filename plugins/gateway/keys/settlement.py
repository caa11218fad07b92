"""Confirms the estimates for interrupted requests, or replaces them with what the requests really cost."""

from typing import TYPE_CHECKING

from host.api import HttpProblem
from plugins.gateway.core.usage import NANO
from plugins.gateway.keys.admission import TEAM, Admission
from plugins.gateway.keys.history import Change, differences, write_change
from plugins.gateway.keys.key import Maker
from plugins.gateway.keys.manager import KeyManager

if TYPE_CHECKING:
    from host.api import Postgres


class Settler:
    """Settles keys and teams. Without Postgres, a kill leaves nothing to settle."""

    def __init__(self, admission: Admission, keys: KeyManager, postgres: "Postgres | None") -> None:
        self._admission = admission
        self._keys = keys
        self._postgres = postgres

    async def settle(self, account: str, nano_usd: int | None, by: Maker) -> tuple[int, int]:
        """Settle all estimates of `team:NAME`, or of a key's name or id. Returns their sum and the booked amount.

        The correction reaches each account that an estimate has charged, on the day of that estimate.

        Raises:
            HttpProblem: 404 there is no such account, 409 it has nothing unsettled.
            ServiceUnavailable, OutcomeUnknown: Postgres is away.
        """
        await self._keys.refresh()
        name = account.removeprefix(TEAM)
        is_team = name != account
        known = (self._admission.teams if is_team else self._admission.by_name).get(name)
        # A revoked key and a deleted team can still have estimates.
        estimated = await self._replace_estimates(known.tenant if known else account, nano_usd, by)
        if estimated is None and known is None:
            raise HttpProblem(404, f"there is no {'team' if is_team else 'key'} named {name}")
        if estimated is None:
            raise HttpProblem(409, f"{name} has no unsettled money")
        await self._keys.read_stored()
        return estimated, estimated if nano_usd is None else nano_usd

    async def _replace_estimates(self, tenant: str, nano_usd: int | None, by: Maker) -> int | None:
        if self._postgres is None or "\0" in tenant:
            return None
        async with self._keys.changing(), self._postgres.transaction() as connection:
            cursor = await connection.execute("SELECT gateway.settle_estimates(%s, %s)", (tenant, nano_usd))
            estimated: int | None = (await cursor.fetchall())[0][0]
            if estimated is not None:
                booked = estimated if nano_usd is None else nano_usd
                before = {"unsettled_usd": estimated / NANO}
                after = {"unsettled_usd": 0, "booked_usd": booked / NANO}
                await write_change(connection, Change(tenant, "settle", by, differences(before, after)))
        return estimated
