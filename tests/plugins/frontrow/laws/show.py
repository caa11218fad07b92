"""What an organiser has typed about one performance, and how to build that performance directly.

Rows A and B and the floor take the edits. The orders sit in rows C and D, whose prices nobody edits.
"""

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from decimal import Decimal
from io import BytesIO
from itertools import accumulate

from PIL import Image

FIRST = {
    "name": "Gala",
    "text": "",
    "place": "Odéon",
    "address": "1 rue de la Paix",
    "time_zone": "Europe/Paris",
    "starts_at": "2031-03-14T20:00",
    # These three are minutes after the start.
    "doors_at": -30,
    "ends_at": 150,
    "sale_ends_at": None,
    "sale_starts_at": "",
    "places_per_buyer_max": "",
    "picture": "orange",
    "series": "first",
    "name of the first series": "Autum season",
    "state": "open",
    "is archived": False,
    "is cancelled": False,
    "room": None,
    "currency": "EUR",
    "name of front": "Front",
    "price of front": "30.00",
    "tax of front": "7",
    "price of back": "20.00",
    "has balcony": False,
    "category of row B": "back",
    "category of the floor": "back",
    "places on the floor": 5,
    "seats in row A": 4,
    "label of row A": "A",
    "label of row C": "C",
    "has gallery": False,
    "has reduction": True,
    "reduction": "Child",
    "reduced front": "10.00",
    "per_order_max": "",
    "desk_only": None,
    "is B4 kept back": True,
    "has own vouchers": True,
    "is voucher on": True,
    "has orders": True,
    "seats of the order": ("C1", "C2"),
    "buyer's name": "Nora",
    "buyer's email": "nora@example.org",
    "buyer's address": "",
    "buyer's language": "en",
    "holder": "",
    "is checked in": False,
    "reservation's until": "2030-06-01T10:00",
    "reservation's note": "",
    "fate of the reservation": None,
    "organiser's name": "The Players",
    "organiser's address": "2 Stage Door",
    "organiser's email": "box@example.org",
    "organiser's tax_number": "FR123",
    "shop's name": "",
    "shop's colour": "#aa3311",
    "shop's terms": "",
    "shop's privacy": "",
    "shop's imprint": "",
    "logo": None,
}
TEXTS = ("name", "text", "place", "address", "time_zone", "starts_at", "sale_starts_at", "places_per_buyer_max")
FOLLOWERS = ("doors_at", "ends_at", "sale_ends_at")
WITH_THE_SALE = "with the sale"
# A voucher's terms are typed once. DAY stands for the day that the performance has at that time.
DAY = "the day of the performance"
OWN_VOUCHERS = {
    "TONIGHT": {"value": "10", "last_day": DAY},
    "EARLY": {"value": "15", "last_day": "2031-01-01"},
    "LATE": {"value": "20", "last_day": "2031-03-20"},
}


@dataclass
class Show:
    """A performance at one site. `tag` keeps its names apart from those of the site's other performances."""

    tag: str
    typed: dict
    event_id: int = 0
    venue_id: int = 0
    siblings: dict = field(default_factory=dict)
    """The event id of another performance of each series."""
    order_id: str = ""
    reservation_id: str = ""

    @property
    def path(self):
        return f"/performances/{self.event_id}"

    @property
    def vouchers(self):
        names = ["SERIES", "GIFT", *(OWN_VOUCHERS if self.typed["has own vouchers"] else ())]
        return [f"{self.tag}{name}" for name in names]

    def series_name(self, series):
        names = {"first": self.typed["name of the first series"], "second": "Spring season", "new": "Late nights"}
        return f"{names[series]} {self.tag}" if series else ""


@dataclass(frozen=True)
class Hall:
    """The ids of the seats by their first names, such as "A1", and the code of each category by its name."""

    seats: dict
    area: int
    codes: dict


async def read_hall(office, show):
    found = await office.order("GET", f"/events/{show.event_id}/map")
    rows = [row for section in found["sections"] for row in section["rows"]]
    first_labels = {show.typed["label of row A"]: "A", show.typed["label of row C"]: "C"}
    seats = {}
    for row in rows:
        for number, seat_id in zip(row["numbers"], accumulate(row["ids"]), strict=True):
            seats[first_labels.get(row["label"], row["label"]) + number] = seat_id
    return Hall(seats, found["areas"][0]["id"], {tier["name"]: tier["code"] for tier in found["tiers"]})


