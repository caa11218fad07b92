"""Services that answer "not now": seats are sold while Postgres takes writes, and all goes on by itself afterwards."""

import pytest
import trio

from host.api import ServiceUnavailable
from tests.host.services.postgres_kit import connected
from tests.host.services.redis_kit import own_redis
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.small_venue import hold
from tests.plugins.gateway.outages_kit import OUTAGES
from tests.waiting import eventually


@pytest.mark.parametrize("outage", OUTAGES)
async def test_seats_are_sold_without_redis_and_the_stream_catches_up(postgres_url, tmp_path, outage):
    begin, end = OUTAGES[outage]
    with own_redis("--maxmemory-policy", "noeviction") as server:
        async with open_front_row(postgres_url, server.url, tmp_path, redis_timeout_s=0.5) as front_row:
            shop = await opened(front_row)
            await trio.to_thread.run_sync(begin, server)
            orders = [await shop.order(place, buyer=f"b{place}") for place in range(4)]
            assert {(await shop.pay(order)).json()["state"] for order in orders} == {"confirmed"}
            assert (await front_row.orders.checkout.refund(orders[0]["id"], "ill"))[1]
            await trio.to_thread.run_sync(end, server)

            async def is_protected():
                held = await hold(shop.client, shop.event_id, shop.seats[0], buyer="eve", key="k")
                return held.status_code == 201 and held.json()["protected"]

            await eventually(is_protected)

            async def all_are_sent():
                return not await shop.value("SELECT count(*) FROM frontrow.outbox WHERE sent_at IS NULL")

            await eventually(all_are_sent)


async def test_read_only_database_is_said_and_sells_again_once_it_takes_writes(front_row, direct_postgres_url):
    shop = await opened(front_row)
    order = await shop.order(0)

    async def switch(setting):
        async with connected(direct_postgres_url) as connection:
            await connection.execute("SET default_transaction_read_only = off")
            name = connection.info.dbname
            await connection.execute(f'ALTER DATABASE "{name}" SET default_transaction_read_only = {setting}')
            await connection.execute(
                "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = %s AND pid <> pg_backend_pid()",
                [name],
            )

    await switch("on")

    async def is_said():
        try:
            await front_row.seats.inventory.check_unique_index()
        except ServiceUnavailable as error:
            return "read-only" in str(error)
        return False

    await eventually(is_said)
    assert (await shop.pay(order)).status_code in (202, 503)
    assert (await shop.see(order))["state"] == "held"
    await switch("off")

    async def is_paid():
        return (await shop.pay(order)).status_code == 200

    await eventually(is_paid)
