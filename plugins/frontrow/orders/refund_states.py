"""The states of a refund, and how the payment provider's refunds are matched with the refunds that an order owes.

    requested ──▶ pending ──▶ done         to_hand_back ──▶ done
        └────────────┴──────────┴──▶ failed ──▶ replaced

A bank can reject a refund weeks after it was done. A failed refund is still owed. When the office tries it again or
pays it in another way, a new refund replaces it, so the journal keeps both.
"""

import math
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final, Literal

from plugins.frontrow.core.items import Item, difference, scaled, total_of
from plugins.frontrow.core.payment import ProviderRefund

State = Literal["requested", "pending", "done", "failed", "to_hand_back", "replaced"]

_PROGRESS: Final = {"requested": 0, "pending": 1, "done": 2, "failed": 3, "replaced": 4}
_CLOCK_TOLERANCE_S: Final = 1.0
"""Providers give times in whole seconds."""


@dataclass(frozen=True, slots=True)
class Refund:
    """Money that an order owes or has paid back.

    `is_whole` marks the refund that ends the order. `by_hand` means that the money bypasses the provider. `attempt`
    counts the errors after which the request needs a new idempotency key, and `problem` is the provider's last error.
    Money that has `moved_to` another order pays for an exchange, or goes back through the payment that it came from.
    `paid_by` is the method by which the desk pays it after an exchange, or `WON_BACK`.
    """

    id: str
    order_id: str
    items: tuple[Item, ...]
    reason: str
    state: State
    created_at: datetime
    credit_note: str = ""
    is_whole: bool = False
    by_hand: bool = False
    provider_id: str = ""
    attempt: int = 0
    problem: str = ""
    done_at: datetime | None = None
    failed_at: datetime | None = None
    moved_to: Literal["", "new_order", "first_order"] = ""
    paid_by: str = ""

    @property
    def lacks_method(self) -> bool:
        return self.state == "to_hand_back" and not self.paid_by

    @property
    def amount(self) -> int:
        return total_of(self.items)


def is_about_dispute(problem: str) -> bool:
    """Whether the provider's words blame a dispute."""
    return "disput" in problem or "charged back" in problem


def sum_of(refunds: Iterable[Refund], *states: State) -> int:
    """The total of the refunds in these states. Without states, the total of all that are not replaced."""
    return sum(each.amount for each in refunds if (each.state in states if states else each.state != "replaced"))


def moved(refund: Refund, state: State, now: datetime, problem: str = "") -> Refund:
    """The refund in a new state, with the time of the change."""
    done_at = refund.done_at or (now if state == "done" else None)
    return replace(refund, state=state, problem=problem, done_at=done_at, failed_at=now if state == "failed" else None)


def split(refund: Refund, amount: int, new_id: str) -> tuple[Refund, Refund]:
    """A refund of `amount` with a new id, and the rest. Either may be empty."""
    items = scaled(refund.items, amount)
    return replace(refund, id=new_id, items=items), replace(refund, items=difference(refund.items, items))


def renewed(failed: Refund, new_id: str) -> tuple[Refund, Refund]:
    """A failed refund as replaced, and the requested refund that replaces it."""
    new = Refund(
        new_id, failed.order_id, failed.items, failed.reason, "requested", failed.created_at, failed.credit_note
    )
    return replace(failed, state="replaced"), replace(new, is_whole=failed.is_whole)


def match(
    refunds: Sequence[Refund],
    seen: Sequence[ProviderRefund],
    now: datetime,
    new_id: Callable[[], str],
    *,
    has_tickets: bool,
) -> tuple[list[Refund], list[ProviderRefund]]:
    """Update an order's refunds from the provider's. Also returns the provider's amounts that the order did not owe.

    A refund that somebody made at the provider pays what the order owes. While the order `has_tickets`, it pays only
    what was owed by then. The result is the same when `seen` comes twice, and an old `seen` undoes nothing.
    """
    by_id = {each.id: each for each in seen}
    result = [_updated(each, by_id[each.provider_id], now) if each.provider_id in by_id else each for each in refunds]
    unexpected = []
    for theirs in sorted(seen, key=lambda each: (each.state == "failed", not each.refund_id)):
        rest = theirs.amount - sum(each.amount for each in result if each.provider_id == theirs.id)
        for ours in _candidates(result, theirs, has_tickets=has_tickets):
            if rest > 0:
                index = result.index(ours)
                result[index : index + 1] = _cover(ours, replace(theirs, amount=min(rest, ours.amount)), now, new_id)
                rest -= ours.amount
        if rest > 0 and theirs.state != "failed":
            unexpected.append(replace(theirs, amount=rest))
    return result, unexpected


def _updated(ours: Refund, theirs: ProviderRefund, now: datetime) -> Refund:
    return moved(ours, theirs.state, now, theirs.problem) if _PROGRESS[theirs.state] > _PROGRESS[ours.state] else ours


def _candidates(refunds: Sequence[Refund], theirs: ProviderRefund, *, has_tickets: bool) -> list[Refund]:
    """The refunds that the provider's refund may have paid, the most likely first."""
    named = [each for each in refunds if each.id == theirs.refund_id and each.state == "requested"]
    # Data of format 1 and 2 does not say which of the provider's refunds paid a refund.
    unlinked = [each for each in refunds if each.state == "done" and not each.provider_id and not each.by_hand]
    if theirs.state == "failed":
        return named or unlinked
    made_at = theirs.created_at + _CLOCK_TOLERANCE_S if theirs.created_at and has_tickets else math.inf
    owed = [
        each
        for each in refunds
        if each.state in ("requested", "failed") and each not in named and each.created_at.timestamp() <= made_at
    ]
    return [*named, *unlinked, *sorted(owed, key=lambda each: each.amount != theirs.amount)]


def _cover(ours: Refund, theirs: ProviderRefund, now: datetime, new_id: Callable[[], str]) -> list[Refund]:
    """The refunds that take the place of `ours` when `theirs` pays all or part of it."""
    replaced, owed = [], ours
    if ours.state == "failed":
        old, owed = renewed(ours, new_id())
        replaced.append(old)
    items = scaled(owed.items, theirs.amount)
    paid = _updated(replace(owed, items=items, provider_id=theirs.id), theirs, now)
    if theirs.amount == ours.amount:
        return [*replaced, paid]
    rest = replace(owed, id=new_id(), items=difference(owed.items, items))
    return [*replaced, paid, moved(rest, "failed", ours.failed_at or now, ours.problem) if replaced else rest]
