"""The figures of the Raft article in a real browser."""

import pytest
from playwright.sync_api import Locator, Page, expect

from tests.browser.conftest import Open

pytestmark = pytest.mark.browser


def figure(page: Page, name: str) -> Locator:
    found = page.locator(f"#raft-{name}")
    found.scroll_into_view_if_needed()
    expect(found).to_have_attribute("data-is", "ready")
    expect(found).to_contain_text("Recorded run")
    return found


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
    rule.get_by_role("button").click()
    expect(rule.get_by_role("status")).to_contain_text("CommitDurable is broken")
