"""Decides for each row of a table of sold tickets what an import would do with it."""

import re
from collections import defaultdict
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from pydantic import ValidationError

from plugins.frontrow.core.seating import HELD, SOLD
from plugins.frontrow.core.ticket_code import IMPORTED_CHARS_MAX, IMPORTED_CHARS_MIN, digest_of
from plugins.frontrow.office.printed import without_labels
from plugins.frontrow.office.ticket_table import Rows
from plugins.frontrow.orders.models import BuyerDetails
from plugins.frontrow.sale.live_seats import LiveSeats
from plugins.frontrow.sale.plan_table import CONVERTED_VALUE, word_key

_PAID: Final = ("", "paid", "valid", "sold", "confirmed", "bezahlt", "paye", "pagado")
_ENDED: Final = ("cancel", "expir", "refunded", "storniert", "abgelaufen", "annule")


class OldTicket(NamedTuple):
    """A ticket to import. It has a `seat` or an `area`."""

    seat: int
    area: int
    digest: str
    holder: str
    place: str
    row: Mapping[str, str]


class _BadRow(Exception):
    """Its argument is the kind of fault, which the page puts into words."""


class ImportPlan:
    """Each row is `ready`, among the `faults`, `known` from an earlier import, or `skipped` because it is no ticket."""

    def __init__(self, rows: Rows, live: LiveSeats, earlier: Mapping[str, Any], doubtful: Mapping[str, Any]) -> None:
        """`earlier` has, by each imported code's digest: its place, whether it is valid, `nth`, order and buyer."""
        self.ready: list[OldTicket] = []
        self.faults: dict[int, str] = {}
        self.known = self.skipped = 0
        self.doubtful = doubtful  # By digest, the order in which a code was refunded, exchanged or erased.
        self.extras: set[str] = set()
        self._areas = {_words(area.name): area for area in reversed(live.event.areas)}
        self.event, self._live, self.earlier, self._free = live.event, live, earlier, live.free()
        self._seen: set[int | str] = set()
        sections = {row["section"] for row in rows.values() if row["seat"] and row["section"]}
        self._has_sections = live.event.has_sections or len(sections) > 1
        self._positions: dict[tuple[str, ...], list[int]] = defaultdict(list)
        for position, place in enumerate(live.event.places):
            for name in {_words(f"{section} {place.row} {place.number}") for section in ("", place.section)}:
                self._positions[name].append(position)
        for number, row in rows.items():
            try:
                self._add(row)
            except _BadRow as fault:
                self.faults[number] = str(fault)
            except ValidationError as error:
                self.faults[number] = "email" if error.errors()[0]["loc"] == ("email",) else "name"
        codes = {row["code"] for row in rows.values()}
        self.digests = {number: digest_of(rows[number]["code"]) for number in self.faults}
        self.absent = [earlier[digest] for digest in earlier.keys() - map(digest_of, codes) if earlier[digest][1]]
        self.may_lack_zeros = len({len(code) for code in codes if code.isdecimal()}) > 1

    def _add(self, row: Mapping[str, str]) -> None:
        code, digest, status = row["code"], digest_of(row["code"]), word_key(row["status"])
        earlier_place, is_valid, *_ = self.earlier.get(digest, (0, False))
        has_place = row["seat"] or is_valid or _words(row["section"] or row["product"]) in self._areas
        if is_extra := row["addon"] and not has_place:
            self.extras.add(row["product"])
        if is_extra or status.startswith(_ENDED):
            _refuse(ended=is_valid)
            self.skipped += 1
            return
        if status not in _PAID or word_key(row["blocked"]) in ("yes", "ja", "oui", "si"):
            raise _BadRow("still_valid" if is_valid else "status")
        _refuse(
            converted=any(CONVERTED_VALUE.fullmatch(row[name]) for name in ("code", "row", "seat")),
            code=not IMPORTED_CHARS_MIN <= len(code) <= IMPORTED_CHARS_MAX,
            code_twice=digest in self._seen,
        )
        self._seen.add(digest)
        seat, area, place = self._place(row)
        if earlier_place:
            _refuse(given_back=not is_valid, moved=earlier_place != (seat or area))
            self.known += 1
            return
        _refuse(doubtful=digest in self.doubtful)
        holder = row["name"] if f" {row['firstname']} " in f" {row['name']} " else f"{row['firstname']} {row['name']}"
        BuyerDetails(name=row["buyer"], email=row["email"], holders=[holder.strip()])
        if area:
            _refuse(full=self._free[area] <= 0)
            self._free[area] -= 1
        else:
            state = self._live.availability.states[self.event.position_of[seat]]
            _refuse(seat_twice=seat in self._seen, sold=state == SOLD, held=state == HELD)
            self._seen.add(seat)
        self.ready.append(OldTicket(seat, area, digest, holder.strip(), place, row))

    def _place(self, row: Mapping[str, str]) -> tuple[int, int, str]:
        event, section, name = self.event, _words(row["section"]), f"{row['row']} {row['seat']}".strip()
        if area := self._areas.get(_words(name or row["section"] or row["product"])):
            return 0, area.id, area.name
        found = self._positions.get(_words(name)) or self._positions.get(_words(without_labels(name)), [])
        if section and self._has_sections:
            # A plan from pretix adds a row's label to its zone, or "(2)" if only the position tells two seats apart.
            names = {at: _words(re.sub(r" \(\d+\)$", "", event.places[at].section)) for at in found}
            labelled = [at for at in found if set(section) <= set(names[at]) <= set(_words(row["seatname"]))]
            found = [at for at in found if at in labelled or section in (names[at], _words(event.places[at].section))]
        _refuse(no_area=not name, no_seat=not found, ambiguous=len(found) > 1)
        place = event.places[found[0]]
        return event.seat_ids[found[0]], 0, f"{place.section} {place.row} {place.number}"


def _refuse(**faults: bool) -> None:
    if kind := next(filter(faults.get, faults), None):
        raise _BadRow(kind)


def _words(text: str) -> tuple[str, ...]:
    """The same for "A-07" and "a7"."""
    return tuple(word_key(word).lstrip("0") for word in re.findall(r"\d+|[^\W\d]+", text))
