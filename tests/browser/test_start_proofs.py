"""The overview shows the proofs that its host ran after the start, and no number that it has not measured."""

import re

import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.tour import PROOF_TIMEOUT_MS
from tests.host.fake_plugins import install

pytestmark = pytest.mark.browser

UNDECIDED = """
import trio
from host.api import Card, Figure, Mount, PluginInfo, Router, hookimpl, json_response

verdicts, may_go_on, beats = ["unknown", "holds", "broke"], trio.Event(), []

@hookimpl
def quartet_info():
    return PluginInfo(summary="Cannot decide at first.")

@hookimpl
def quartet_routes():
    router = Router()

    @router.post("/api/undecided/proof")
    async def prove(request):
        if verdicts[0] != "unknown":
            await may_go_on.wait()
        return json_response({"verdict": verdicts.pop(0)})

    @router.get("/api/undecided/beat")
    async def beat(request):
        may_go_on.set()
        beats.append(1)
        return json_response({})

    return [Mount("/api/undecided", router)]

async def figures():
    return [Figure("beats", len(beats))]

@hookimpl
def quartet_card():
    return Card("Undecided", "/", "Deciding", "Soon.", figures, proof_url="/api/undecided/proof", proves_at_start=True)
"""


def test_card_shows_a_repeated_proof_until_the_visitor_runs_one(browser, tmp_path, monkeypatch):
    install(tmp_path, "undecided", UNDECIDED)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=":")
    sets = ("overview.prove_at_start=true",)
    with host_process({"undecided": {}}, data_dir=tmp_path, sets=sets) as host, browser.new_page() as page:
        page.goto(host.url)
        card = page.locator("proof-card[plugin=undecided]")
        expect(card).to_have_attribute("data-verdict", "unknown")
        page.request.get(f"{host.url}/api/undecided/beat")
        expect(card).to_have_attribute("data-verdict", "holds")
        card.locator("[data-prove]").click()
        expect(card).to_have_attribute("data-verdict", "broke")
        page.request.get(f"{host.url}/api/undecided/beat")
        expect(card.locator(".live-value")).to_have_text("2")
        expect(card).to_have_attribute("data-verdict", "broke")


def test_map_has_no_number_before_a_proof(open_page):
    expect(open_page("/").page.locator("[data-proved]")).to_have_text(["–"] * 4)


def test_new_host_fills_the_map_and_every_card(browser, tmp_path, postgres_url, redis_url):
    sets = ("overview.prove_at_start=true",)
    measured = ["0", "0", "50", "0"]
    with host_process(postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path, sets=sets) as host:
        with browser.new_page() as page:
            page.goto(host.url)
            expect(page.locator("[data-proved]")).to_have_text(measured, timeout=PROOF_TIMEOUT_MS)
            expect(page.locator("proof-card[data-verdict=holds]")).to_have_count(4, timeout=PROOF_TIMEOUT_MS)
            expect(page.locator("[data-outcome]").first).to_contain_text("start: 1 booked, 999 rejected")
            for label in ("messages relayed", "cache hit rate", "tokens saved", "p50 latency", "p99 latency"):
                expect(page.locator(f"live-number[label='{label}'] .live-value").first).to_have_text(
                    re.compile("^[1-9]")
                )
            expect(page.locator(".map-number").nth(1)).to_have_text("0 requests failed before the first token")
            page.route("**/api/raft/failover", lambda route: route.fulfill(json={"verdict": "unknown", "lost": 0}))
            page.locator("[plugin=raft] [data-prove]").click()
            expect(page.locator("[data-proved=raft]")).to_have_text("–")
            evidence = page.locator("[plugin=frontrow] [data-evidence]")
            expect(evidence).to_be_visible()
            page.route("**/frontrow/runs/*", lambda route: route.fulfill(status=404))
            page.reload()
            expect(evidence).to_have_attribute("href", re.compile("/runs/"))
            expect(evidence).to_be_hidden()
        with browser.new_page(java_script_enabled=False) as page:
            page.goto(host.url)
            expect(page.locator("[data-proved]")).to_have_text(measured)
