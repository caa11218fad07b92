"""Postgres sums the ledger in few passes, and the host fetches only what it shows."""

from contextlib import AsyncExitStack

import pytest

from host.api import Postgres
from plugins.gateway.budgets.pruning import UNSETTLED_DAYS, confirm_old_estimates
from tests.plugins.gateway.admin.labels_kit import SPEND, spend
from tests.plugins.gateway.kit import open_house
from tests.waiting import eventually

LINES = 30 * 200 * 2
_FILL = """
INSERT INTO gateway.ledger (day, tenant, team, model, requests, input_tokens, output_tokens, nano_usd)
SELECT (now() AT TIME ZONE 'UTC')::date - day, 'key' || key, 'team' || mod(key, 50), 'o/m' || model, 1, 1, 1, key
  FROM generate_series(0, 29) AS day, generate_series(1, 200) AS key, generate_series(1, 2) AS model
"""
_COUNTED = """
SELECT seq_tup_read + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes AS index WHERE index.relid = ledger.relid)
  FROM pg_stat_user_tables AS ledger WHERE relid = 'gateway.ledger'::regclass
"""


async def rows_read(postgres: Postgres) -> int:
    """The ledger's rows that all connections of the pool have read so far."""
    async with AsyncExitStack() as stack:
        held_count = 0
        while held_count < postgres.statistics().size:
            await eventually(lambda: postgres.statistics().idle > 0)
            held_count += 1
            connection = await stack.enter_async_context(postgres.connection())
            await connection.execute("SELECT pg_stat_force_next_flush()")
    return int(await postgres.fetch_value(_COUNTED))


async def test_a_report_reads_each_of_its_lines_once_and_no_others(tmp_path, postgres_url):
    passes_max = {
        f"{SPEND}?by=team": 1.1,
        f"{SPEND}?by=customer": 1.1,
        f"{SPEND}?limit=10": 1.2,
        f"{SPEND}?key=key7": 0.1,
        f"{SPEND}.csv?team=team7": 0.1,
        "/gateway/spend": 2.1,
        "/gateway/keys": 0.1,
    }
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        postgres = house.gateway.ctx.postgres
        await postgres.execute(_FILL)
        await postgres.execute("ANALYZE gateway.ledger")
        for path, passes in passes_max.items():
            before = await rows_read(postgres)
            assert (await house.http.get(path)).status_code == 200
            assert await rows_read(postgres) - before <= passes * LINES, path


@pytest.mark.parametrize("offset", [0, 1500])
async def test_a_long_report_has_all_its_rows_and_their_total(tmp_path, postgres_url, offset):
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        await house.gateway.ctx.postgres.execute(_FILL)
        await house.gateway.ctx.postgres.execute(
            "UPDATE gateway.ledger SET day = NULL, at = day + time '12:00' WHERE team = 'team1'"
        )
        report = await spend(house, offset=offset)
    assert (len(report["lines"]), report["total"]["requests"]) == (LINES - offset, LINES)
    names = [(line["day"], line["key"], line["model"]) for line in report["lines"]]
    assert names == sorted(names)


async def test_an_old_estimate_counts_as_confirmed(tmp_path, postgres_url):
    add = """
        INSERT INTO gateway.unsettled (holder, day, tenants, line, requests, nano_usd)
        SELECT 'dead', current_date - age, '{a}', '{}', 1, age FROM unnest(%s::integer[]) AS age
    """
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=True) as house:
        postgres = house.gateway.ctx.postgres
        await postgres.execute(add, ([UNSETTLED_DAYS - 1, UNSETTLED_DAYS + 1],))
        await confirm_old_estimates(postgres)
        assert await postgres.fetch_all("SELECT nano_usd FROM gateway.unsettled") == [(UNSETTLED_DAYS - 1,)]
