"""FrontRow's article in a real browser, and the code listings that all articles share."""

import pytest
from playwright.sync_api import Locator, Page, expect

from tests.browser.axe import Axe
from tests.browser.conftest import Open
from tests.host.site.articles import ARTICLES

pytestmark = pytest.mark.browser
ARTICLE = "/writing/frontrow-no-double-booking"
PHONE = {"width": 390, "height": 844}
CLEAR = "rgba(0, 0, 0, 0)"
CLIPPED = """() => [document.documentElement, ...document.querySelectorAll(".listing, .code-line, .strategies td")]
  .filter((each) => each.scrollWidth > each.clientWidth + 1).map((each) => each.textContent.slice(0, 80))"""


def ready(page: Page, name: str) -> Locator:
    figure = page.locator(f"#frontrow-{name}")
    figure.evaluate("figure => figure.scrollIntoView()")
    expect(figure).to_have_attribute("data-is", "ready")
    return figure


def press(figure: Locator, *labels: str) -> None:
    for label in labels:
        figure.get_by_role("button", name=label, disabled=False).press("Enter")


def test_reader_breaks_each_naive_way_and_frontrow_survives_the_same_steps(open_page: Open) -> None:
    page = open_page(ARTICLE, **PHONE).page
    race = ready(page, "race")
    press(race, "Ben: read", "Ada: read", "Ada: pay", "Ada: write", "Ben: pay", "Ben: write")
    expect(race.locator("[data-postgres]")).to_have_text("sold to Ada and Ben")
    expect(race.locator("[data-source]")).to_have_text("Live run")
    expect(race.locator('[data-move="ben"]')).to_be_focused()
    expect(race.locator(".lanes li").last).to_be_in_viewport()
    race.get_by_label("FrontRow").check()
    expect(race.locator("[data-postgres]")).to_have_text("sold to Ben")

    flush = ready(page, "flush")
    flush.get_by_label("FrontRow").check()
    expect(flush.locator(".narration")).to_contain_text("sold once, to Ada")
    press(flush, "Start again", "Ada: hold", "Empty Redis", "Ben: hold")
    expect(flush.locator("[data-redis]")).to_have_text("held for Ben")

    lost = ready(page, "lost-answer")
    press(lost, "Lose the answer", "Ada: claim again")
    expect(lost.locator(".narration")).to_contain_text("but was told “sold out”")
    lost.get_by_label("Same id").check()
    expect(lost.locator('[data-buyer="ada"]')).to_have_text("told “booked”")
    assert Axe().violations(page) == []


def test_refused_press_is_explained_and_does_not_count(open_page: Open) -> None:
    page = open_page(ARTICLE, allowed=("429",)).page
    race = ready(page, "race")
    page.route("**/figures/sale", lambda route: route.fulfill(status=429, json={"detail": "too many"}), times=1)
    press(race, "Ada: read")
    expect(race.locator("[data-said]")).to_contain_text("Too many")
    expect(race.locator("[data-source]")).to_have_text("Recorded run")
    press(race, "Ben: read")
    expect(race.locator(".lanes li")).to_have_text(["Ben reads: free"])
    expect(race.locator("[data-said]")).to_be_empty()


def test_strategies_start_recorded_and_are_replaced_by_a_live_run(open_page: Open) -> None:
    table = ready(open_page(ARTICLE, **PHONE).page, "strategies")
    expect(table.locator("tbody tr")).to_have_count(8)
    expect(table.locator("[data-source]")).to_have_text("Recorded run")
    table.get_by_label("Buyers").fill("20")
    press(table, "Compare them")
    expect(table.locator("#compared")).to_contain_text("20 buyers", timeout=60_000)
    expect(table.locator("[data-source]")).to_have_text("Live run")
    expect(table.locator("tbody tr:not([data-stale])")).to_have_count(8)


def test_note_lights_up_its_lines_without_script(open_page: Open) -> None:
    page = open_page(ARTICLE, java_script_enabled=False).page
    page.get_by_text("Read the code").first.click()
    join, guard = (page.locator(".listing .row", has_text=text).first for text in ("JOIN wanted", "IS NULL"))
    page.get_by_role("link", name="Lines of note 1").focus()
    expect(join).not_to_have_css("background-color", CLEAR)
    expect(guard).to_have_css("background-color", CLEAR)
    page.locator(".code li").nth(1).hover()
    expect(guard).not_to_have_css("background-color", CLEAR)


def test_code_is_never_clipped(open_page: Open) -> None:
    page = open_page(ARTICLE, java_script_enabled=False).page
    for path in (*(article.slug for article in ARTICLES), "source/plugins/frontrow/seats/claim_statement.py"):
        page.goto(f"/writing/{path}")
        for fold in page.locator(".source-fold > summary").all():
            fold.click()
        for width in (360, 768, 1100):
            page.set_viewport_size({"width": width, "height": 800})
            assert page.evaluate(CLIPPED) == [], (path, width)


@pytest.mark.parametrize("theme", ["light", "dark"])
def test_every_colour_of_code_has_contrast_also_on_highlighted_lines(open_page: Open, theme: str) -> None:
    page = open_page(ARTICLE, color_scheme=theme).page
    page.get_by_text("Read the code").first.click()
    page.locator('[data-notes="1"] .code-line').first.evaluate(
        """(line) => line.replaceChildren(...["k", "s", "m", "nf", "c"].map(
          (className) => Object.assign(document.createElement("span"), { className, textContent: "word " })))"""
    )
    page.get_by_role("link", name="Lines of note 1").focus()
    assert Axe().violations(page, only_colours=True) == []