async def series_id(office, event_id):
    return (await office.order("GET", f"/events/{event_id}"))["series_id"]


def clock(typed, name):
    """The text of a time that follows the start."""
    if typed[name] is None:
        return ""
    time = datetime.fromisoformat(typed["starts_at"]) + timedelta(minutes=typed[name])
    return time.strftime("%Y-%m-%dT%H:%M")


def upload(name, colour):
    file = BytesIO()
    Image.new("RGB", (60, 40), colour).save(file, "PNG")
    return {name: ("picture.png", file.getvalue())}


def part(typed, prefix):
    """The facts whose names have the prefix, by the names of their fields."""
    return {name.removeprefix(prefix): value for name, value in typed.items() if name.startswith(prefix)}


def reduction_fields(typed):
    return {
        "reduction": typed["reduction"],
        "reduced-front": typed["reduced front"],
        "reduced-back": "5.00",
        "per_order_max": typed["per_order_max"],
        "desk_only": typed["desk_only"],
    }


def plan_of(show):
    typed = show.typed
    prices = {"front": typed["price of front"], "back": typed["price of back"], "box": "40", "side": "15"}
    prices |= {"balcony": "25"} if typed["has balcony"] else {}
    prices |= {"gallery": "9"} if typed["has gallery"] else {}
    names = {code: code.title() for code in prices} | {"front": typed["name of front"]}
    tiers = [{"code": code, "name": names[code], "price": int(Decimal(price) * 100)} for code, price in prices.items()]

    def row(label, tier, y, count=4):
        seats = [{"number": str(x + 1), "x": x, "y": y} for x in range(count)]
        return {"label": label, "tier": tier, "seats": seats}

    rows = [
        row(typed["label of row A"], "front", 1, typed["seats in row A"]),
        row("B", typed["category of row B"], 2),
        row(typed["label of row C"], "box", 3),
        row("D", "side", 4),
        *([row("E", "gallery", 5)] if typed["has gallery"] else []),
    ]
    floor = {"name": "Floor", "tier": typed["category of the floor"], "capacity": typed["places on the floor"], "y": 7}
    return {
        "format": "frontrow-venue/1",
        "name": f"Hall {show.tag}",
        "currency": typed["currency"],
        "tiers": tiers,
        "sections": [{"name": "Main", "tier": "front", "rows": rows}],
        "areas": [floor],
    }


async def put_up_room(office, show):
    room = {"at_once": 5, "per_s": 2} | (
        {} if show.typed["room"] == WITH_THE_SALE else {"opens_at": show.typed["room"]}
    )
    await office.order("PUT", f"/events/{show.event_id}/queue", room)


async def set_state(office, show):
    await office.fill(show.path, "[name=state]", {"state": show.typed["state"], "sure": "yes"})


async def cancel(office, show):
    await office.fill(show.path, "[name=reason]", {"reason": "The roof leaks.", "sure": "yes"})


async def sell(office, show, fields):
    """Sell at the desk. Returns the order's id."""
    await office.fill(f"{show.path}/sell", "[name=method]", fields)
    return office.page.url.path.rpartition("/")[2]


async def build(office, tag, typed):
    """Create everything in its final state, as far as the office's forms allow that."""
    show = Show(tag, typed)
    await office.fill("/settings", "[name=tax_number]", part(typed, "organiser's "))
    logo = upload("logo", typed["logo"]) if typed["logo"] else None
    await office.fill("/shop", "[name=terms]", part(typed, "shop's ") | ({} if logo else {"no_logo": "yes"}), logo)
    show.venue_id = (await office.order("POST", "/venues", plan_of(Show(f"{tag} by day", FIRST))))["id"]
    for series in ("first", "second"):
        show.siblings[series] = await _draft(office, show, f"Matinee of the {series}", "2031-02-01T15:00", "UTC")
        path = f"/performances/{show.siblings[series]}"
        await office.fill(path, "[name=starts_at]", {"series": show.series_name(series)})
        await office.fill_here("[name=state]", {"state": "open", "tax": "7", "sure": "yes"})
    show.venue_id = (await office.order("POST", "/venues", plan_of(show)))["id"]
    # The office offers vouchers only for performances that are still to come.
    show.event_id = await _draft(office, show, typed["name"], _day_for_vouchers(typed), typed["time_zone"])
    await _create_vouchers(office, show)
    await _enter_details(office, show)
    await _enter_prices(office, show)
    if typed["room"]:
        await put_up_room(office, show)
    if typed["has orders"]:
        await _take_orders(office, show)
    if typed["state"] != "draft":
        await set_state(office, show)
    if typed["is archived"]:
        await office.fill(show.path, "[name=archived]", {"archived": "yes"})
    if typed["is cancelled"]:
        await cancel(office, show)
    return show


