"""An administrator settles on the keys page what a killed process left open."""

from collections.abc import Callable, Iterator
from pathlib import Path

import httpx
import psycopg
import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.conftest import Visit
from tests.plugins.gateway.kit import AS_ADMIN

pytestmark = pytest.mark.browser

KILLED = """
INSERT INTO gateway.holders VALUES ('killed', 'seat', 1, now() - interval '1 minute');
INSERT INTO gateway.holds VALUES ('ann', 'killed', 5e8, 0), ('team:all', 'killed', 7e8, 0);
"""


@pytest.fixture
def host_url(tmp_path: Path, postgres_url: str) -> Iterator[str]:
    plugins = {"gateway": {"providers_from_environment": False}}
    with host_process(plugins, data_dir=tmp_path, postgres_url=postgres_url) as host:
        yield host.url


def test_a_key_and_a_team_are_settled(open_page: Callable[..., Visit], host_url: str, postgres_url: str) -> None:
    budget = {"budget_usd": 5, "budget_period": "total"}
    httpx.put(f"{host_url}/api/gateway/teams/all", json=budget, timeout=60, headers=AS_ADMIN)
    httpx.post(f"{host_url}/api/gateway/keys", json={"name": "ann", **budget}, timeout=60, headers=AS_ADMIN)
    with psycopg.connect(postgres_url) as connection:
        connection.execute(KILLED)
    page = open_page("/gateway/keys").page
    for name, typed, spent in (("ann", "0.16", "$0.16"), ("all", "", "$0.70")):
        page.get_by_role("button", name=f"Settle {name}").click()
        page.get_by_label("Cost in USD").fill(typed)
        page.get_by_role("button", name="Book cost").click()
        expect(page.get_by_role("button", name=f"Settle {name}")).to_have_count(0)
        expect(page.locator("[data-saved]")).to_have_text(f"Settled {name}.")
        expect(page.get_by_role("cell", name=f"{spent} of $5.00")).to_be_visible()
