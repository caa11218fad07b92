"""A change of a key or a team, as a JSON merge patch (RFC 7396) that can also say what its sender has seen."""

from collections.abc import Mapping
from typing import Any, Final, TypeVar

from pydantic import BaseModel, ConfigDict, Field, create_model, field_validator

from host.api import EditConflict, FieldConflict, HttpProblem, merge_edit, refuse_truth_value
from plugins.gateway.admin.listed_members import OF_A_KEY, OF_A_TEAM, with_listed_members
from plugins.gateway.config.customer_exceptions import EXCEPTIONS_MAX, ExceptionChanges
from plugins.gateway.config.settings import BUDGETS, NUMBER_LIMITS, LimitedSettings, TeamSettings
from plugins.gateway.core.usage import NANO
from plugins.gateway.keys.manager import KeyLimits

_Limits = TypeVar("_Limits", bound=LimitedSettings)
_EXCEPTIONS: Final = "customer_exceptions"
_SHOWN: Final = "The values that the sender has seen. If a changed member has another value by now, the answer is 409."


def _change_model(kind: str, limits: type[LimitedSettings], listed: tuple[str, ...]) -> type[BaseModel]:
    members: dict[str, Any] = {
        name: (field.rebuild_annotation() | None, None) for name, field in limits.model_fields.items()
    }
    if _EXCEPTIONS in members:
        members[_EXCEPTIONS] = (ExceptionChanges | None, None)
    config = ConfigDict(extra="forbid", frozen=True)
    numbers = [name for name in NUMBER_LIMITS if name in members]
    validators: dict[str, Any] = {"numbers": field_validator(*numbers, mode="before")(refuse_truth_value)}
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
    exceptions, conflicts = _changed_exceptions(limits, shown, mine)
    shown = _comparable(model, shown)
    mine = _comparable(model, mine)
    stored = _comparable(model, limits.model_dump())
    for amount, period in BUDGETS.items():
        conflicts += _budget_conflicts(amount, period, shown, mine, stored)
    try:
        merged = merge_edit(shown=shown, mine=mine, stored=stored)
    except EditConflict as error:
        raise EditConflict([*error.conflicts, *conflicts]) from None
    if conflicts:
        raise EditConflict(conflicts)
    return model.model_validate(merged | exceptions)


def _changed_exceptions(
    limits: LimitedSettings, shown: dict[str, Any], mine: dict[str, Any]
) -> tuple[dict[str, Any], list[FieldConflict]]:
    """The member with a key's exceptions if it changes, and its conflict. Each customer counts as a field of its own.

    A customer that the shown exceptions lack was shown without one.
    """
    if _EXCEPTIONS not in mine:
        return {}, []
    stored = getattr(limits, _EXCEPTIONS)
    has_seen = _EXCEPTIONS in shown
    seen = shown.pop(_EXCEPTIONS, None) or {}
    wanted = mine.pop(_EXCEPTIONS)
    if wanted is None:
        wanted = dict.fromkeys(seen if has_seen else stored)
    try:
        merged = merge_edit(
            shown={name: seen.get(name) for name in wanted} if has_seen else {},
            mine=wanted,
            stored=dict.fromkeys(wanted) | stored,
        )
    except EditConflict as error:
        sides = ("shown", "mine", "stored")
        values = {side: {each.field: getattr(each, side) for each in error.conflicts} for side in sides}
        return {}, [FieldConflict(_EXCEPTIONS, **values)]
    kept = {name: value for name, value in merged.items() if value is not None}
    if len(kept) > EXCEPTIONS_MAX:
        raise HttpProblem(422, f"{_EXCEPTIONS}: a key can have at most {EXCEPTIONS_MAX} exceptions. Remove some")
    return {_EXCEPTIONS: kept}, []


def _budget_conflicts(
    amount: str, period: str, shown: dict[str, Any], mine: dict[str, Any], stored: dict[str, Any]
) -> list[FieldConflict]:
    """An amount and its period are one limit. A change of one conflicts with somebody else's change of the other."""
    wanted = shown | mine
    is_removed = amount in mine and mine[amount] is None and shown.get(amount) is not None
    conflicts = []
    for edited, other in ((amount, period), (period, amount)):
        is_edited = edited in mine and (edited not in shown or mine[edited] != shown[edited])
        is_stale = other in shown and wanted[other] == shown[other] != stored[other]
        if is_edited and is_stale and not is_removed:
            conflicts.append(FieldConflict(other, shown=shown[other], mine=wanted[other], stored=stored[other]))
    return conflicts


def _comparable(model: type[LimitedSettings], members: Mapping[str, Any]) -> dict[str, Any]:
    """The members with the default in place of null, and with the budget rounded as the lists show it."""
    values = {name: model.model_fields[name].default if value is None else value for name, value in members.items()}
    for amount in BUDGETS:
        if values.get(amount) is not None:
            values[amount] = round(values[amount] * NANO) / NANO
    return values
