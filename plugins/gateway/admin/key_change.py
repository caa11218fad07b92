"""A change of a key or a team, as a JSON merge patch (RFC 7396) that can also say what its sender has seen."""

from collections.abc import Mapping
from typing import Any, Final, TypeVar

from pydantic import BaseModel, ConfigDict, Field, create_model, field_validator

from host.api import EditConflict, FieldConflict, merge_edit, refuse_truth_value
from plugins.gateway.admin.listed_members import OF_A_KEY, OF_A_TEAM, with_listed_members
from plugins.gateway.config.settings import NUMBER_LIMITS, LimitedSettings, TeamSettings
from plugins.gateway.core.usage import NANO
from plugins.gateway.keys.manager import KeyLimits

_Limits = TypeVar("_Limits", bound=LimitedSettings)
_SHOWN: Final = "The values that the sender has seen. If a changed member has another value by now, the answer is 409."


def _change_model(kind: str, limits: type[LimitedSettings], listed: tuple[str, ...]) -> type[BaseModel]:
    members: dict[str, Any] = {
        name: (field.rebuild_annotation() | None, None) for name, field in limits.model_fields.items()
    }
    config = ConfigDict(extra="forbid", frozen=True)
    validators: dict[str, Any] = {"numbers": field_validator(*NUMBER_LIMITS, mode="before")(refuse_truth_value)}
    values: Any = create_model(f"{kind}Values", __config__=config, __validators__=validators, **members)
    change = create_model(
        f"{kind}Change",
        __base__=values,
        __doc__="The limits to change. A member that is not sent stays as it is, and null removes a limit.",
        shown=(values | None, Field(default=None, description=_SHOWN)),
    )
    return with_listed_members(change, listed)


KeyChange: Final = _change_model("Key", KeyLimits, OF_A_KEY)
TeamChange: Final = _change_model("Team", TeamSettings, OF_A_TEAM)
WholeTeam: Final = with_listed_members(TeamSettings, OF_A_TEAM)


def changed(limits: _Limits, change: BaseModel) -> _Limits:
    """The limits after a `KeyChange` or a `TeamChange`. Raises `EditConflict`."""
    model = type(limits)
    mine = change.model_dump(exclude_unset=True)
    shown = mine.pop("shown", None) or {}
    shown = _comparable(model, shown)
    mine = _comparable(model, mine)
    stored = _comparable(model, limits.model_dump())
    conflicts = _budget_conflicts(shown, mine, stored)
    try:
        merged = merge_edit(shown=shown, mine=mine, stored=stored)
    except EditConflict as error:
        raise EditConflict([*error.conflicts, *conflicts]) from None
    if conflicts:
        raise EditConflict(conflicts)
    return model.model_validate(merged)


def _budget_conflicts(shown: dict[str, Any], mine: dict[str, Any], stored: dict[str, Any]) -> list[FieldConflict]:
    """An amount and its period are one limit. A change of one conflicts with somebody else's change of the other."""
    wanted = shown | mine
    is_removed = "budget_usd" in mine and mine["budget_usd"] is None and shown.get("budget_usd") is not None
    conflicts = []
    for edited, other in (("budget_usd", "budget_period"), ("budget_period", "budget_usd")):
        is_edited = edited in mine and (edited not in shown or mine[edited] != shown[edited])
        is_stale = other in shown and wanted[other] == shown[other] != stored[other]
        if is_edited and is_stale and not is_removed:
            conflicts.append(FieldConflict(other, shown=shown[other], mine=wanted[other], stored=stored[other]))
    return conflicts


def _comparable(model: type[LimitedSettings], members: Mapping[str, Any]) -> dict[str, Any]:
    """The members with the default in place of null, and with the budget rounded as the lists show it."""
    values = {name: model.model_fields[name].default if value is None else value for name, value in members.items()}
    if values.get("budget_usd") is not None:
        values["budget_usd"] = round(values["budget_usd"] * NANO) / NANO
    return values
