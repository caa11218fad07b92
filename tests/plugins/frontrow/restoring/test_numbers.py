"""No restore gives the number of an invoice or a credit note to a second document."""

import re

import pytest

from host.testing_servers import fresh_database
from tests.plugins.frontrow.office.app.kit import sell
from tests.released.reading import pdf_texts

BARE_YEAR = re.compile(r"^(C-)?\d{4}-")


async def sell_one(theatre, place):
    """The number of the invoice, without its year."""
    async with theatre.running() as (organiser, shop):
        order_id = await sell(organiser, shop, place)
    return BARE_YEAR.sub("", theatre.numbers(order_id)[0])


async def test_numbers_of_lost_sales_stay_used_also_through_a_second_restore(theatre):
    assert await sell_one(theatre, 0) == "1"
    night = theatre.dump()
    async with theatre.running() as (organiser, shop):
        for place in (1, 2):
            await sell(organiser, shop, place)
    theatre.restore(night)
    async with theatre.running() as (_, shop):
        lost = await shop.front_row.orders.invoices.lost_numbers()
        assert [BARE_YEAR.sub("", number) for number in lost] == ["2", "3"]
        assert f"these numbers stay used: {lost[0]} to {lost[1]}" in theatre.told
    theatre.restore(night)
    assert await sell_one(theatre, 1) == "4"


@pytest.mark.slow
async def test_each_restore_into_an_empty_database_begins_its_own_series(theatre, postgres_server_url):
    await sell_one(theatre, 0)
    night = theatre.dump()
    numbers = []
    for flags in ((), (), ("--moved",)):
        with fresh_database(postgres_server_url) as theatre.url:
            theatre.restore(night, *flags)
            numbers.append(await sell_one(theatre, 1))
    assert re.fullmatch(r"[0-9A-F]+-1", numbers[0])
    assert re.fullmatch(r"[0-9A-F]+-1", numbers[1])
    assert (numbers[0] != numbers[1], numbers[2]) == (True, "2")


@pytest.mark.slow
async def test_old_copy_of_the_site_does_not_know_the_last_number(theatre):
    await sell_one(theatre, 0)
    old_copy = theatre.dump("old copy")
    await sell_one(theatre, 1)
    night = theatre.dump()
    theatre.restore(old_copy, "--moved")
    theatre.restore(night)
    assert re.fullmatch(r"[0-9A-F]+-1", await sell_one(theatre, 2))


@pytest.mark.slow
async def test_new_series_works_everywhere_outlasts_a_restore_and_ends_with_its_year(theatre, postgres_server_url):
    await sell_one(theatre, 0)
    night = theatre.dump()
    with fresh_database(postgres_server_url) as theatre.url:
        theatre.restore(night)
        async with theatre.running() as (organiser, shop):
            order_id = await sell(organiser, shop, 1)
            await organiser.send(f"/orders/{order_id}/refund")
            invoice, credit_note = theatre.numbers(order_id)
            assert credit_note == f"C-{invoice}"
            assert any(invoice in text for text in pdf_texts((await organiser.http.get(
                f"/frontrow/office/orders/{order_id}/invoice.pdf")).content))  # fmt: skip
            await organiser.see(f"/orders?q={invoice.lower()}")
            assert order_id in organiser.page.text
        theatre.restore(night)
        series = invoice.split("-")[1]
        assert await sell_one(theatre, 1) == f"{series}-2"
        theatre.rows("UPDATE frontrow.invoice_series SET last_year = 2000")
        assert await sell_one(theatre, 2) == "2"
