"""The overview shows the proofs that its host ran after the start, and no number that it has not measured."""

import re

import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.tour import PROOF_TIMEOUT_MS

pytestmark = pytest.mark.browser


def test_map_has_no_number_before_a_proof(open_page):
    expect(open_page("/").page.locator("[data-proved]")).to_have_text(["–"] * 4)


@pytest.mark.journey
def test_new_host_fills_the_map_and_every_card(browser, tmp_path, postgres_url, redis_url):
    sets = ("overview.prove_at_start=true",)
    measured = ["0", "0", "50", "0"]
    with host_process(postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path, sets=sets) as host:
        with browser.new_page() as page:
            page.goto(host.url)
            expect(page.locator("[data-proved]")).to_have_text(measured, timeout=PROOF_TIMEOUT_MS)
            expect(page.locator("proof-card[data-verdict=holds]")).to_have_count(4)
            expect(page.locator("[data-outcome]").first).to_contain_text("start: 1 booked, 999 rejected")
            for label in ("messages relayed", "cache hit rate", "tokens saved", "p50 latency", "p99 latency"):
                expect(page.locator(f"live-number[label='{label}'] .live-value").first).to_have_text(
                    re.compile("^[1-9]")
                )
            evidence = page.locator("[plugin=frontrow] [data-evidence]")
            expect(evidence).to_be_visible()
            page.route("**/frontrow/runs/*", lambda route: route.fulfill(status=404))
            page.reload()
            expect(evidence).to_have_attribute("href", re.compile("/runs/"))
            expect(evidence).to_be_hidden()
        with browser.new_page(java_script_enabled=False) as page:
            page.goto(host.url)
            expect(page.locator("[data-proved]")).to_have_text(measured)
