"""Teams: several keys under common limits and one budget, made and changed while the gateway runs.

In Postgres, where the gateway may use it, so that all of its hosts have the same ones within seconds.
"""

import json
import re
from collections.abc import Awaitable, Callable, Iterable
from typing import TYPE_CHECKING, Any, Final

from host.api import HttpProblem, Person
from plugins.gateway.config.settings import BUDGETS, LimitedSettings, TeamSettings
from plugins.gateway.core.usage import NANO
from plugins.gateway.keys.admission import GROUPS, TEAM, Admission, Key, period_of
from plugins.gateway.keys.clashes import sentence_about
from plugins.gateway.keys.history import Change, History, differences, settings_of, write_change
from plugins.gateway.keys.key import Maker, per_minute_of

if TYPE_CHECKING:
    from host.api import Postgres

TEAMS_MAX: Final = 1000
NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
LIMITS_SQL: Final = "(limits || jsonb_build_object('provider_objects', provider_objects))"
"""Reads what `stored` wrote."""
SET_LIMITS_SQL: Final = "limits = %s, provider_objects = %s"
_SETTINGS_SQL: Final = f"({LIMITS_SQL} || groups)::text"
_LOCK: Final = f"SELECT {_SETTINGS_SQL} FROM gateway.teams WHERE name = %s FOR UPDATE"
_INSERT: Final = """INSERT INTO gateway.teams (limits, provider_objects, groups, name)
VALUES (%s, %s, %s, %s) ON CONFLICT DO NOTHING"""
_UPDATE: Final = f"UPDATE gateway.teams SET {SET_LIMITS_SQL}, groups = %s WHERE name = %s"
_DELETE: Final = f"DELETE FROM gateway.teams WHERE name = %s RETURNING {_SETTINGS_SQL}"
_KEYS_NAMED_MAX: Final = 10

_Revise = Callable[[TeamSettings | None], TeamSettings]
"""Gives a team's next settings from its stored ones, which are None if there is no such team."""


