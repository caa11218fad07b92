"""Replaces the estimates for interrupted requests with what they really cost."""

from collections import defaultdict
from typing import Final

from host.api import HttpProblem
from plugins.gateway.budgets.periods import period_of, start_of
from plugins.gateway.core.bills import Bill
from plugins.gateway.core.usage import Usage
from plugins.gateway.keys.admission import TEAM, Admission, Key
from plugins.gateway.keys.manager import KeyManager
from plugins.gateway.workers import Workers

SETTLED: Final = "(interrupted requests)"
"""Stands in the ledger for the model of what an administrator has settled."""


class Settler:
    """Settles keys and teams."""

    def __init__(self, admission: Admission, keys: KeyManager, workers: Workers) -> None:
        self._admission = admission
        self._keys = keys
        self._workers = workers

    async def settle(self, tenant: str, nano_usd: int | None) -> tuple[int, int]:
        """Replace the unsettled money of a key or a team with a bill, by default of the same amount. Returns both.

        A key's bill also goes to the team that the key was in when its requests began.

        Raises:
            HttpProblem: 404 there is no such account, 409 it has nothing unsettled, or one of the team's keys has.
            ServiceUnavailable, OutcomeUnknown: the book is away.
        """
        await self._keys.refresh()
        admission, name = self._admission, tenant.removeprefix(TEAM)
        is_team = name != tenant
        account = (admission.teams if is_team else admission.by_name).get(name)
        if account is None:
            raise HttpProblem(404, f"there is no {'team' if is_team else 'key'} named {name}")
        if is_team:
            await self._require_settled_keys(name)
        teams = {} if is_team else await self._keys.book.teams_of_holds(name)
        parts = await self._keys.book.drop_unsettled(tenant, _period_start(account), None)
        if not parts:
            raise HttpProblem(409, f"{name} has no unsettled money")
        parts_by_team: dict[str, dict[str, int]] = defaultdict(dict)
        for holder, part in parts.items():
            team = name if is_team else teams.get(holder, account.team_name)
            parts_by_team[team][holder] = part
        unsettled = sum(parts.values())
        booked = unsettled if nano_usd is None else nano_usd
        usage = Usage(is_estimated=nano_usd is None)
        for team, amount in _in_proportion(booked, parts_by_team).items():
            self._keys.bill(Bill("" if is_team else name, SETTLED, usage, amount, team))
        for team, own_parts in parts_by_team.items():
            if team and not is_team:
                await self._keys.book.drop_unsettled(TEAM + team, 0, own_parts)
        paying_teams = [admission.teams[team] for team in parts_by_team if team in admission.teams]
        await self._keys.budgets.flush(account, *paying_teams)
        await self._workers.call_others("reload_keys")
        return unsettled, booked

    async def _require_settled_keys(self, team: str) -> None:
        """Raise `HttpProblem` 409 if a present or former key of the team has unsettled money.

        Settling a key bills its team too, which would then pay twice.
        """
        first = []
        for key in list(self._admission.by_name.values()):
            if key.spending.unsettled_nano_usd:
                recorded = await self._keys.book.teams_of_holds(key.tenant)
                if team in (key.team_name, *recorded.values()):
                    first.append(key.tenant)
        if first:
            raise HttpProblem(409, f"settle these keys of the team first: {', '.join(first)}")


def _period_start(account: Key) -> float:
    return start_of(account.budget_period, period_of(account.budget_period))


def _in_proportion(nano_usd: int, parts_by_team: dict[str, dict[str, int]]) -> dict[str, int]:
    """Divide an amount among teams as their unsettled parts are divided. The results add up to it exactly."""
    unsettled_left = sum(sum(parts.values()) for parts in parts_by_team.values())
    amounts = {}
    for team, parts in parts_by_team.items():
        unsettled = sum(parts.values())
        amounts[team] = nano_usd * unsettled // unsettled_left
        nano_usd -= amounts[team]
        unsettled_left -= unsettled
    return amounts
