"""The door's HTTP routes: ticket lists, admissions and synchronisation between phones."""

import uuid
from dataclasses import asdict
from datetime import UTC, datetime
from typing import Annotated, Any, Final

import trio
from pydantic import BaseModel, Field

from host.api import HttpProblem, Operation, Postgres, Request, Response, json_response, operations_of
from plugins.frontrow import problems
from plugins.frontrow.accounts.accounts import Accounts
from plugins.frontrow.core.name_search import sort_key
from plugins.frontrow.core.ticket_code import (
    CHARS,
    IMPORTED_CHARS_MAX,
    IMPORTED_CHARS_MIN,
    BadCode,
    TicketPlace,
    decode,
    digest_of,
    encode,
)
from plugins.frontrow.door.admissions import Admissions
from plugins.frontrow.door.pictures import PICTURE_BYTES_MAX, InvalidPicture, code_in
from plugins.frontrow.door.schedule import offered_first, read_slots, title_of
from plugins.frontrow.models import StrictBody
from plugins.frontrow.office.guests import WORDS_CHARS_MAX, find_guests
from plugins.frontrow.office.order_search import ticket_with_code
from plugins.frontrow.office.printed import label_words
from plugins.frontrow.pacing import paced
from plugins.frontrow.sale.booking_routes import id_in, id_of
from plugins.frontrow.sale.shop import read_shop
from plugins.frontrow.texts import LANGUAGE_PARAMETER, Language, date_and_time, language_of, page_texts
from plugins.frontrow.tickets.check_in import Decision, Reason, Verdict
from plugins.frontrow.tickets.printed_pages import printed_page
from plugins.frontrow.tickets.tickets import Ticket, Tickets

API: Final = "/frontrow/door/api"
"""Below /frontrow, where the cookie of an account is sent."""
TICKETS: Final = f"{API}/events/{{event_id}}/tickets"
ADMISSIONS: Final = f"{API}/events/{{event_id}}/admissions"
SYNC: Final = f"{API}/events/{{event_id}}/sync"
SEARCH: Final = f"{API}/events/{{event_id}}/search"
CODES: Final = f"{API}/codes"
ADMITTED_MAX: Final = 200
"""Admissions that a phone tells at once."""
SYNC_BYTES_MAX: Final = 64 * 1024

_EVENT_OF: Final = "SELECT event_id FROM frontrow.bookings WHERE id = %s"
_ONLY_SECTION: Final = """
SELECT min(section) FROM frontrow.seats JOIN frontrow.places ON seat_id = seats.id WHERE event_id = %s
HAVING min(section) = max(section)
"""
_IS_CANCELLED: Final = "SELECT cancelled_at IS NOT NULL FROM frontrow.performances WHERE event_id = %s"

DoorName = Annotated[str, Field(min_length=1, max_length=40, pattern=r"^[^\x00]*$")]


class AdmissionRequest(StrictBody):
    """A scanned ticket. `device` is the phone's own id, `door` the name that others read.

    `scan` is the phone's id of this scan. If the answer gets lost, the same id gets the same admission again.
    """

    device: uuid.UUID = Field(strict=False)
    door: DoorName
    code: str = Field(min_length=IMPORTED_CHARS_MIN, max_length=IMPORTED_CHARS_MAX)
    scan: uuid.UUID | None = Field(None, strict=False)


class Admitted(StrictBody):
    """An admission that a phone decided locally, with its time (Unix seconds)."""

    code: str = Field(min_length=CHARS, max_length=CHARS)
    at: float = Field(ge=0, le=2**33)
    scan: uuid.UUID | None = Field(None, strict=False)


class SyncRequest(StrictBody):
    """A phone's local actions and sync position: it has all changes up to `after`.

    `list_version` is that of the last answer. A phone that `leaves` no longer keeps the list.
    """

    device: uuid.UUID = Field(strict=False)
    door: DoorName
    after: int = Field(ge=0, lt=2**63)
    admitted: list[Admitted] = Field(default_factory=list, max_length=ADMITTED_MAX)
    takes_over: bool = False
    leaves: bool = False
    list_version: str = Field("", max_length=200)


