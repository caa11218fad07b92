"""What a buyer and the books see of a performance. Ids, and the times at which things happened, are left out."""

import hashlib
import re
from contextlib import suppress
from io import BytesIO

from pypdf import PdfReader

from tests.plugins.frontrow.laws import show as shows
from tests.plugins.frontrow.laws.site import API, RefusedError, soup_of
from tests.plugins.frontrow.office.app.visitor import ADMIN, OFFICE
from tests.waiting import eventually

_OWN_KEYS = {
    *("id", "ids", "event_id", "venue_id", "series_id", "url", "picture_url", "code", "revision", "created_at"),
    *("seed", "seed_sha256", "entrants_sha256", "admitted", "layout"),
}
_ACCIDENTS = re.compile(
    r"[0-9a-f]{8}-[0-9a-f-]{27}|\b[0-9A-F]{4}-[0-9A-F]{4}\b|Invoice [\d-]+"
    r"|Admitted [^,]*, [\d:]+|Date: .*|History and numbers.*"
)
_NOTES = "[name=until], [name=note], [name=address], [name=email], [name=language] [selected]"
_TICKETS = "main header, .tickets, .basket:first-of-type"
_SOLD_PLACES = "[aria-label='Sold places']"
_ROW = re.compile("<tr>.*?</tr>", re.DOTALL)


async def look(office, show):
    """The answers by question. Looking changes nothing."""
    answers = await _of_sale(office, show)
    answers |= await _of_pages(office, show)
    answers |= await of_office(office, show)
    answers |= await _for_invoices(office, show)
    if show.typed["has orders"]:
        answers |= await _of_order(office, "order", show.order_id)
        if _has_changed_seats(show):
            answers["page of the order"] = await _read(office.buyer, f"/frontrow/orders/{show.order_id}", _TICKETS)
        answers |= await _of_order(office, "reservation", show.reservation_id)
    return answers | await _quotes(office, show) | await _quotes_at_desk(office, show)


async def buy(office, show):
    """Start the sale at once, and sell at the desk. Returns the online prices, and what the buyers get."""
    if show.typed["is cancelled"]:
        return {"purchases": None}
    if show.typed["room"]:
        await office.order("DELETE", f"/events/{show.event_id}/queue")
    await office.fill(show.path, "[name=starts_at]", {"sale_starts_at": ""})
    if show.typed["state"] != "open":
        await office.order("PUT", f"/events/{show.event_id}/sale", {"state": "open"})
    hall = await shows.read_hall(office, show)
    answers = await _quotes(office, show)
    fields = {"seat": [hall.seats["A1"], hall.seats["B2"]], "method": "terminal", "name": "Otto"}
    if show.typed["has reduction"]:
        fields["for_all"] = show.typed["reduction"]
        fields[f"reduction-{hall.seats['A1']}"] = show.typed["reduced front"] and show.typed["reduction"]
    order_id = await shows.sell(office, show, fields)
    answers |= await _of_order(office, "new order", order_id)
    answers["invoice"] = await eventually(lambda: _invoice(office, order_id))
    await office.fill(f"/orders/{order_id}", "[name=why]", {"why": "Otto is ill."})
    for code in ("SERIES", "TONIGHT"):
        with suppress(RefusedError):
            await shows.sell(office, show, {f"area-{hall.area}": "1", "method": "cash", "voucher": show.tag + code})
        answers[f"desk sale with {code}"] = _words(office.page.text, ".sell-done, .notice-fault, .field-error")
    return answers


async def _of_sale(office, show):
    url = f"{API}/events/{show.event_id}"
    seat_map = (await office.http.get(f"{url}/map", headers=ADMIN)).json()
    names = {tier["code"]: tier["name"] for tier in seat_map["tiers"]}
    room = (await office.http.get(f"{url}/queue", headers=ADMIN)).json()
    picture = await office.http.get(f"{url}/picture", headers=ADMIN)
    return {
        "the public sees it": (await office.buyer.get(url)).status_code,
        "event": _plain((await office.http.get(url, headers=ADMIN)).json(), names),
        "map": _plain(seat_map, names),
        "room": _plain(room | ({"opens_at": "earlier"} if room.get("open") else {}), names) if "open" in room else None,
        "picture": hashlib.sha256(picture.content).hexdigest() if picture.is_success else None,
    }


async def _of_pages(office, show):
    page = await office.buyer.get(f"/frontrow/events/{show.event_id}")
    answers = {"page": _words(page.text, "body") if page.is_success else page.status_code}
    for series, event_id in show.siblings.items():
        programme = await office.buyer.get(f"/frontrow/programme?series={await shows.series_id(office, event_id)}")
        answers[f"programme of the {series} series"] = _words(programme.text, "body")
    soup = soup_of(programme.text)
    files = [each.get("src") or each["href"] for each in soup.select("header img, link[href*='/shop/colours']")]
    answers["look of the shop"] = [await _digest(office, each) for each in files]
    legal_links = soup.select("footer a[href^='/frontrow/']")
    answers["legal texts"] = [await _read(office.buyer, each["href"]) for each in legal_links]
    return answers


