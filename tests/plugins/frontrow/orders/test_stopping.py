"""A payment's report that meets the end of FrontRow's run."""

from types import SimpleNamespace

from plugins.frontrow.orders.payment_reports import Report
from tests.plugins.frontrow.conftest import open_front_row


async def test_a_report_that_is_saved_during_the_stop_is_left_to_the_next_start(postgres_url, redis_url, tmp_path):
    async def saved(transitions):
        return [(SimpleNamespace(id="order", state="authorised", refunded=0), True)]

    async with open_front_row(postgres_url, redis_url, tmp_path) as front_row:
        checkout = front_row.orders.checkout
    checkout.store.apply_all = saved
    assert await checkout.accept_reports([Report("1", "payment.authorised", "1", "order", 10, 10, 0, 0)]) == [True]