def _day_for_vouchers(typed):
    return typed["starts_at"] if typed["starts_at"] > "2030" else FIRST["starts_at"]


async def _draft(office, show, name, starts_at, time_zone):
    fields = {"venue": show.venue_id, "name": name, "starts_at": starts_at, "time_zone": time_zone}
    await office.fill("/performances/new", "[name=venue]", fields)
    return int(office.page.url.path.rpartition("/")[2])


async def _create_vouchers(office, show):
    series = await series_id(office, show.siblings["first"])
    vouchers = {
        "SERIES": {"value": "25", "scope": f"series-{series}"},
        "GIFT": {"value": "50", "unit": show.typed["currency"] if show.typed["has orders"] else "%", "uses_max": "9"},
    }
    if show.typed["has own vouchers"]:
        vouchers |= {name: terms | {"scope": f"event-{show.event_id}"} for name, terms in OWN_VOUCHERS.items()}
    for name, terms in vouchers.items():
        fields = {"code": show.tag + name, "unit": "%", "count": "1", "uses_max": "", "note": name.lower()} | terms
        if fields.get("last_day") == DAY:
            fields["last_day"] = _day_for_vouchers(show.typed)[:10]
        await office.fill("/vouchers", "[name=scope]", fields)
    if not show.typed["is voucher on"]:
        await switch_voucher(office, show)


async def switch_voucher(office, show):
    button = f'tr:-soup-contains("{show.tag}SERIES") [name=active]'
    await office.fill("/vouchers", button, {"active": "yes" if show.typed["is voucher on"] else ""})


async def _enter_details(office, show):
    typed = show.typed
    fields = {name: typed[name] for name in TEXTS} | {name: clock(typed, name) for name in FOLLOWERS}
    picture = upload("picture", typed["picture"]) if typed["picture"] else None
    await office.fill(show.path, "[name=starts_at]", fields | {"series": show.series_name(typed["series"])}, picture)


async def _enter_prices(office, show):
    typed = show.typed
    hall = await read_hall(office, show)
    rates = {f"tax-{code}": "7" for code in hall.codes.values()} | {"tax-front": typed["tax of front"]}
    await office.fill(f"{show.path}/prices", "[name=price-front]", rates)
    if typed["has reduction"]:
        # A reduced price that a cut has left above the full price counts as the full price.
        reduced = typed["reduced front"] and min(typed["reduced front"], typed["price of front"], key=Decimal)
        await office.fill_here("[name=reduction]", reduction_fields(typed) | {"reduced-front": reduced})
    if typed["is B4 kept back"]:
        await office.fill(f"{show.path}/sell", "[name=keep]", {"keep": "back", "seat": hall.seats["B4"]})


async def _take_orders(office, show):
    typed = show.typed
    hall = await read_hall(office, show)
    buyer = part(typed, "buyer's ")
    address = buyer.pop("address")
    seats = [hall.seats[name] for name in typed["seats of the order"]]
    show.order_id = await sell(office, show, buyer | {"seat": seats, "method": "cash", "voucher": f"{show.tag}GIFT"})
    if address:
        await office.fill_here("[name=address]", {"address": address})
    if typed["holder"]:
        await office.fill_here("[name=holder]", {"holder": typed["holder"]})
    if typed["is checked in"]:
        await office.fill_here(".check-in button", {})
    reservation = part(typed, "reservation's ") | {"seat": hall.seats["C4"], "method": "reserved", "name": "Choir"}
    show.reservation_id = await sell(office, show, reservation)
    if typed["fate of the reservation"]:
        await settle_reservation(office, show)


async def settle_reservation(office, show):
    fields = {
        "invoiced": {"bill_to": "6 Church Lane", "terms": "By transfer"},
        "on account": {"on_account": "yes"},
        "paid": {"method": "terminal"},
    }[show.typed["fate of the reservation"]]
    await office.fill(f"/orders/{show.reservation_id}", f"[name={next(iter(fields))}]", fields)
