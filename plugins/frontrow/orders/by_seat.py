"""Puts the names and reductions of a request on their seats.

A request gives them by seat id, or as a list in the order in which it has held the seats. FrontRow keeps them in the
order of the seat ids.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from host.api import HttpProblem
from plugins.frontrow.core.tokens import Hold


@dataclass(frozen=True, slots=True)
class HeldPlaces:
    """`seats` in the buyer's order, or else `quantity` places of an area."""

    seats: Sequence[int]
    quantity: int

    @classmethod
    def of(cls, hold: Hold) -> "HeldPlaces":
        return cls(hold.seats_as_asked, hold.quantity)

    def arrange(self, field: str, listed: Sequence[str], by_seat: Mapping[str, str]) -> list[str]:
        """The values of `field` or of its form by seat, in the order of the seat ids. Missing ones are empty.

        Raises:
            HttpProblem: 422, a value belongs to no place, or both forms have values.
        """
        if by_seat and any(listed):
            raise _refusal(f"{field}_by_seat", f"send either this or {field.rpartition('/')[2]}", "both_forms")
        if by_seat:
            return self._from_seats(f"{field}_by_seat", by_seat)
        count = len(self.seats) + self.quantity
        if any(listed[count:]):
            raise _refusal(field, f"the list has {len(listed)} entries for {count} places", "too_long")
        if not any(listed) or list(self.seats) == sorted(self.seats):
            return list(listed[:count])
        value_of = dict(zip(self.seats, listed, strict=False))
        return [value_of.get(seat, "") for seat in sorted(self.seats)]

    def as_held(self, values: Sequence[str]) -> list[str]:
        """Undo `arrange`: from the order of the seat ids to the buyer's order."""
        if not any(values) or list(self.seats) == sorted(self.seats):
            return list(values)
        value_of = dict(zip(sorted(self.seats), values, strict=False))
        return [value_of.get(seat, "") for seat in self.seats]

    def change(self, values: Sequence[str], by_seat: Mapping[str, str]) -> list[str]:
        """`values`, which are in the order of the seat ids, with those of some seats replaced."""
        if not by_seat:
            return list(values)
        keys = [str(seat) for seat in sorted(self.seats)]
        value_of = dict(zip(keys, values, strict=False)) | dict(by_seat)
        return [value_of.get(key, "") for key in keys]

    def _from_seats(self, field: str, by_seat: Mapping[str, str]) -> list[str]:
        if not self.seats:
            raise _refusal(field, "standing places have no seats; send a list", "no_seat")
        keys = [str(seat) for seat in sorted(self.seats)]
        for key in by_seat:
            if key not in keys:
                raise _refusal(f"{field}/{key}", f"seat {key} is not one of the held seats", "no_seat")
        return [by_seat.get(key, "") for key in keys]


def _refusal(field: str, detail: str, code: str) -> HttpProblem:
    error = {"pointer": f"#/{field}", "detail": detail, "code": code}
    return HttpProblem(422, f"#/{field}: {detail}", title="Invalid body", errors=[error])
