"""A theatre that switches between simulated payments, Stripe's test mode and real money."""

import io
from contextlib import asynccontextmanager

import httpx
import openpyxl
import pytest

from host.api import Secret
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.office.app.conftest import site_of
from tests.plugins.frontrow.office.app.visitor import PASSWORD, Visitor
from tests.plugins.frontrow.orders.stripe.steps import bought
from tests.plugins.frontrow.shop import ORDERS, Shop, opened
from tests.plugins.frontrow.stripe_mock import WEBHOOK_SECRET

ALL_DAYS = "from=2020-01-01&to=2099-01-01"


class Theatre:
    """One database and one performance, on which hosts start with other keys."""

    def __init__(self, stripe, *servers):
        self.stripe = stripe
        self._servers = servers
        self.shop = None

    @asynccontextmanager
    async def running(self, key=None, **settings):
        if key:
            self.stripe.key = key
            settings |= {"stripe_key": Secret(key), "stripe_webhook_secret": Secret(WEBHOOK_SECRET)}
            settings |= {"stripe_url": self.stripe.address, "public_url": "https://tickets.example.org"}
        async with open_front_row(*self._servers, **settings) as front_row:
            self.office = Visitor(site_of(front_row))
            if self.shop is None:
                self.shop = await opened(front_row)
                await self.office.see("/")
                await self.office.send("/first-account", name="Ada", password=PASSWORD)
            else:
                client = httpx.AsyncClient(transport=httpx.ASGITransport(front_row.router), base_url="http://test")
                self.shop = Shop(front_row, client, self.shop.event_id, self.shop.seats, self.shop.area)
                await self.office.sign_in("Ada")
            yield self.shop
            await self.shop.client.aclose()
            await self.office.http.aclose()

    async def buy(self, *places):
        if self.shop.front_row.orders.simulated is None:
            return await bought(self.shop, self.stripe, *places)
        order = await self.shop.order(*places)
        await self.shop.pay(order)
        return await self.shop.until(order, "confirmed")

    async def numbers(self, order_id):
        answer = await self.shop.client.get(f"{ORDERS}/{order_id}/invoices")
        return [each["number"] for each in answer.json()["invoices"]]

    async def sheet(self, name):
        answer = await self.office.http.get(f"/frontrow/office/money.xlsx?{ALL_DAYS}")
        headings, *rows = openpyxl.load_workbook(io.BytesIO(answer.content))[name].iter_rows(values_only=True)
        return [dict(zip(headings, row, strict=True)) for row in rows]

    async def compare(self):
        return await self.office.send(f"/performances/{self.shop.event_id}/money")


@pytest.fixture
def theatre(stripe, postgres_url, redis_url, tmp_path):
    return Theatre(stripe, postgres_url, redis_url, tmp_path)
