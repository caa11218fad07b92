"""Each press of a proof or of a demo's button is a new attack, and the page says how the attack ran."""

import re

import pytest
from playwright.sync_api import Locator, Route, expect

from plugins.frontrow.stampede.http_figure import read_http_figure
from tests.browser.conftest import Open
from tests.browser.tour import PROOF_TIMEOUT_MS, prove

pytestmark = pytest.mark.browser

PROOFS = ("frontrow", "raft", "liveboard", "gateway")


def seed_in(place: Locator) -> str:
    pattern = re.compile(r"[Ss]eed (\d+)")
    expect(place).to_contain_text(pattern, timeout=PROOF_TIMEOUT_MS)
    return pattern.findall(place.inner_text())[0]


@pytest.mark.parametrize("plugin", PROOFS)
def test_two_presses_of_a_card_show_two_seeds(open_page: Open, plugin: str) -> None:
    card = open_page("/", allowed=("503",)).page.locator(f"proof-card[plugin={plugin}]")
    prove(card)
    first = seed_in(card.locator("[data-seed]"))
    prove(card)
    assert seed_in(card.locator("[data-seed]")) != first


@pytest.mark.parametrize("path", ["/raft-lab", "/gateway"])
def test_proof_on_the_systems_own_page_shows_its_seed(open_page: Open, path: str) -> None:
    page = open_page(path).page
    result = {"verdict": "holds", "term": None, "sentence": "It held.", "seed": 42, "seed_note": "Seed 42 chose."}
    page.route(re.compile("/api/(raft/failover|gateway/proof)$"), lambda route: route.fulfill(json=result))
    page.locator("[data-prove]").click()
    assert seed_in(page.locator("[data-sentence]").first) == "42"


def test_each_search_for_a_bug_begins_at_a_new_seed_and_counts_from_there(open_page: Open) -> None:
    page = open_page("/writing/four-systems").page
    figure = page.locator("#rule-searches")
    figure.scroll_into_view_if_needed()
    expect(figure).to_have_attribute("data-is", "ready")
    firsts: list[int] = []

    def find_at_once(route: Route) -> None:
        first = route.request.post_data_json["first"]
        firsts.append(first)
        route.fulfill(json={"found": True, "next": first + 2, "ms": 1, "violation": "X", "detail": "y", "link": first})

    page.route("**/search", find_at_once)
    for _ in range(2):
        with page.expect_response("**/search"):
            figure.get_by_role("button", name="Leave it out").first.click()
        expect(figure.get_by_role("status").first).to_contain_text(re.compile(f"at the 2nd seed.*--link {firsts[-1]}"))
        expect(figure.locator(".seeds").first.locator("i")).to_have_count(2)
    assert firsts[0] != firsts[1]


def test_simulated_faults_are_new_and_come_with_their_command(open_page: Open) -> None:
    commands = set()
    for _ in range(2):
        page = open_page("/raft-lab").page
        expect(page.locator("#phase")).to_have_text("Live.")
        # Only visitors who may not break the lab see this button.
        page.locator("#quick-run").dispatch_event("click")
        command = page.locator("#run-again code")
        expect(command).to_have_text(re.compile(r"^quartet raft sim --link v2s\d+$"), timeout=PROOF_TIMEOUT_MS)
        expect(command).to_be_visible()
        commands.add(command.inner_text())
    assert len(commands) == 2


def test_drawing_on_both_sides_takes_a_new_seed_until_one_is_set(open_page: Open) -> None:
    page = open_page("/liveboard/new-attacks?demo").page
    page.get_by_role("button", name="Proof").click()
    field = page.get_by_label("Seed")
    draw = page.get_by_role("button", name=re.compile("^Draw on both sides"))
    expect(field).not_to_have_value("")
    before = field.input_value()
    draw.click()
    expect(field).not_to_have_value(before)
    assert seed_in(page.locator("#break-note")) == field.input_value()
    field.fill("7")
    draw.click()
    expect(page.locator("#break-note")).to_contain_text("from seed 7.")


def test_stampede_names_its_warm_up_and_its_batches_beside_the_time_over_http(open_page: Open) -> None:
    page = open_page("/frontrow").page
    expect(page.locator("#how-run")).to_contain_text(re.compile("warms Postgres up.*up to 128.*same start time"))
    figure = read_http_figure()
    assert figure is not None
    shown = page.locator("#over-http")
    assert float(shown.locator("b").inner_text().removesuffix("ms")) == pytest.approx(figure["ms"], rel=0.01)
    expect(shown).to_contain_text(figure["day"])
    expect(shown).to_contain_text(figure["machine"])


def test_overview_says_that_quartet_is_a_beta(open_page: Open) -> None:
    page = open_page("/").page
    expect(page.locator(".hero")).to_contain_text("Quartet is a beta.")
    page.get_by_role("link", name="what it was tested against").click()
    expect(page.locator("main h1")).to_have_text("What Quartet was tested against")
