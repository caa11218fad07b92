"""Words the refusals of the desk in the clerk's language."""

import math
from collections.abc import Iterable
from datetime import UTC, datetime

from host.api import HttpProblem
from plugins.frontrow.core.seating import HELD, STATE_LETTERS
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.orders.vouchers import REFUSALS
from plugins.frontrow.sale import reductions
from plugins.frontrow.sale.live_seats import LiveSeats
from plugins.frontrow.sale.venues import SeatMap


def refusal_of(problem: HttpProblem, live: LiveSeats | None = None, seats: Iterable[int] = ()) -> str:
    """Why the desk refuses. `live` and the wanted `seats` let it name seats. Raises a problem that it does not know."""
    extra = problem.extra
    if problem.type in REFUSALS:
        return say(problem.detail)
    if problem.type == "sold" and "left" in extra:
        return say("Places left in this area: {count}. Choose again.", count=extra["left"])
    if problem.type == "sold" and live and extra.get("seats"):
        return say("Already sold or reserved: {seats}. Choose again.", seats=seat_names(live.event, extra["seats"]))
    if problem.type == "held" and live:
        states = live.availability.letters()
        held = [seat for seat in seats if states[live.event.position_of[seat]] == STATE_LETTERS[HELD]]
        left_s = (datetime.fromisoformat(extra["held_until"]) - datetime.now(UTC)).total_seconds()
        text = say("Somebody is buying {seats} right now. Choose again, or try in {minutes} min.")
        names = seat_names(live.event, held) or say("some of these places")
        return text.format(seats=names, minutes=max(math.ceil(left_s / 60), 1))
    words = {
        "sold": say("Somebody else has one of these places now. Choose again."),
        "not-on-sale": say("This performance is cancelled."),
        reductions.REFUSAL: say("This reduction is no longer offered. Choose again."),
        "voucher-needless": say("These places cost nothing. Remove the voucher code."),
        "price-changed": say("The price has changed meanwhile. Check the new sum, then try again."),
        "tickets-changed": say("The order no longer has these tickets. Look at it again."),
        "ticket-used": say("One of these tickets was used at the door. Undo its check-in first."),
        "other-currency": say("That performance has another currency. Refund the tickets and sell new ones."),
        "no-tax-rate": say("The performance has no tax rate yet. An organiser must enter it under Prices."),
        "demo-sale": say("A demo sale cannot be exchanged."),
        "paid": say("This reservation is already paid. Take no more money."),
        "reservation-ended": say("This reservation has ended. Sell or reserve the places anew."),
    }
    if problem.type not in words:
        raise problem
    return words[problem.type]


def seat_names(event: SeatMap, seats: Iterable[int]) -> str:
    """Seats as an order names them: "Stalls B 1, Stalls B 2"."""
    places = (event.places[event.position_of[seat]] for seat in seats)
    return ", ".join(" ".join(filter(None, (each.section, each.row, each.number))) for each in places)
