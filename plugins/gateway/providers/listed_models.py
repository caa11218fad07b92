"""What a provider's list of models says about one model."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

from plugins.gateway.core.descriptions import ListForm
from plugins.gateway.core.lessons.lesson import Lesson
from plugins.gateway.core.lessons.remedies import MODES, nearest_mode
from plugins.gateway.core.translation.efforts import EFFORTS, nearest_effort
from plugins.gateway.core.usage import nested

LIFECYCLES: Final = ("active", "deprecated", "retired")


@dataclass(frozen=True, slots=True)
class Listed:
    """`lessons` stand for the efforts and the types of thinking that the model lacks. None means unknown."""

    lifecycle: str = "active"
    deprecated_at: datetime | None = None
    ends_at: datetime | None = None
    window: int | None = None
    output_max: int | None = None
    lessons: tuple[Lesson, ...] = ()


PLAIN: Final = Listed()


def listed_in(item: Mapping[str, Any], form: ListForm | None) -> Listed:
    """Read an item of a list. A member with an unexpected value counts as unknown."""
    if form is None:
        return PLAIN
    ends_at = _time(item.get(form.ends_at))
    lifecycle = item.get(form.lifecycle)
    if lifecycle not in LIFECYCLES:
        lifecycle = "active" if ends_at is None else "deprecated"
    modes = nested(item, *form.modes) if form.modes else None
    efforts = nested(item, *form.efforts) if form.efforts else None
    return Listed(
        lifecycle=str(lifecycle),
        deprecated_at=_time(item.get(form.deprecated_at)),
        ends_at=ends_at,
        window=_tokens(item.get(form.window)),
        output_max=_tokens(item.get(form.output_max)),
        lessons=(*_lessons_of_modes(modes), *_lessons_of_efforts(efforts)),
    )


def _lessons_of_modes(table: Any) -> list[Lesson]:
    taken = _with_support(table, MODES, is_supported=True)
    refused = _with_support(table, MODES, is_supported=False)
    return [Lesson("", ("thinking", "type"), json.dumps(mode), nearest_mode(mode, taken)) for mode in refused]


def _lessons_of_efforts(table: Any) -> list[Lesson]:
    taken = _with_support(table, EFFORTS, is_supported=True)
    has_none = nested(table, "supported") is False
    lessons = []
    for effort in EFFORTS if has_none else _with_support(table, EFFORTS, is_supported=False):
        replacement = nearest_effort(effort, taken) if taken and not has_none else None
        lessons.append(Lesson("", ("output_config", "effort"), json.dumps(effort), replacement))
    return lessons


def _with_support(table: Any, names: tuple[str, ...], *, is_supported: bool) -> list[str]:
    """A name that the table lacks is neither supported nor refused."""
    return [name for name in names if nested(table, name, "supported") is is_supported]


def _tokens(value: Any) -> int | None:
    return value if type(value) is int and value > 0 else None


def _time(value: Any) -> datetime | None:
    try:
        time = datetime.fromisoformat(value)
    except TypeError, ValueError:
        return None
    return time if time.tzinfo else time.replace(tzinfo=UTC)
