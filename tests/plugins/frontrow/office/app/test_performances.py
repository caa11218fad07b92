"""Organisers make performances in the office, correct them while they are on sale, repeat and cancel them."""

from io import BytesIO

import httpx
from PIL import Image

from tests.plugins.frontrow.office.app.kit import details, make, photograph
from tests.plugins.frontrow.office.app.visitor import PASSWORD
from tests.plugins.frontrow.small_venue import hold
from tests.waiting import eventually


async def test_new_performance_is_a_private_draft_until_it_is_published(organiser):
    event_id = await make(organiser)
    assert "Wed 15 Jan 2031, 20:00 · Test house Draft" in organiser.text
    address = f"/api/frontrow/events/{event_id}"
    assert (await organiser.http.get(address)).status_code == 404
    await organiser.send(f"/performances/{event_id}/sale", state="open", tax="0")
    assert (await organiser.http.get(address)).status_code == 200
    assert "Gala" in await organiser.see("/")
    assert "0 of 17 sold On sale" in organiser.text


async def test_ticket_holders_are_told_of_another_date_and_of_nothing_else(organiser, shop):
    path = f"/performances/{shop.event_id}"
    await organiser.see(path)
    await organiser.send(path, **details())
    order = await shop.order(0)
    await shop.pay(order)
    assert "get no e-mail" not in await organiser.send(path, **details(text="With an interval."))
    text = await organiser.send(path, **details(starts_at="2031-01-16T19:30"))
    assert "Buyers who get no e-mail: 1." in text
    assert "told of the change" not in text
    told = await shop.value("SELECT payload FROM frontrow.outbox WHERE kind = 'performance.moved'")
    assert (told["buyer"], told["before"]["starts_at"]) == ("ann", "2031-01-15T20:00:00+01:00")
    assert told["after"]["starts_at"] == "2031-01-16T19:30:00+01:00"


async def test_mistakes_are_named_and_nothing_is_saved(organiser):
    event_id = await make(organiser)
    wrong = details(name="", doors_at="2031-01-15T21:00", places_per_buyer_max="0", time_zone="Mars/Base")
    text = await organiser.send(f"/performances/{event_id}", **wrong)
    assert organiser.page.status_code == 422
    for fault in (
        "Fill this in.",
        "The doors must open before the start",
        "A whole number from 1",
        "Choose a time zone",
    ):
        assert fault in text
    assert "Gala" in await organiser.see(f"/performances/{event_id}")


async def test_sale_keeps_to_its_start_and_end(organiser, shop):
    path = f"/performances/{shop.event_id}"
    await organiser.see(path)
    await organiser.send(path, **details(sale_starts_at="2030-12-01T10:00"))
    refused = await hold(shop.client, shop.event_id, shop.seats[0])
    assert (refused.status_code, refused.json()["state"]) == (409, "not open yet")
    await organiser.send(path, **details(sale_ends_at="2020-12-01T10:00"))
    refused = await hold(shop.client, shop.event_id, shop.seats[0])
    assert (refused.status_code, refused.json()["state"]) == (409, "over")
    await organiser.send(path, **details())
    assert (await hold(shop.client, shop.event_id, shop.seats[0])).status_code == 201


async def test_limit_counts_what_was_bought_before_it(organiser, shop):
    path = f"/performances/{shop.event_id}"
    await organiser.see(path)
    await shop.pay(await shop.order(0, 1, 2))
    await organiser.send(path, **details(places_per_buyer_max="4"))
    refused = await hold(shop.client, shop.event_id, shop.seats[3], shop.seats[4])
    assert (refused.status_code, refused.json()["type"], refused.json()["owned"]) == (409, "limit", 3)
    await shop.pay(await shop.order(3))
    await organiser.send(path, **details(places_per_buyer_max="2"))
    assert (await shop.front_row.office.auditor.check("test"))["verdict"] == "holds"
    await organiser.send(path, **details())
    await shop.pay(await shop.order(4, 6))
    assert (await shop.front_row.office.auditor.check("test"))["verdict"] == "holds"


