"""FrontRow on a database that can be dumped and restored between two of its runs."""

from contextlib import asynccontextmanager

import httpx
import pytest
import redis
from structlog.testing import capture_logs

from tests.host.commands.kit import Backups, told
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.office.app.conftest import only_with_the_token, site_of
from tests.plugins.frontrow.office.app.kit import holds_all
from tests.plugins.frontrow.office.app.visitor import ADMIN, PASSWORD, TOKEN, Visitor
from tests.plugins.frontrow.shop import Shop
from tests.plugins.frontrow.small_venue import open_house


class Theatre(Backups):
    """`told` is what the last run has said about a restore."""

    def __init__(self, folder, postgres_url, redis_url):
        super().__init__(folder, postgres_url)
        self._redis_url = redis_url
        self._house = None
        self.told = []

    @asynccontextmanager
    async def running(self, **house):
        """The organiser, and the shop of the first run's performance. Each run must end with a sound audit."""
        with redis.Redis.from_url(self._redis_url) as holds:
            holds.flushdb()
        with capture_logs() as logs:
            async with open_front_row(self.url, self._redis_url, self.folder, authorize=only_with_the_token) as opened:
                self.told = told(logs)
                organiser = Visitor(site_of(opened))
                transport = httpx.ASGITransport(app=opened.router)
                client = httpx.AsyncClient(transport=transport, base_url="http://test", timeout=30, headers=ADMIN)
                async with organiser.http, client:
                    if self._house is None:
                        await organiser.see("/")
                        await organiser.send("/first-account", name="Ada", password=PASSWORD, token=TOKEN)
                        self._house = await open_house(client, **house)
                    else:
                        await organiser.sign_in("Ada")
                    shop = Shop(opened, client, *self._house)
                    yield organiser, shop
                    await opened.orders.invoices.issue_due()
                    assert await holds_all(shop), await opened.office.auditor.check("test")

    def numbers(self, order_id):
        query = f"SELECT number FROM frontrow.invoices WHERE order_id = '{order_id}' ORDER BY position"
        return [number for (number,) in self.rows(query)]


@pytest.fixture
def theatre(tmp_path, postgres_url, redis_url):
    return Theatre(tmp_path, postgres_url, redis_url)
