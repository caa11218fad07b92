"""The Raft lab's first screen: one view, a caption that stays true, and only the buttons that the caller may use."""

import re
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from playwright.sync_api import Locator, Page, expect

from host.testing import host_process
from tests.browser.axe import Axe
from tests.browser.conftest import Open
from tests.browser.raft_kit import REFUSED
from tests.browser.tour import prove

pytestmark = pytest.mark.browser

TOKEN = "the-token-of-this-test-and-no-other"
CONTROLS_MAX = 20
WORDS_MAX = 260
"""Without the table of logs, which fills with up to 65 more while the page is open."""
WORDS = "(main) => main.innerText.replace(main.querySelector('#logs').innerText, ' ')"
CONTROLS = "main :is(button, input, select, summary, a):visible"
WHOLE = re.compile(r"^n\d leads term \d+ and copies")
RING_AT_THE_VERDICT = """(card) => {
  const mark = card.querySelector("verdict-mark");
  const note = () => { card.dataset.ring = card.querySelector("raft-ring").ariaLabel; };
  new MutationObserver(() => mark.getAttribute("verdict") === "holds" && note()).observe(mark, { attributes: true });
}"""
SLOW_FRAMES = """() => {
  window.requestAnimationFrame = (draw) => setTimeout(() => draw(performance.now()), 200);
}"""


def check_that_the_ring_agrees_with_the_verdict(card: Locator) -> None:
    card.evaluate(RING_AT_THE_VERDICT)
    prove(card)
    told = re.search(r"In term (\d+), (n\d) took over from", card.locator("[data-outcome]").inner_text())
    assert told is not None
    expect(card).to_have_attribute("data-ring", re.compile(rf"^{told[2]} leads term {told[1]}\."))


@contextmanager
def lab(folders: pytest.TempPathFactory, *, visitors_may_break: bool) -> Iterator[str]:
    """A host with a token, so that a page without it is a visitor."""
    settings = {"raft": {"election_timeout": 0.6, "visitors_may_break": visitors_may_break}}
    token = folders.mktemp("secret") / "token"
    token.write_text(TOKEN)
    with host_process(settings, data_dir=folders.mktemp("host"), sets=(f'admin.token={{file="{token}"}}',)) as host:
        yield host.url


def visit(open_page: Open, fragment: str = "", allowed: tuple[str, ...] = REFUSED, **options: object) -> Page:
    page = open_page(f"/raft-lab{fragment}", reduced_motion="reduce", allowed=allowed, **options).page
    expect(page.locator("[data-prove]")).to_be_enabled()
    return page


