"""FrontRow opened over real servers: a copy of a migrated database and an emptied Redis for each test."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest
import structlog
import trio

from host.api import Extensions, PluginContext, Router, Scope, open_client
from host.context import Lent
from host.services.lasting_facts import apply_lasting_facts
from host.services.metrics import plugin_metrics
from host.services.migrations import migrate
from host.services.postgres import Postgres
from host.services.redis import Redis
from host.testing_servers import fresh_database
from plugins import frontrow
from plugins.frontrow.orders.payment_mode import PaymentMode
from plugins.frontrow.service import FrontRow
from plugins.frontrow.service import open_front_row as open_parts
from plugins.frontrow.settings import Settings


@asynccontextmanager
async def open_front_row(
    postgres_url: str,
    redis_url: str,
    data_dir: Path,
    *,
    redis_timeout_s: float = 5.0,
    authorize: Callable[[Scope], None] = lambda scope: None,
    extensions_of: Callable[[str], Extensions[Any]] = Extensions,
    **settings: Any,
) -> AsyncIterator[FrontRow]:
    """The plugin as the host would have it, serving, until the end of the block."""
    info = frontrow.quartet_info()
    assert info.migrations is not None
    async with (
        Postgres(postgres_url, name="frontrow") as postgres,
        open_client() as http,
        trio.open_nursery() as nursery,
    ):
        redis = Redis(redis_url, name="frontrow", timeout_s=redis_timeout_s)
        await nursery.start(redis.run)
        await migrate(postgres, "frontrow", info.migrations)
        await apply_lasting_facts(postgres, "frontrow", info.lasting_facts)
        ctx = PluginContext(
            name="frontrow",
            config=Settings(**({"samples": False} | settings)),
            log=structlog.get_logger("test"),
            metrics=plugin_metrics("frontrow", frontrow.quartet_metrics())[1],
            data_dir=data_dir,
            threads=trio.CapacityLimiter(2),
            draining=trio.Event(),
            lent=Lent(postgres, redis, http),
            authorize=authorize,
            extensions_of=extensions_of,
        )
        async with open_parts(ctx, Router()) as front_row:
            yield front_row
        nursery.cancel_scope.cancel("the test is over")


@pytest.fixture
def postgres_url(migrated_postgres_url):
    return migrated_postgres_url


@pytest.fixture
def empty_postgres_url(postgres_server_url):
    """A database for a test of the migrations themselves."""
    with fresh_database(postgres_server_url) as url:
        yield url


@pytest.fixture
def real_money(monkeypatch):
    """Lets simulated payments into the books, as earlier releases did."""

    async def is_rehearsing(self):
        return False

    monkeypatch.setattr(PaymentMode, "is_rehearsing", is_rehearsing)


@pytest.fixture
async def front_row(postgres_url, redis_url, tmp_path):
    """FrontRow with its default settings."""
    async with open_front_row(postgres_url, redis_url, tmp_path) as opened:
        yield opened


@pytest.fixture
async def client(front_row):
    """A client of FrontRow's routes."""
    transport = httpx.ASGITransport(app=front_row.router)
    async with httpx.AsyncClient(transport=transport, base_url="http://test", timeout=30) as opened:
        yield opened


async def run_stampede(front_row: FrontRow, buyers: int, seats: int, seed: int | None = 1) -> dict[str, Any]:
    """One stampede to its result."""
    live = await front_row.stampede.runs.start(buyers, seats, seed)
    await live.finished.wait()
    assert live.document is not None
    return live.document


def invariant(document: dict[str, Any], name: str) -> Any:
    """Whether an invariant of a result holds."""
    return next(each["holds"] for each in document["invariants"] if each["name"] == name)
