"""Rewrites JSON schemas into the subset that each maker enforces, as the makers' SDKs do. Inputs stay as they are."""

from collections.abc import Callable, Mapping
from functools import reduce
from operator import getitem
from typing import Any, Final

from pydantic_core import to_json

Schema = Mapping[str, Any]

_BY_NAME: Final = ("properties", "$defs", "definitions")
_COMBINED: Final = ("anyOf", "oneOf", "allOf")
_ANYWHERE: Final = ("title", "description", "$defs", "definitions")
_OF_CLAUDE: Final = ("type", "properties", "required", "additionalProperties", "items", "enum", "const")
_VALUES_OF_CLAUDE: Final[Mapping[str, tuple[Any, ...]]] = {
    "format": ("date-time", "time", "date", "duration", "email", "hostname", "uri", "ipv4", "ipv6", "uuid"),
    "minItems": (0, 1),
}
_TYPES: Final = {str: "string", int: "integer", float: "number", bool: "boolean", type(None): "null"}
OPTIONS_MAX: Final = 32
NODES_MAX: Final = 2000
"""With all references followed. A small schema can refer to its parts exponentially often."""


class Unenforceable(Exception):
    """The provider would refuse the schema, or its subset would lose data."""


def for_claude(schema: Schema) -> Schema:
    """The schema with closed objects, and other constraints in the descriptions. Raises `Unenforceable`."""
    made = _closed(_mapped(schema, for_claude))
    alone: list[str] = [name for name in ("$ref", "anyOf", "allOf") if name in made]
    if alone[1:] or (alone and made.keys() & {"properties", "items"}):
        raise Unenforceable
    known = alone or [*_OF_CLAUDE, *(name for name, good in _VALUES_OF_CLAUDE.items() if made.get(name) in good)]
    return _described(made, [name for name in made if name not in (*known, *_ANYWHERE)])


def for_openai(schema: Schema) -> Schema:
    """The schema for OpenAI's strict mode, in which every property is required. Raises `Unenforceable`."""
    made = _closed(_mapped(schema, for_openai))
    if "properties" in made:
        made["required"] = list(made["properties"])
    if "allOf" in made:
        made["anyOf"] = made.pop("allOf")
    return _with_lone_reference(_described(made, ["default"]))


def for_gemini(schema: Schema) -> Schema:
    """The schema of an answer without `const`, which Gemini ignores."""
    made = _mapped(schema, for_gemini)
    if isinstance(made.get("const"), str):
        made["enum"] = [made.pop("const")]
    return _with_lone_reference(made)


def as_object(schema: Schema) -> Schema:
    """The schema of a tool's arguments as a plain object. Claude, Bedrock and OpenAI refuse any other root."""
    if schema.get("type") == "object" and not any(name in schema for name in _COMBINED):
        return schema
    made = {"type": "object", "properties": {}, **_resolved(schema, schema), **schema}
    made.pop("$ref", None)
    for option in (option for name in _COMBINED for option in made.get(name, ())[:OPTIONS_MAX]):
        made["properties"] = _resolved(option, schema).get("properties", {}) | made["properties"]
    return _described(made, list(_COMBINED))


def nodes_of(schema: Schema) -> list[Schema]:
    """Every part of a schema, with references followed. Raises `Unenforceable` if it is recursive or too large."""
    found = [schema]
    for node in found:
        if len(found) > NODES_MAX:
            raise Unenforceable
        if "$ref" in node:
            found.append(_resolved(node, schema))
        else:
            _mapped({name: value for name, value in node.items() if name not in _ANYWHERE}, found.append)
    return found


def _resolved(node: Schema, root: Schema) -> Schema:
    """The target of a reference. Any other node, and a reference that leads nowhere, stands for itself."""
    try:
        return reduce(getitem, node["$ref"][:1000].split("/")[1:], root)
    except LookupError, TypeError:
        return node


def _mapped(schema: Schema, change: Callable[[Schema], Any]) -> dict[str, Any]:
    """A copy with `change` applied to each schema directly inside. `true` stands for the empty schema."""
    made = dict(schema)
    for name, value in schema.items():
        if name in _BY_NAME:
            made[name] = {key: change({} if each is True else each) for key, each in value.items() if each is not False}
        elif name in _COMBINED:
            made[name] = [change({} if each is True else each) for each in value if each is not False]
        elif name == "items" and isinstance(value, dict):
            made[name] = change(value)
    return made


def _closed(node: dict[str, Any]) -> dict[str, Any]:
    """Give a node the form that both strict modes demand."""
    if "oneOf" in node:
        node["anyOf"] = node.pop("oneOf")
    kinds = [_TYPES.get(type(value)) for value in ([node["const"]] if "const" in node else node.get("enum", ()))]
    if kinds := list(dict.fromkeys(kinds)):
        node.setdefault("type", kinds if kinds[1:] else kinds[0])
    if None in kinds or node.get("allOf", [])[1:] or len(node.get("required", ())) > len(node.get("properties", ())):
        raise Unenforceable
    if node.keys() & {"$ref", "anyOf", "allOf"}:
        return _described(node, ["type"])
    if "properties" in node or "object" in node.get("type", ""):
        # A closed map could only be empty.
        if node.get("additionalProperties", "properties" not in node) is not False:
            raise Unenforceable
        return {"type": "object", "properties": {}, **node, "additionalProperties": False}
    if "type" not in node or ("array" in node["type"] and not isinstance(node.get("items"), dict)):
        raise Unenforceable
    return node


def _described(node: dict[str, Any], names: list[str]) -> dict[str, Any]:
    """Move these keywords into the description, where the model still reads them."""
    if moved := {name: node.pop(name) for name in names if name in node}:
        node["description"] = f"{node.get('description') or ''}\n\n{to_json(moved).decode()}".lstrip()
    return node


def _with_lone_reference(node: dict[str, Any]) -> dict[str, Any]:
    """OpenAI and Gemini take no keyword beside `$ref`."""
    if "$ref" in node and not all(name.startswith("$") for name in node):
        node["anyOf"] = [{"$ref": node.pop("$ref")}]
    return node
