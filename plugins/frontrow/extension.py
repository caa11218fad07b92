"""What other plugins may use of FrontRow: its events, and the hook for payment providers.

Its docstrings are shown in docs/plugins/frontrow-classes.md. Amounts are in the currency's smallest unit, and times in
Unix seconds.
"""

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Annotated, Any, Literal

from pydantic import BaseModel, ConfigDict, Field

from host.api import HostError, OutcomeUnknown, PluginContext, hookspec

__all__ = [
    "AttemptFailed",
    "Booking",
    "Dispute",
    "Event",
    "FrontRow",
    "Hooks",
    "Order",
    "Payment",
    "PaymentProvider",
    "PaymentRefused",
    "Refund",
]

_Id = Annotated[str, Field(pattern=r"^[\x21-\x7e]{1,200}$")]
_Text = Annotated[str, Field(pattern=r"^[^\x00]*$")]
_Amount = Annotated[int, Field(strict=True, gt=0, lt=2**63)]
_Time = Annotated[float, Field(ge=0, lt=2**35)]


@dataclass(frozen=True, slots=True)
class Event:
    """FrontRow's message about something that has happened to a booking."""

    id: str
    """The event's id. It stays the same when the event comes again."""
    kind: str
    """One of [the kinds of events](docs/frontrow/events.md#kinds-of-events), such as `booking.confirmed`."""
    booking_id: str
    """The booking's id, which is also the order's id."""
    event_id: int
    """The performance's id."""
    event_name: str
    """The performance's name."""
    at: float
    """When it happened."""
    data: dict[str, Any]
    """The details, which depend on `kind`."""
    receipt: int
    """A number that only `acknowledge` uses."""


@dataclass(frozen=True, slots=True)
class Booking:
    """An order as it is now, with its buyer. The details of an erased buyer are empty."""

    state: str
    """The order's state, such as `confirmed`."""
    price: int
    """The order's price."""
    currency: str
    """The currency of the price."""
    method: str
    """The method of payment."""
    name: str
    """The buyer's name."""
    email: str
    """The buyer's e-mail address."""
    address: str
    """The buyer's postal address."""
    language: str
    """The buyer's language."""
    places: tuple[str, ...]
    """The descriptions of the order's places."""
    is_rehearsal: bool = False
    """Whether the order belongs to a rehearsal, whose money is not real."""


class FrontRow(ABC):
    """FrontRow's service, which a plugin gets with `ctx.borrow("frontrow", FrontRow)`.

    Each method raises `ServiceError` while Postgres is unreachable, and is safe to repeat.
    """

    @abstractmethod
    async def subscribe(self, reader: str) -> None:
        """Keep all later events for the reader of this name. Call it at each start. A second call changes nothing."""

    @abstractmethod
    async def unsubscribe(self, reader: str) -> None:
        """Remove the reader and its waiting events."""

    @abstractmethod
    async def read_events(self, reader: str, limit: int = 100) -> list[Event]:
        """Return the oldest events that the reader has not acknowledged. Without any, return an empty list at once.

        Raises `HostError` if the reader has not subscribed.
        """

    @abstractmethod
    async def acknowledge(self, reader: str, *events: Event) -> None:
        """Mark these events as handled, so that they do not come again."""

    async def deliver_events(self, reader: str, handle: Callable[[Event], Awaitable[object]], limit: int = 100) -> int:
        """Await `handle(event)` for each event that is due, acknowledge that event, and return the number of events.

        An event for which `handle` raises an exception comes again later.

        Since plugin API 1.6.
        """
        raise NotImplementedError

    async def read_booking(self, booking_id: str) -> Booking | None:
        """Return the order of an event's `booking_id` as it is now, or None if there is none. Since plugin API 1.6."""
        raise NotImplementedError

    @abstractmethod
    async def payment_changed(self, order_id: str) -> bool:
        """Make FrontRow read the order's payment with your provider's `find`, and book the answer.

        Returns False if the order is unknown or has no payment.
        """


@dataclass(frozen=True, slots=True)
class Order:
    """What a buyer is to pay. `PaymentProvider.start` gets it."""

    id: str
    """The order's id."""
    amount: int
    """The amount to pay."""
    currency: str
    """The currency of the amount."""
    method: Literal["card", "instant"]
    """With "card", only reserve the money, and wait for FrontRow to call `capture`. With "instant", take the money at
    once.
    """
    event_name: str
    """The performance's name."""
    email: str
    """The buyer's e-mail address. It may be empty."""
    language: str
    """The buyer's language."""
    pay_by: float
    """The deadline for paying."""
    paid_url: str
    """Where your payment page sends a buyer who has paid."""
    cancel_url: str
    """Where your payment page sends a buyer who cancels."""


