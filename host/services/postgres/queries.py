"""Statements as Postgres takes them: `%s` and `%(name)s` become `$1`, `$2` …, and the parameters their values.

The rules are psycopg's: without parameters the text is sent as it is; with them `%%` is a per cent sign, `%b` and `%t`
ask for the binary and the text format.
"""

import re
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Any, Final, NamedTuple

import psycopg
from psycopg import pq, sql
from psycopg.abc import Buffer, Params, Query
from psycopg.adapt import PyFormat

from host.services.postgres.adaptation import Adaptation

CACHED_QUERY_CHARACTERS_MAX: Final = 8192
"""Longer statements are mostly made by programs and never seen again."""

_PLACEHOLDER: Final = re.compile(rb"%(?:\((?P<name>[^)]+)\))?(?P<format>.?)", re.DOTALL)
_FORMATS: Final = {b"s": PyFormat.AUTO, b"t": PyFormat.TEXT, b"b": PyFormat.BINARY}


class Statement(NamedTuple):
    """A query to send. Without parameters, `values` is None and it may contain several statements."""

    text: bytes
    values: Sequence[Buffer | None] | None = None
    types: tuple[int, ...] = ()
    formats: Sequence[pq.Format] | None = None


class _Parsed(NamedTuple):
    """A query with numbered placeholders. `names` is None when they are positional."""

    text: bytes
    names: tuple[str, ...] | None
    formats: tuple[PyFormat, ...]


def to_statement(query: Query, params: Params | None, adaptation: Adaptation) -> Statement:
    """Convert a query and its parameters.

    Raises:
        psycopg.ProgrammingError: they do not fit each other, or a placeholder is malformed.
        TypeError: the parameters are neither a sequence nor a mapping, or not the one that the placeholders need.
    """
    if not isinstance(query, str | bytes):
        query = sql.as_bytes(query, adaptation)
    if params is None:
        return Statement(query.encode() if isinstance(query, str) else query)
    parsed = (_parse_cached if len(query) <= CACHED_QUERY_CHARACTERS_MAX else _parse)(query)
    values = _in_order(parsed, params)
    if not values:
        return Statement(parsed.text, ())
    transformer = adaptation.transformer()
    dumped = transformer.dump_sequence(values, parsed.formats)
    return Statement(parsed.text, dumped, transformer.types or (), transformer.formats)


def with_literals(query: Query, params: Params | None, adaptation: Adaptation) -> bytes:
    """The text of a query with its parameters written out, for statements that take none (COPY, DECLARE)."""
    if not isinstance(query, str | bytes):
        query = sql.as_bytes(query, adaptation)
    text = query.encode() if isinstance(query, str) else query
    if params is None:
        return text
    parsed = _parse(text, mark=b"\0")
    literals = [sql.Literal(value).as_bytes(adaptation) for value in _in_order(parsed, params)]
    return re.sub(rb"\$(\d+)\0", lambda found: literals[int(found[1]) - 1], parsed.text)


def _in_order(parsed: _Parsed, params: Params) -> Sequence[Any]:
    """The parameters in the order of the numbers."""
    if type(params) is tuple and parsed.names is None and len(params) == len(parsed.formats):
        return params
    if isinstance(params, Mapping):
        if parsed.names is None and parsed.formats:
            raise TypeError("the placeholders are %s: pass a sequence of parameters, not a mapping")
        names = parsed.names or ()
        if missing := [name for name in names if name not in params]:
            raise psycopg.ProgrammingError(f"the query has parameters without a value: {', '.join(missing)}")
        return [params[name] for name in names]
    if not isinstance(params, Sequence) or isinstance(params, str | bytes):
        raise TypeError(f"parameters are a sequence or a mapping, not {type(params).__name__}")
    if parsed.names is not None and params:
        raise TypeError("the placeholders have names: pass a mapping of parameters, not a sequence")
    if len(params) != len(parsed.formats):
        raise psycopg.ProgrammingError(f"the query has {len(parsed.formats)} placeholders, not {len(params)}")
    return params


def _parse(query: str | bytes, mark: bytes = b"") -> _Parsed:
    """Number the placeholders; `mark` follows each number."""
    formats: list[PyFormat] = []
    names: dict[str, int] = {}

    def number(found: re.Match[bytes]) -> bytes:
        name, letter = found["name"], found["format"]
        if letter == b"%" and name is None:
            return b"%"
        if letter not in _FORMATS:
            raise psycopg.ProgrammingError(
                f"{found[0].decode(errors='replace')!r} is no placeholder: those are %s, %b, %t and %(name)s; "
                "a per cent sign is written %%"
            )
        if formats and (name is None) != (not names):
            raise psycopg.ProgrammingError("placeholders either all have names or none has")
        if name is None or name.decode() not in names:
            formats.append(_FORMATS[letter])
            if name is not None:
                names[name.decode()] = len(formats)
        elif formats[names[name.decode()] - 1] != _FORMATS[letter]:
            raise psycopg.ProgrammingError(f"parameter {name.decode()!r} is used in two formats")
        position = len(formats) if name is None else names[name.decode()]
        return b"$%d%s" % (position, mark)

    text = _PLACEHOLDER.sub(number, query.encode() if isinstance(query, str) else query)
    return _Parsed(text, tuple(names) if names else None, tuple(formats))


_parse_cached = lru_cache(1000)(_parse)
