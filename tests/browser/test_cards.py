"""A card has a proof button only if it has a proof, and that button works."""

from collections.abc import Callable
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect
from psycopg.conninfo import conninfo_to_dict

from host.testing import host_process
from tests.browser.conftest import Visit, watch
from tests.browser.tour import PROOF_TIMEOUT_MS
from tests.host.fake_plugins import install

pytestmark = pytest.mark.browser

PLAIN = """
from host.api import Card, Figure, PluginInfo, hookimpl

async def figures():
    return [Figure("beats", 7)]

@hookimpl
def quartet_info():
    return PluginInfo(summary="Has no proof.")

@hookimpl
def quartet_card():
    return Card("Plain", "/-/plugins", "Keeping time", "One beat per second.", figures, proves_at_start=True)
"""


def test_card_without_a_proof_has_its_link_and_figures_and_nothing_of_a_proof(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    install(tmp_path, "plain", PLAIN)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    sets = ("overview.prove_at_start=true",)
    with host_process({"plain": {}}, data_dir=tmp_path, sets=sets) as host, browser.new_page() as page:
        watch(visit := Visit(page))
        page.goto(host.url)
        expect(page.locator(".link-state")).to_have_text("live")
        card = page.locator('proof-card[plugin="plain"]')
        expect(card.get_by_role("link", name="Open Plain")).to_be_visible()
        expect(card.locator("live-number")).to_contain_text("7")
        assert card.locator("button, verdict-mark, [data-outcome], [data-evidence]").count() == 0
        assert visit.faults == []
    assert "did not run" not in "".join(host.output)


@pytest.fixture
def late_postgres(tmp_path: Path, postgres_url: str) -> tuple[str, Callable[[], None]]:
    """A URL that reaches Postgres through a link to the folder of its socket, and the function that makes the link."""
    folder = str(conninfo_to_dict(postgres_url).get("host"))
    if not folder.startswith("/"):
        pytest.skip("NOT RUN: TEST_POSTGRES_URL does not name a unix socket")
    link = tmp_path / "pg"
    return postgres_url.replace(folder, str(link)), lambda: link.symlink_to(folder)


@pytest.mark.slow
def test_button_works_on_a_page_that_was_opened_before_its_system_was_up(
    browser: Browser, tmp_path: Path, late_postgres: tuple[str, Callable[[], None]], redis_url: str
) -> None:
    late_url, connect = late_postgres
    with (
        host_process({"frontrow": {}}, postgres_url=late_url, redis_url=redis_url, data_dir=tmp_path) as host,
        browser.new_page() as page,
    ):
        page.goto(host.url)
        card = page.locator('proof-card[plugin="frontrow"]')
        expect(card).to_contain_text("It is not running now")
        connect()
        card.get_by_role("button").click(timeout=PROOF_TIMEOUT_MS)
        expect(card).to_have_attribute("data-verdict", "holds", timeout=PROOF_TIMEOUT_MS)


@pytest.mark.slow
def test_system_without_its_demo_shows_no_part_of_a_proof_on_pages_opened_before_or_after_its_start(
    browser: Browser, tmp_path: Path, late_postgres: tuple[str, Callable[[], None]], redis_url: str
) -> None:
    late_url, connect = late_postgres
    plugins = {"frontrow": {"demo": False}}
    with (
        host_process(plugins, postgres_url=late_url, redis_url=redis_url, data_dir=tmp_path) as host,
        browser.new_page() as early,
        browser.new_page(java_script_enabled=False) as late,
    ):
        early.goto(host.url)
        connect()
        expect(early.locator('proof-card[plugin="frontrow"][data-state=ready]')).to_be_visible(timeout=PROOF_TIMEOUT_MS)
        for page, path in ((early, None), (late, "/?overview"), (late, "/writing/frontrow-no-double-booking")):
            if path is not None:
                page.goto(host.url + path)
            card = page.locator('proof-card[plugin="frontrow"]')
            expect(card.locator("button, verdict-mark, [data-outcome], [data-captions]")).to_have_count(0)
            expect(card.locator(".card-promise")).to_be_visible()
            expect(page.locator("[data-proved]")).to_have_count(0)
        late.locator("a.brand").click()
        assert late.url.startswith(f"{host.url}/frontrow")
