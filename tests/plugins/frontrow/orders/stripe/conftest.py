"""A shop whose buyers pay at the stand-in for Stripe."""

import pytest
import trio

from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.shop import opened
from tests.plugins.frontrow.stripe_mock import KEY, WEBHOOK_SECRET, StripeMock
from tests.waiting import eventually


@pytest.fixture
async def stripe():
    mock = StripeMock()
    async with trio.open_nursery() as nursery:
        mock.address = await nursery.start(mock.run)
        yield mock
        nursery.cancel_scope.cancel("the test is over")
    assert mock.mistakes == []


@pytest.fixture
async def shop(stripe, postgres_url, redis_url, tmp_path, monkeypatch):
    monkeypatch.setenv("STRIPE_KEY", KEY)
    monkeypatch.setenv("STRIPE_WEBHOOK_SECRET", WEBHOOK_SECRET)
    settings = {
        "stripe_url": stripe.address,
        "stripe_key": {"env": "STRIPE_KEY"},
        "stripe_webhook_secret": {"env": "STRIPE_WEBHOOK_SECRET"},
        "public_url": "https://tickets.example.org",
    }
    async with open_front_row(postgres_url, redis_url, tmp_path, **settings) as front_row:

        async def has_tested_its_key():
            return stripe.requests

        await eventually(has_tested_its_key)
        yield await opened(front_row)
