"""Turns pydantic's errors into messages with the key, the place, the expected value and a suggestion.

`server.port (config.toml:7): expected a whole number, found "80a"`. A line never shows the value of a secret, nor of
an unknown key (it may be a misspelt secret).
"""

import difflib
import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import UnionType
from typing import Annotated, Any, Final, TypeGuard, Union, get_args, get_origin

from pydantic import BaseModel, TypeAdapter, ValidationError
from pydantic_core import ErrorDetails

from host.base.crashes import crash_in
from host.base.redaction import redact_document
from host.base.text_files import invisible_character, made_visible
from host.base.validation_messages import EXPECTED, complaint, phrase
from host.config.sources import Keys, RawConfig
from host.config.toml_text import dotted

FOUND_CHARS_MAX: Final = 60
_SOUNDS_SECRET: Final = re.compile(r"token|secret|passw|credential|api_?key|private_?key", re.IGNORECASE)


def problems_of(
    error: ValidationError, model: type[BaseModel], raw: RawConfig, prefix: Keys, *, also_known: Iterable[str] = ()
) -> list[str]:
    """One line for each thing wrong in the section at `prefix`, in pydantic's order.

    `also_known` are keys that may stand beside those of `model`; they count for the suggestions.
    """
    section = value_at(raw.data, prefix)
    expected: dict[tuple[Keys, str], list[str]] = {}
    lines: dict[tuple[Keys, str], str] = {}
    for details in error.errors(include_url=False):
        keys = _real_keys(details["loc"], section, details["type"])
        path = (*prefix, *keys)
        at = place(path, raw)
        if details["type"] == "extra_forbidden":
            beside = also_known if len(keys) == 1 else ()
            known = [*known_keys(model, keys[:-1]), *beside]
            lines[path, "unknown"] = f"{at}: unknown key{hint(str(keys[-1]), known)}"
        elif details["type"] == "missing":
            lines[path, "missing"] = f"{at}: expected {_expectation_at(model, keys)}, found no such key"
        elif details["type"] in ("value_error", "assertion_error"):
            message = complaint(details)
            lines[path, message] = f"{at}: {message}{_found(path, details, ', found ')}"
        else:
            # The members of a union each say what they expected; together they make one line.
            expected.setdefault((path, _found(path, details, "")), []).append(phrase(details))
            lines[path, "expected"] = at
    merged: dict[Keys, tuple[list[str], str]] = {}
    for (path, found), phrases in expected.items():
        merged.setdefault(path, ([], found))[0].extend(phrases)
    return [
        f"{line}: expected {' or '.join(dict.fromkeys(merged[path][0]))}"
        + (f", found {merged[path][1]}" if merged[path][1] else "")
        if kind == "expected"
        else line
        for (path, kind), line in lines.items()
    ]


def place(keys: Sequence[str | int], raw: RawConfig) -> str:
    """The path of a value and, in parentheses, where it was given, when it was."""
    source = raw.source(keys)
    return f"{dotted(keys)} ({source})" if source else dotted(keys)


def invisible_in_values(raw: RawConfig) -> Iterator[str]:
    """A line for each text with an invisible character. Such a value may be meant, so these are not mistakes."""

    def walk(keys: tuple[str | int, ...], value: object) -> Iterator[str]:
        if isinstance(value, str) and (found := invisible_character(value)):
            yield f"{place(keys, raw)}: the value has {found} — if you pasted it by accident, type the value again"
        elif isinstance(value, (Mapping, list)):
            for key, inner in value.items() if isinstance(value, Mapping) else enumerate(value):
                yield from walk((*keys, key), inner)

    return walk((), raw.data)


def hint(name: str, known: Iterable[str]) -> str:
    """` — did you mean "x"?`, or the whole list when nothing is near."""
    names = sorted(set(known))
    near = difflib.get_close_matches(name, names, n=1, cutoff=0.6)
    if near:
        return f' — did you mean "{near[0]}"?'
    return f" — there are {', '.join(names)}" if names else " — there are none here"


