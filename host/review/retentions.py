"""Finds a `Retention` that may be much shorter than the operator means."""

import re
from collections.abc import Iterator, Mapping
from typing import Final, get_args

from pydantic import BaseModel

from host.base.remarks import Remark
from host.base.units import RETENTION_CHECK, format_duration

_Key = tuple[str | int, ...]

_ONLY_MINUTES: Final = re.compile(r"([\d.]+) ?m ?")
_DAYS_PER_MONTH: Final = 30


def doubtful_retentions(
    written: object, read: object, key: _Key = (), *, is_retention: bool = False
) -> Iterator[Remark]:
    """Walk through what the operator has written, beside what the model has made of it."""
    if isinstance(read, BaseModel) and isinstance(written, Mapping):
        for name, field in type(read).model_fields.items():
            written_name = field.alias or name
            yield from doubtful_retentions(
                written.get(written_name),
                getattr(read, name),
                (*key, written_name),
                is_retention=_has_retention(field.rebuild_annotation()),
            )
    elif isinstance(read, Mapping) and isinstance(written, Mapping):
        for name, inner in written.items():
            yield from doubtful_retentions(inner, read.get(name), (*key, name), is_retention=is_retention)
    elif isinstance(read, list | tuple) and isinstance(written, list):
        for index, (inner, inner_read) in enumerate(zip(written, read, strict=False)):
            yield from doubtful_retentions(inner, inner_read, (*key, index), is_retention=is_retention)
    elif is_retention and isinstance(read, float) and read > 0:
        yield from _doubts(written, read, key)


def _has_retention(annotation: object) -> bool:
    """Whether a type is a `Retention`, or a union or collection of them."""
    return annotation is RETENTION_CHECK or any(_has_retention(inner) for inner in get_args(annotation))


def _doubts(written: object, seconds: float, key: _Key) -> Iterator[Remark]:
    if isinstance(written, int | float):
        effect = f"{written} counts as seconds, so the data are deleted after {format_duration(seconds)}"
        yield Remark(key, f'{effect} — add the unit, as in "{written}s" or "{written}d"')
    elif isinstance(written, str) and (minutes := _ONLY_MINUTES.fullmatch(written)):
        days = float(minutes[1]) * _DAYS_PER_MONTH
        effect = f'"{written}" counts as minutes, and the data are deleted after that time'
        yield Remark(key, f'{effect} — write "{days:.10g}d" if you mean months, or "{seconds:.10g}s" to confirm it')
