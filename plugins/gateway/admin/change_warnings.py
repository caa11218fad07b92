"""Tells the sender of a change to a key or a team about effects that the request does not show."""

import json
from collections.abc import Iterable, Mapping
from typing import Any

from pydantic import BaseModel

from host.api import HttpProblem, Remark
from plugins.gateway.config.filters import FilterSettings
from plugins.gateway.config.settings import BUDGETS, TeamSettings
from plugins.gateway.keys.key import GROUPS
from plugins.gateway.keys.teams import names_a_limit


def removed_limits(before: TeamSettings, given: TeamSettings) -> dict[str, Any]:
    """The limits that a PUT has removed, with their former values. A period that fell back to a month is one."""
    if not names_a_limit(given):
        return {}
    kept = _limits_in(given)
    removed = {name: value for name, value in _limits_in(before).items() if name not in kept}
    for period in given.model_fields_set.intersection(BUDGETS.values()):
        removed.pop(period, None)
    return removed


def replacement_warnings(before: TeamSettings, given: TeamSettings) -> list[str]:
    """What a PUT has removed, or that it has kept limits that its sender may have meant to remove."""
    removed = removed_limits(before, given)
    if removed:
        values = "; ".join(f"{name} = {json.dumps(value, ensure_ascii=False)}" for name, value in removed.items())
        return [f"Removed from the team: {values}. To change only some limits, use `teams edit` or PATCH."]
    if _limits_in(before) and given.model_fields_set <= set(BUDGETS.values()):
        return ["You named no limit, so the team keeps its limits. To remove one, use `teams edit --remove` or PATCH."]
    return []


def sentences_of(remarks: Iterable[Remark], given: BaseModel) -> list[str]:
    """The review's remarks about the limits that a request names. Raises `HttpProblem` 422 if one of them refuses."""
    sentences = []
    for remark in remarks:
        (field,) = remark.key
        if field not in given.model_fields_set:
            continue
        if remark.refuses:
            raise HttpProblem(422, f"{field}: {remark.text}")
        ending = "" if remark.text.endswith("?") else "."
        sentences.append(f"In {field}, {remark.text}{ending}")
    return sentences


def filter_warnings(filters: Mapping[str, FilterSettings], key: str, former_team: str, team: str) -> list[str]:
    """One sentence for each filter that a key has left behind in its former team."""
    return [
        f"The filter {name} no longer guards this key."
        for name, required in filters.items()
        if required.guards(key, former_team) and not required.guards(key, team)
    ]


def _limits_in(team: TeamSettings) -> dict[str, Any]:
    return team.model_dump(exclude=set(GROUPS), exclude_defaults=True)
