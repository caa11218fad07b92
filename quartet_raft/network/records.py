"""Checks the JSON of a handshake against the annotations of a record.

It uses pydantic's validators without pydantic's models, whose import would be a fifth of a node's start.
"""

from dataclasses import MISSING, fields, is_dataclass
from functools import cache
from types import NoneType
from typing import Annotated, Any, Final, Literal, Union, get_args, get_origin, get_type_hints

from pydantic_core import CoreSchema, SchemaValidator, core_schema

_PLAIN: Final[dict[type, CoreSchema]] = {
    int: core_schema.int_schema(),
    bool: core_schema.bool_schema(),
    str: core_schema.str_schema(),
}


@cache
def validator_of(record: type) -> SchemaValidator:
    """Reads a dataclass from an object, and ignores unknown members. `Annotated[str, N]` has at most N characters."""
    return SchemaValidator(_schema_of(record))


def _schema_of(kind: Any) -> CoreSchema:
    origin = get_origin(kind)
    arguments = get_args(kind)
    if kind in _PLAIN:
        return _PLAIN[kind]
    if origin is Annotated:
        return core_schema.str_schema(max_length=arguments[1])
    if origin is Literal:
        return core_schema.literal_schema(list(arguments))
    if origin is Union:
        (inner,) = set(arguments) - {NoneType}
        return core_schema.nullable_schema(_schema_of(inner))
    if origin is dict:
        return core_schema.dict_schema(*map(_schema_of, arguments))
    if origin is tuple and arguments[-1] is ...:
        return core_schema.tuple_schema([_schema_of(arguments[0])], variadic_item_index=0)
    if origin is tuple:
        return core_schema.tuple_schema(list(map(_schema_of, arguments)))
    return _dataclass_schema(kind) if is_dataclass(kind) else _named_tuple_schema(kind)


def _dataclass_schema(kind: Any) -> CoreSchema:
    hints = get_type_hints(kind, include_extras=True)
    members = {}
    for field in fields(kind):
        is_required = field.default is MISSING and field.default_factory is MISSING
        members[field.name] = core_schema.typed_dict_field(_schema_of(hints[field.name]), required=is_required)
    return core_schema.no_info_after_validator_function(
        lambda found: kind(**found), core_schema.typed_dict_schema(members)
    )


def _named_tuple_schema(kind: Any) -> CoreSchema:
    parameters = []
    for name, hint in get_type_hints(kind).items():
        schema = _schema_of(hint)
        if name in kind._field_defaults:
            schema = core_schema.with_default_schema(schema, default=kind._field_defaults[name])
        parameters.append(core_schema.arguments_parameter(name, schema))
    return core_schema.call_schema(core_schema.arguments_schema(parameters), kind)