class _Answer(BaseModel):
    model_config = ConfigDict(frozen=True, extra="forbid", revalidate_instances="always")

    id: _Id
    """The provider's id. It must be unique across all orders."""
    amount: _Amount
    """The amount of money."""


class Refund(_Answer):
    """Money that the provider pays back."""

    state: Literal["pending", "done", "failed"]
    """How far the refund has come."""
    refund_id: _Text = ""
    """The id that FrontRow gave to `refund`, if FrontRow asked for this refund."""
    problem: _Text = ""
    """Why the refund has failed."""
    created_at: _Time | None = None
    """When the refund was made."""


class Dispute(_Answer):
    """A payment that the buyer contests. A lost dispute counts as a refund of its `amount`, which may fall later."""

    state: Literal["open", "won", "lost"]
    """Whether the dispute is still open, or the seller has won or lost it."""
    reason: _Text = ""
    """Why the buyer contests the payment."""
    due_by: _Time | None = None
    """The deadline for the seller's response."""


class Payment(_Answer):
    """A payment as the provider has it now.

    Its `amount` is the order's, and its `id` must not begin with `desk_` or `pay_demo_`.
    """

    state: Literal["pending", "authorised", "captured", "ended"]
    """How far the payment has come.

    - "pending": the buyer can pay at `url`, or the bank has not decided yet. The payment's id may still change.
    - "authorised": the money is reserved.
    - "captured": the money is taken. The payment keeps this state after refunds. If your provider cannot reserve money,
      every payment may go straight to this state.
    - "ended": the payment page has closed without a payment, or the reserved money was released.
    """
    url: str = Field("", pattern=r"^(https?://\S+)?$")
    """The address of the open payment page."""
    refunds: tuple[Refund, ...] = ()
    """All refunds of the payment, also those that somebody made in the provider's dashboard."""
    disputes: tuple[Dispute, ...] = ()
    """All disputes about the payment."""


class PaymentRefused(HostError):
    """A provider raises this if it has not done what FrontRow asked for, and will not do it.

    FrontRow takes the refusal as final. After a refused `start` or `capture`, the buyer may try to pay again. A refused
    refund counts as failed, and the office lists it.
    """


class AttemptFailed(OutcomeUnknown):
    """Raise this in `refund` if the provider would repeat its error for the same idempotency key.

    FrontRow then calls `refund` again with the next `attempt`.
    """


class PaymentProvider(ABC):
    """Takes the buyers' money. Your subclass needs all methods except `unit` and `minimum`.

    FrontRow may make any call twice, even at the same time in different processes. So keep your state at the provider
    or in Postgres, and send the provider idempotency keys.
    """

    def unit(self, currency: str) -> int:
        """Return the smallest step of an amount that the provider accepts. The default is 1.

        FrontRow rounds prices down to a multiple of it, and partial refunds up.
        """
        return 1

    def minimum(self, currency: str) -> int:
        """Return the smallest amount that the provider accepts, by default 1. FrontRow refuses an order below it."""
        return 1

    @abstractmethod
    async def check(self) -> None:
        """Make a request that changes nothing, to test the connection and the credentials.

        FrontRow calls this every ten minutes, and when somebody tests the connection in the office.
        """

    @abstractmethod
    async def start(self, order: Order) -> Payment:
        """Return the order's payment, and move no money.

        If the order has no payment, or only ended ones, first open a new payment page at the provider.
        """

    @abstractmethod
    async def find(self, order_id: str) -> Payment | None:
        """Return the order's newest payment with all its refunds and disputes, or None."""

    @abstractmethod
    async def close(self, order_id: str) -> None:
        """Close the order's payment page, if it has an open one."""

    @abstractmethod
    async def capture(self, payment_id: str) -> Payment:
        """Take all the reserved money, and return the payment in the state "captured"."""

    @abstractmethod
    async def void(self, payment_id: str) -> Payment:
        """Release the reserved money, and return the payment in the state "ended".

        Raise `PaymentRefused` if the money is already taken.
        """

    @abstractmethod
    async def refund(self, payment_id: str, total: int, refund_id: str, attempt: int) -> Payment:
        """Refund money until `total` is paid back, and return the payment.

        Add up the payment's pending refunds, done refunds and lost disputes. If the sum is less than `total`, refund
        the difference. Build the idempotency key from `refund_id` and `attempt`.
        """


class Hooks:
    """The hooks of plugins with `extends=("frontrow",)`."""

    @staticmethod
    @hookspec
    def quartet_frontrow_payment_provider(ctx: PluginContext, state: Any) -> PaymentProvider:
        """Return the plugin's `PaymentProvider`. The plugin needs `extends=("frontrow",)`.

        FrontRow uses the provider of the plugin that the setting `payment_plugin` names.
        """
        raise NotImplementedError