class SearchRequest(StrictBody):
    """What an usher has typed. It is in the body, so that no name reaches a log."""

    words: str = Field(max_length=WORDS_CHARS_MAX, pattern=r"^[^\x00]*[^\x00\s][^\x00]*$")


class TicketAtDoor(BaseModel):
    """What staff see of a ticket. They may ask for proof of a `reduction`."""

    label: str
    holder: str
    tier: str
    reduction: str
    number: str
    is_rehearsal: bool = False


class AdmissionAnswer(BaseModel):
    """Whether somebody may go in. When the ticket was used: where and when (Unix seconds).

    `valid_for` has the name and date of the other performance that a ticket is valid for.
    """

    verdict: Verdict
    door: str
    at: float | None
    reason: Reason = ""
    ticket: TicketAtDoor | None = None
    valid_for: str = ""


class CodeAnswer(BaseModel):
    """The text of the QR code in a picture, "" when there is none."""

    code: str


_AWAY: Final = "The database is unavailable; a retry is safe"
_NOBODY: Final = "Nobody is signed in, or the account may not be at the door"
_REFUSALS: Final = {403: _NOBODY, 404: "No such event", 503: _AWAY}


class DoorRoutes:
    """The handlers, and the context of the door's pages."""

    def __init__(
        self,
        postgres: Postgres,
        accounts: Accounts,
        tickets: Tickets,
        admissions: Admissions,
        secret: bytes,
        *,
        with_samples: bool = True,
    ) -> None:
        self._with_samples = with_samples
        self._postgres = postgres
        self._accounts = accounts
        self._tickets = tickets
        self._admissions = admissions
        self._secret = secret

    @Operation(
        "GET",
        TICKETS,
        "All tickets of an event, for a phone at the door",
        parameters=(LANGUAGE_PARAMETER,),
        responses={200: "Tickets", **_REFUSALS},
    )
    async def tickets(self, request: Request) -> Response:
        event_id = await self._event_of(request)
        valid = await self._admitting(event_id, language_of(request))
        unpaid = await self._unpaid(event_id, language_of(request))
        found = (*valid, *unpaid)
        parties = {ticket.booking_id: ticket.number for ticket in found}
        details = dict(await paced((ticket.code, _details(ticket, parties[ticket.booking_id])) for ticket in found))
        slots = await read_slots(self._postgres, language_of(request), event_id, with_samples=self._with_samples)
        document = {
            "event_id": event_id,
            "tickets": [_row(ticket) for ticket in valid],
            "unpaid": [_row(ticket) for ticket in unpaid],
            "details": details,
            "slot": next(asdict(each) for each in slots if each.id == event_id),
            # Invoices name a hall's only section, and tickets do not.
            "label_words": f"{label_words()} {await self._postgres.fetch_value(_ONLY_SECTION, [event_id]) or ''}",
        }
        return json_response(document, 200, {"cache-control": "no-store"})

    @Operation(
        "POST",
        ADMISSIONS,
        "Let somebody in with a ticket, once",
        request=AdmissionRequest,
        parameters=(LANGUAGE_PARAMETER,),
        responses={200: AdmissionAnswer, 422: "Not a scan", **_REFUSALS},
    )
    async def admit(self, request: Request) -> Response:
        event_id = await self._event_of(request)
        asked = await request.json(AdmissionRequest)
        try:
            place = decode(asked.code, self._secret)
        except BadCode:
            if imported := await ticket_with_code(self._postgres, asked.code, event_id):
                place = imported
            elif len(asked.code) == CHARS:
                return _answer(Decision("invalid"), None)
            else:
                raise HttpProblem(422, "this is not the code of a ticket") from None
        # Read first: an error after the admission would leave the guest outside with a used ticket.
        ticket = await self._tickets.at_place(event_id, place, language_of(request))
        decision = await self._admissions.admit(event_id, place, asked.door, asked.scan)
        if decision.reason == "other-performance" and ticket is not None:
            its_event = await self._postgres.fetch_value(_EVENT_OF, [ticket.booking_id])
            return _answer(decision, None, (await self._titles([its_event], language_of(request))).get(its_event, ""))
        return _answer(decision, None if decision.verdict == "invalid" else ticket)

    @Operation(
        "POST",
        SEARCH,
        "Find tickets that a phone's list cannot: by an invoice or an order, or for another performance",
        request=SearchRequest,
        parameters=(LANGUAGE_PARAMETER,),
        responses={200: "Tickets", 422: "Not a search", **_REFUSALS},
    )
    async def search(self, request: Request) -> Response:
        event_id = await self._event_of(request)
        found, has_more = await find_guests(self._postgres, event_id, (await request.json(SearchRequest)).words)
        titles = await self._titles([order.event_id for order, _ in found], language_of(request)) | {event_id: ""}
        tickets = await paced(
            {"code": encode(guest.ticket, self._secret), "label": guest.place, "holder": guest.name}
            | {"valid_for": titles[order.event_id]}
            | _marks(is_rehearsal=guest.is_rehearsal, is_unpaid=guest.is_unpaid)
            for order, guest in found
            if order.event_id in titles
        )
        return json_response({"tickets": tickets, "has_more": has_more})

    @Operation(
        "POST",
        SYNC,
        "Send a phone's admissions, and wait for those of the other phones",
        request=SyncRequest,
        responses={200: "Changes", 422: "Not a sync request", **_REFUSALS},
    )
    async def sync(self, request: Request) -> Response:
        event_id = await self._event_of(request)
        told = await request.json(SyncRequest, SYNC_BYTES_MAX)
        scans = {(self._place(each.code), datetime.fromtimestamp(each.at, UTC)): each.scan for each in told.admitted}
        news = await self._admissions.sync(
            event_id,
            str(told.device),
            told.door,
            told.after,
            list(scans),
            takes_over=told.takes_over,
            leaves=told.leaves,
            scans=scans,
            list_version=told.list_version,
        )
        changes = await paced(asdict(change) | {"place": encode(change.place, self._secret)} for change in news.changes)
        document = {"is_keeper": news.is_keeper, "keeper_door": news.keeper_door, "is_silent": news.is_silent}
        return json_response(document | {"list_version": news.list_version, "changes": changes})

    @Operation(
        "POST",
        CODES,
        "Read the QR code in a JPEG picture, for browsers that cannot",
        raw_body=True,
        responses={200: CodeAnswer, 403: _NOBODY, 422: "No picture", 503: _AWAY},
    )
    async def read_code(self, request: Request) -> Response:
        await self._check_entry(request)
        picture = await request.body(PICTURE_BYTES_MAX)
        try:
            return json_response({"code": await trio.to_thread.run_sync(code_in, picture)})
        except InvalidPicture as error:
            raise HttpProblem(422, str(error)) from None

    async def page(self, request: Request) -> dict[str, Any]:
        """The page of the door: the events of today and later. Without an account it asks to sign in."""
        language = language_of(request)
        if not await self._may_enter(request):
            return await self._frame(language) | {"is_signed_in": False, "events": []}
        slots = await read_slots(self._postgres, language, with_samples=self._with_samples)
        events = {"events": [asdict(each) for each in slots], "offered": offered_first(slots)}
        return await self._frame(language) | {"is_signed_in": True} | events

    async def printed_list(self, request: Request) -> dict[str, Any]:
        """Every ticket of an event by name, to be ticked off on paper."""
        event_id = await self._event_of(request)
        language = language_of(request)
        tickets = await self._admitting(event_id, language)
        unpaid = await self._unpaid(event_id, language)
        keys = dict(await paced((ticket.holder, sort_key(ticket.holder)) for ticket in (*tickets, *unpaid)))
        by_name = sorted(tickets, key=lambda ticket: keys[ticket.holder])
        event = await self._tickets.performances.find(event_id)
        assert event is not None
        starts = date_and_time(event.starts_at, language) if event.starts_at else ""
        return await self._frame(language) | {
            "event": event.name,
            "starts": starts,
            "count": len(tickets),
            "listed": printed_page(by_name, id_in(request.query.get("page", "")) or 0),
            "unpaid": sorted(unpaid, key=lambda ticket: keys[ticket.holder]),
            "is_cancelled": event.cancelled_at is not None,
        }

    async def _frame(self, language: Language) -> dict[str, Any]:
        """The context of the page's frame. It has no logo and no colours, which an offline phone would lack."""
        return page_texts(language) | {"shop": {"name": (await read_shop(self._postgres)).name}}

    async def _titles(self, event_ids: list[int], language: Language) -> dict[int, str]:
        """The names and dates of those of the performances that take place."""
        found = await self._tickets.performances.find_many(event_ids)
        return {event_id: title_of(each, language) for event_id, each in found.items() if not each.cancelled_at}

    async def _admitting(self, event_id: int, language: Language) -> tuple[Ticket, ...]:
        """The tickets of an event, and none if it is cancelled."""
        if await self._postgres.fetch_value(_IS_CANCELLED, [event_id]):
            return ()
        return await self._tickets.of_event(event_id, language)

    async def _unpaid(self, event_id: int, language: Language) -> tuple[Ticket, ...]:
        """The places of an event's unpaid reservations, and none if it is cancelled."""
        if await self._postgres.fetch_value(_IS_CANCELLED, [event_id]):
            return ()
        return await self._tickets.unpaid_of_event(event_id, language)

    async def _may_enter(self, request: Request) -> bool:
        account = await self._accounts.signed_in(request.scope)
        return account is not None and account.may("door", "box-office")

    async def _check_entry(self, request: Request) -> None:
        if not await self._may_enter(request):
            raise HttpProblem(403, "Sign in at /frontrow/office with an account for the door", type="signed-out")

    async def _event_of(self, request: Request) -> int:
        """The event of a request that somebody at the door has made. Raises `HttpProblem`."""
        await self._check_entry(request)
        event_id = id_of(request, "event_id")
        if await self._tickets.performances.find(event_id) is None:
            raise problems.no_event(event_id)
        return event_id

    def _place(self, code: str) -> TicketPlace:
        try:
            return decode(code, self._secret)
        except BadCode as error:
            raise HttpProblem(422, str(error)) from None