async def _for_invoices(office, show):
    """What only the next invoice would show. `buy` compares that invoice."""
    return {
        "tax rate": await _values(office, f"{show.path}/prices", "[name=tax-front]"),
        "seller": await _values(office, "/settings", "[name=address], [name=tax_number]"),
    }


async def _values(office, path, selector):
    page = await office.http.get(OFFICE + path)
    return [each.get("value") or each.get_text() for each in soup_of(page.text).select(selector)]


async def _digest(office, address):
    return hashlib.sha256((await office.buyer.get(address)).content).hexdigest()


async def of_office(office, show):
    parts = {"sell": "main", "guests": "main", "money": _SOLD_PLACES if _has_changed_seats(show) else "main"}
    answers = {}
    for tab, selector in parts.items():
        answers[tab] = await _read(office.http, f"{OFFICE}{show.path}/{tab}", selector)
    vouchers = await office.http.get(f"{OFFICE}/vouchers")
    rows = _ROW.findall(vouchers.text)
    answers |= {code: " ".join(_words(row, "td") for row in rows if code in row) for code in show.vouchers}
    if late := answers.get(f"{show.tag}LATE"):
        # A performance may move to this voucher's own last day. Typed for the twin, that day means "the performance's".
        answers[f"{show.tag}LATE"] = late.replace(" Day of the performance", "")
    return answers


def _has_changed_seats(show):
    """Such an order has a refund that its twin lacks. Its tickets and their prices must still be the same."""
    return show.typed["seats of the order"] != shows.FIRST["seats of the order"]


async def _of_order(office, name, order_id):
    calendar = await office.buyer.get(f"{API}/orders/{order_id}/calendar.ics")
    lines = [
        line for line in calendar.text.splitlines() if line.startswith(("SUMMARY", "DTSTART", "DTEND", "LOCATION"))
    ]
    return {
        f"page of the {name}": await _read(office.buyer, f"/frontrow/orders/{order_id}"),
        f"calendar of the {name}": lines,
        f"notes of the {name}": await _values(office, f"/orders/{order_id}", _NOTES),
    }


async def _invoice(office, order_id):
    file = await office.http.get(f"{OFFICE}/orders/{order_id}/invoice.pdf")
    if not file.is_success:
        return None
    text = PdfReader(BytesIO(file.content)).pages[0].extract_text()
    return _ACCIDENTS.sub("…", text)


async def _quotes(office, show):
    hall = await shows.read_hall(office, show)
    name = show.typed["reduction"]
    baskets = {
        "two seats": {"seats": [hall.seats["A1"], hall.seats["B1"]]},
        "a kept seat": {"seats": [hall.seats["B4"]]},
        "the floor": {"area": hall.area, "quantity": 1},
    }
    answers = {}
    for basket, places in baskets.items():
        wanted = {"event_id": show.event_id, "buyer": "ann"} | places
        # Payments are simulated, so a visitor would be sent to the box office.
        hold = await office.buyer.post(f"{API}/holds", json=wanted, headers=ADMIN)
        answers[basket] = hold.json().get("type") or hold.status_code
        if hold.is_error:
            continue
        token = hold.json()["token"]
        wishes = [{}, {"reductions": [name]}]
        if basket == "two seats":
            wishes += [{"reductions": [name, name]}, *({"voucher": code} for code in show.vouchers)]
        for wish in wishes:
            quote = (await office.buyer.post(f"{API}/quotes", json={"token": token} | wish)).json()
            answers[f"{basket} with {wish}"] = quote.get("type") or quote
        released = await office.buyer.delete(f"{API}/holds/{token}")
        assert released.is_success, released.text
    return answers


async def _quotes_at_desk(office, show):
    """The desk also answers while nothing is sold online."""
    hall = await shows.read_hall(office, show)
    await office.see(f"{show.path}/sell")
    reduction = show.typed["reduction"] if show.typed["has reduction"] else ""
    answers = {}
    for code in ("", *show.vouchers):
        fields = {"quote": "1", "seat": [hall.seats["A1"], hall.seats["B1"]], "for_all": reduction, "voucher": code}
        answers[f"desk with {code}"] = await office.ask_here("[name=method]", fields)
    return answers


def _plain(value, names):
    """A document without ids. Categories appear by their names, because the office makes up their codes."""
    if isinstance(value, list):
        return [_plain(each, names) for each in value]
    if not isinstance(value, dict):
        return value
    plain = {key: _plain(each, names) for key, each in value.items() if key not in _OWN_KEYS}
    return plain | ({"tier": names[value["tier"]]} if "tier" in value else {})


async def _read(browser, address, selector="main"):
    return _words((await browser.get(address)).text, selector)


def _words(html, selector):
    found = soup_of(html).select(selector)
    return _ACCIDENTS.sub("…", " ".join(" ".join(each.get_text(" ").split()) for each in found))
