"""FrontRow with an admin token, and the states of a sale."""

import pytest

from host.api import HttpProblem
from tests.plugins.frontrow.conftest import open_front_row

ADMIN = {"authorization": "Bearer token"}


def only_with_a_token(scope):
    if dict(scope["headers"]).get(b"authorization") != b"Bearer token":
        raise HttpProblem(401, "this needs the admin token")


@pytest.fixture
async def front_row(postgres_url, redis_url, tmp_path):
    async with open_front_row(postgres_url, redis_url, tmp_path, authorize=only_with_a_token) as opened:
        yield opened


async def set_sale(admin, event_id, state):
    answer = await admin.put(f"/api/frontrow/events/{event_id}/sale", json={"state": state})
    assert answer.status_code == 200, answer.text
