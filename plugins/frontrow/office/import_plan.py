"""Decides for each row of a table of sold tickets what an import would do with it."""

import re
import uuid
from collections.abc import Container, Mapping, Sequence
from typing import Any, Final, NamedTuple

from pydantic import ValidationError

from plugins.frontrow.core.seating import HELD, SOLD
from plugins.frontrow.core.ticket_code import IMPORTED_CHARS_MAX, IMPORTED_CHARS_MIN, digest_of
from plugins.frontrow.office.import_headings import ENDED, OWN_STATUSES, UNCLEAR, VALID
from plugins.frontrow.office.import_places import FoundPlace, Places, place_name_of
from plugins.frontrow.office.ticket_table import Rows
from plugins.frontrow.orders.models import HOLDERS_MAX, BuyerDetails
from plugins.frontrow.sale.live_seats import LiveSeats
from plugins.frontrow.sale.plan_table import CONVERTED_VALUE
from plugins.frontrow.texts import LANGUAGE_NAMES, LANGUAGES, Language

_Row = Mapping[str, str]

_NO: Final = ("", "no", "nein", "non", "false", "falsch", "faux", "falso", "0")
_QUANTITY: Final = re.compile(r"[0-9]{1,3}")
_THOUSANDS: Final = re.compile(r"[1-9][0-9]{0,2}([,. '’])[0-9]{3}(\1[0-9]{3})*")
_LANGUAGE_TAG: Final = re.compile(r"([a-z]{2})([-_].+)?")
_LANGUAGE_CODES: Final = {name.casefold(): code for code, name in LANGUAGE_NAMES.items()}


class OldTicket(NamedTuple):
    """A ticket to import. It has a `seat` or an `area`."""

    seat: int
    area: int
    digest: str
    holder: str
    place: str
    row: Mapping[str, str]
    is_checked_in: bool = False


class EarlierTicket(NamedTuple):
    """A ticket that an earlier import has booked for this performance."""

    place_id: int
    is_valid: bool
    nth: int
    order_id: uuid.UUID
    buyer: str


class EarlierPerson(NamedTuple):
    """The names and the e-mail address that an imported ticket has now."""

    holder: str
    buyer: str
    email: str


class _BadRow(Exception):
    """Its argument is the kind of fault, which the page puts into words."""


