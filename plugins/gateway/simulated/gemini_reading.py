"""Reads a request as Gemini does. Pure."""

import re
from typing import Any, Final

from pydantic.alias_generators import to_camel

_CALLERS_OWN: Final = ("args", "response", "labels", "parametersJsonSchema", "responseJsonSchema", "default", "example")
"""Members in which the caller chooses the names."""
_LISTS: Final = ("contents", "parts", "tools", "functionDeclarations")
SIGNS_CALLS: Final = re.compile(r"gemini-([3-9]|\d\d)")
"""The models whose calls have an id and a signature."""
_NEEDS_IDS: Final = re.compile(r"gemini-(3\.[5-9]|[4-9]|\d\d)")


def canonical(value: Any) -> Any:
    """A request in its usual spelling. Google also takes names with underscores, and one object in place of a list."""
    if isinstance(value, list):
        return [canonical(item) for item in value]
    if not isinstance(value, dict):
        return value
    made: dict[str, Any] = {}
    for given, member in value.items():
        name = to_camel(given)
        if name in _CALLERS_OWN:
            made[name] = member
        elif name == "properties":
            made[name] = {each: canonical(schema) for each, schema in member.items()}
        elif name in _LISTS and isinstance(member, dict):
            made[name] = [canonical(member)]
        else:
            made[name] = canonical(member)
    return made


def answers_nothing(model: str, body: dict[str, Any]) -> bool:
    """Whether a tool's result lacks the id of its call. From 3.5 on, the answer is then empty, without an error."""
    if not _NEEDS_IDS.match(model):
        return False
    parts = [part for turn in body.get("contents") or () for part in turn.get("parts") or ()]
    called = {part["functionCall"].get("id") for part in parts if "functionCall" in part}
    answered = {part["functionResponse"].get("id") for part in parts if "functionResponse" in part}
    return None in answered or not answered <= called
