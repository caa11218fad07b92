"""The refusals of the box office, each with a type that says whether to try again."""

import math
import random
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

from host.api import HttpProblem


def no_demo() -> HttpProblem:
    """The route belongs to the demo, which is off."""
    return HttpProblem(404, "FrontRow's demo is off on this host (plugins.frontrow.demo = false)")


def sold(seats: Sequence[int], **extra: Any) -> HttpProblem:
    """Somebody else owns it: final."""
    text = "one of these seats is sold; choose other seats"
    return HttpProblem(409, text, type="sold", title="Sold", seats=list(seats), **extra)


def sold_out(area: int, left: int) -> HttpProblem:
    """An area has fewer places left than were asked for."""
    text = f"the area has {left} places left" if left else "the area is sold out"
    return HttpProblem(409, text, type="sold", title="Sold", area=area, left=left)


def held(left_ms: int) -> HttpProblem:
    """Somebody else holds it, and may not book: it may be tried again."""
    until = datetime.now(UTC) + timedelta(milliseconds=left_ms)
    # Spread out, so that all who were turned away do not come back in the same second.
    retry_after_s = math.ceil(left_ms / 1000) + random.randrange(3)
    return HttpProblem(
        409,
        "another buyer holds one of these seats, but may give it up; choose other seats, or try again later",
        type="held",
        title="Held",
        headers={"Retry-After": str(retry_after_s)},
        held_until=until.isoformat(timespec="milliseconds"),
    )


def blocked(seats: Sequence[int]) -> HttpProblem:
    """An operator blocked these seats."""
    text = "one of these seats is not for sale online; choose other seats"
    return HttpProblem(409, text, type="blocked", title="Blocked", seats=list(seats))


def not_on_sale(state: str, **extra: Any) -> HttpProblem:
    """The sale gives no new holds now."""
    return HttpProblem(409, f"the sale is {state}", type="not-on-sale", title="Not on sale", state=state, **extra)


def box_office_only() -> HttpProblem:
    """The shop has no real payment provider, and the buyer may not rehearse."""
    text = (
        "this shop takes no payments online, so buy these places at the box office. "
        "To rehearse, sign in to the office or send the admin token; see /-/manual/operating/upgrades#frontrow"
    )
    return HttpProblem(403, text, type="box-office-only", title="Box office only")


def no_tax_rate() -> HttpProblem:
    """Nobody has chosen the tax rate of a price."""
    text = (
        "the performance has no tax rate yet. Enter it under Prices in the office, or create the performance with "
        "tax_rate (--tax-rate in a command); see /-/manual/operating/upgrades#frontrow"
    )
    return HttpProblem(409, text, type="no-tax-rate", title="No tax rate")


def limit(most: int, owned: int) -> HttpProblem:
    """One buyer may not have so much of one event."""
    text = f"one buyer may have {most} places of this event"
    return HttpProblem(409, text, type="limit", title="Too many", most=most, owned=owned)


def mismatch() -> HttpProblem:
    """The Idempotency-Key came with another request before."""
    text = "this Idempotency-Key was used for another request; use a new key for each new request"
    return HttpProblem(422, text, type="idempotency-mismatch", title="Key reused")


def in_flight() -> HttpProblem:
    """The first request with this key has no answer yet."""
    text = "the first request with this Idempotency-Key is still under way; send it again in a moment"
    return HttpProblem(409, text, type="in-flight", title="In flight", headers={"Retry-After": "1"})


def no_event(event_id: int | str) -> HttpProblem:
    """There is none such, or it is not public."""
    return HttpProblem(404, f"there is no event {str(event_id)[:40]!r} on sale")