class TeamManager:
    """Makes, changes, lists and deletes teams. `read_spend` updates a changed team, whose period may be new."""

    def __init__(
        self,
        admission: Admission,
        postgres: "Postgres | None",
        history: History,
        read_spend: Callable[..., Awaitable[None]] | None = None,
    ) -> None:
        self._history = history
        self._read_spend = read_spend
        self._admission = admission
        self._postgres = postgres
        self._loaded: dict[str, str] = {}

    async def put(self, name: str, limits: TeamSettings, by: Maker) -> TeamSettings | None:
        """Create a team, or replace all its limits if one is given. Its spend stays, and so do groups not given.

        Returns the former settings, or None for a new team.

        Raises:
            HttpProblem: 409 it is in the configuration, 429 there are too many.
            ServiceUnavailable: Postgres is away; nothing was changed.
        """

        def replace(before: TeamSettings | None) -> TeamSettings:
            kept = before or TeamSettings()
            if names_a_limit(limits):
                kept = TeamSettings(member_groups=kept.member_groups, lead_groups=kept.lead_groups)
            return kept.model_copy(update=limits.model_dump(exclude_unset=True))

        return await self._write(name, replace, by)

    async def create(self, name: str, limits: TeamSettings, by: Maker) -> None:
        """Create a team. Raises like `put`, and `HttpProblem` 412 if the name is taken."""

        def only_new(before: TeamSettings | None) -> TeamSettings:
            if before is not None:
                raise HttpProblem(412, f"there is a team named {name}: edit it, or choose another name")
            return limits

        await self._write(name, only_new, by)

    async def edit(self, name: str, revise: Callable[[TeamSettings], TeamSettings], by: Maker) -> None:
        """Store what `revise` makes of a team's stored settings. No other host can change them in between.

        Raises like `put` and like `revise`, and `HttpProblem` 404 if there is no such team.
        """

        def only_known(before: TeamSettings | None) -> TeamSettings:
            if before is None:
                raise _no_team(name)
            return revise(before)

        await self._write(name, only_known, by)

    async def _write(self, name: str, revise: _Revise, by: Maker) -> TeamSettings | None:
        """Change a team in the storage and in memory, and return its former settings."""
        self._check_own(name)
        if self._postgres is None:
            before = self._in_memory(name)
            after = self._revised(before, revise)
            if settings_of(after) != settings_of(before) or before is None:
                await self._history.record(_change(name, before, after, by))
        else:
            async with self._postgres.transaction() as connection:
                is_written = False
                # A missing row has no lock. If another host inserts it first, the next round reads that row.
                while not is_written:
                    cursor = await connection.execute(_LOCK, (name,))
                    row = await cursor.fetchone()
                    before = None if row is None else TeamSettings.model_validate_json(row[0])
                    after = self._revised(before, revise)
                    groups = after.model_dump_json(include={*GROUPS})
                    query = _INSERT if row is None else _UPDATE
                    cursor = await connection.execute(query, (*stored(after), groups, name))
                    is_written = cursor.rowcount > 0
                if settings_of(after) != settings_of(before) or before is None:
                    await write_change(connection, _change(name, before, after, by))
        self._admission.add_team(name, after)
        # Another host may restore the loaded text, and the next load must not skip it.
        self._loaded.pop(name, None)
        if self._read_spend is not None:
            await self._read_spend(self._admission.teams[name], *self._admission.subaccounts.members.values())
        return before

    def _revised(self, before: TeamSettings | None, revise: _Revise) -> TeamSettings:
        after = revise(before)
        check_storable(after)
        if before is None and len(self._admission.teams) >= TEAMS_MAX:
            raise HttpProblem(429, f"there are {TEAMS_MAX} teams already")
        return after

    def _in_memory(self, name: str) -> TeamSettings | None:
        team = self._admission.teams.get(name)
        if team is None:
            return None
        listed = {**limits_of(team), **team.groups}
        return TeamSettings.model_validate({field: listed[field] for field in TeamSettings.model_fields})

    def exists(self, name: str) -> bool:
        return name in self._admission.teams

    def of(self, person: Person, *roles: str) -> list[str]:
        """The teams in which the person has one of these `GROUPS`, by default any."""
        own, teams = set(person.groups), self._admission.teams.items()
        return [name for name, team in teams if any(own.intersection(team.groups[role]) for role in roles or GROUPS)]

    async def delete(self, name: str, by: Maker) -> None:
        """Delete a stored team. If the configuration has a team of that name too, the keys stay in that one.

        Raises:
            HttpProblem: 404 there is none, 409 it has keys, or is only in the configuration.
        """
        if name in self._admission.configured_teams and name in self._admission.stored_teams:
            if self._postgres is not None:
                async with self._postgres.transaction() as connection:
                    await connection.execute("DELETE FROM gateway.teams WHERE name = %s", (name,))
                    await write_change(connection, Change(TEAM + name, "move", by, []))
        else:
            self._check_own(name)
            await self._delete_if_empty(name, by)
        self._admission.remove_team(name)
        self._loaded.pop(name, None)

    async def _delete_if_empty(self, name: str, by: Maker) -> None:
        keys = self._admission.keys_of(name)
        if self._postgres is None:
            if name not in self._admission.teams:
                raise _no_team(name)
            _check_empty(name, keys)
            await self._history.record(_change(name, self._in_memory(name), None, by))
        else:
            async with self._postgres.transaction() as connection:
                # This waits for a host that is giving the team a key, so the next statement sees that key.
                cursor = await connection.execute(_DELETE, (name,))
                row = await cursor.fetchone()
                if row is None:
                    raise _no_team(name)
                await write_change(connection, _change(name, TeamSettings.model_validate_json(row[0]), None, by))
                cursor = await connection.execute("SELECT name FROM gateway.keys WHERE limits->>'team' = %s", (name,))
                stored_keys = [key for (key,) in await cursor.fetchall()]
                configured_keys = [key for key in keys if key in self._admission.configured]
                _check_empty(name, configured_keys + stored_keys)

    def names(self) -> list[str]:
        return list(self._admission.teams)

    def listed(self, names: Iterable[str]) -> list[dict[str, Any]]:
        """Those of these teams that exist, with their limits, their keys and their spend in their present periods."""
        teams = self._admission.teams
        keys_of: dict[str, dict[str, Key]] = {name: {} for name in names if name in teams}
        for name, key in self._admission.by_name.items():
            if key.team_name in keys_of:
                keys_of[key.team_name][name] = key
        return [
            {
                "name": name,
                "configured": name in self._admission.configured_teams,
                "clash": sentence_about(teams[name]),
                "keys": list(keys),
                **limits_of(teams[name]),
                **teams[name].groups,
                "members": [] if teams[name].member_budget.usd is None else self._members_of(keys.values()),
            }
            for name, keys in keys_of.items()
        ]

    def _members_of(self, keys: Iterable[Key]) -> list[dict[str, Any]]:
        """The people with these keys, and what they have spent of their budgets."""
        members = {}
        for key in keys:
            if key.member is not None:
                person, name = self._admission.owner_of(key.tenant)
                spent = key.member.spending.spent(period_of(key.member.budget_period))
                members[name, person] = {"person": person, "name": name, "spent_usd": _usd(spent)}
        return [members[each] for each in sorted(members)]

    async def load(self) -> None:
        """Take over what other hosts have made, changed or deleted."""
        assert self._postgres is not None
        query = f"SELECT name, {_SETTINGS_SQL} FROM gateway.teams"
        rows = dict[str, str](await self._postgres.fetch_all(query))
        for name, limits in rows.items():
            if self._loaded.get(name) != limits:
                self._admission.add_team(name, TeamSettings.model_validate_json(limits))
        for name in self._admission.stored_teams.keys() - rows.keys():
            self._admission.remove_team(name)
        self._loaded = rows

    def _check_own(self, name: str) -> None:
        if name in self._admission.configured_teams:
            raise HttpProblem(409, f"the team {name} is in the configuration: change it there")
        # Postgres refuses some texts that are no names.
        if not NAME.fullmatch(name):
            raise _no_team(name)


