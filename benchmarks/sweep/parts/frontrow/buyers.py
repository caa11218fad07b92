"""What buyers, programs and the door do."""

import time
import uuid
from io import BytesIO
from typing import Final

from PIL import Image

from benchmarks.sweep.parts.frontrow.theatre import API, Theatre, plan_of

DOOR: Final = "/frontrow/door/api"


def picture(width: int, kind: str) -> bytes:
    file = BytesIO()
    Image.radial_gradient("L").resize((width, width * 3 // 4)).convert("RGB").save(file, kind)
    return file.getvalue()


def buy(theatre: Theatre, hall: int) -> str:
    """Returns the paid order."""
    call, event = theatre.call, f"{API}/events/{hall}"
    call("GET", f"{event}/map", variant="cold", bulk=True)
    call("GET", f"{event}/state", variant="cold", bulk=True)
    call("GET", f"{event}/changes", endless=True)
    best = call("POST", f"{event}/best-available", json={"tier": "stalls", "count": 2, "buyer": "ann"})
    call("DELETE", f"{API}/holds/{best.json()['token']}")
    wanted = {"event_id": hall, "seats": theatre.free_seats(hall, 2), "buyer": "ann"}
    token = call("POST", f"{API}/holds", json=wanted).json()["token"]
    call("POST", f"{API}/quotes", json={"token": token})
    buyer = {"buyer": "ann", "name": theatre.name(), "email": "ann@example.org"}
    order: str = call("POST", f"{API}/orders", json={"token": token} | buyer).json()["id"]
    call("POST", f"{API}/orders/{order}/payment", json={"card": "ok"})
    unpaid = theatre.http.post(f"{API}/orders", json=theatre.hold(hall)).json()["id"]
    call("DELETE", f"{API}/orders/{unpaid}")
    return order


def book_for_free(theatre: Theatre) -> str:
    """Returns a booking without an order."""
    plan = plan_of("Chapel", 100) | {"tiers": [{"code": "stalls", "name": "Stalls", "price": 0}]}
    venue = theatre.http.post(f"{API}/venues", json=plan).json()["id"]
    event = theatre.http.post(f"{API}/events", json={"name": "Vespers", "venue_id": venue}).json()["id"]
    booking = theatre.call("POST", f"{API}/bookings", json=theatre.hold(event)).json()["id"]
    theatre.call("DELETE", f"{API}/bookings/{booking}")
    return str(theatre.http.post(f"{API}/bookings", json=theatre.hold(event)).json()["id"])


def wait_in_line(theatre: Theatre, event: int) -> None:
    call, queue = theatre.call, f"{API}/events/{event}/queue"
    call("PUT", queue, json={"opens_at": time.time() + 3600, "at_once": 100, "per_s": 10})
    entrants = """INSERT INTO frontrow.room_tickets SELECT md5(nth::text)::uuid, %s, 'fan' || nth
                    FROM generate_series(1, %s) AS nth RETURNING 1"""
    theatre.value(entrants, event, 5000 * theatre.sweep.scale)
    ticket = call("POST", queue, json={"buyer": "ann"}).json()["ticket"]
    theatre.value("UPDATE frontrow.rooms SET opens_at = now() RETURNING 1")
    call("GET", queue, variant="draws the lottery", bulk=True)
    for path in ("", "/lottery", f"/{ticket}"):
        call("GET", queue + path)
    call("GET", f"{queue}/{ticket}/events", endless=True)
    call("PATCH", queue, json={"per_s": 20})
    call("DELETE", queue, bulk=True)


def admit(theatre: Theatre, hall: int, elsewhere: str) -> None:
    """`elsewhere` is the address of a buyer of another performance."""
    call, event = theatre.call, f"{DOOR}/events/{hall}"
    tickets = call("GET", f"{event}/tickets").json()["tickets"]
    (code, _, holder, _), *others = tickets
    phone = {"device": str(uuid.UUID(int=1)), "door": "North"}
    call("POST", f"{event}/admissions", json=phone | {"code": code})
    offline = [{"code": ticket[0], "at": time.time()} for ticket in others[: 10 * theatre.sweep.scale]]
    call("POST", f"{event}/sync", json=phone | {"after": 0, "admitted": offline})
    for variant, words in (("name", holder), ("another performance", elsewhere), ("nobody", "Quixote")):
        call("POST", f"{event}/search", variant=variant, json={"words": words})
    call("POST", f"{DOOR}/codes", content=picture(1280, "JPEG"), headers={"content-type": "image/jpeg"})


def operate(theatre: Theatre, hall: int, seats: int) -> None:
    call = theatre.call
    venue = call("POST", f"{API}/venues", json=plan_of("By the API", seats), bulk=True).json()["id"]
    call("POST", f"{API}/events", json={"name": "By the API", "venue_id": venue, "tax_rate": 7}, bulk=True)
    call("PUT", f"{API}/events/{hall}/sale", json={"state": "open"})
    for is_blocked in (True, False):
        call("POST", f"{API}/events/{hall}/blocks", json={"seats": theatre.free_seats(hall, 9), "blocked": is_blocked})
    call("POST", f"{API}/orders/{theatre.sell(hall)}/refund", json={})
    receiver = {"url": f"{theatre.site.url}/livez", "kinds": ["booking.cancelled"]}
    subscription = call("POST", f"{API}/subscriptions", json=receiver).json()["id"]
    theatre.form(f"/subscriptions/{subscription}/retry")
    theatre.form(f"/subscriptions/{subscription}/dismiss")
    call("DELETE", f"{API}/subscriptions/{subscription}")
    call("GET", f"{API}/orders.csv", bulk=True)
    call("GET", f"{API}/reconciliation", bulk=True)
    call("POST", f"{API}/invariants")
