"""The figures of the Raft article in a real browser."""

import pytest
from playwright.sync_api import Locator, Page, Route, expect

from tests.browser.axe import Axe
from tests.browser.conftest import Open

pytestmark = pytest.mark.browser

SEARCH_FROM_SEED_0 = "() => { Math.random = () => 0; }"


def figure(page: Page, name: str) -> Locator:
    found = page.locator(f"#raft-{name}")
    found.scroll_into_view_if_needed()
    expect(found).to_have_attribute("data-is", "ready")
    expect(found).to_contain_text("Recorded run")
    return found


def test_article_is_accessible_before_its_figures_are_set_up(open_page: Open) -> None:
    page = open_page("/writing/raft-from-scratch").page
    expect(page.locator("#raft-rules button").first).to_be_disabled()
    assert Axe().violations(page) == []


def test_each_figure_goes_on_from_its_recording(open_page: Open) -> None:
    page = open_page("/writing/raft-from-scratch").page
    vote = figure(page, "vote")
    expect(vote).to_contain_text("n1 wins term 1")
    vote.get_by_role("slider").press("End")
    expect(vote).to_contain_text("is ignored")
    expect(vote.locator("svg.leader")).to_have_text("leader t2")

    commit = figure(page, "commit")
    expect(commit).to_contain_text("x=1 waiting")
    commit.get_by_role("button", name="Deliver reply").press("Enter")
    expect(commit).to_contain_text("x=1 committed")
    commit.get_by_role("button", name="Undo").click()
    expect(commit).to_contain_text("x=1 waiting")

    partition = figure(page, "partition")
    partition.get_by_role("button", name="Heal the network").click()
    expect(partition).to_contain_text("x=1 overwritten, x=2 overwritten, x=3 committed")

    rule = figure(page, "rules").locator("tr", has_text="fsync before reply")
    expect(rule).to_contain_text("CommitDurable broke after 1 seed")
    page.evaluate(SEARCH_FROM_SEED_0)
    rule.get_by_role("button").click()
    expect(rule.get_by_role("status")).to_contain_text("CommitDurable is broken")


def test_slider_goes_back_to_what_is_drawn_when_its_run_is_refused(open_page: Open) -> None:
    page = open_page("/writing/raft-from-scratch", width=390, height=600, allowed=("429",)).page
    vote = figure(page, "vote")
    slider = vote.get_by_role("slider")
    slider.press("End")
    expect(vote).to_contain_text("is ignored")
    page.route("**/figures/vote", lambda route: route.fulfill(status=429, json={"detail": "too many"}))
    slider.evaluate("slider => slider.scrollIntoView({block: 'end'})")
    slider.press("Home")
    expect(vote.locator("[data-said]")).to_contain_text("Too many")
    expect(vote.locator("[data-said]")).to_be_in_viewport(ratio=1)
    expect(slider).to_have_value("320")
    expect(vote).to_contain_text("The vote takes 320 ms")


def test_search_that_fails_is_not_called_a_live_run(open_page: Open) -> None:
    page = open_page("/writing/raft-from-scratch", allowed=("503",)).page
    rules = figure(page, "rules")
    rule = rules.locator("tr", has_text="fsync before reply")
    page.route("**/search", lambda route: route.fulfill(status=503, json={"detail": "the lab is starting"}), times=1)
    rule.get_by_role("button").click()
    expect(rule).to_contain_text("the lab is starting", ignore_case=True)
    expect(rules.locator("[data-source]")).not_to_have_text("Live run")


def test_search_that_is_stopped_and_started_again_runs_once(open_page: Open) -> None:
    page = open_page("/writing/raft-from-scratch").page
    rule = figure(page, "rules").locator("tr", has_text="fsync before reply")
    held: list[Route] = []

    def hold(route: Route) -> None:
        held.append(route)

    page.route("**/search", hold)
    page.evaluate(SEARCH_FROM_SEED_0)
    rule.get_by_role("button").click(click_count=3)
    # The browser reports requests in order, so every search has been seen once this one is answered.
    page.evaluate("fetch('/livez').then((answer) => answer.status)")
    assert len(held) == 1
    held[0].continue_()
    expect(rule.get_by_role("status")).to_contain_text("CommitDurable is broken")
