"""Pydantic reads `true` as the number 1 and `false` as 0. A model can refuse that, and the review reports the rest."""

from collections.abc import Iterator, Mapping
from decimal import Decimal

from pydantic import BaseModel

from host.base.remarks import Remark


def refuse_truth_value(given: object) -> object:
    """A validator for a number. Unlike Pydantic's strict mode, it still allows a number in quotation marks."""
    if isinstance(given, bool):
        raise ValueError("expected a number, not true or false")
    return given


def read_as_numbers(written: object, read: object, key: tuple[str | int, ...] = ()) -> Iterator[Remark]:
    """Compare what the operator has written with what the model has made of it.

    These are notes and no refusals, because `retries = false` may be meant.
    """
    if isinstance(read, BaseModel):
        read = _by_written_name(read)
    if isinstance(written, bool):
        if type(read) in (int, float, Decimal) and read == written:
            yield Remark(key, f"{str(written).lower()} is read as the number {int(written)} — write a number")
    elif isinstance(written, Mapping) and isinstance(read, Mapping):
        for name, inner in written.items():
            yield from read_as_numbers(inner, read.get(name), (*key, name))
    elif isinstance(written, list) and isinstance(read, list | tuple) and len(written) == len(read):
        for index, inner in enumerate(written):
            yield from read_as_numbers(inner, read[index], (*key, index))


def _by_written_name(table: BaseModel) -> dict[str, object]:
    fields = type(table).model_fields
    return {field.alias or name: getattr(table, name) for name, field in fields.items()}
