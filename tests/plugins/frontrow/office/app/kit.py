"""The office's forms for performances and for sales at the desk."""

from collections import Counter
from io import BytesIO
from urllib.parse import urlencode

from PIL import Image

from plugins.frontrow.office.money import journal
from tests.plugins.frontrow.office.app.visitor import ADMIN
from tests.plugins.frontrow.small_venue import PLAN

FORGET_RATES = "UPDATE frontrow.tiers SET tax_rate = 0, has_tax_rate = false"
"""Only stored performances can be on sale without a tax rate."""


async def sell(organiser, shop, *places, **fields):
    """Sell seats by their places in the plan; the order's number."""
    path = f"/performances/{shop.event_id}/sell"
    await organiser.see(path)
    seats = [str(shop.seats[place]) for place in places]
    await organiser.send(path, seat=seats, **({"method": "cash", "language": "en"} | fields))
    return organiser.page.url.path.rsplit("/", 1)[1]


async def holds_all(shop):
    return (await shop.front_row.office.auditor.check("test"))["verdict"] == "holds"


def photograph():
    """A large picture that a camera held sideways has taken."""
    file, exif = BytesIO(), Image.Exif()
    exif[274] = 6
    Image.new("RGB", (3000, 2000), "orange").save(file, "JPEG", exif=exif)
    return file.getvalue()


def details(**changes):
    """What the form of a performance sends."""
    return {
        "name": "Gala",
        "time_zone": "Europe/Paris",
        "starts_at": "2031-01-15T20:00",
        "place": "Odéon",
        "address": "1 rue de la Paix",
    } | changes


async def make(organiser, **changes):
    """A draft in the small venue; its event's id."""
    venue = await organiser.http.post("/api/frontrow/venues", json=PLAN, headers=ADMIN)
    await organiser.see("/performances/new")
    form = {"name": "Gala", "venue": venue.json()["id"], "starts_at": "2031-01-15T20:00", "time_zone": "Europe/Paris"}
    await organiser.send("/performances/new", **form | changes)
    return int(organiser.page.url.path.rsplit("/", 1)[1])


def address(order_id, tickets, to, *places, **more):
    query = {"ticket": tickets, "to": to.event_id, "seat": [to.seats[each] for each in places], "quote": "yes"}
    return f"/orders/{order_id}/exchange?{urlencode(query | more, doseq=True)}"


async def exchange(organiser, path, **fields):
    await organiser.see(path)
    await organiser.send(path, **organiser.hidden | fields)
    return organiser.page.url.path.rsplit("/", 1)[1]


async def balances(shop):
    sums = Counter()
    async for rows in journal(shop.front_row.ctx.postgres):
        for row in rows:
            sums[row.method] += row.entry.gross
    return dict(sums)
