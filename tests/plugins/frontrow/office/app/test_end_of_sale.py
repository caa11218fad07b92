"""The online sale ends with the start of the performance, and a move takes the dependent times along."""

import time
from contextlib import aclosing

from icalendar import Calendar

from plugins.frontrow.office.vouchers import list_vouchers
from tests.plugins.frontrow.office.app.kit import details
from tests.plugins.frontrow.shop import ORDERS, opened
from tests.plugins.frontrow.small_venue import PLAN, hold

PAST = "2020-01-15T20:00"


async def refusal_of(asking):
    answer = await asking
    return answer.status_code, answer.json().get("type")


async def test_sale_ends_at_the_start_unless_the_organiser_sets_another_end(organiser, shop):
    path, api = f"/performances/{shop.event_id}", f"/api/frontrow/events/{shop.event_id}"
    token = await shop.hold(0)
    await organiser.see(path)
    text = await organiser.send(path, **details(starts_at=PAST))
    assert "Sale ended" in text
    assert "The online sale ended on Wed 15 Jan 2020, 20:00." in text
    assert "Sale ended" in await organiser.see("/?archive=1")
    over = (409, "not-on-sale")
    assert await refusal_of(hold(shop.client, shop.event_id, shop.seats[1])) == over
    assert await refusal_of(hold(shop.client, shop.event_id, area=shop.area, quantity=1)) == over
    assert (
        await refusal_of(shop.client.post(f"{api}/best-available", json={"buyer": "bo", "tier": "gold", "count": 2}))
        == over
    )
    assert await refusal_of(shop.client.post(ORDERS, json={"token": token, "buyer": "ann"})) == over
    assert (await shop.client.get(api)).json()["state"] == "closed"
    assert (await shop.client.get("/api/frontrow/events")).json()["events"][-1]["state"] == "closed"
    assert (await shop.client.put(f"{api}/sale", json={"state": "open", "actor": "x"})).json()["is_over"]
    await shop.client.put(f"{api}/queue", json={"opens_at": time.time() - 1, "at_once": 1, "per_s": 1})
    assert await refusal_of(shop.client.post(f"{api}/queue", json={"buyer": "bo"})) == over
    await shop.client.delete(f"{api}/queue")
    await organiser.send(path, **details(starts_at=PAST, sale_ends_at="2031-01-01T00:00"))
    assert (await shop.client.post(ORDERS, json={"token": token, "buyer": "ann"})).status_code == 201


async def test_archived_or_cancelled_performance_books_nothing(organiser, shop):
    free = PLAN | {"tiers": [tier | {"price": 0} for tier in PLAN["tiers"]]}
    reading = await opened(shop.front_row, shop.client.headers, name="Reading", plan=free)
    async with aclosing(reading.client) as client:
        path = f"/performances/{reading.event_id}"
        booking = {"token": await reading.hold(0), "buyer": "ann"}
        await organiser.see(path)
        for _ in range(2):
            assert "nothing is sold online" in await organiser.send(f"{path}/archive", archived="yes")
        assert await refusal_of(client.post("/api/frontrow/bookings", json=booking)) == (409, "not-on-sale")
        await organiser.send(f"{path}/archive", archived="no")
        assert (await client.post("/api/frontrow/bookings", json=booking)).status_code == 201
        await organiser.send(f"{path}/cancel", sure="yes")
        reopened = await client.put(
            f"/api/frontrow/events/{reading.event_id}/sale", json={"state": "open", "actor": "x"}
        )
        assert reopened.status_code == 409
        text = await organiser.send(f"{path}/sell", seat=reading.seats[1], method="cash", language="en")
        assert (organiser.page.status_code, "is cancelled" in text) == (422, True)


async def test_untouched_times_vouchers_and_the_calendar_follow_the_start(organiser, shop):
    path = f"/performances/{shop.event_id}"
    times = {"doors_at": "2031-01-15T19:00", "ends_at": "2031-01-15T23:00", "sale_ends_at": "2031-01-15T19:30"}
    order = await shop.order(0)
    await shop.pay(order)

    async def saved():
        found = await shop.front_row.sale.performances.find(shop.event_id)
        return [getattr(found, name).isoformat()[5:] for name in times]

    async def calendar():
        (event,) = Calendar.from_ical((await shop.client.get(f"{order['url']}/calendar.ics")).content).events
        return event["uid"], event["sequence"], event["status"]

    await organiser.see(path)
    await organiser.send(path, **details(**times))
    page_before, (uid, sequence, _) = organiser.hidden_of(path), await calendar()
    for code, day in (("EARLY", "2031-01-01"), ("LATE", "2031-01-15")):
        await organiser.send("/vouchers", code=code, value="10", unit="%", scope=f"event-{shop.event_id}", last_day=day)
    moved = details(starts_at="2031-03-29T23:30", **times)
    await organiser.send(path, **moved)
    followed = ["03-29T22:30:00+01:00", "03-30T03:30:00+02:00", "03-29T23:00:00+01:00"]
    assert await saved() == followed
    vouchers, _ = await list_vouchers(shop.front_row.ctx.postgres, 0)
    assert {each.code: str(each.terms.last_day) for each in vouchers} == {"EARLY": "2031-01-01", "LATE": "2031-03-29"}
    assert await calendar() == (uid, sequence + 1, "CONFIRMED")
    # The back button brings the form with the old doors and end.
    await organiser.send(path, **page_before | moved | {"text": "New."})
    assert await saved() == followed
    await organiser.send(path, **details(doors_at="2031-01-15T18:00", ends_at="2031-03-30T03:30", sale_ends_at=PAST))
    assert await saved() == ["01-15T18:00:00+01:00", "01-15T23:00:00+01:00", "01-15T20:00:00+01:00"]
    await organiser.send(f"{path}/cancel", sure="yes")
    assert await calendar() == (uid, sequence + 4, "CANCELLED")


async def test_impossible_times_are_refused(organiser, shop):
    path = f"/performances/{shop.event_id}"
    await organiser.see(path)
    skipped = "does not exist in Europe/Paris"
    assert skipped in await organiser.send(path, **details(starts_at="2031-03-30T02:30"))
    assert "must end after it starts" in await organiser.send(path, **details(sale_starts_at="2031-02-01T10:00"))
    assert "A date and a time" in await organiser.send(path, **details(starts_at="9999-12-31T23:59"))
    await organiser.send(path, **details(ends_at="2031-01-15T23:30", sale_starts_at="2031-01-10T10:00"))
    assert skipped in await organiser.send(f"{path}/repeat", repeat_0="2031-03-30T02:30")
    await organiser.send(f"{path}/repeat", repeat_0="2030-03-30T23:00")
    found = await shop.front_row.sale.performances.find(shop.event_id + 1)
    assert found.ends_at.isoformat() == "2030-03-31T03:30:00+02:00"
    assert found.sale_starts_at < found.starts_at


async def test_token_of_a_lapsed_hold_buys_nothing_after_an_operator_ended_the_sale(shop, monkeypatch):
    orders = [{"token": await shop.hold(place), "buyer": "ann"} for place in range(2)]
    await shop.front_row.office.operators.set_sale(shop.event_id, "closed", "Ada")
    assert (await shop.client.post(ORDERS, json=orders[0])).status_code == 201
    office = shop.front_row.sale.hold_service.office
    monkeypatch.setattr(office, "settings", office.settings.model_copy(update={"hold_ttl": 1e-6}))
    assert await refusal_of(shop.client.post(ORDERS, json=orders[1])) == (409, "not-on-sale")