class ImportPlan:
    """Each row is `ready`, among the `faults`, `known` from an earlier import, or `skipped` because it is no ticket.

    A row with a quantity counts once for each of its places in `ready` and `known`.
    """

    def __init__(
        self,
        rows: Rows,
        live: LiveSeats,
        earlier: Mapping[str, Any],
        doubtful: Mapping[str, Any],
        people: Mapping[str, EarlierPerson] | None = None,
    ) -> None:
        """`earlier` has the fields of an `EarlierTicket` by each imported code's digest.

        `doubtful` has, by digest, the order in which a code was refunded, exchanged or erased.
        `people` has, by digest, whom each imported ticket is for.
        """
        self.event = live.event
        self.earlier = {digest: EarlierTicket(*fields) for digest, fields in earlier.items()}
        self.doubtful = doubtful
        self.ready: list[OldTicket] = []
        self.faults: dict[int, str] = {}
        self.known = 0
        self.skipped = 0
        self.extras: set[str] = set()
        """The products of the add-ons that have no place."""
        self.unknown_places: set[str] = set()
        """The names of sections and standing areas that the seat plan lacks."""
        self.other_languages: set[str] = set()
        self.changed: dict[int, EarlierTicket] = {}
        """By row, the `known` tickets for which the file has another name or e-mail address."""
        self._people = people or {}
        self.checked_in = 0
        self.groups = 0
        """The ready rows with several places."""
        self._live = live
        self._places = Places(live.event)
        self._free = live.free()
        self._seen_digests: set[str] = set()
        self._seen_seats: set[int] = set()
        self._ended_codes = {row["code"] for row in rows.values() if _verdict_of(row) == ENDED}
        for number, row in rows.items():
            try:
                self._add(number, row)
            except _BadRow as fault:
                self.faults[number] = str(fault)
        codes = {row["code"] for row in rows.values()}
        self.digests = {number: digest_of(rows[number]["code"]) for number in self.faults}
        in_file = self._seen_digests.union(map(digest_of, codes))
        self.absent = [each for digest, each in self.earlier.items() if each.is_valid and digest not in in_file]
        self.may_lack_zeros = len({len(code) for code in codes if code.isdecimal()}) > 1

    def doubts_of(self, row: _Row) -> list[str]:
        """The digests of a row's places that are `doubtful`."""
        return [digest for digest in _digests_of(row) if digest in self.doubtful]

    def note_booked(self, digests: Container[str]) -> None:
        """Move the tickets with these digests from `ready` to `known`."""
        rest = [ticket for ticket in self.ready if ticket.digest not in digests]
        self.known += len(self.ready) - len(rest)
        self.ready = rest

    def _add(self, number: int, row: _Row) -> None:
        if "broken" in row:
            raise _BadRow("broken")
        if "fault" in row:
            raise _BadRow(row["fault"])
        if not self._is_ticket(row):
            self.skipped += 1
            return
        digests = self._check_code(row)
        place = self._place_of(row)
        if place.seat and len(digests) > 1:
            raise _BadRow("several_seats")
        new = [digest for digest in digests if not self._is_imported(digest, place)]
        if any(digest in self.doubtful for digest in new):
            raise _BadRow("doubtful")
        if new:
            self._add_tickets(row, place, new)
        self.known += len(digests) - len(new)
        person = self._people.get(digests[0])
        if person is not None and _names_another(row, person):
            self.changed[number] = self.earlier[digests[0]]

    def _is_ticket(self, row: _Row) -> bool:
        """False for an ended ticket and for an add-on without a place."""
        earlier = self.earlier.get(digest_of(row["code"]))
        is_valid_here = earlier is not None and earlier.is_valid
        if _is_yes(row["addon"]) and not is_valid_here and not self._names_place(row):
            self.extras.add(row["product"])
            return False
        verdict = _verdict_of(row)
        if verdict == ENDED and is_valid_here:
            raise _BadRow("ended")
        if verdict == ENDED:
            return False
        if verdict != VALID or _is_yes(row["blocked"]):
            raise _BadRow("still_valid" if is_valid_here else "status")
        return True

    def _names_place(self, row: _Row) -> bool:
        return bool(row["section"] or row["row"] or row["seat"]) or self._places.is_area(row["product"])

    def _check_code(self, row: _Row) -> list[str]:
        """The digests of the row's places."""
        if any(CONVERTED_VALUE.fullmatch(row[name]) for name in ("code", "row", "seat")):
            raise _BadRow("converted")
        if _THOUSANDS.fullmatch(row["code"]):
            raise _BadRow("thousands")
        if not IMPORTED_CHARS_MIN <= len(row["code"]) <= IMPORTED_CHARS_MAX:
            raise _BadRow("code")
        if row["code"] in self._ended_codes:
            raise _BadRow("code_ended")
        digests = _digests_of(row)
        if not digests:
            raise _BadRow("quantity")
        if digests[0] in self._seen_digests:
            raise _BadRow("code_twice")
        self._seen_digests.update(digests)
        return digests

    def _place_of(self, row: _Row) -> FoundPlace:
        found = self._places.fitting(row)
        if len(found) == 1:
            return found[0]
        if found:
            raise _BadRow("ambiguous")
        if not self._places.knows_name(row):
            self.unknown_places.add(place_name_of(row) or "")
        raise _BadRow("no_seat" if row["row"] or row["seat"] else "no_area")

    def _is_imported(self, digest: str, place: FoundPlace) -> bool:
        earlier = self.earlier.get(digest)
        if earlier is None:
            return False
        if not earlier.is_valid:
            raise _BadRow("given_back")
        if earlier.place_id != (place.seat or place.area):
            raise _BadRow("moved")
        return True

    def _add_tickets(self, row: _Row, place: FoundPlace, digests: Sequence[str]) -> None:
        holder = _holder_of(row)
        _check_person(row, holder)
        if place.area:
            self._take_standing_places(place.area, len(digests))
        else:
            self._take_seat(place.seat)
        tickets = [OldTicket(place.seat, place.area, digest, holder, place.name, row) for digest in digests]
        if row["language"] and _language_code(row) not in LANGUAGES:
            self.other_languages.add(row["language"])
        if _is_yes(row["checkedin"]):
            self.checked_in += 1
            # The row's code has let one guest in.
            tickets[0] = tickets[0]._replace(is_checked_in=True)
        self.ready += tickets
        if quantity_of(row) > 1:
            self.groups += 1

    def _take_standing_places(self, area: int, count: int) -> None:
        if self._free[area] < count:
            raise _BadRow("full")
        self._free[area] -= count

    def _take_seat(self, seat: int) -> None:
        state = self._live.availability.states[self.event.position_of[seat]]
        if seat in self._seen_seats:
            raise _BadRow("seat_twice")
        if state == SOLD:
            raise _BadRow("sold")
        if state == HELD:
            raise _BadRow("held")
        self._seen_seats.add(seat)


def quantity_of(row: _Row) -> int:
    """The number of a row's places, or 0 if its quantity is no number from 1 to `HOLDERS_MAX`."""
    written = row.get("quantity", "1")
    if _QUANTITY.fullmatch(written) and int(written) <= HOLDERS_MAX:
        return int(written)
    return 0


def language_of(row: _Row) -> Language:
    """The language of a row's e-mails. English stands in for a language that FrontRow lacks."""
    code = _language_code(row)
    return next((language for language in LANGUAGES if language == code), "en")


def _language_code(row: _Row) -> str | None:
    """The two letters of "de-informal" or "Deutsch". None if the cell names no language."""
    written = row["language"].casefold()
    tag = _LANGUAGE_TAG.fullmatch(written)
    return tag[1] if tag else _LANGUAGE_CODES.get(written)


def _digests_of(row: _Row) -> list[str]:
    """One for each place. The old code admits to the first, since no code of a file has a line break."""
    code = row["code"]
    return [digest_of(f"{code}\n{nth}" if nth else code) for nth in range(quantity_of(row))]


def _verdict_of(row: _Row) -> str:
    return row.get("verdict") or OWN_STATUSES.get(row["status"].casefold(), UNCLEAR)


def _is_yes(cell: str) -> bool:
    return cell.casefold() not in _NO


def _holder_of(row: _Row) -> str:
    """Beside a first name, the column "name" has the last name."""
    return f"{row['firstname']} {row['name']}".strip()


def _names_another(row: _Row, person: EarlierPerson) -> bool:
    """An empty cell changes nothing."""
    written = EarlierPerson(_holder_of(row), row["buyer"], row["email"])
    return any(new.strip() not in ("", old) for new, old in zip(written, person, strict=True))


def _check_person(row: _Row, holder: str) -> None:
    if row["language"] and not _language_code(row):
        raise _BadRow("language")
    try:
        BuyerDetails(name=row["buyer"], email=row["email"], holders=[holder])
    except ValidationError as error:
        is_email = error.errors()[0]["loc"] == ("email",)
        raise _BadRow("email" if is_email else "name") from None
