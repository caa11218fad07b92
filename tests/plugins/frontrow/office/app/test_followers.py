"""A waiting room follows its sale, and a voucher follows the day of its performance."""

import shutil
from datetime import UTC, datetime, timedelta

import pytest

from host.services.migrations import migrate
from host.services.postgres import Postgres
from plugins import frontrow
from plugins.frontrow.office.vouchers import list_vouchers
from tests.plugins.frontrow.office.app.kit import details, sell
from tests.waiting import eventually

RATE = {"at_once": 5, "per_s": 2}
DECEMBER = datetime(2030, 12, 1, 10, tzinfo=UTC)


async def save(organiser, shop, **changes):
    text = await organiser.send(f"/performances/{shop.event_id}", **details(time_zone="UTC", **changes))
    assert "Saved." in text


async def start_sale_at(organiser, shop, time):
    await save(organiser, shop, sale_starts_at=time.replace(tzinfo=None).isoformat() if time else "")


async def set_state(shop, state):
    assert (await shop.client.put(f"/api/frontrow/events/{shop.event_id}/sale", json={"state": state})).is_success


async def room(shop, method="GET", **body):
    answer = await shop.client.request(method, f"/api/frontrow/events/{shop.event_id}/queue", json=body or None)
    return answer.json()


@pytest.mark.parametrize("given", [{}, {"opens_at": DECEMBER.timestamp()}])
async def test_a_room_opens_with_its_sale(organiser, shop, given):
    await start_sale_at(organiser, shop, DECEMBER)
    promised = await room(shop, "PUT", **RATE, **given)
    assert promised["opens_at"] == DECEMBER.timestamp()
    await room(shop, "POST", buyer="ann")
    later = DECEMBER + timedelta(days=7)
    await start_sale_at(organiser, shop, later)
    assert await room(shop) == promised | {"opens_at": later.timestamp()}
    await start_sale_at(organiser, shop, datetime.now(UTC) + timedelta(seconds=1))

    async def opened():
        found = await room(shop)
        return found if found["open"] else None

    found = await eventually(opened)
    assert (found["in_line"], found["seed_sha256"]) == (1, promised["seed_sha256"])


async def test_a_room_waits_for_a_paused_sale_and_admits_from_its_start(organiser, shop):
    await set_state(shop, "paused")
    await start_sale_at(organiser, shop, datetime(2020, 1, 1, tzinfo=UTC))
    waiting = await room(shop, "PUT", **RATE)
    assert (waiting["open"], waiting["opens_at"]) == (False, None)
    await set_state(shop, "open")
    found = await room(shop)
    assert found["open"]
    assert RATE["at_once"] <= found["admitted"] < 1000


async def test_a_room_with_a_time_of_its_own_stays(organiser, shop):
    own = await room(shop, "PUT", opens_at=DECEMBER.timestamp(), **RATE)
    for time in (DECEMBER, DECEMBER + timedelta(days=1)):
        await start_sale_at(organiser, shop, time)
    assert await room(shop) == own


async def test_an_open_room_closes_again_only_while_it_is_empty(organiser, shop):
    first = await room(shop, "PUT", **RATE)
    assert first["open"]
    await start_sale_at(organiser, shop, DECEMBER)
    closed = await room(shop)
    assert (closed["open"], closed["opens_at"]) == (False, DECEMBER.timestamp())
    assert closed["seed_sha256"] != first["seed_sha256"]
    await start_sale_at(organiser, shop, None)
    await room(shop, "POST", buyer="ann")
    await start_sale_at(organiser, shop, DECEMBER)
    assert (await room(shop))["in_line"] == 1


async def test_another_rate_for_an_open_room_is_refused_instead_of_ignored(shop):
    await room(shop, "PUT", **RATE)
    assert (await room(shop, "PUT", **RATE))["open"]
    assert (await room(shop, "PUT", at_once=5, per_s=9))["type"] == "room-open"


async def last_days(postgres):
    vouchers, _ = await list_vouchers(postgres, 0)
    return {each.code: each.terms.last_day and str(each.terms.last_day) for each in vouchers}


async def test_only_the_day_of_the_performance_moves_with_it(organiser, shop):
    await save(organiser, shop)
    typed = {"EARLY": "2031-01-01", "DAY": "2031-01-15", "LATE": "2031-01-20"}
    for code, day in typed.items():
        await organiser.send("/vouchers", code=code, value="10", unit="%", scope=f"event-{shop.event_id}", last_day=day)
    for day in ("2031-02-01", "2031-01-20", None, "2031-01-01", "2031-01-15", "2024-05-03"):
        await save(organiser, shop, starts_at=f"{day}T20:00" if day else "")
        assert await last_days(shop.front_row.ctx.postgres) == typed | {"DAY": day}
    await sell(organiser, shop, 0, voucher="DAY")
    assert "This voucher has expired" in organiser.text
    await sell(organiser, shop, 0, voucher="LATE")
    assert "Take 45.00 EUR" in organiser.text


RELEASED = """
INSERT INTO frontrow.events (id, name, sale_starts_at) OVERRIDING SYSTEM VALUE
VALUES (8, 'Dated', '2030-12-01 10:00Z'), (9, 'Postponed', '2030-12-01 10:00Z');
INSERT INTO frontrow.performances (event_id, starts_at, time_zone)
VALUES (8, '2031-01-15 23:00Z', 'Asia/Tokyo'), (9, NULL, 'UTC');
INSERT INTO frontrow.operations (actor, action, event_id, detail)
VALUES ('Ada', 'create', 9, '{"starts_at": "2031-01-20T20:00:00+00:00"}'), ('Ada', 'correct', 9, '{"starts_at": null}');
INSERT INTO frontrow.vouchers (code, percent, event_id, last_day)
VALUES ('DAY', 10, 8, '2031-01-16'), ('EVE', 10, 8, '2031-01-15'), ('LATER', 10, 9, '2031-01-20');
INSERT INTO frontrow.rooms (event_id, seed, opens_at, base, since, per_s)
VALUES (8, 'a', '2030-12-01 10:00Z', 0, '2030-12-01 10:00Z', 1),
       (9, 'b', '2030-12-01 09:00Z', 0, '2030-12-01 09:00Z', 1)
"""


@pytest.mark.slow
async def test_the_copies_of_the_last_release_follow_after_the_upgrade(empty_postgres_url, tmp_path):
    migrations = frontrow.quartet_info().migrations
    for file in migrations.glob("*.sql"):
        if file.name < "0061":
            shutil.copy(file, tmp_path)
    async with Postgres(empty_postgres_url, name="frontrow") as postgres:
        await migrate(postgres, "frontrow", tmp_path)
        for statement in RELEASED.split(";"):
            await postgres.execute(statement)
        await migrate(postgres, "frontrow", migrations)
        await postgres.execute("UPDATE frontrow.performances SET starts_at = '2031-03-01 10:00Z'")
        await postgres.execute("UPDATE frontrow.events SET sale_starts_at = '2030-12-08 10:00Z'")
        assert await last_days(postgres) == {"DAY": "2031-03-01", "EVE": "2031-01-15", "LATER": "2031-03-01"}
        openings = await postgres.fetch_all("SELECT opens_at FROM frontrow.rooms ORDER BY event_id")
    assert openings == [(DECEMBER + timedelta(days=7),), (DECEMBER - timedelta(hours=1),)]
