"""The records that the modules of the three APIs share."""

from collections.abc import Container
from dataclasses import dataclass, field
from typing import Any, Final

from plugins.gateway.core.errors import ApiError


@dataclass(slots=True)
class Carried:
    """What a request has from earlier answers."""

    values: list[str] = field(default_factory=list)
    """In the order of the conversation."""
    vital: list[str] = field(default_factory=list)
    """Those values whose removal loses a part of the conversation, such as a compaction item."""
    of_gateway: list[str] = field(default_factory=list)
    """The ids that the gateway has invented. No provider knows them."""
    members: set[str] = field(default_factory=set)
    """The further members that the assistant's messages have in Chat Completions."""

    def add(self, value: str, *, is_vital: bool = False) -> None:
        """Add a value, unless it is empty."""
        if value:
            self.values.append(value)
        if value and is_vital:
            self.vital.append(value)


NOTHING: Final = Carried()
"""Shared by all requests that plainly carry nothing. Never add to it."""


@dataclass(slots=True)
class Removal:
    """The values that a request loses. `left_out` collects the names of their places."""

    values: Container[str]
    is_translated: bool
    left_out: list[str] = field(default_factory=list)


def unreadable_compaction(member: str) -> ApiError:
    """The refusal that skips a target which would lack the compacted part of a conversation."""
    message = (
        "Only the account that compacted this conversation can read its compacted part. "
        "Ask that account's model, or send the whole conversation."
    )
    return ApiError(400, "compacted_elsewhere", message, param=member)


def objects_in(value: Any) -> list[dict[str, Any]]:
    """The objects in a list. Any other value has none."""
    if type(value) is not list:
        return []
    return [each for each in value if type(each) is dict]


def text_at(holder: Any, name: str) -> str:
    """The text in a member of an object, or else ""."""
    value = holder.get(name) if type(holder) is dict else None
    return value if type(value) is str else ""


def without(holder: dict[str, Any], *names: str) -> dict[str, Any]:
    """A copy that lacks these members."""
    return {name: value for name, value in holder.items() if name not in names}
