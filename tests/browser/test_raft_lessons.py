"""What a teacher shows: a failover in slow motion, Figure 8 chapter by chapter, and a run that breaks a promise."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Route, expect

from host.testing import host_process
from tests.browser.conftest import Open
from tests.browser.raft_kit import REFUSED

RELEASED = Path(__file__).parents[1] / "plugins" / "raft" / "lab" / "released" / "lab.raft"
PAUSE_WHEN_ELECTED = """() => new MutationObserver((_, observer) => {
  if (document.querySelectorAll("#rewind-phases [data-reached]").length < 3) return;
  observer.disconnect();
  document.querySelector("#rewind-pause").click();
}).observe(document.querySelector("#rewind-phases"), { childList: true })"""
"""The page presses Pause itself, because the replay would not wait for a slow test."""

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def host_url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """A host with the raft lab alone."""
    with host_process({"raft": {"election_timeout": 0.4}}, data_dir=tmp_path_factory.mktemp("host")) as host:
        yield host.url


def test_a_failover_is_shown_again_slowly_and_the_ring_can_be_paused_and_stepped(open_page: Open) -> None:
    page = open_page("/raft-lab#expert", allowed=REFUSED).page
    expect(page.locator("#phase")).to_have_text("Live.")
    expect(page.locator("#rewind-speed")).to_have_value("1")
    page.evaluate(PAUSE_WHEN_ELECTED)
    mark = page.locator("[data-outcome] verdict-mark")
    while mark.get_attribute("verdict") not in ("holds", "broke"):  # an election may get in the way
        page.locator("[data-prove]").click()
        expect(mark).to_have_attribute("verdict", re.compile("holds|broke|unknown"))
    phases = page.locator("#rewind-phases li")
    expect(page.locator(".rewound")).to_be_visible()
    expect(phases.nth(2)).to_have_attribute("data-reached", "")
    page.locator("#rewind-back").click()
    expect(page.locator("#rewind-pause")).to_have_text("Play")
    page.locator("#rewind-live").click()
    expect(page.locator("#rewind-phases")).to_be_hidden()
    expect(page.locator("#rewind-speed")).to_have_value("1")
    page.locator("#rewind-pause").click()
    expect(page.locator("#rewind-live")).to_be_enabled()
    page.locator("#rewind-live").click()
    page.locator("#rewind-speed").select_option("0.25")
    expect(page.locator(".rewound")).to_be_visible()


def test_figure_8_stops_after_each_chapter_and_shows_the_overwritten_entry(open_page: Open) -> None:
    page = open_page("/raft-lab").page
    expect(page.locator("#phase")).to_have_text("Live.")
    page.get_by_role("tab", name="Scenarios").click()
    page.get_by_role("button", name="A committed entry is lost").click()
    expect(page.locator("#phase")).to_have_text("A recording.")
    following = page.locator("#replay-next")
    for begins in ("(a)", "(b)", "(c)", "term 2 is on", "(d)", "n5 overwrites"):
        following.click()
        expect(page.locator("#replay-play")).to_have_text("Play")
        expect(page.locator("#chapter-caption")).to_contain_text(begins)
        if begins == "(b)":
            expect(page.locator("#logs [title^='entry 2 of term 3']")).to_have_count(1)
    for part in ("#chapter-caption", "#logs", "raft-ring"):
        expect(page.locator(part)).to_be_in_viewport(ratio=0.9)
    expect(following).to_be_disabled()
    expect(following).to_be_focused()
    copies = page.locator("#logs [title^='entry 2 of term 2']")
    expect(copies).to_have_count(1)
    page.get_by_role("button", name="Previous chapter").click()
    expect(copies).to_have_count(3)
    expect(page.locator("#verdict")).to_have_attribute("verdict", "broke")
    page.locator("#replay-back").click()
    expect(page.locator("#step")).to_contain_text(re.compile(r"Step \d+ of \d+"))
    page.get_by_role("button", name="The entry survives").click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Figure 8: The entry survives")


def test_link_to_figure_7_keeps_its_step_and_a_branch_says_how_it_ends(open_page: Open) -> None:
    page = open_page("/raft-lab", reduced_motion="reduce").page
    page.get_by_role("button", name="Figure 7").click()
    expect(page.locator("#phase")).to_have_text("A recording.")
    page.get_by_role("slider").press("End")
    expect(page.locator("#logs tfoot td")).to_have_text(["–", *["12"] * 6, "–", *["11"] * 6])
    page.get_by_label("nextIndex and matchIndex").uncheck()
    expect(page.locator("#logs tfoot")).to_have_count(0)
    page.locator("#replay-back").click()
    expect(page).to_have_url(re.compile("step=564"))
    page.reload()
    expect(page.locator("#replay-where")).to_contain_text("step 564 of")
    page.locator("#expert summary").click()
    expect(page.locator("#branch-node option").last).to_have_text("n7")
    page.get_by_role("button", name="Branch").click()
    expect(page.locator("#branch-outcome")).to_contain_text(
        re.compile(r"^At the end: n\d leads term 9\..* n1 does not run")
    )
    page.go_back()
    expect(page.locator("#replay-where")).to_contain_text("step 564 of")
    page.go_forward()
    expect(page.locator("#branch-outcome")).to_be_visible()
    page.go_back()
    expect(page.get_by_role("heading", level=1)).to_contain_text("Figure 7")
    expect(page.locator("#replay-where")).to_contain_text("step 564 of")
    page.locator("#expert summary").click()
    page.get_by_role("button", name="Branch").click()
    page.get_by_role("link", name="Back to the recording").click()
    expect(page.locator("#replay-where")).to_contain_text("step 564 of")
    expect(page.get_by_role("heading", level=1)).to_contain_text("Figure 7")


@pytest.mark.parametrize(("lesson", "ending"), [("figure-8d", "No client was told"), ("figure-8e", "term 2 is safe")])
def test_a_lesson_stays_at_its_ending_when_that_is_the_last_frame(open_page: Open, lesson: str, ending: str) -> None:
    """The lessons that earlier releases recorded end like this."""

    def end_at_the_last_caption(route: Route) -> None:
        replay = route.fetch().json()
        while not any(event["kind"] == "scenario" for event in replay["frames"][-1].get("e", [])):
            replay["frames"].pop()
        route.fulfill(json=replay)

    page = open_page("/raft-lab", reduced_motion="reduce").page
    page.route(re.compile(r"/api/raft/recordings/\w+$"), end_at_the_last_caption)
    page.locator(f"[data-lesson={lesson}]").click()
    following = page.locator("#replay-next")
    expect(following).to_be_visible()
    page.get_by_role("slider").press("End")
    page.get_by_role("button", name="Previous chapter").click()
    expect(page.locator("#chapter-caption")).not_to_contain_text(ending)

    following.click()

    assert ending in page.locator("#chapter-caption").inner_text()
    expect(page.locator("#replay-play")).to_have_text("Play")
    expect(following).to_be_disabled()


def test_a_run_that_breaks_a_promise_plays_on_the_page(open_page: Open) -> None:
    page = open_page("/raft-lab#rules-table").page
    row = page.locator("#rules tr", has_text="vote once")
    row.scroll_into_view_if_needed()
    page.evaluate("() => { Math.random = () => 0; }")
    row.get_by_role("button", name="Leave it out").click()
    row.get_by_role("button", name="Watch it").click()
    expect(page.locator("#recorded")).to_contain_text("VoteOnce is broken")


def test_a_downloaded_recording_opens_from_its_file(open_page: Open) -> None:
    page = open_page("/raft-lab#below").page
    expect(page.locator("#phase")).to_have_text("Live.")
    page.locator("#open-recording").scroll_into_view_if_needed()
    expect(page.locator("#export")).to_be_enabled()
    page.locator("#open-recording").set_input_files(RELEASED)
    expect(page.locator("#phase")).to_have_text("A recording.")
    expect(page.locator("#replay-hash")).to_contain_text("Recorded = replayed")
    page.go_back()
    expect(page.locator("#phase")).to_have_text("Live.")
    # A browser reports no change if the same file is chosen again.
    expect(page.locator("#open-recording")).to_have_value("")
