"""FrontRow's part of the sweep: the API, the shop, the office, the door and the commands."""

from typing import Final

from benchmarks.sweep.parts.frontrow import buyers, staff
from benchmarks.sweep.parts.frontrow.theatre import API, OFFICE, PASSWORD, Theatre
from benchmarks.sweep.session import Sweep
from benchmarks.sweep.site import open_site

SIZES: Final = (
    "A year of 40 performances with 100 orders each, and a hall of 2,000 seats with 800 orders. "
    "Cancellations, imports and corrections have 100 orders, and a waiting room has 5,000 people."
)
LEFT_OUT: Final = {
    r"\w+ /(api/)?frontrow/(chaos|stampede|comparisons|figures|runs/)|quartet frontrow (stampede|compare|controls)": (
        "A demo makes its own data, within fixed limits. The benchmarks time the stampede."
    ),
    "POST /api/frontrow/payments/": (
        "Only the payment provider sends these. The simulated one's reports count in payments and cancellations."
    ),
    "POST /frontrow/office/setup/payments": "It sends one request to the payment provider.",
}
_HALL: Final = "/frontrow/office/performances/{event_id}"
REASONS: Final = {
    "quartet frontrow (?!reconcile|orders|audit)": (
        "A command works without a running host, so it loads and opens all of FrontRow."
    ),
    rf"(GET|POST) {_HALL}(/places|/prices|/sale|/money|$)|GET /api/frontrow/events/{{event_id}}(/seats)?$": (
        "It counts the seats or orders of one hall, or compares its plan in a thread. The hall is ten times as large."
    ),
    rf"GET ({_HALL}/guests|/frontrow/door/lists/)": (
        "Python sorts and compares all guests of the hall, so that the result depends on no locale of the database."
    ),
    "GET /api/frontrow/orders/{order_id}/invoices/{file}": "The first PDF after a start imports its libraries.",
    r"GET /api/frontrow/events/.* \((after a correction|cold|draws)": (
        "The first request reads the whole hall or waiting room, and later requests share its result."
    ),
    f"POST {_HALL}/message": "The call includes mailing all buyers. We have not found which step stalls.",
    "GET /frontrow/office/money$": "Postgres sums the month's orders, and all payments for the provider's balance.",
}

_CONFIG: Final = """
[plugins.frontrow]
samples = false
audit_interval = "1h"
"""


def run(sweep: Sweep) -> None:
    seats = 2000 * sweep.scale
    with open_site(sweep, _CONFIG) as site:
        theatre = Theatre(sweep, site)
        staff.set_up(theatre)
        small_venue, middle_venue = theatre.venue("Studio", 250), theatre.venue("Stage", 250 * sweep.scale)
        hall_venue = theatre.venue("Hall", seats)
        studio, hall = theatre.performance(small_venue, "Studio"), theatre.performance(hall_venue, "Gala")
        paid_online, paid_in_cash = (theatre.performance(middle_venue, name) for name in ("Online", "Cash"))
        order = _sell_a_year(theatre, studio, hall, paid_online, paid_in_cash)
        address = theatre.value("SELECT min(buyer_email) FROM frontrow.orders WHERE buyer_email LIKE 'buyer%'")
        rehearsal = buyers.buy(theatre, hall)
        booking = buyers.book_for_free(theatre)
        buyers.wait_in_line(theatre, studio)
        buyers.admit(theatre, hall, address)
        buyers.operate(theatre, hall, seats)
        staff.search(theatre, order, address)
        staff.count_money(theatre, hall)
        staff.serve_guests(theatre, hall, studio)
        staff.plan_performances(theatre, hall, seats)
        invoice = site.http.get(f"{API}/orders/{rehearsal}/invoices").json()["invoices"][0]["number"]
        values = {"event_id": hall, "venue_id": hall_venue, "order_id": rehearsal, "booking_id": booking}
        for path in ("/", "/orders", "/money", "/refunds", f"/performances/{hall}/guests"):
            site.call("GET", OFFICE + path)
        site.call("GET", f"{OFFICE}/performances/{hall}/guests?words=quixote", variant="search")
        site.call("GET", f"{API}/events/{hall}", variant="after a correction", bulk=True)
        site.call("GET", f"{API}/events/{hall}")
        site.get_the_rest("/", values | {"file": f"{invoice}.pdf", "name": "terms", "filename": "office.css"})
        staff.run_commands(theatre, hall, booking, seats)
        staff.work_in_bulk(theatre, middle_venue, paid_online, paid_in_cash)
        copied = theatre.value("SELECT id FROM frontrow.orders WHERE buyer_email = %s", address)
        staff.write_to_buyers(theatre, paid_in_cash, copied)
        theatre.form("/sign-out")
        theatre.take_token("/sign-in")
        theatre.form("/sign-in", name="Ada", password=PASSWORD)


def _sell_a_year(theatre: Theatre, studio: int, hall: int, paid_online: int, paid_in_cash: int) -> str:
    """Returns an order of the desk."""
    scale, http = theatre.sweep.scale, theatre.http
    year = theatre.copy_performance(studio, 40 * scale)
    at_desk = theatre.sell(studio)
    online = http.post(f"{API}/orders", json=theatre.hold(studio)).json()["id"]
    http.post(f"{API}/orders/{online}/payment", json={"card": "ok"}).raise_for_status()
    theatre.copy_order(online, [paid_online], 100 * scale)
    theatre.copy_order(at_desk, [paid_in_cash], 100 * scale)
    theatre.copy_order(at_desk, [hall], 800 * scale)
    theatre.copy_order(at_desk, year, 100)
    theatre.call("GET", f"{OFFICE}/orders?words=anybody", variant="first search after an upgrade", bulk=True)
    audit = theatre.call("POST", f"{API}/invariants", variant="all has changed", bulk=True).json()
    assert audit["verdict"] == "holds", [each["name"] for each in audit["invariants"] if not each["holds"]]
    with theatre.site.postgres() as connection:
        connection.execute("VACUUM ANALYZE")
    return at_desk
