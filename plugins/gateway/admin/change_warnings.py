"""Tells the sender of a change to a key or a team about effects that the request does not show."""

import json
from datetime import UTC, datetime
from typing import Any

from pydantic import BaseModel

from plugins.gateway.config.settings import LimitedSettings, TeamSettings
from plugins.gateway.keys.admission import GROUPS
from plugins.gateway.keys.teams import names_a_limit


def removed_limits(before: TeamSettings, given: TeamSettings) -> dict[str, Any]:
    """The limits that a PUT has removed, with their former values. A period that fell back to a month is one."""
    if not names_a_limit(given):
        return {}
    kept = _limits_in(given)
    removed = {name: value for name, value in _limits_in(before).items() if name not in kept}
    if "budget_period" in given.model_fields_set:
        removed.pop("budget_period", None)
    return removed


def replacement_warnings(before: TeamSettings, given: TeamSettings) -> list[str]:
    """What a PUT has removed, or that it has kept limits that its sender may have meant to remove."""
    removed = removed_limits(before, given)
    if removed:
        values = "; ".join(f"{name} = {json.dumps(value, ensure_ascii=False)}" for name, value in removed.items())
        return [f"Removed from the team: {values}. To change only some limits, use `teams edit` or PATCH."]
    if _limits_in(before) and given.model_fields_set <= {"budget_period"}:
        return ["You named no limit, so the team keeps its limits. To remove one, use `teams edit --remove` or PATCH."]
    return []


def value_warnings(given: BaseModel) -> list[str]:
    """One sentence for each list with a name that is probably a mistake, and one for a last day in the past."""
    warnings = []
    for field, names in given.model_dump(include={"models", "tools", *GROUPS}, exclude_none=True).items():
        # The commas of an LDAP name, such as cn=staff,dc=example, are no mistake.
        doubtful = [name for name in names if "," in name and "=" not in name]
        if doubtful:
            warnings.append(f'In {field}, "{doubtful[0]}" counts as one name. If you meant several, list each alone.')
        if "" in names:
            warnings.append(f"In {field}, the empty name matches nothing. To allow all, leave {field} out.")
        padded = [name for name in names if name != name.strip()]
        if padded:
            warnings.append(f'In {field}, the spaces around "{padded[0]}" are part of the name.')
    last_day = getattr(given, "expires", None)
    if last_day and last_day < datetime.now(UTC).date().isoformat():
        warnings.append(f"The key's last day was {last_day}, so its requests get 401.")
    return warnings


def _limits_in(team: TeamSettings) -> dict[str, Any]:
    return team.model_dump(include=set(LimitedSettings.model_fields), exclude_defaults=True)
