"""The office over real servers, with an organiser who is signed in."""

import httpx
import pytest

from host.api import HttpProblem
from plugins import frontrow
from plugins.frontrow.office.app.app import OFFICE
from tests.plugins.frontrow.conftest import open_front_row
from tests.plugins.frontrow.office.app.visitor import ADMIN, PASSWORD, TOKEN, Visitor
from tests.plugins.frontrow.shop import opened


def only_with_the_token(scope):
    headers = dict(scope["headers"])
    if headers.get(b"x-admin-token", headers.get(b"authorization", b"").removeprefix(b"Bearer ")) != TOKEN.encode():
        raise HttpProblem(401, "this needs the admin token")


@pytest.fixture
async def front_row(postgres_url, redis_url, tmp_path):
    async with open_front_row(postgres_url, redis_url, tmp_path, authorize=only_with_the_token) as opened:
        yield opened


@pytest.fixture
async def site(front_row):
    return site_of(front_row)


def site_of(front_row):
    """The office and the API beside it, as the host mounts them."""

    class Opened:
        router = front_row.router
        settings = front_row.ctx.config

    Opened.front_row = front_row
    mounts = [each for each in frontrow.quartet_routes(front_row.ctx, Opened) if hasattr(each, "app")]
    (office,) = (mount.app for mount in mounts if mount.path == OFFICE)

    async def answer(scope, receive, send):
        # Quart 0.23 may answer after half of the request, and httpx then leaves its generator of the body open.
        messages = [await receive()]
        while messages[-1].get("more_body"):
            messages.append(await receive())

        async def replay():
            return messages.pop(0) if messages else await receive()

        await (office if scope["path"].startswith(OFFICE) else front_row.router)(scope, replay, send)

    return httpx.ASGITransport(app=answer)


@pytest.fixture
async def stranger(site):
    """Nobody has signed in yet."""
    visitor = Visitor(site)
    async with visitor.http:
        yield visitor


@pytest.fixture
async def organiser(site):
    """The first account of the office, signed in."""
    visitor = Visitor(site)
    async with visitor.http:
        await visitor.see("/")
        await visitor.send("/first-account", name="Ada", password=PASSWORD, token=TOKEN)
        assert visitor.page.url.path == "/frontrow/office/settings", visitor.text
        yield visitor


@pytest.fixture
async def shop(front_row):
    """An event on sale, and somebody who buys there."""
    shop = await opened(front_row, ADMIN)
    yield shop
    await shop.client.aclose()
