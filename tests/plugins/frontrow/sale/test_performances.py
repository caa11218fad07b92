"""What an event is as a performance: its date in the time zone of its place, and whose it is."""

from datetime import UTC, datetime

from plugins.frontrow.sale.performances import Organiser
from tests.plugins.frontrow.small_venue import open_house

PERFORMANCE = """
INSERT INTO frontrow.performances (event_id, starts_at, time_zone, place) VALUES (%s, '2027-01-15T19:00Z', %s, 'Odéon')
"""


async def test_event_without_a_date_is_a_performance_without_one(front_row, client):
    event_id, _, _ = await open_house(client)
    found = await front_row.sale.performances.find(event_id)
    assert (found.name, found.currency, found.starts_at, found.time_zone) == ("Gala", "EUR", None, "UTC")
    assert await front_row.sale.performances.find(event_id + 1) is None


async def test_times_are_those_of_the_place(front_row, client):
    event_id, _, _ = await open_house(client)
    await front_row.ctx.postgres.execute(PERFORMANCE, [event_id, "Europe/Paris"])
    found = await front_row.sale.performances.find(event_id)
    assert found.starts_at == datetime(2027, 1, 15, 19, tzinfo=UTC)
    assert (found.starts_at.hour, found.place) == (20, "Odéon")


async def test_organiser_is_there_from_the_start(front_row):
    assert await front_row.sale.performances.organiser() == Organiser()
