"""The state machine of an order, as a table of transitions.

    held ──authorise──▶ authorised ──claim──▶ claimed ──capture──▶ captured ──confirm──▶ confirmed
      │ expire, cancel       │ seats gone       ▲ │ refused                                 │ refund
      ▼                      ▼     another card │ ▼                                         ▼
    expired, cancelled    voiding ▶ voided     unpaid                             refunding ▶ refunded
      ▲                                           │
      └────────────── lapse, give up ─────────────┘

A card that is refused at the capture leaves the order "unpaid": the seats stay the buyer's, who may try another card
until the time to pay is over. ("declined" is what such orders became in earlier versions; their seats are free.)

Money that comes late finds its order expired: it is authorised all the same, the seats are claimed again if nobody has
them and the sale has not ended, and otherwise the money goes back. Nothing is captured before the seats are the
buyer's; a method that cannot wait captures at once, and its money is refunded where an authorisation would be voided.

The office can call off an order whose payment is under way. An order is "refunded" while all its refunds are done
(`orders.refund_states`), and returns to "refunding" if one of them fails later.

Each step is a conditional UPDATE of one row: it happens once, and whoever comes second finds out that it happened.
`order_state` has these statements. The picture shows the main steps, and `STEPS` has all of them.
"""

from dataclasses import dataclass
from typing import Final, Literal

Action = Literal["claim", "capture", "confirm", "void", "refund", "look"]


@dataclass(frozen=True, slots=True)
class Step:
    """An event's effect on an order in one of the states `of`. `frees` releases the seats in the same statement.

    `via` is a state that the order passes through on its way, and that its history tells of.
    """

    of: tuple[str, ...]
    to: str
    frees: bool = False
    via: str = ""


RETRY_S: Final = 5.0
"""How long an unfinished order waits before any host may take it up again."""

NEVER: Final = 32_503_680_000
"""The year 3000 as `pay_by`. Such a reservation is *on account*: it has its tickets before it is paid."""

PERFORMANCE_CANCELLED: Final = "the performance was cancelled"
REHEARSAL_OVER: Final = "the rehearsal is over"
SALE_ENDED: Final = "the sale has ended"

STEPS: Final = {
    "authorise": Step(("held", "expired"), "authorised"),
    "claim": Step(("authorised",), "claimed"),
    "seats_gone": Step(("authorised",), "voiding"),
    "seats_gone_paid": Step(("authorised",), "refunding"),
    "capture": Step(("claimed",), "confirmed", via="captured"),
    "capture_refused": Step(("claimed",), "unpaid"),
    "another_card": Step(("unpaid",), "claimed", via="authorised"),
    "confirm": Step(("captured",), "confirmed"),
    "expire": Step(("held",), "expired"),
    "cancel": Step(("held",), "cancelled"),
    "lapse": Step(("unpaid",), "expired", frees=True),
    "give_up": Step(("unpaid",), "cancelled", frees=True),
    "unwanted": Step(("cancelled", "declined"), "voiding"),
    "unwanted_paid": Step(("cancelled", "declined"), "refunding"),
    "refund": Step(("confirmed",), "refunding", frees=True),
    "call_off": Step(("claimed", "captured"), "voiding", frees=True),
    "taken_anyway": Step(("voiding", "voided"), "refunding"),
    "refund_failed": Step(("refunded",), "refunding"),
    "voided": Step(("voiding",), "voided"),
    "refunded": Step(("refunding",), "refunded"),
    # The box office keeps places for a buyer who pays later. An expired reservation claims them again before it pays.
    "reserve": Step(("claimed",), "unpaid"),
    "pay_reservation": Step(("unpaid", "claimed"), "claimed"),
    # Another order takes the voucher's last use.
    "lose_voucher": Step(("expired",), "cancelled"),
    # Money alone: what the provider reports of a step that was taken already.
    "money": Step((), ""),
}
"""`capture` confirms in the same statement; `confirm` is for orders that were captured and no more.

The statement that claims the seats takes `claim`. If the claim brings its money along, it also takes `authorise`."""

STATES: Final = frozenset(
    {"held", "declined"} | {state for step in STEPS.values() for state in (step.to, step.via) if state}
)
FINAL: Final = frozenset({"confirmed", "voided", "refunded", "expired", "declined", "cancelled"})
"""States with no pending work. Only a new event moves an order out of them."""

MAY_GET_MONEY: Final = frozenset({"held", "unpaid", "expired", "cancelled", "declined"})
"""The states in which the provider may have money for an order that the order does not know of."""

_NEXT: Final[dict[str, Action]] = {
    "held": "look",
    "unpaid": "look",
    "authorised": "claim",
    "claimed": "capture",
    "captured": "confirm",
    "voiding": "void",
    "refunding": "refund",
}


def next_action(state: str) -> Action | None:
    """The next action for an order in this state, or None. "look" checks whether payment has arrived."""
    assert state in STATES, f"there is no state {state!r}"
    return _NEXT.get(state)


def event_of_money(state: str, captured: int) -> str:
    """The event that a report of money is to an order in this state. `captured` more than 0: it cannot be voided."""
    if state in STEPS["authorise"].of:
        return "authorise"
    if state in STEPS["another_card"].of:
        return "another_card"
    if state in STEPS["unwanted"].of:
        return "unwanted_paid" if captured else "unwanted"
    return "taken_anyway" if captured and state in STEPS["taken_anyway"].of else "money"


def event_of_loss(captured: int) -> str:
    """The event of an authorised order whose seats are gone."""
    return "seats_gone_paid" if captured else "seats_gone"


def owed(state: str, price: int) -> int | None:
    """The required balance (captured minus refunded) in this state, or None while money is in transit."""
    if state == "confirmed":
        return price
    return 0 if state in FINAL or state in ("held", "unpaid") else None