async def test_picture_is_served_upright_and_small(organiser, shop):
    path = f"/performances/{shop.event_id}"
    await organiser.see(path)
    assert "JPEG, PNG or WebP file" in await organiser.send(path, {"picture": ("a.png", b"<svg>")}, **details())
    await organiser.send(path, {"picture": ("a.jpg", photograph())}, **details())
    shown = await shop.client.get(f"/api/frontrow/events/{shop.event_id}/picture")
    assert shown.headers["content-type"] == "image/webp"
    with Image.open(BytesIO(shown.content)) as picture:
        assert (picture.size, dict(picture.getexif())) == ((800, 1200), {})
    known = {"if-none-match": shown.headers["etag"]}
    again = await shop.client.get(f"/api/frontrow/events/{shop.event_id}/picture", headers=known)
    assert again.status_code == 304
    await organiser.send(path, **details(no_picture="yes"))
    assert (await shop.client.get(f"/api/frontrow/events/{shop.event_id}/picture")).status_code == 404


async def test_repeated_performance_has_the_same_prices_and_its_own_date(organiser, shop):
    path = f"/performances/{shop.event_id}"
    await organiser.see(path)
    await organiser.send(path, **details(doors_at="2031-01-15T19:00", series="Winter"))
    await organiser.send(f"{path}/prices", **{"name-gold": "Stalls", "price-gold": "61.50", "tax-gold": "5,5"})
    text = await organiser.send(f"{path}/repeat", repeat_0="2031-07-16T20:00", repeat_3="2031-07-17T20:00")
    assert text.count("Draft") == 2
    repeated = shop.event_id + 1
    found = await shop.front_row.sale.performances.find(repeated)
    assert (found.doors_at.isoformat(), found.series) == ("2031-07-16T19:00:00+02:00", "Winter")
    (gold,) = [tier for tier in await shop.front_row.office.prices.tiers(repeated) if tier.code == "gold"]
    assert (gold.name, gold.price, str(gold.tax_rate)) == ("Stalls", 6150, "5.500")


async def test_cancelled_performance_refunds_everybody(organiser, shop):
    order = await shop.order(0, 1)
    await shop.pay(order)
    late = await shop.order(2, buyer="bob")
    path = f"/performances/{shop.event_id}"
    await organiser.see(path)
    assert "Tick the box" in await organiser.send(f"{path}/cancel", reason="ill")
    assert "Buyers who get no e-mail: 1." in await organiser.send(f"{path}/cancel", reason="ill", sure="yes")
    assert (await shop.until(order, "refunded"))["refunded"] == order["price"]
    # Whoever was about to pay at that moment loses no money either.
    await shop.pay(late)
    ended = await shop.until(late, "cancelled", "voided", "refunded")
    assert ended["captured"] == ended["refunded"]
    assert "All orders are refunded." in await organiser.see(path)
    assert (await hold(shop.client, shop.event_id, shop.seats[4])).status_code == 409
    assert "is cancelled" in await organiser.send(f"{path}/sale", state="open")
    sql = "SELECT payload ->> 'reason' FROM frontrow.outbox WHERE kind = 'performance.cancelled'"
    assert await shop.value(sql) == "ill"


async def test_past_performances_are_in_the_archive(organiser, shop):
    path = f"/performances/{shop.event_id}"
    await organiser.see(path)
    await organiser.send(path, **details(starts_at="2020-01-15T20:00"))
    assert "Odéon" not in await organiser.see("/")
    assert "Odéon" in await organiser.see("/?archive=1")
    assert "Odéon" in await organiser.see("/?archive=1&words=gala")
    assert "No performance matches your search." in await organiser.see("/?archive=1&words=opera")


async def test_corrected_price_counts_for_new_orders_alone(organiser, shop):
    before = await shop.order(0)
    path = f"/performances/{shop.event_id}/prices"
    await organiser.see(path)
    text = await organiser.send(path, **{"name-gold": "Gold", "price-gold": "12.345", "tax-gold": "101"})
    assert "An amount in EUR" in text
    assert "A number such as 19" in text
    await organiser.send(path, **{"name-gold": "Gold", "price-gold": "61,50", "tax-gold": "5.5"})
    assert (await shop.order(1))["price"] == 6150
    assert (await shop.see(before))["price"] == 5000
    seat_map = (await shop.client.get(f"/api/frontrow/events/{shop.event_id}/map")).json()
    assert {tier["code"]: tier["price"] for tier in seat_map["tiers"]}["gold"] == 6150


