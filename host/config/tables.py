"""Markdown tables of all configuration keys. Types, defaults, bounds and descriptions come from the models."""

import re
from collections.abc import Callable, Iterator
from types import UnionType
from typing import Annotated, Any, Final, Literal, Union, get_args, get_origin

from pydantic import BaseModel, TypeAdapter
from pydantic.fields import FieldInfo
from pydantic_core import PydanticUndefined

from host.base.units import format_duration, format_size
from host.config.errors import alternatives, is_model
from host.config.loading import Models
from host.config.settings import SECTIONS, PluginSettings
from host.config.sources import Keys
from host.config.toml_text import toml_value

HEAD: Final = """# Every key of the configuration

Written by `quartet schema --markdown` from the models that check the
configuration; [configuration.md](configuration.md) says how it is read. A duration carries its unit (`"250ms"`, `"5s"`,
`"1h30m"`; a bare number is seconds), and so does a size (`"64KiB"`, `"10MB"`; a bare number is bytes). A retention
is a duration after which data are deleted, and a number below 1,000 needs its unit there. A secret is a
reference: `{ env = "NAME" }` or `{ file = "PATH" }`. Names in capitals are yours to choose.
"""
_COLUMNS: Final = "| key | type | default | bounds | what it is |\n| --- | --- | --- | --- | --- |"
_UNITS: Final = {"_per_s": "per second", "_per_minute": "per minute", "_usd": "US dollars"}
_SPELLED: Final = {"bool": "`true` or `false`", "int": "whole number", "float": "number", "str": "text", "Path": "path"}
_MARKS: Final = {
    "'1h30m'": "duration",
    "'30d'": "retention",
    "'16MiB'": "size",
    "'embedded'": '`"embedded"`, a URL or a secret',
    "'env'": "secret",
}
"""Identifies the host's own types in a JSON Schema."""
_WRITTEN: Final = {"duration": format_duration, "retention": format_duration, "size": format_size}
_BOUNDS: Final = {"ge": "≥ {}", "gt": "> {}", "le": "≤ {}", "lt": "< {}"}
_LENGTHS: Final = {"min_length": "at least {} long", "max_length": "at most {} long"}


def markdown(models: Models) -> str:
    """The tables of the host's sections and of these plugins' ones."""
    lines = [HEAD]
    for name, section in SECTIONS.items():
        lines += _section((name,), section)
    lines.append(
        "## Every `[plugins.NAME]`\n\nThese keys belong to the host, and work in the section of every plugin.\n"
    )
    lines += [_COLUMNS, *_rows(PluginSettings), ""]
    for name, model in models.items():
        if model is not None:
            lines += _section(("plugins", name), model)
    return "\n".join(lines)


def _section(keys: Keys, model: type[BaseModel]) -> Iterator[str]:
    """A heading, the table of a model's own keys, and the sections of the models inside."""
    about = " ".join((model.__doc__ or "").split("\n\n")[0].split())
    about = re.sub(r"^`[^`]*`: ", "", about)
    yield f"## `[{'.'.join(keys)}]`\n\n{about[:1].upper()}{about[1:]}\n"
    yield _COLUMNS
    yield from _rows(model)
    yield ""
    for name, inner in _inner_models(model):
        yield from _section((*keys, *name), inner)


def _rows(model: type[BaseModel]) -> Iterator[str]:
    for name, field in model.model_fields.items():
        if is_model(field.annotation):
            continue
        unit = next((f", {unit}" for end, unit in _UNITS.items() if name.endswith(end)), "")
        columns = (
            f"`{name}`",
            _type_of(_annotated(field)) + unit,
            _default_of(field),
            ", ".join(_bounds_of(field)),
            field.description or "",
        )
        yield f"| {' | '.join(columns)} |"


def _inner_models(model: type[BaseModel]) -> Iterator[tuple[Keys, type[BaseModel]]]:
    """Yield the nested models with their key paths; NAME is a placeholder for a user-chosen key."""
    for name, field in model.model_fields.items():
        annotation = field.annotation
        if is_model(annotation):
            yield (name,), annotation
        for inner in alternatives(annotation):
            item = _bare(get_args(inner)[-1 if get_origin(inner) is dict else 0]) if get_args(inner) else None
            if get_origin(inner) in (dict, tuple) and is_model(item):
                yield (name, "NAME") if get_origin(inner) is dict else (name,), item
            elif inner is not annotation and is_model(inner):
                yield (name,), inner


def _bare(annotation: Any) -> Any:
    return _bare(get_args(annotation)[0]) if get_origin(annotation) is Annotated else annotation


def _annotated(field: FieldInfo) -> Any:
    """The type of a field with all that annotates it, as its model was given it."""
    return Annotated[field.annotation, *field.metadata] if field.metadata else field.annotation


def _type_of(annotation: Any) -> str:
    """A type in the words of the page."""
    schema = TypeAdapter(annotation).json_schema()
    if "enum" in schema:
        return ", ".join(f'`"{value}"`' for value in schema["enum"])
    for mark, words in _MARKS.items():
        if mark in str(schema) and not {"items", "additionalProperties", "$defs"} & set(schema):
            return words
    return " or ".join(dict.fromkeys(_kind_of(each) for each in alternatives(annotation)))


def _kind_of(plain: Any) -> str:
    origin, arguments = get_origin(plain), get_args(plain)
    if origin is Literal:
        return ", ".join(f'`"{value}"`' for value in arguments)
    if origin is dict:
        return "table by NAME" if is_model(_bare(arguments[1])) else f"table of {_type_of(arguments[1])}"
    if origin in (tuple, frozenset, list):
        return "list of tables" if is_model(_bare(arguments[0])) else f"list of {_type_of(arguments[0])}"
    return "table" if is_model(plain) else _SPELLED.get(plain.__name__, "value")


def _default_of(field: FieldInfo) -> str:
    value = field.get_default(call_default_factory=True)
    if value is PydanticUndefined:
        return "must be set"
    shown = TypeAdapter(_annotated(field)).dump_python(value, mode="json")
    return "not set" if shown is None else f"`{toml_value(shown)}`"


def _bounds_of(field: FieldInfo) -> Iterator[str]:
    """The bounds of the value, or of its length."""
    write: Callable[[Any], str] = _WRITTEN.get(_type_of(_annotated(field)), lambda value: f"{value:,}")
    for metadata in _metadata_of(field):
        for attribute, words in _BOUNDS.items():
            if (bound := getattr(metadata, attribute, None)) is not None:
                yield words.format(write(bound))
        for attribute, words in _LENGTHS.items():
            if (bound := getattr(metadata, attribute, None)) is not None:
                yield words.format(bound)


def _metadata_of(field: FieldInfo) -> Iterator[Any]:
    """Yield the metadata of a field and of the first member of its union."""
    yield from field.metadata
    annotation: Any = field.annotation
    while get_origin(annotation) in (Annotated, Union, UnionType):
        if get_origin(annotation) is Annotated:
            yield from get_args(annotation)[1:]
        annotation = get_args(annotation)[0]
