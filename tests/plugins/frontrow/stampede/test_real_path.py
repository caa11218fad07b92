"""The demos sell with the statement of a real purchase, and their bookings stay their own. Postgres is the witness."""

import pytest

from plugins.frontrow.seats.claims import STATEMENTS_MAX
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.visitors import client_of, only_loopback

# Sequences count, because they outlast the rollback of a figure.
WITNESS = """
CREATE TABLE first_sale (query text);
CREATE SEQUENCE same;
CREATE SEQUENCE other;
CREATE FUNCTION witness() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    -- Behind a pooler, a prepared statement may carry a comment.
    sent text := btrim(regexp_replace(current_query(), '/\\*.*?\\*/', '', 'g'), E' \\n');
BEGIN
    INSERT INTO first_sale SELECT sent WHERE NOT EXISTS (SELECT FROM first_sale);
    PERFORM nextval(CASE WHEN sent = (SELECT query FROM first_sale) THEN 'same' ELSE 'other' END::regclass);
    RETURN NEW;
END
$$;
CREATE TRIGGER witness BEFORE INSERT ON frontrow.booking_seats FOR EACH ROW EXECUTE FUNCTION witness();
"""
SALES = "SELECT same.last_value, other.is_called FROM same, other"
CROWD = {"buyers": 6, "seats": 2}


@pytest.fixture
async def site(postgres_url, redis_url, tmp_path):
    async with open_front_row(postgres_url, redis_url, tmp_path, authorize=only_loopback) as front_row:
        yield front_row


async def test_every_demo_sells_with_the_statement_of_a_purchase(site):
    postgres, shop = site.ctx.postgres, await opened(site)
    await postgres.execute(WITNESS)
    order = await shop.order(0)
    assert (await shop.pay(order)).json()["state"] == "confirmed"
    for visitor, path, body in (
        (None, "/stampede", CROWD),
        (1, "/stampede", CROWD),
        (2, "/stampede", CROWD | {"fault": "redis-cut"}),
        (3, "/figures/sale", {"strategy": "two_layers", "moves": ["ada"] * 3}),
        (4, "/figures/claim", {"strategy": "same_id", "moves": ["answered"]}),
        (5, "/comparisons", CROWD | {"party": 1, "spread_ms": 0, "payment_ms": 0}),
    ):
        before = await postgres.fetch_value(SALES)
        (await client_of(site, visitor).post(path, json=body)).raise_for_status()
        if path == "/comparisons":
            await site.stampede.comparisons.live.finished()
        after, has_other = await postgres.fetch_one(SALES)
        assert not has_other, f"{path} sold with another statement"
        rehearsals = STATEMENTS_MAX if path == "/stampede" else 0
        assert after > before + rehearsals, f"{path} sold nothing"

    assert await postgres.fetch_all("SELECT DISTINCT booking_id::text FROM frontrow.outbox") == [(order["id"],)]
    assert site.sale.box_office.tally.bookings == 1
    assert (await site.office.auditor.check("test"))["verdict"] == "holds"
    await site.stampede.store.prune(0, 3600)
    assert await site.stampede.store.latest(5) == []


async def test_visitors_fault_ends_the_claim_of_a_single_seat(site):
    run = (await client_of(site, 1).post("/stampede", json={"buyers": 6, "seats": 1, "fault": "claims-end"})).json()
    assert (run["verdict"], run["booked"], run["faults"][0]["sessions_ended"]) == ("holds", 1, 2)


async def test_administrators_fault_ends_claims_of_the_stampede_and_no_other_session(site):
    async with site.ctx.postgres.transaction() as real:
        answer = await client_of(site).post("/chaos", json={"buyers": 100, "seats": 50, "fault": "claims-end"})
        await real.execute("SELECT 1")
    assert answer.json()["verdict"] == "holds"
    assert answer.json()["struck"]["sessions_ended"] > 0
    assert (await client_of(site).post("/stampede", json=CROWD)).json()["booked"] == 2
