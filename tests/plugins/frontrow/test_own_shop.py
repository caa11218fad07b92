"""A theatre's own shop, which knows only the calls of its page in the manual."""

import re
from itertools import accumulate
from pathlib import Path
from typing import get_args

import httpx
import pytest

from host.testing import running_host
from plugins.frontrow.outbox.webhook_routes import Kind
from tests.plugins.frontrow.office.app.visitor import ADMIN, PASSWORD, TOKEN, Visitor
from tests.plugins.frontrow.small_venue import PLAN
from tests.plugins.frontrow.stripe_mock import KEY, WEBHOOK_SECRET, StripeMock
from tests.waiting import eventually

MANUAL = Path(__file__).parents[3] / "docs" / "frontrow"
THANKS = "https://theatre.example.org/?page=thanks"


@pytest.fixture
async def stripe(nursery):
    mock = StripeMock()
    await nursery.start(mock.run)
    return mock


@pytest.fixture
async def site(stripe, postgres_url, redis_url, tmp_path):
    """A host whose organiser has published two nights, and has cancelled the second."""
    secrets = {"stripe_key": KEY, "stripe_webhook_secret": WEBHOOK_SECRET}
    for name, value in (secrets | {"token": TOKEN}).items():
        (tmp_path / name).write_text(value)
    settings = {name: {"file": str(tmp_path / name)} for name in secrets}
    settings |= {"demo": False, "stripe_url": stripe.address, "public_url": "https://tickets.example.org"}
    where = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    plugins = {"frontrow": settings | {"return_urls": [THANKS]}}
    async with running_host(plugins, sets=(f'admin.token={{file="{tmp_path}/token"}}',), **where) as host:
        venue = (await host.http.post("/api/frontrow/venues", json=PLAN, headers=ADMIN)).json()["id"]
        organiser = Visitor(httpx.AsyncHTTPTransport())
        organiser.http.base_url = host.url
        async with organiser.http:
            await organiser.see("/")
            await organiser.send("/first-account", name="Ada", password=PASSWORD, token=TOKEN)
            for day in (14, 15):
                when = {"starts_at": f"2091-03-{day}T20:00", "time_zone": "Europe/Paris"}
                await organiser.send("/performances/new", name="Gala", venue=venue, **when)
                event = organiser.page.url.path.rpartition("/")[2]
                await organiser.send(f"/performances/{event}/sale", state="open", tax="7")
            await organiser.send(f"/performances/{event}/cancel", reason="Ill", sure="yes")
        yield host.http


async def test_shop_lists_sells_and_learns_the_buyer_with_the_documented_calls(site, stripe):
    documented = re.findall(r"`((?:GET|POST) /\S+)`", (MANUAL / "own-shop.md").read_text("utf-8"))

    async def call(line, of="", status=200, **options):
        assert line in documented
        method, path = line.format(id=of).split()
        answer = await site.request(method, f"/api/frontrow{path}", **options)
        assert answer.status_code == status, answer.text
        return answer.json()

    nights = (await call("GET /events"))["events"]
    assert [(each["starts_at"], each["sale_state"], each["is_cancelled"]) for each in nights] == [
        ("2091-03-14T20:00:00+01:00", "open", False),
        ("2091-03-15T20:00:00+01:00", "closed", True),
    ]
    event = nights[0]["id"]
    assert (await call("GET /events/{id}", event))["starts_at"] == nights[0]["starts_at"]
    row = (await call("GET /events/{id}/map", event))["sections"][0]["rows"][0]
    assert (await call("GET /events/{id}/state", event))["seats"].startswith("ff")
    held = await call("POST /holds", status=201, json={"event_id": event, "seats": [*accumulate(row["ids"])][:2]})

    wish = {"token": held["token"], "name": "Nora", "email": "nora@example.org"}
    for other in ("https://other.example.org/", f"{THANKS}&next=1", "https://theatre.example.org/"):
        refused = await call("POST /orders", status=422, json=wish | {"return_url": other})
        assert refused["type"] == "return-url-unknown"
    order = (await call("POST /orders", status=201, json=wish | {"return_url": THANKS}))["id"]
    session = (await call("POST /orders/{id}/payment", order, 202, json={}))["pay_url"].rpartition("/")[2]
    page = stripe.sessions[session]["form"]
    assert (page["success_url"], page["cancel_url"]) == (f"{THANKS}&order={order}&paid=1", f"{THANKS}&order={order}")
    stripe.pay(session)

    async def is_confirmed():
        return (await call("GET /orders/{id}", order, params={"paid": 1}))["state"] == "confirmed"

    await eventually(is_confirmed)
    assert len((await call("GET /orders/{id}/tickets", order))["tickets"]) == 2
    assert "nora@" not in str(await call("GET /orders/{id}", order))
    assert (await call("GET /orders/{id}", order, headers=ADMIN))["details"]["email"] == "nora@example.org"

    for kind, status in (("order.paid", 422), ("order.refunded", 201)):
        await call("POST /subscriptions", status=status, json={"url": stripe.address, "kinds": [kind]}, headers=ADMIN)
    assert (await call("POST /lost-tickets", status=409, json={"email": "nora@example.org"}))["type"] == "no-mail"


def test_subscription_takes_exactly_the_kinds_of_the_manual():
    table = (MANUAL / "events.md").read_text("utf-8").partition("| kind | when |")[2].partition("\n\n")[0]
    listed = re.findall(r"`([a-z]+\.[a-z_]+)`", table)
    assert set(listed) == set(get_args(Kind))
