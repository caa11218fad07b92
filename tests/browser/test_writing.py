"""The articles in a real browser: no error on any of them, small, and their demonstrations work in place."""

import pytest
from playwright.sync_api import Page, Route, expect

from tests.browser.conftest import Open
from tests.host.site.articles import ARTICLES

pytestmark = pytest.mark.browser


@pytest.mark.parametrize("slug", [article.slug for article in ARTICLES])
def test_article_opens_with_a_figure_that_answers_the_keyboard(open_page: Open, slug: str) -> None:
    page = open_page(f"/writing/{slug}", width=390, height=844).page
    figure = page.locator(".interactive").first
    expect(figure).to_have_attribute("data-is", "ready")
    control = figure.locator('input, button:not([aria-disabled="true"], [name="earlier"])').first
    expect(control).to_be_in_viewport(ratio=1)
    expect(page.locator(".listing:visible")).to_have_count(0)
    control.press("End" if control.get_attribute("type") == "range" else "Enter")
    expect(figure).to_contain_text("gives the store up" if slug == "trio-host" else "Live run", timeout=60_000)
    expect(figure.locator(":focus")).to_have_count(1)


def test_figure_that_waits_says_so(open_page: Open) -> None:
    page = open_page("/writing/frontrow-no-double-booking").page
    figure, held = page.locator("#frontrow-stampede"), []
    page.route("**/api/frontrow/stampede", lambda route: held.append(route))  # noqa: PLW0108
    figure.get_by_role("button", name="Without Redis").click()
    expect(figure.locator("[data-said]")).to_contain_text("Waiting for the host")
    while not held:
        page.wait_for_timeout(50)
    held[0].continue_()
    expect(figure.locator(".narration")).to_contain_text("Postgres stopped 999")
    expect(figure.locator("[data-said]")).to_be_empty()


def test_a_claim_leads_to_the_line_that_proves_it(open_page: Open) -> None:
    page = open_page("/writing/frontrow-no-double-booking").page
    name = "test_rivals_for_one_seat_at_once_exactly_one_wins"
    page.locator(f'a.cite[href$="#{name}"]').click()
    expect(page.locator(f"li#{name}")).to_be_in_viewport()
    expect(page.locator(f"li#{name}")).to_contain_text(f"def {name}")


def demonstration(open_page: Open, slug: str, demo: str) -> Page:
    """The article, at one of its demonstrations: that is set up once somebody is about to look."""
    page = open_page(f"/writing/{slug}").page
    page.locator(f'[data-demo="{demo}"] h2').scroll_into_view_if_needed()
    return page


def test_demonstrations_run_in_place(open_page: Open) -> None:
    page = demonstration(open_page, "llm-gateway", "ask")
    page.get_by_role("button", name="Ask", exact=True).click()
    rows = page.locator('[data-demo="ask"] tbody tr')
    expect(rows).to_have_count(4)
    expect(rows.nth(0)).to_contain_text("miss")
    expect(rows.nth(1)).to_contain_text("hit")
    page = open_page("/writing/frontrow-no-double-booking").page
    card = page.locator('proof-card[plugin="frontrow"]')
    card.locator("[data-prove]").click()
    expect(card.locator("verdict-mark")).to_have_text("Passed")
    expect(card.locator("[data-outcome]")).to_contain_text("1 booked, 999 rejected, 0 oversold")


def test_a_plugin_killed_from_an_article_comes_back_alone(open_page: Open) -> None:
    def with_one_that_is_not_enabled(route: Route) -> None:
        state = route.fetch().json()
        state["host"]["plugins"].append({"name": "idle", "state": "discovered", "enabled": False})
        route.fulfill(json=state)

    page = demonstration(open_page, "trio-host", "crash")
    page.route("**/plugins.json", with_one_that_is_not_enabled)
    page.get_by_role("button", name="Kill the board").click()
    said = page.locator('[data-demo="crash"] [data-said]')
    expect(said).to_contain_text("liveboard was back after", timeout=60_000)
    expect(said).to_contain_text("None of the 3 other plugins was restarted.")
