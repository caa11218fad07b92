"""Changes the small venue's plan, and sends the forms of the tab "Places"."""

from copy import deepcopy
from itertools import accumulate

from host.api import Redis
from plugins.frontrow.seats.holds import SeatHolds
from tests.plugins.frontrow.office.app.forms_kit import open_form
from tests.plugins.frontrow.office.app.visitor import OFFICE
from tests.plugins.frontrow.small_venue import PLAN


def plan_copy():
    """The small venue's plan, with row A as a list of seats."""
    plan = deepcopy(PLAN) | {"name": "Gala"}
    plan["sections"][0]["rows"][0] = row("A", 1, range(1, 7))
    return plan


def row(label, y, numbers):
    return {"label": label, "seats": [{"number": str(number), "x": x, "y": y} for x, number in enumerate(numbers)]}


def rows_of(plan):
    return plan["sections"][0]["rows"]


async def save_plan(organiser, shop, plan):
    """Save the plan of the shop's venue as the editor does. Returns the answer's document."""
    venue_id = await shop.value("SELECT venue_id FROM frontrow.events WHERE id = %s", shop.event_id)
    revision = await shop.value("SELECT revision FROM frontrow.venues WHERE id = %s", venue_id)
    await organiser.see("/settings")
    headers = {"x-form-token": organiser.hidden["form_token"]}
    answer = await organiser.http.post(f"{OFFICE}/plans/{venue_id}?revision={revision}", json=plan, headers=headers)
    assert answer.status_code == 200, answer.text
    return answer.json()


async def takeover_form(organiser, shop, query=""):
    return await open_form(organiser, f"/performances/{shop.event_id}/places{query}", "[name=by]")


async def take_over(organiser, shop, plan, **typed):
    await save_plan(organiser, shop, plan)
    form = await takeover_form(organiser, shop)
    return await form.send(**typed)


async def set_capacity(organiser, shop, capacity):
    name = f"capacity-{shop.area}"
    form = await open_form(organiser, f"/performances/{shop.event_id}/places", f"[name={name}]")
    return await form.send(**{name: str(capacity)})


async def map_of(shop, event_id=None):
    return (await shop.client.get(f"/api/frontrow/events/{event_id or shop.event_id}/map")).json()


async def seats_of(shop):
    """The ids of the public map's seats by names such as "A1", in the map's order."""
    seats = {}
    for section in (await map_of(shop))["sections"]:
        for each in section["rows"]:
            names = [each["label"] + number for number in each["numbers"]]
            seats |= dict(zip(names, accumulate(each["ids"]), strict=True))
    return seats


async def lose_redis(nursery, front_row, monkeypatch, tmp_path):
    """From now on, the host's holds go to a Redis that does not answer."""
    away = Redis(f"unix://{tmp_path}/nobody.sock", name="away")
    await nursery.start(away.run)
    monkeypatch.setattr(front_row.sale.box_office, "holds", SeatHolds(away, "away", front_row.ctx.config))