def show(value: object) -> str:
    """Format a value as truncated TOML; for a non-scalar, show only its type."""
    if isinstance(value, Mapping):
        return "a table"
    if isinstance(value, (list, tuple)):
        return "an array"
    if value is None or isinstance(value, (str, bool, int, float)):
        text = made_visible(json.dumps(redact_document(value), ensure_ascii=False))
        return text if len(text) <= FOUND_CHARS_MAX else f"{text[: FOUND_CHARS_MAX - 1]}…"
    return type(value).__name__


def known_keys(model: type[BaseModel], keys: Sequence[str | int]) -> list[str]:
    """The keys that the table at `keys` may have, by the model of the section."""
    return [
        info.alias or name
        for kind in types_at(model, keys)
        if is_model(kind)
        for name, info in kind.model_fields.items()
    ]


def types_at(model: type[BaseModel], keys: Sequence[str | int]) -> list[Any]:
    """The types that the value at `keys` may have: several in a union, none where there is no such field."""
    current: list[Any] = [model]
    for key in keys:
        following: list[Any] = []
        for kind in current:
            arguments = get_args(kind)
            if is_model(kind):
                fields = [info for name, info in kind.model_fields.items() if key in (name, info.alias)]
                following += [inner for info in fields for inner in alternatives(info.annotation)]
            elif arguments:
                following += alternatives(arguments[-1] if isinstance(key, str) else arguments[0])
        current = following
    return current


def is_model(annotation: Any) -> TypeGuard[type[BaseModel]]:
    """Whether a type stands for a table with fixed keys."""
    return isinstance(annotation, type) and issubclass(annotation, BaseModel)


def alternatives(annotation: Any) -> Iterator[Any]:
    """The alternatives of an annotation, without `Annotated` and `None`."""
    origin = get_origin(annotation)
    if origin is Annotated:
        yield from alternatives(get_args(annotation)[0])
    elif origin in (Union, UnionType):
        for member in get_args(annotation):
            yield from alternatives(member)
    elif annotation is not type(None):
        yield annotation


def _expectation_at(model: type[BaseModel], keys: Keys) -> str:
    """Describe a missing field's expected value, using its error for a value that matches no type."""
    owners = [kind for kind in types_at(model, keys[:-1]) if is_model(kind)]
    for owner in owners:
        for name, info in owner.model_fields.items():
            if keys[-1] not in (name, info.alias):
                continue
            try:
                TypeAdapter(info.rebuild_annotation()).validate_python(object())
            except ValidationError as error:
                return " or ".join(dict.fromkeys(phrase(details) for details in error.errors(include_url=False)))
            except BaseException as error:
                if crash_in(error)[0] is None:
                    raise
                # A plugin's own validator may stumble over a value of no type; the line is still worth having.
                return "a value"
    return "a value"


def _real_keys(loc: Sequence[str | int], section: object, kind: str) -> tuple[Any, ...]:
    """`loc` without the names of union members and validators that pydantic puts between the keys."""
    keys: list[str | int] = []
    node = section
    for number, part in enumerate(loc):
        is_last = number == len(loc) - 1
        if isinstance(node, Mapping) and part in node:
            node = node[str(part)]
        elif isinstance(node, (list, tuple)) and isinstance(part, int) and part < len(node):
            node = node[part]
        elif not (is_last and kind in ("missing", "extra_forbidden")):
            continue
        keys.append(part)
    return tuple(keys)


def _found(path: Sequence[str | int], details: ErrorDetails, lead: str) -> str:
    own = details.get("ctx", {}).get("found", "")
    if own:
        return f"{lead}{own}"
    value = details["input"]
    if isinstance(value, str) and EXPECTED.get(details["type"]) in ("a table", "an array"):
        # A table may have been meant to hold a secret, and this text to be it.
        return f"{lead}text"
    if isinstance(value, (Mapping, BaseModel)) and details["type"] in ("value_error", "assertion_error"):
        return ""
    if isinstance(value, str) and any(_SOUNDS_SECRET.search(str(key)) for key in path):
        return f"{lead}text, not shown"
    return f"{lead}{show(value)}"


def value_at(data: object, keys: Keys) -> object:
    """The value under these keys of nested tables, or None."""
    for key in keys:
        data = data.get(key) if isinstance(data, Mapping) else None
    return data
