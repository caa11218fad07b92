"""Requests and answers of orders and their payment."""

from typing import Annotated, Literal

from pydantic import BaseModel, Field, StringConstraints

from plugins.frontrow.core.tokens import GROUP_MAX
from plugins.frontrow.mail_addresses import EmailAddress
from plugins.frontrow.models import Buyer, StrictBody
from plugins.frontrow.sale.reductions import NAME_CHARS_MAX
from plugins.frontrow.texts import Language

_Line = Annotated[str, StringConstraints(pattern=r"^[^\x00-\x1f\x7f]*$", strip_whitespace=True)]
PERSON_CHARS_MAX = 120
PersonName = Annotated[_Line, StringConstraints(max_length=PERSON_CHARS_MAX)]
"""A name as its owner writes it, in any script."""
HOLDERS_MAX = GROUP_MAX
VOUCHER_CHARS_MAX = 40
VoucherCode = Annotated[_Line, StringConstraints(max_length=VOUCHER_CHARS_MAX)]
ReductionName = Annotated[_Line, StringConstraints(max_length=NAME_CHARS_MAX)]
_SeatId = Annotated[str, StringConstraints(pattern=r"^[0-9]{1,19}$")]


class BuyerDetails(StrictBody):
    """The buyer's details for tickets, e-mails and invoices. All fields are optional.

    `holders_by_seat` has the name on each ticket by its seat's id. Or `holders` lists them, for the hold's `seats` or
    the places of an area. A ticket without a name is the buyer's. An answer has `holders` for the order's `seats`.
    """

    name: PersonName = ""
    email: EmailAddress = ""
    address: str = Field(default="", max_length=500, pattern=r"^[^\x00]*$")
    language: Language = "en"
    holders: list[PersonName] = Field(default_factory=list, max_length=HOLDERS_MAX)
    holders_by_seat: dict[_SeatId, PersonName] = Field(default_factory=dict, max_length=HOLDERS_MAX)


class OrderRequest(BuyerDetails):
    """The hold to be paid. `instant` takes the money at once, `card` only when the seats are the buyer's.

    `reductions_by_seat` has the name of a reduced price by seat id. Or `reductions` lists them, as `holders` does.
    An empty or missing name is the full price. `return_url` is one of the configured `return_urls`, to which the
    payment page leads back.
    """

    token: str = Field(min_length=1, max_length=200)
    buyer: Buyer = "guest"
    method: Literal["card", "instant"] = "card"
    return_url: str = Field(default="", max_length=2000)
    voucher: VoucherCode = ""
    reductions: list[ReductionName] = Field(default_factory=list, max_length=HOLDERS_MAX)
    reductions_by_seat: dict[_SeatId, ReductionName] = Field(default_factory=dict, max_length=HOLDERS_MAX)


class QuoteRequest(StrictBody):
    """A hold, and optionally reductions and a voucher to try on it."""

    token: str = Field(min_length=1, max_length=200)
    voucher: VoucherCode = ""
    reductions: list[ReductionName] = Field(default_factory=list, max_length=HOLDERS_MAX)
    reductions_by_seat: dict[_SeatId, ReductionName] = Field(default_factory=dict, max_length=HOLDERS_MAX)


class QuoteAnswer(BaseModel):
    """The price to pay, and the voucher's discount. Both are in the smallest unit of `currency`."""

    price: int
    discount: int
    currency: str


class PaymentRequest(StrictBody):
    """How to pay. With the simulated provider, the card's name says what will happen.

    The fields given in `details` correct those of the order, unless it is paid already. The answer then names them in
    `ignored`.
    """

    card: str = Field("ok", min_length=1, max_length=40)
    details: BuyerDetails | None = None


class OrderStep(BaseModel):
    """A state that an order was in, and since when (Unix seconds)."""

    state: str
    at: float


class RefundAnswer(BaseModel):
    """Money that goes back. "to_hand_back" waits at the box office. `reason` says why it is owed."""

    id: str
    amount: int
    state: Literal["requested", "pending", "done", "failed", "to_hand_back"]
    reason: str
    moved_to: Literal["new_order", "first_order"] | None = Field(None, description="Set if it went to another order.")
    paid_by: str | None = Field(None, description="The desk's method after an exchange, or “won_back” in a dispute.")


class OrderAnswer(BaseModel):
    """An order. Sums are in the smallest unit of `currency`; `left_ms` until it must be paid."""

    id: str
    url: str
    event_id: int
    buyer: str
    seats: list[int]
    area: int | None
    quantity: int
    price: int
    currency: str
    state: str
    method: str
    is_rehearsal: bool = Field(False, description="Its money is not real, and the office will remove it.")
    payment_id: str | None
    captured: int
    refunded: int
    reason: str
    pay_by: float
    left_ms: int
    steps: list[OrderStep]
    refunds: list[RefundAnswer] = Field(default_factory=list)
    booking_url: str | None = None
    pay_url: str | None = None
    ignored: list[str] = Field(default_factory=list, description="The request's fields that came too late to count.")
    details: BuyerDetails | None = Field(default=None, description="Only when an administrator reads the order.")
