"""Reads the texts of a query or a form, and checks each against its JSON Schema."""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final, NamedTuple
from urllib.parse import parse_qsl

from pydantic_core import CoreSchema, SchemaValidator, ValidationError, core_schema

from host.base.asgi_types import Scope
from host.base.errors import HttpProblem
from host.base.remarks import nearest_name
from host.base.validation_messages import complaint

# More parameters than this in one query are an attack on the parser, not a question.
QUERY_FIELDS_MAX: Final = 100
_NAME_CHARS_MAX: Final = 80

_CLICK_IDS: Final = ("dclid", "fbclid", "gbraid", "gclid", "igshid", "msclkid", "srsltid", "ttclid", "twclid", "wbraid")
_TRACKERS: Final = ("_ga", "_gl", "_hsenc", "_hsmi", "gad_campaignid", "gad_source", "mc_cid", "mc_eid", "mkt_tok")
# jQuery adds `_` to get past caches. The host's sign-in reads `page_person` on every route.
_INCIDENTAL: Final = frozenset(("_", "page_person", *_CLICK_IDS, *_TRACKERS))
_INCIDENTAL_PREFIXES: Final = ("utm_", "mtm_", "__cf_")

_BUSTER_NAME: Final = re.compile(
    r"_.*|.*(cache|bust).*|cb|nc|[rtvz]|ts|time|timestamp|now|rnd|rand|random|nonce", re.IGNORECASE
)
# A Unix time, or a random number such as that of JavaScript's Math.random().
_BUSTER_VALUE: Final = re.compile(r"\d{9,}(\.\d+)?|0\.\d{6,}")

_FLAG_SCHEMA: Final = core_schema.union_schema([core_schema.bool_schema(), core_schema.int_schema()])
_FLAG: Final = SchemaValidator(_FLAG_SCHEMA)
_BOUNDS: Final = {"minimum": "ge", "maximum": "le", "exclusiveMinimum": "gt", "exclusiveMaximum": "lt"}
_TEXT_RULES: Final = {"minLength": "min_length", "maxLength": "max_length", "pattern": "pattern"}


class Mistake(NamedTuple):
    """What is wrong with a value. `code` is the type of pydantic's error."""

    code: str
    detail: str


@dataclass(frozen=True, slots=True)
class _Query:
    """The values of the `unreadable` names are not UTF-8. In `pairs`, they have replacement characters."""

    pairs: list[tuple[str, str]]
    unreadable: frozenset[str]


class _PartlyReadable(Mapping[str, str]):
    """Parameters that refuse the request only if somebody reads a value that is not UTF-8."""

    def __init__(self, query: _Query) -> None:
        self._values = dict(query.pairs)
        self._unreadable = query.unreadable

    def __getitem__(self, name: str) -> str:
        if name in self._unreadable:
            raise _not_utf_8(name)
        return self._values[name]

    def __contains__(self, name: object) -> bool:
        return name in self._values

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)


def query_pairs(scope: Scope, is_read: Callable[[str], bool] = lambda name: True) -> list[tuple[str, str]]:
    """The names and values of a query.

    Raises:
        HttpProblem: 400 if there are too many, or if the value of a name that `is_read` is not UTF-8.
    """
    query = _parse_query(scope)
    for name in sorted(query.unreadable):
        if is_read(name):
            raise _not_utf_8(name)
    return query.pairs


def query_values(scope: Scope) -> Mapping[str, str]:
    """The last value of each name. Raises `HttpProblem` 400 if there are too many; so does reading one not in UTF-8."""
    query = _parse_query(scope)
    return _PartlyReadable(query) if query.unreadable else dict(query.pairs)


def _parse_query(scope: Scope) -> _Query:
    text = scope["query_string"].decode(errors="surrogateescape")
    try:
        found = parse_qsl(text, keep_blank_values=True, errors="surrogateescape", max_num_fields=QUERY_FIELDS_MAX)
    except ValueError as error:
        raise HttpProblem(400, f"the query cannot be read: {error}") from None
    pairs = []
    unreadable = set()
    for raw_name, raw_value in found:
        name = _as_utf_8(raw_name)
        value = _as_utf_8(raw_value)
        pairs.append((name, value))
        if value != raw_value and not is_incidental(name):
            unreadable.add(name)
    return _Query(pairs, frozenset(unreadable))


def _as_utf_8(text: str) -> str:
    return text if text.isascii() else text.encode(errors="surrogateescape").decode(errors="replace")


def _not_utf_8(name: str) -> HttpProblem:
    return HttpProblem(400, f"the query cannot be read: the value of {name[:_NAME_CHARS_MAX]} is not UTF-8")


def is_cache_buster(name: str, value: str, known: Collection[str]) -> bool:
    """Whether an unknown parameter only makes the address unique, instead of being a filter that the route lacks."""
    if _BUSTER_NAME.fullmatch(name):
        return True
    if not value:
        return any(character.isdigit() for character in name)
    return bool(_BUSTER_VALUE.fullmatch(value)) and nearest_name(name, known) is None


def is_incidental(name: str) -> bool:
    """Whether browsers, newsletters or proxies add this parameter without meaning the route."""
    return name in _INCIDENTAL or name.startswith(_INCIDENTAL_PREFIXES)


def read_flag(values: Mapping[str, str], name: str) -> bool:
    """Read a boolean of a query or a form, as in `read_flag(request.query, "dry")`. A name without a value is true.

    Raises:
        HttpProblem: 422 if the value is neither a whole number nor a word such as true, false, yes or no.
    """
    if name not in values:
        return False
    try:
        return bool(_FLAG.validate_python(values[name] or True))
    except ValidationError:
        raise HttpProblem(422, f"{name}: expected true or false") from None


class ValueRule:
    """The values that one parameter or field takes."""

    def __init__(self, schema: Mapping[str, Any]) -> None:
        alternatives = [each for each in schema.get("anyOf", [schema]) if each.get("type") != "null"]
        self.may_repeat = any(each.get("type") == "array" for each in alternatives)
        single_values = [each.get("items", each) for each in alternatives]
        self.is_file = any(each.get("format") == "binary" for each in single_values)
        self._description = single_values[0].get("description")
        choices = core_schema.union_schema([_validation_of(each) for each in single_values])
        self._validator = SchemaValidator(choices)

    def mistake_in(self, text: str) -> Mistake | None:
        """Forms send their empty fields too, so the handler decides what an empty text means."""
        if not text:
            return None
        if self.is_file:
            return Mistake("file_type", "expected a file in a multipart form")
        try:
            self._validator.validate_python(text)
        except ValidationError as error:
            first = error.errors(include_url=False, include_input=False)[0]
            if first["type"] == "string_pattern_mismatch" and self._description:
                return Mistake(first["type"], f"expected {self._description}")
            return Mistake(first["type"], complaint(first))
        return None


def _validation_of(schema: Mapping[str, Any]) -> CoreSchema:
    """Pydantic's form of the JSON Schema of a single value."""
    bounds = {option: schema[keyword] for keyword, option in _BOUNDS.items() if keyword in schema}
    validation: CoreSchema
    match schema.get("type"):
        case "boolean":
            validation = _FLAG_SCHEMA
        case "integer":
            validation = core_schema.int_schema(**bounds)
        case "number":
            validation = core_schema.float_schema(allow_inf_nan=False, **bounds)
        case _:
            rules = {option: schema[keyword] for keyword, option in _TEXT_RULES.items() if keyword in schema}
            validation = core_schema.str_schema(**rules)
    if "enum" not in schema:
        return validation
    return core_schema.chain_schema([validation, core_schema.literal_schema(list(schema["enum"]))])
