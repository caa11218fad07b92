"""A browser that lacks what the pages need is told so, and still sees the page. An iPad gets smaller PNGs."""

import pytest
from PIL import Image
from playwright.sync_api import expect

from tests.browser.liveboard import draw, enter, settle
from tests.browser.liveboard_files import saved
from tests.browser.tour import STOPS

pytestmark = pytest.mark.browser

LIKE_SAFARI_15 = "delete window.OffscreenCanvas"
LIKE_CHROME_110 = "CSS.supports = () => false"
LIKE_FIREFOX_124 = "delete Intl.Segmenter"
IPAD_CANVAS_PIXELS = 4096**2
LIMIT_CANVASES = """(pixels) => {
  const { getContext } = OffscreenCanvas.prototype;
  OffscreenCanvas.prototype.getContext = function (...parts) {
    return this.width * this.height > pixels ? null : getContext.apply(this, parts);
  };
}"""


def aged(open_page, path, script, **options):
    """The page shows no notice until the script has taken a feature away."""
    page = open_page(path, **options).page
    expect(page.locator("#old-browser")).to_have_attribute("hidden", "")
    page.add_init_script(script)
    # A reload would keep the old content at the top of the window.
    page.goto("about:blank")
    page.goto(path)
    return page


@pytest.mark.parametrize(
    ("path", "script"),
    [
        ("/writing", LIKE_CHROME_110),
        ("/frontrow/office", LIKE_SAFARI_15),
        ("/liveboard/old-browser", LIKE_FIREFOX_124),
    ],
)
def test_old_browser_is_told_which_browsers_work(open_page, path, script):
    page = aged(open_page, path, script, width=360, allowed=("Intl.Segmenter",))
    notice = page.get_by_role("alert").filter(has_text="This browser is too old")
    expect(notice).to_be_in_viewport(ratio=1)
    expect(notice).to_contain_text("Safari 16.4+")


def test_buyer_reads_the_notice_in_their_language_and_still_sees_the_ticket(open_page, host_url):
    [order] = [stop for stop in STOPS if stop.name == "frontrow-order"]
    page = aged(open_page, f"{order.at(host_url)}?lang=de", LIKE_SAFARI_15)
    expect(page.locator("#old-browser")).to_be_visible()
    expect(page.locator("#old-browser")).to_contain_text("zu alt")
    expect(page.locator(".ticket").first).to_be_visible()
    page.emulate_media(media="print")
    expect(page.locator("#old-browser")).to_be_hidden()


def test_large_png_fits_the_canvas_of_an_ipad(open_page):
    page = enter(open_page, "ipad-canvas")
    for _ in range(8):
        page.keyboard.press("-")
    draw(page, (300, 150), (1100, 700))
    settle(page)
    with Image.open(saved(page, "save-png")) as picture:
        assert picture.width * picture.height > IPAD_CANVAS_PIXELS
    page.evaluate(LIMIT_CANVASES, IPAD_CANVAS_PIXELS)
    with Image.open(saved(page, "save-png")) as picture:
        assert 0.9 * IPAD_CANVAS_PIXELS < picture.width * picture.height <= IPAD_CANVAS_PIXELS
