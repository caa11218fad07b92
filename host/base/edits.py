"""The rule for saving a form: store only what its user changed, and ask before overwriting another person's change."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from host.base.errors import HttpProblem


@dataclass(frozen=True, slots=True)
class FieldConflict:
    """A field that two people have changed, each to another value."""

    field: str
    """The field's name."""
    shown: Any
    """The value that the page showed."""
    mine: Any
    """The value that the user sent."""
    stored: Any
    """The value that somebody else has stored."""


class EditConflict(HttpProblem):
    """An answer 409 of the type `edit-conflict`, which lists the `conflicts`.

    Show both values and ask. Then save the form again, with the stored values as the shown ones.
    """

    def __init__(self, conflicts: Sequence[FieldConflict]) -> None:
        self.conflicts = tuple(conflicts)
        """A `FieldConflict` for each field that both people have changed."""
        fields = ", ".join(conflict.field for conflict in conflicts)
        detail = f"somebody else has changed {fields}, so nothing was saved. Read the new values, then save again"
        super().__init__(409, detail, type="edit-conflict", conflicts=[asdict(conflict) for conflict in conflicts])


def merge_edit(*, shown: Mapping[str, Any], mine: Mapping[str, Any], stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the `stored` fields, with those that the user has changed from `shown` to `mine`. Since plugin API 1.7.

    `shown` is what the page showed, `mine` is what its user sent, and `stored` is what is stored now. A field that
    `shown` lacks counts as changed. Give all values in the same form, such as numbers instead of their texts. Lock the
    record before you read `stored`, and write the result under that lock.

    Raises:
        EditConflict: somebody else has given a changed field another value.
    """
    merged = dict(stored)
    conflicts = []
    for field, value in mine.items():
        if field in shown:
            if value == shown[field]:
                continue
            if stored[field] not in (shown[field], value):
                conflicts.append(FieldConflict(field, shown=shown[field], mine=value, stored=stored[field]))
        merged[field] = value
    if conflicts:
        raise EditConflict(conflicts)
    return merged
