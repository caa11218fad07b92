"""Teams: several keys under common limits and one budget, made and changed while the gateway runs.

In Postgres, where the gateway may use it, so that all of its hosts have the same ones within seconds.
"""

import re
from typing import TYPE_CHECKING, Any, Final

from host.api import HttpProblem, Person
from plugins.gateway.config.settings import LimitedSettings, TeamSettings
from plugins.gateway.core.usage import NANO
from plugins.gateway.keys.admission import GROUPS, Admission, Key, period_of

if TYPE_CHECKING:
    from host.api import Postgres

TEAMS_MAX: Final = 1000
NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
LIMITS_SQL: Final = """CASE limits WHEN weekly_limits THEN limits || '{"budget_period": "week"}' ELSE limits END"""
"""Reads what `stored` wrote."""


class TeamManager:
    """Makes, changes, lists and deletes teams."""

    def __init__(self, admission: Admission, postgres: "Postgres | None") -> None:
        self._admission = admission
        self._postgres = postgres
        self._loaded: dict[str, str] = {}

    async def put(self, name: str, limits: TeamSettings) -> None:
        """Create a team, or replace its limits. What it has used stays, and so do groups that are not given.

        Raises:
            HttpProblem: 409 it is in the configuration, 429 there are too many.
            ServiceUnavailable: Postgres is away; nothing was changed.
        """
        self._check_own(name)
        if name not in self._admission.teams and len(self._admission.teams) >= TEAMS_MAX:
            raise HttpProblem(429, f"there are {TEAMS_MAX} teams already")
        if self._postgres is not None:
            query = (
                "INSERT INTO gateway.teams (name, limits, weekly_limits, groups) VALUES (%s, %s, %s, %s) "
                "ON CONFLICT (name) DO UPDATE SET limits = excluded.limits, weekly_limits = excluded.weekly_limits, "
                "groups = teams.groups || excluded.groups"
            )
            groups = limits.model_dump_json(include={*GROUPS}, exclude_unset=True)
            await self._postgres.execute(query, (name, *stored(limits), groups))
        before = self._admission.teams[name].groups if name in self._admission.teams else {}
        self._admission.add_team(name, limits.model_copy(update={**before, **limits.model_dump(exclude_unset=True)}))

    def of(self, person: Person, *roles: str) -> list[str]:
        """The teams in which the person has one of these `GROUPS`, by default any."""
        own, teams = set(person.groups), self._admission.teams.items()
        return [name for name, team in teams if any(own.intersection(team.groups[role]) for role in roles or GROUPS)]

    async def delete(self, name: str) -> None:
        """Have a team no more.

        Raises:
            HttpProblem: 404 there is none, 409 it has keys, or is in the configuration.
        """
        self._check_own(name)
        if name not in self._admission.teams:
            raise HttpProblem(404, f"there is no team named {name}")
        if keys := self._admission.keys_of(name):
            raise HttpProblem(409, f"the team {name} has keys: revoke {', '.join(keys[:10])} first")
        if self._postgres is not None:
            await self._postgres.execute("DELETE FROM gateway.teams WHERE name = %s", (name,))
        self._admission.remove_team(name)

    def listed(self) -> list[dict[str, Any]]:
        """The teams with their limits, their keys and what they have spent in their present periods."""
        return [
            {
                "name": name,
                "configured": name in self._admission.configured_teams,
                "keys": self._admission.keys_of(name),
                **limits_of(team),
                **team.groups,
            }
            for name, team in self._admission.teams.items()
        ]

    async def load(self) -> None:
        """Take over what other hosts have made, changed or deleted."""
        assert self._postgres is not None
        query = f"SELECT name, ({LIMITS_SQL} || groups)::text FROM gateway.teams"
        rows = dict[str, str](await self._postgres.fetch_all(query))
        for name, limits in rows.items():
            if self._loaded.get(name) != limits and name not in self._admission.configured_teams:
                self._admission.add_team(name, TeamSettings.model_validate_json(limits))
        for name in [name for name in self._admission.teams if name not in rows]:
            if name not in self._admission.configured_teams:
                self._admission.remove_team(name)
        self._loaded = rows

    def _check_own(self, name: str) -> None:
        if name in self._admission.configured_teams:
            raise HttpProblem(409, f"the team {name} is in the configuration: change it there")


def stored(limits: LimitedSettings) -> tuple[str, str | None]:
    """The columns `limits` and `weekly_limits`. Hosts of earlier releases refuse limits that they do not know."""
    is_weekly = limits.budget_period == "week"
    known = limits.model_copy(update={"budget_period": "month"} if is_weekly else {})
    text = known.model_dump_json(exclude_none=True, exclude={*GROUPS})
    return text, text if is_weekly else None


def limits_of(account: Key) -> dict[str, Any]:
    """The limits and spending of a key or team."""
    spent = account.spending.spent(period_of(account.budget_period))
    return {
        "models": list(account.models),
        "tools": list(account.tools),
        "requests_per_minute": account.requests.per_minute if account.requests else None,
        "tokens_per_minute": account.tokens.per_minute if account.tokens else None,
        "parallel_requests_max": account.parallel_requests_max,
        "budget_usd": _usd(account.spending.budget_nano_usd),
        "budget_period": account.budget_period,
        "spent_usd": _usd(spent),
        "unsettled_usd": _usd(min(spent, account.spending.unsettled_nano_usd)),
    }


def _usd(nano_usd: int | None) -> float | None:
    return None if nano_usd is None else nano_usd / NANO
