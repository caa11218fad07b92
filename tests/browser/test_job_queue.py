"""The example job queue, installed from its wheel: its card does all that the built-in ones do."""

import subprocess
import sys
from pathlib import Path

import httpx
import pytest
from playwright.sync_api import expect

from host.testing import ADMIN_HEADERS
from tests.admin import TOKEN
from tests.browser.axe import Axe
from tests.browser.conftest import MOVING
from tests.host.scratch import make_scratch

pytestmark = pytest.mark.browser

EXAMPLE = Path(__file__).parents[2] / "examples" / "job-queue"
CONFIG = """
server.port = 0
postgres.url = "{postgres_url}"
data.dir = "{data}"
[plugins]
frontrow.enabled = false
gateway.enabled = false
liveboard.enabled = false
raft.enabled = false
job_queue.enabled = true
"""


@pytest.fixture(scope="module")
def host_url(tmp_path_factory, module_postgres_url):
    folder = tmp_path_factory.mktemp("queue")
    scratch = make_scratch(folder)
    pip = [sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check"]
    subprocess.run([*pip, "wheel", "--no-deps", "--no-build-isolation", "-w", folder, EXAMPLE], check=True)
    subprocess.run([*pip, "--python", scratch.python, "install", "--no-deps", *folder.glob("*.whl")], check=True)
    scratch.config.write_text(CONFIG.format(postgres_url=module_postgres_url, data=folder / "data"))
    with scratch.host("overview.prove_at_start=true") as host:
        yield host.url


@pytest.mark.parametrize(("width", "theme"), [(1280, "light"), (360, "dark")])
def test_button_on_the_overview_plays_the_proof(open_page, width, theme):
    page = open_page("/", width=width, color_scheme=theme, is_admin=False, **MOVING).page
    card = page.locator('proof-card[plugin="job_queue"]')
    expect(card.locator("[data-outcome]")).to_contain_text("At the host’s start: 8 workers died")
    card.get_by_role("button", name="Kill the workers").click()
    expect(card.locator("[data-outcome]")).to_have_text(
        "8 workers died and 8 stalled. Jobs lost: 0 of 60. Finished twice: 0."
    )
    expect(card.locator("verdict-mark")).to_have_text("Passed")
    expect(card.locator("[data-reached]")).to_have_count(3)
    expect(card.locator("[data-results='1']")).to_have_count(60)
    expect(card.locator("[data-seed]")).to_contain_text("chose the jobs")
    expect(page.locator(".map")).to_contain_text("0 jobs lost or finished twice")
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    assert Axe().violations(page) == []
    card.get_by_role("link", name="See the evidence").click()
    expect(page.locator("tbody tr")).to_have_count(60)


def test_card_shows_a_failed_proof_and_names_a_verdict_that_it_does_not_know(open_page):
    page = open_page("/").page
    card = page.locator('proof-card[plugin="job_queue"]')
    page.route("**/proof", lambda route: route.continue_(post_data={"checks_attempt": False}), times=1)
    card.get_by_role("button", name="Kill the workers").click()
    expect(card.locator("verdict-mark")).to_have_text("Failed")
    expect(card.locator("[data-reached]")).to_have_count(2)
    page.route("**/proof", lambda route: route.fulfill(json={"verdict": "pass", "faults": [], "results": []}))
    card.get_by_role("button", name="Kill the workers").click()
    expect(card.locator("[data-outcome]")).to_contain_text('verdict is "pass". It must be one of: holds, broke')


def test_article_cites_the_wheel(open_page):
    page = open_page("/").page
    page.get_by_role("link", name="How it works").click()
    page.get_by_role("link", name="quartet_job_queue/queue.py").click()
    expect(page.locator("#finish")).to_contain_text("async def finish")


def test_page_for_administrators_opens_with_the_token(open_page, host_url):
    httpx.post(
        f"{host_url}/api/job-queue/jobs", json={"task": "<b>sweep</b>"}, headers=ADMIN_HEADERS
    ).raise_for_status()
    page = open_page("/job-queue/jobs", is_admin=False, allowed=("status of 401",)).page
    expect(page.get_by_role("heading", level=1)).to_have_text("This page is for administrators.")
    page.get_by_role("button", name="Enter the admin token").click()
    page.get_by_label("Admin token").last.fill(TOKEN)
    page.get_by_role("button", name="Use token").click()
    page.get_by_role("row", name="<b>sweep</b>").get_by_role("button").dblclick()
    assert Axe().violations(page) == []
    page.get_by_role("dialog").get_by_role("button", name="Delete job").dblclick()
    expect(page.locator("#said")).to_contain_text("Deleted job")
