"""Reports read the view of real orders, so a rehearsal changes none of their figures."""

import io
import re
from html import unescape

import openpyxl

from plugins.frontrow.office.overview import list_performances
from plugins.frontrow.office.xlsx import MEDIA_TYPE
from tests.plugins.frontrow.office.app.kit import FORGET_RATES, address, exchange, holds_all, sell
from tests.plugins.frontrow.office.app.rehearsal_kit import theatre as theatre
from tests.plugins.frontrow.office.app.visitor import OFFICE
from tests.plugins.frontrow.orders.stripe.conftest import stripe as stripe
from tests.plugins.frontrow.orders.stripe.steps import report
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.source_kit import files_with
from tests.plugins.frontrow.stripe_mock import KEY, TEST_KEY

AMOUNT = re.compile(r"[-\N{MINUS SIGN}]?\d[\d,]*\.\d\d\b")
LINK = re.compile(rf'href="{OFFICE}(/[^"#]*)')
SINGLE_ORDERS = ("/orders", "/refunds", "/rehearsals")
"""These pages show orders one by one, and mark the rehearsals among them."""


async def figures_of_pages(office):
    """The amounts on each page that a link leads to, and the cells of each workbook that has amounts."""
    figures = {}
    paths = ["/"]
    for path in paths:
        text = await office.see(path)
        assert office.page.status_code == 200, path
        if office.page.headers["content-type"] != MEDIA_TYPE:
            figures[path] = AMOUNT.findall(text)
            links = {unescape(link) for link in LINK.findall(office.page.text)}
            paths += [link for link in sorted(links - set(paths)) if not link.startswith(SINGLE_ORDERS)]
        elif "guests" not in path:
            book = openpyxl.load_workbook(io.BytesIO(office.page.content))
            figures[path] = [row for sheet in book for row in sheet.iter_rows(values_only=True)]
    return figures


async def money_figures(theatre):
    """The figures of the pages, and those that no link leads to."""
    shop = theatre.shop
    await shop.front_row.orders.invoices.issue_due()
    figures = await figures_of_pages(theatre.office)
    question = await theatre.office.send(f"/performances/{shop.event_id}/cancel", sure="1", agreed="")
    figures["cancellation"] = re.findall(r"get (\S+) EUR back. Paid orders: (\d+)", question)
    figures["comparison"] = AMOUNT.findall(await theatre.compare())
    figures["export"] = (await shop.client.get("/api/frontrow/orders.csv")).text.splitlines()
    await shop.front_row.ctx.postgres.execute(FORGET_RATES)
    figures["doubtful invoices"] = await shop.front_row.orders.invoices.doubtful()
    await shop.front_row.ctx.postgres.execute("UPDATE frontrow.tiers SET has_tax_rate = true")
    performances, _ = await list_performances(shop.front_row.ctx.postgres)
    figures["performances"] = [each.money for each in performances]
    return figures


async def lose_dispute(shop, stripe, order):
    stripe.dispute(order["payment_id"])
    stripe.close_dispute("lost")
    await report(shop, stripe, stripe.events[-1])


async def move_money_in_every_way(theatre, places, other_date, **desk):
    """Sales, an exchange, a refund, a dispute that is won late, and money that goes back twice. Takes five seats."""
    shop = theatre.shop
    stripe = theatre.stripe
    await sell(theatre.office, shop, places[0], **desk)

    exchanged = await theatre.buy(places[1], places[2])
    path = address(exchanged["id"], [shop.seats[places[1]]], other_date, places[1])
    await exchange(theatre.office, path, method="waived")

    won_back = await theatre.buy(places[3])
    await lose_dispute(shop, stripe, won_back)
    stripe.reinstate(won_back["payment_id"], won_back["price"])
    await report(shop, stripe, stripe.events[-1])

    refunded_twice = await theatre.buy(places[4])
    await theatre.office.send(f"/orders/{refunded_twice['id']}/refund")
    await shop.until(refunded_twice, "refunded")
    await lose_dispute(shop, stripe, refunded_twice)


async def test_rehearsal_changes_no_money_figure(theatre):
    async with theatre.running(KEY) as shop:
        other_date = await opened(shop.front_row, name="Matinee")
        await other_date.client.aclose()
        await move_money_in_every_way(theatre, range(5), other_date)
        before = await money_figures(theatre)
    async with theatre.running(TEST_KEY):
        await move_money_in_every_way(theatre, range(5, 10), other_date, rehearsal="1")
    async with theatre.running(KEY) as shop:
        assert await money_figures(theatre) == before
        assert await shop.value("SELECT count(*) FROM frontrow.orders WHERE is_rehearsal") == 5
        assert await holds_all(shop)
    performance = f"/performances/{shop.event_id}"
    reports = {"/money", f"{performance}/money", f"/money.xlsx?performance={shop.event_id}"}
    reports |= {"cancellation", "comparison", "export", "doubtful invoices", "performances"}
    assert reports <= {name for name, figures in before.items() if figures}


def test_no_report_leaves_rehearsals_out_by_itself():
    """The one exception lists the rehearsals themselves."""
    assert files_with(re.compile(r"NOT\s+(\w+\.)?is_rehearsal")) == {"office/rehearsals.py"}
