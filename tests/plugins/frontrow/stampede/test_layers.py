"""A run says how many buyers each layer stopped. Redis and Postgres count for themselves, and must agree."""

from contextlib import suppress

import pytest
import trio

from host.api import ServiceError
from plugins.frontrow.stampede.demo.faults import strike_stand
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.visitors import client_of, only_loopback
from tests.servers.redis_counts import calls_of

# The trigger also fires for a claim that sells nothing.
WITNESS = """
CREATE SEQUENCE claims;
CREATE FUNCTION witness() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM nextval('claims'); RETURN NULL; END $$;
CREATE TRIGGER witness BEFORE INSERT ON frontrow.booking_seats FOR EACH STATEMENT EXECUTE FUNCTION witness();
"""
BUYERS = 50


@pytest.fixture
async def site(postgres_url, redis_url, tmp_path):
    """Claims go one at a time, so that each is a statement of its own."""
    async with open_front_row(postgres_url, redis_url, tmp_path, authorize=only_loopback, claims_max=1) as front_row:
        await front_row.ctx.postgres.execute(WITNESS)
        yield front_row


async def witnessed(site, redis_url, **wanted):
    """A run, the statements that Postgres got, and the SETs that the host's Redis refused."""

    async def counts():
        sets = calls_of(redis_url, "set")
        return await site.ctx.postgres.fetch_value("SELECT nextval('claims')"), sets - await site.ctx.redis.dbsize()

    before = await counts()
    run = (await client_of(site, 1).post("/stampede", json=wanted)).raise_for_status().json()
    after = await counts()
    return run, after[0] - before[0], after[1] - before[1]


@pytest.mark.parametrize(
    ("fault", "seats", "passed"),
    [(None, 1, 1), (None, 5, 5), ("clients-leave", 1, 1), ("redis-cut", 1, 41), ("redis-dead", 1, BUYERS)],
)
async def test_layers_of_a_run_are_what_the_servers_counted(site, redis_url, fault, seats, passed):
    # A run of one buyer shows the statements that warm a connection up.
    _, statements_of_one, _ = await witnessed(site, redis_url, buyers=1)
    run, statements, refused = await witnessed(site, redis_url, buyers=BUYERS, seats=seats, fault=fault)
    claims = statements - statements_of_one + 1
    assert claims == passed
    assert run["layers"] == {
        "stopped_at_redis": refused - (run["attempts"] - BUYERS),
        "passed_redis": claims,
        "stopped_at_postgres": claims - seats,
    }
    assert run["layers"].items() <= run["timeline"][-1].items()
    assert all(point["booked"] + point["stopped_at_postgres"] <= point["passed_redis"] for point in run["timeline"])


async def test_nobody_reaches_redis_after_a_cut_that_takes_a_moment(site, redis_url, monkeypatch):
    async def close_late(redis, link, *, task_status):
        async with trio.open_nursery() as nursery:
            await nursery.start(redis.run)
            task_status.started()
            with link:
                await trio.sleep_forever()
            await trio.sleep(0.2)
            nursery.cancel_scope.cancel()

    monkeypatch.setattr("plugins.frontrow.stampede.demo.stand._run_link", close_late)
    run, _, refused = await witnessed(site, redis_url, buyers=BUYERS, fault="redis-cut")
    assert (refused, run["layers"]["passed_redis"]) == (9, 41)


async def test_nobody_reaches_a_killed_redis_when_the_run_is_slower_than_its_restart(site, redis_url, monkeypatch):
    async def strike_and_dawdle(fault, stand, live, record):
        killed = stand.redis_pid()
        await strike_stand(fault, stand, live, record)
        while stand.redis_pid() in (None, killed):  # noqa: ASYNC110
            await trio.sleep(0.02)
        with trio.move_on_after(1):
            while not await _answers(stand.redis):  # noqa: ASYNC110
                await trio.sleep(0.02)

    monkeypatch.setattr("plugins.frontrow.stampede.demo.service.strike_stand", strike_and_dawdle)
    run, _, _ = await witnessed(site, redis_url, buyers=BUYERS, fault="redis-dead")
    assert run["layers"]["passed_redis"] == BUYERS


async def _answers(redis):
    with suppress(ServiceError):
        return await redis.ping()
