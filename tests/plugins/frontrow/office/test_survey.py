"""The health checks of an idle venue cost little."""

from unittest import mock

import trio

from plugins.frontrow.office.attention import AREAS, Survey, read_attention


async def test_checks_that_run_together_share_one_statement_and_later_ones_ask_again(front_row):
    postgres, survey = mock.Mock(wraps=front_row.ctx.postgres), Survey()
    sources = postgres, front_row.ctx.config, front_row.office

    async def check(area):
        assert await read_attention(*sources, area, await survey.kinds(*sources)) == []

    for statements in (1, 2):
        async with trio.open_nursery() as nursery:
            for area in AREAS:
                nursery.start_soon(check, area)
        assert postgres.fetch_all.call_count == statements