OPERATIONS: Final = operations_of(DoorRoutes)


def _answer(decision: Decision, ticket: Ticket | None, valid_for: str = "") -> Response:
    at = decision.at.timestamp() if decision.at else None
    elsewhere = {"valid_for": valid_for} if valid_for else {}
    shown = {name: getattr(ticket, name) for name in TicketAtDoor.model_fields} if ticket else None
    return json_response(asdict(decision) | {"at": at, "ticket": shown} | elsewhere)


def _row(ticket: Ticket) -> list[str]:
    return [ticket.code, ticket.label, ticket.holder, ticket.tier]


def _marks(**marks: bool) -> dict[str, bool]:
    """Only the marks that apply."""
    return {name: True for name, applies in marks.items() if applies}


def _details(ticket: Ticket, party: str) -> dict[str, object]:
    """The rest of a ticket for a phone's list. Empty values are left out, because the phone has little storage."""
    details = {
        "number": ticket.number,
        "party": party,  # The same for all tickets of a booking, whose id is a secret.
        "reduction": ticket.reduction,
        "buyer": "" if ticket.buyer == ticket.holder else ticket.buyer,
        "plain_digest": ticket.imported_digest or (ticket.plain_code and digest_of(ticket.plain_code)),
        "is_rehearsal": ticket.is_rehearsal,
    }
    return {name: value for name, value in details.items() if value}