def _change(name: str, before: TeamSettings | None, after: TeamSettings | None, by: Maker) -> Change:
    if before is None:
        action = "create"
    elif after is None:
        action = "delete"
    else:
        action = "edit"
    return Change(TEAM + name, action, by, differences(settings_of(before), settings_of(after)))


def _no_team(name: str) -> HttpProblem:
    return HttpProblem(404, f"there is no team named {name}")


def _check_empty(name: str, keys: list[str]) -> None:
    if keys:
        named = ", ".join(keys[:_KEYS_NAMED_MAX])
        raise HttpProblem(409, f"the team {name} has keys ({named}): move them to another team, or revoke them")


def names_a_limit(given: LimitedSettings) -> bool:
    """Whether a limit was given, even as null. Groups are no limits, and neither is a period without its budget."""
    return bool(given.model_fields_set - {*GROUPS, *BUDGETS.values()})


def check_storable(limits: LimitedSettings) -> None:
    """Raise `HttpProblem` 422 for a name that Postgres cannot keep."""
    if any("\0" in name for name in (*limits.models, *limits.tools, *limits.provider_objects)):
        raise HttpProblem(422, "the name of a model, a tool or an object has the character NUL: remove it")


def stored(limits: LimitedSettings) -> tuple[str, str]:
    """The columns `limits` and `provider_objects`."""
    text = limits.model_dump_json(exclude_none=True, exclude={*GROUPS, "provider_objects"})
    return text, json.dumps(limits.provider_objects)


def limits_of(account: Key) -> dict[str, Any]:
    """The limits and spending of a key or team."""
    spent = account.spending.spent(period_of(account.budget_period))
    return {
        "models": list(account.models),
        "tools": list(account.tools),
        "provider_objects": list(account.provider_objects),
        "requests_per_minute": per_minute_of(account.requests),
        "tokens_per_minute": per_minute_of(account.tokens),
        "parallel_requests_max": account.parallel_requests_max,
        "budget_usd": _usd(account.spending.budget_nano_usd),
        "budget_period": account.budget_period,
        **(account.member_budget.settings("member") if account.kind == "team" else account.customer_budgets.settings()),
        "spent_usd": _usd(spent),
        "unsettled_usd": _usd(account.spending.unsettled_nano_usd),
    }


def _usd(nano_usd: int | None) -> float | None:
    return None if nano_usd is None else nano_usd / NANO
