"""Requests and answers of the public sale: events, holds and bookings."""

from typing import Annotated, Final, Literal, Self

from pydantic import BaseModel, ConfigDict, Field, StringConstraints, model_validator

from plugins.frontrow.core.tokens import SEATS_MAX
from plugins.frontrow.models import ID_MAX, Buyer, StrictBody
from plugins.frontrow.seats.inventory import EVENTS_PAGE, EVENTS_PAGE_MAX

TicketId = Annotated[str, StringConstraints(pattern=r"^([0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12})?$")]
"""A ticket of a waiting room, where the event has one."""


class HoldRequest(StrictBody):
    """Seats of one event, or places of an area without seats: all or none."""

    event_id: int = Field(ge=1, le=ID_MAX)
    seats: list[Annotated[int, Field(ge=1, le=ID_MAX)]] = Field(default_factory=list, max_length=SEATS_MAX)
    area: int | None = Field(None, ge=1, le=ID_MAX)
    quantity: int = Field(0, ge=0, le=SEATS_MAX)
    buyer: Buyer = "guest"
    ticket: TicketId = ""

    @model_validator(mode="after")
    def _seats_or_places(self) -> Self:
        if bool(self.seats) == (self.area is not None) or (self.area is None) != (self.quantity == 0):
            raise ValueError("a hold is on seats, or on a quantity of places of an area")
        return self


class BestRequest(StrictBody):
    """The best seats of a tier, side by side. `apart` takes seats that are not, when there are no others."""

    tier: str = Field(min_length=1, max_length=40)
    count: int = Field(ge=1, le=SEATS_MAX)
    accessible: bool = False
    apart: bool = False
    buyer: Buyer = "guest"
    ticket: TicketId = ""


class ListQuery(BaseModel):
    """Pagination: the page size and the id to start after."""

    model_config = ConfigDict(extra="forbid")

    after: int = Field(0, ge=0, le=ID_MAX)
    limit: int = Field(EVENTS_PAGE, ge=1, le=EVENTS_PAGE_MAX)

    def next_url(self, path: str, last_id: int) -> str:
        """Where the next part is."""
        return f"{path}?after={last_id}&limit={self.limit}"


LIST_PARAMETERS: Final = (
    {"name": "after", "in": "query", "schema": {"type": "integer", "minimum": 0, "default": 0}},
    {
        "name": "limit",
        "in": "query",
        "schema": {"type": "integer", "minimum": 1, "maximum": EVENTS_PAGE_MAX, "default": EVENTS_PAGE},
    },
)


class EventRequest(StrictBody):
    """An event in a venue: one that was imported (`venue_id`), or a `sample` that ships."""

    name: str = Field(min_length=1, max_length=120, pattern=r"\S")
    venue_id: int | None = Field(None, ge=1, le=ID_MAX)
    sample: Literal["theatre", "arena"] | None = None
    state: Literal["draft", "open"] = "open"
    places_per_buyer_max: int | None = Field(None, ge=1, le=1000)
    tax_rate: float | None = Field(
        None,
        ge=0,
        le=99.999,
        multiple_of=0.001,
        description="The tax that all prices include, in per cent. An open sale needs it.",
    )

    @model_validator(mode="after")
    def _one_venue(self) -> Self:
        if (self.venue_id is None) == (self.sample is None):
            raise ValueError("an event is in a venue, by its id, or in a sample")
        return self


class BookingRequest(StrictBody):
    """A hold's token, accepted from any bearer."""

    token: str = Field(min_length=1, max_length=200)
    buyer: Buyer = "guest"


class HoldAnswer(BaseModel):
    """A hold. `protected` is false while Redis is unavailable; the first to book then gets the seats.

    `seats` are in the order of the request. `price` is in the smallest unit of `currency`; with none there is nothing
    to pay. `how` is what a search for the best seats had to give up.
    """

    token: str
    event_id: int
    seats: list[int]
    area: int | None = None
    quantity: int = 0
    price: int = 0
    currency: str | None = None
    how: str | None = None
    ttl_ms: int
    expires_at: str
    protected: bool


class BookingAnswer(BaseModel):
    """A confirmed booking."""

    id: str
    url: str
    event_id: int
    seats: list[int]
    buyer: str