class TestVisitorWhoMayBreak:
    @pytest.fixture(scope="class")
    @staticmethod
    def host_url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
        with lab(tmp_path_factory, visitors_may_break=True) as url:
            yield url

    @pytest.mark.parametrize(("width", "height"), [(1440, 900), (390, 844)])
    def test_each_action_and_its_result_are_in_one_view(self, open_page: Open, width: int, height: int) -> None:
        page = visit(open_page, width=width, height=height)
        caption = page.locator("#caption")
        assert page.locator(CONTROLS).count() <= CONTROLS_MAX
        assert len(page.locator("main").evaluate(WORDS).split()) <= WORDS_MAX

        page.get_by_role("button", name="Partition").click()
        expect(caption).to_have_text(re.compile(r"^The network is split .* n\d leads term \d+ with a majority\.$"))
        page.get_by_role("button", name="Write to the majority").click()
        expect(page.locator("#logs")).to_contain_text("x=1")
        page.get_by_role("button", name="Write to the minority").click()
        expect(page.locator("[data-sentence]")).to_contain_text("The write x=2 did not commit.")
        for part in ("raft-ring", "#caption", "#deck", "[data-outcome]"):
            expect(page.locator(part)).to_be_in_viewport(ratio=1)
        page.get_by_role("button", name="Heal all").click()
        expect(caption).to_have_text(WHOLE)

        assert page.evaluate("scrollY") == 0
        for part in ("raft-ring", "#caption", "#deck", "[data-outcome]", "#logs"):
            expect(page.locator(part)).to_be_in_viewport(ratio=1)
        assert Axe().violations(page) == []
        page.get_by_role("button", name="Watch my run again").click()
        expect(page.locator("#recorded")).to_contain_text("has not committed")
        expect(page.locator("#replay-play")).to_have_text("Pause")

    def test_the_verdict_waits_for_the_replay(self, open_page: Open) -> None:
        check_that_the_ring_agrees_with_the_verdict(visit(open_page).locator(".lab"))

    @pytest.mark.parametrize("motion", ["reduce", "no-preference"])
    def test_the_overview_shows_the_new_leader_with_its_verdict(self, open_page: Open, motion: str) -> None:
        page = open_page("/", reduced_motion=motion, allowed=REFUSED).page
        check_that_the_ring_agrees_with_the_verdict(page.locator("proof-card[plugin=raft]"))

    def test_leaving_the_replay_brings_the_verdict(self, open_page: Open) -> None:
        page = visit(open_page, "#expert")
        page.locator("[data-prove]").click()
        expect(page.locator(".rewound")).to_have_text("Replay, at 1/10 speed.")
        page.get_by_role("button", name="Back to live").click()
        expect(page.locator("[data-sentence]")).to_contain_text("took over from")

    def test_the_simple_legend_explains_an_election(self, open_page: Open) -> None:
        legend = visit(open_page).locator(".stage figcaption").inner_text()
        assert [word for word in ("precandidate", " candidate", "term", "pre-vote", "cut") if word not in legend] == []

    def test_no_line_outlives_a_fault_that_somebody_else_heals(self, open_page: Open) -> None:
        page = visit(open_page, "#split")
        page.get_by_role("button", name="Split the network").click()
        page.locator("#expert > summary").click()
        page.locator(".ring-node[data-node='1']").click()
        expect(page.locator("#caption")).to_contain_text("n1 is down. The network is split")

        headers = {"authorization": f"Bearer {TOKEN}"}
        assert page.request.post("/api/raft/actions", data={"action": "heal"}, headers=headers).ok

        expect(page.locator("#caption")).to_have_text(WHOLE)
        expect(page.locator("#split-said")).to_be_empty()

    def test_a_refusal_is_a_sentence_in_view(self, open_page: Open) -> None:
        page = visit(open_page, allowed=("status of 429",), width=390, height=844)
        refusal = {"status": 429, "detail": "too many faults from this address"}
        page.route("**/actions", lambda route: route.fulfill(status=429, json=refusal, headers={"retry-after": "30"}))

        page.get_by_role("button", name="Partition").click()

        said = page.locator("[data-sentence]")
        expect(said).to_have_text("Too many faults from this address. Try again in 30 s.")
        expect(said).to_be_in_viewport(ratio=1)
        expect(page.get_by_role("button", name="Partition")).to_be_focused()

    def test_the_right_buttons_are_there_before_any_script(self, open_page: Open) -> None:
        page = open_page("/raft-lab", java_script_enabled=False).page
        expect(page.locator("#deck button:visible")).to_have_text(["Kill the leader", "Partition", "Heal all", "Write"])

    def test_arrow_keys_skip_the_tabs_of_administrators(self, open_page: Open) -> None:
        page = visit(open_page, "#split")
        page.get_by_role("tab", name="Network").press("ArrowRight")
        expect(page.get_by_role("tab", name="Write and read", selected=True)).to_be_focused()

    def test_the_first_screen_offers_a_first_lesson(self, open_page: Open) -> None:
        page = open_page("/raft-lab").page
        expect(page.locator("#first-lesson")).to_be_in_viewport()
        page.locator("#first-lesson").click()
        expect(page.get_by_role("heading", level=1)).to_have_text("First lesson: how Raft works")

    def test_a_link_to_a_lesson_outlives_its_recording(self, open_page: Open) -> None:
        expired = f"/raft-lab?recording={'0' * 16}"
        page = open_page(expired, allowed=("status of 404",)).page
        expect(page.locator("problem-note")).to_contain_text("older than those that are kept")
        expect(page.locator(CONTROLS)).to_have_text(["Back to the live lab"])
        page.goto(f"{expired}&lesson=figure-8")
        expect(page.locator("#phase")).to_have_text("A recording.")

    def test_a_fragment_opens_the_panel_that_it_names(self, open_page: Open) -> None:
        page = visit(open_page, "#rules-table")
        expect(page.locator("#rules-title")).to_be_in_viewport()
        for name in ("kv-form", "panel-network", "invariants", "panel-guess", "lessons", "logs-section"):
            page.locator("#expert").evaluate("(panels) => { panels.open = false; }")
            page.goto(f"/raft-lab#{name}")
            expect(page.locator(f"#{name}")).to_be_in_viewport()


class TestVisitorWhoMayOnlyWatch:
    @pytest.fixture(scope="class")
    @staticmethod
    def host_url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
        with lab(tmp_path_factory, visitors_may_break=False) as url:
            yield url

    def test_the_page_says_so_and_offers_what_works(self, open_page: Open) -> None:
        page = visit(open_page)
        expect(page.locator("#access")).to_have_text(
            "You watch a shared cluster. The buttons use nodes of your own.", use_inner_text=True
        )
        expect(page.locator("#deck button:visible")).to_have_text(
            ["Kill the leader", "Play a lesson", "Simulate faults"]
        )

        check_that_the_ring_agrees_with_the_verdict(page.locator(".lab"))
        expect(page.locator(".rewound")).to_have_text("Your own nodes, at 1/10 speed.")

        page.locator("#expert > summary").click()
        expect(page.get_by_role("tab")).to_have_text(["Scenarios", "Nodes"])
        expect(page.locator("#expert tab-set button:not([role=tab]):visible")).to_have_count(0)
        page.get_by_role("button", name="Simulate faults").click()
        expect(page.locator("#phase")).to_have_text("A recording.")
        expect(page.locator("#replay-where")).not_to_contain_text("step 0 of")

    def test_the_verdict_waits_for_the_ring_on_a_slow_device(self, open_page: Open) -> None:
        page = visit(open_page)
        page.evaluate(SLOW_FRAMES)
        check_that_the_ring_agrees_with_the_verdict(page.locator(".lab"))

    def test_signing_in_brings_the_buttons(self, open_page: Open) -> None:
        page = visit(open_page, allowed=(*REFUSED, "403"))
        page.get_by_role("button", name="Sign in").click()
        page.get_by_role("textbox", name="Admin token").fill("a wrong one")
        page.keyboard.press("Enter")
        expect(page.get_by_role("dialog")).to_contain_text("Wrong token.")
        page.get_by_role("textbox", name="Admin token").fill(TOKEN)
        page.keyboard.press("Enter")

        expect(page.locator("#deck button:visible")).to_have_text(["Kill the leader", "Partition", "Heal all", "Write"])
        expect(page.get_by_role("button", name="Sign in")).to_be_hidden()
        expect(page.get_by_role("tab", name="Guess first")).to_be_visible()
        page.get_by_role("button", name="Heal all").click()
        expect(page.locator("[data-sentence]")).to_have_text("Everything was healed.")
