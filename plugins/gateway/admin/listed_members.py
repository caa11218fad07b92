"""Lets a program send a key or a team back as a list has shown it, with the members that no request can change."""

from collections.abc import Mapping
from typing import Any, Final, TypeVar

from pydantic import BaseModel, Field, JsonValue, create_model

from host.api import HttpProblem

_Model = TypeVar("_Model", bound=BaseModel)
OF_A_TEAM: Final = ("name", "configured", "clash", "keys", "members", "spent_usd", "unsettled_usd")
OF_A_KEY: Final = (
    *("name", "configured", "clash", "spent_usd", "unsettled_usd"),
    *("person", "person_name", "owner_has_left", "owner_is_absent", "made_by"),
    *("id", "paused", "paused_by", "overlap_ends_at"),
)


def with_listed_members(model: type[_Model], names: tuple[str, ...]) -> type[_Model]:
    """A model that also takes these members, and leaves them out of its dump."""
    read_only = Field(default=None, exclude=True, json_schema_extra={"readOnly": True})
    members: dict[str, Any] = dict.fromkeys(names, (JsonValue, read_only))
    return create_model(model.__name__, __base__=model, __doc__=model.__doc__, **members)


def check_name(given: BaseModel, name: str) -> None:
    """Raise `HttpProblem` 422 if the body has another name than the path."""
    if "name" in given.model_fields_set and vars(given)["name"] != name:
        raise HttpProblem(422, f"name: a name cannot be changed. Leave it out, or write {name}")


def ignored_members(given: BaseModel, listed: Mapping[str, Any], names: tuple[str, ...]) -> list[str]:
    """A sentence about the members that were sent with other values than the list has, if there are any."""
    sent = vars(given)
    differing = [name for name in names if name in given.model_fields_set and sent[name] != listed[name]]
    return [f"Ignored, because no request can change them: {', '.join(differing)}."] if differing else []
