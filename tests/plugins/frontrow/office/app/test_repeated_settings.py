"""A repeated performance has every setting of its original. A new column or table must say whether it is one."""

from datetime import UTC, datetime

from tests.plugins.frontrow.office.app.kit import details, photograph
from tests.plugins.frontrow.office.app.reductions_kit import reduce

# By table: the columns that a repeat shares with its original, and those that are its own.
COLUMNS = {
    "events": (
        "name venue_id currency stage_x stage_y places_per_buyer_max sale_starts_at seats_planned is_public",
        "id run_id trial_id created_at state sale_ends_at revision layout places_per_buyer_before sample is_sample",
    ),
    "performances": (
        "series_id time_zone place address text picture_id tax_name",
        "event_id starts_at doors_at ends_at cancelled_at archived_at refunds_until calendar_uid calendar_sequence",
    ),
    "tiers": ("code name price tax_rate has_tax_rate", "event_id"),
    "reductions": ("tier name code price per_order_max", "event_id"),
    "areas": ("name tier x y capacity has_own_capacity", "id event_id sold"),
    "seats": ("position label is_blocked", "id event_id booking_id is_lent"),
    "rooms": ("opens_with_sale opens_at base since per_s", "event_id seed opened_at entrants_sha256 last_place"),
}
# What has happened to one performance. A voucher's code is unique, so it is valid for one performance or a series.
HISTORY = """admissions bookings buyer_counts demo_sales door_keepers imported_tickets new_places offline_admissions
             bulk_jobs operations orders outbox room_tickets vouchers"""
SCHEMA = """
SELECT table_name::text, array_agg(column_name::text) FROM information_schema.columns
  JOIN information_schema.tables USING (table_schema, table_name)
 WHERE table_schema = 'frontrow' AND table_type = 'BASE TABLE' GROUP BY table_name
HAVING table_name = 'events' OR bool_or(column_name = 'event_id')
"""


async def repeat(organiser, shop, start):
    await organiser.send(f"/performances/{shop.event_id}/repeat", repeat_0=start)
    return await shop.value("SELECT max(id) FROM frontrow.events")


def at(*date):
    return datetime(*date, tzinfo=UTC).timestamp()


async def test_a_repeat_has_every_setting_of_its_original(organiser, shop):
    postgres = shop.front_row.ctx.postgres
    schema = dict(await postgres.fetch_all(SCHEMA))
    assert schema.keys() - COLUMNS.keys() == set(HISTORY.split())
    path = f"/performances/{shop.event_id}"
    typed = details(series="Winter", text="Two acts.", places_per_buyer_max="4", sale_starts_at="2030-12-01T10:00")
    await organiser.send(path, files={"picture": ("a.jpg", photograph())}, **typed)
    await postgres.execute("UPDATE frontrow.performances SET tax_name = 'TVA'")
    await organiser.send(f"{path}/prices", currency="CHF", **{"name-tin": "Lead", "price-tin": "12", "tax-tin": "7"})
    await organiser.send(f"{path}/prices/assign", place="area:Floor", tier="tin")
    await organiser.send(f"{path}/sell", keep="back", seat=shop.seats[0])
    await reduce(organiser, shop, "Child", gold="20", per_order_max="2")
    await put_up_room(shop, at(2030, 12, 1, 8))
    copy = await repeat(organiser, shop, "2031-01-22T20:00")
    for table, (shared, own) in COLUMNS.items():
        assert set(schema[table]) == {*shared.split(), *own.split()}, table
        names = ", ".join(shared.split())
        sql = f"SELECT {names} FROM frontrow.{table} WHERE {'id' if table == 'events' else 'event_id'} = %s"
        original = await postgres.fetch_all(f"{sql} ORDER BY {names}", [shop.event_id])
        assert original, table
        assert await postgres.fetch_all(f"{sql} ORDER BY {names}", [copy]) == original, table
    assert await shop.value("SELECT count(DISTINCT seed) FROM frontrow.rooms") == 2


async def put_up_room(shop, opens_at):
    queue = f"/api/frontrow/events/{shop.event_id}/queue"
    await shop.client.delete(queue)
    assert (await shop.client.put(queue, json={"opens_at": opens_at, "at_once": 5, "per_s": 2})).status_code == 200


async def test_the_waiting_room_of_a_repeat_opens_neither_too_late_nor_in_the_past(organiser, shop):
    async def opening_of_repeat():
        copy = await repeat(organiser, shop, "2030-11-15T20:00")
        return await shop.value("SELECT opens_at FROM frontrow.rooms WHERE event_id = %s", copy)

    await organiser.send(f"/performances/{shop.event_id}", **details())
    await put_up_room(shop, at(2031, 1, 5, 9))
    assert (await opening_of_repeat()).timestamp() == at(2030, 11, 5, 9)
    await put_up_room(shop, at(2020, 1, 1))
    assert await opening_of_repeat() > datetime(2025, 1, 1, tzinfo=UTC)