async def test_row_with_a_comma_in_its_label_moves_to_a_category(organiser, shop):
    rows = [
        {"label": label, "line": {"count": 2, "start": {"x": 0, "y": y}, "end": {"x": 1, "y": y}}}
        for y, label in enumerate(("Box", "Box, left", "A"))
    ]
    plan = {
        "format": "frontrow-venue/1",
        "name": "Boxes",
        "tiers": [{"code": "old", "name": "Old", "price": 1000}, {"code": "new", "name": "New", "price": 2000}],
        "sections": [{"name": "Main", "tier": "old", "rows": rows}],
    }
    venue = (await shop.client.post("/api/frontrow/venues", json=plan)).json()
    event = (
        await shop.client.post("/api/frontrow/events", json={"name": "Gala", "venue_id": venue["id"], "tax_rate": 0})
    ).json()
    path = f"/performances/{event['id']}/prices"
    await organiser.see(path)
    await organiser.send(f"{path}/assign", place="section:Main", rows="Box, left, A", tier="new")
    seats = (await organiser.http.get(f"/api/frontrow/events/{event['id']}/seats")).json()["seats"]
    prices = []
    for seat in seats[::2]:
        held = await shop.client.post("/api/frontrow/holds", json={"event_id": event["id"], "seats": [seat["id"]]})
        order = await shop.client.post("/api/frontrow/orders", json={"token": held.json()["token"]})
        prices.append(order.json()["price"])
    assert prices == [1000, 2000, 2000]


async def test_rows_and_areas_move_to_a_new_category(organiser, shop):
    path = f"/performances/{shop.event_id}/prices"
    await organiser.see(path)
    await organiser.send(f"{path}/add", name="1ʳᵉ catégorie", price="80", tax="0")
    text = await organiser.send(f"{path}/assign", place="section:Main", rows="A, Z", tier="1re-categorie")
    assert "There is no row Z" in text
    await organiser.send(f"{path}/assign", place="section:Main", rows="A", tier="1re-categorie")
    await organiser.send(f"{path}/assign", place="area:Floor", tier="1re-categorie")
    assert (await shop.order(0))["price"] == 8000
    assert (await shop.order(6))["price"] == 1500
    assert (await shop.order(area=shop.area, quantity=2, buyer="bob"))["price"] == 16000
    # Nothing is left in the old one: it can go.
    await organiser.send(path, remove="gold")
    assert 'value="Gold"' not in organiser.page.text
    await organiser.send(path, remove="tin")
    assert 'value="Tin"' in organiser.page.text


async def test_other_hosts_learn_of_a_correction(front_row, shop):
    await front_row.sale.venues.seat_map(shop.event_id)
    await front_row.ctx.postgres.execute("UPDATE frontrow.tiers SET price = 1 WHERE event_id = %s", [shop.event_id])
    await front_row.ctx.postgres.execute(
        "UPDATE frontrow.events SET revision = revision + 1 WHERE id = %s", [shop.event_id]
    )

    async def is_read_again():
        return (await front_row.sale.venues.seat_map(shop.event_id)).prices["gold"] == 1

    await eventually(is_read_again)


async def test_box_office_sees_the_list_and_changes_nothing(organiser, stranger, shop):
    await organiser.send("/accounts", account_name="Bo", role="box-office", account_password=PASSWORD)
    await stranger.sign_in("Bo")
    assert "Gala" in await stranger.see("/")
    await stranger.see(f"/performances/{shop.event_id}")
    assert stranger.page.status_code == httpx.codes.FORBIDDEN
    await stranger.see("/")
    await stranger.send(f"/performances/{shop.event_id}/sale", state="closed")
    assert stranger.page.status_code == httpx.codes.FORBIDDEN


async def test_publishing_places_at_price_0_asks_first(organiser):
    path = f"/performances/{await make(organiser)}"
    await organiser.send(f"{path}/prices/add", name="Unused", price="0", tax="0")
    await organiser.send(f"{path}/prices", **{"name-tin": "Tin", "price-tin": "0", "tax-tin": "0"})
    for state in ("open", "paused"):
        text = await organiser.send(f"{path}/sale", state=state, tax="7")
        assert (organiser.page.status_code, "Tin (6 places)" in text, "Unused" in text) == (422, True, False)
        assert "Draft" in text
    assert "On sale" in await organiser.send(f"{path}/sale", **organiser.hidden | {"state": "open", "sure": "yes"})


async def test_performance_on_an_unknown_seat_plan_is_refused_and_keeps_what_was_typed(organiser):
    await make(organiser)
    await organiser.see("/performances/new")
    await organiser.send("/performances/new", name="Winter gala", venue=987654, time_zone="Europe/Paris")
    assert organiser.page.status_code == 422
    assert "Choose one of these." in organiser.page.text
    assert "Winter gala" in organiser.page.text
