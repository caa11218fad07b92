"""What a person meets first: the demo's greeting, a new board's name, and the QR code that pupils scan."""

import io

import pytest
import zxingcpp
from PIL import Image
from playwright.sync_api import expect

from tests.browser.conftest import MOVING
from tests.browser.liveboard import BOARD, choose, draw, enter, export, greeted, make_room, marks, private_demo

pytestmark = pytest.mark.browser

NOTE_CURSOR = """
  const write = CanvasRenderingContext2D.prototype.fillText;
  CanvasRenderingContext2D.prototype.fillText = function (text, ...place) {
    if (text === "Second screen" && this.canvas.id === "above") (window.cursorPlaces ??= new Set()).add(place.join());
    write.call(this, text, ...place);
  };
"""


def scan(page, name):
    """The text that a scanner reads from the screen."""
    expect(page.get_by_role("img", name=f"QR code of the {name}")).to_be_in_viewport(ratio=1)
    (code,) = zxingcpp.read_barcodes(Image.open(io.BytesIO(page.screenshot())))
    return code.text


def test_second_screen_draws_first_and_a_kept_drawing_leaves_that_out(open_page, tmp_path):
    page = open_page("/", **MOVING).page
    page.add_init_script(NOTE_CURSOR)
    page.goto(private_demo())
    revision = greeted(page)
    assert page.evaluate("window.cursorPlaces.size") > 3
    assert page.locator("#digest-0").text_content() == page.locator("#digest-1").text_content()
    assert [mark["kind"] for mark in marks(page, tmp_path)] == ["stroke"] * 4
    expect(page.locator("#empty")).to_be_visible()
    expect(page.get_by_role("button", name="Undo")).to_be_disabled()

    page.reload()
    assert greeted(page) == revision
    page.get_by_role("button", name="Highlighter").click()
    draw(page, (400, 500), (500, 520))
    expect(page.locator("#empty")).to_be_hidden()
    page.get_by_role("button", name="Keep this drawing").click()
    expect(page.locator("#title")).to_have_text("My drawing")
    expect(page.locator("#state")).to_have_text("Saved")
    assert [mark["tool"] for mark in marks(page, tmp_path)] == ["highlighter"]


def test_greeting_stroke_with_a_comment_is_kept(open_page, tmp_path):
    page = open_page(private_demo()).page
    greeted(page)
    choose(page, "listing")
    page.locator("#listing-items").get_by_role("button").first.click()
    page.locator("#listing").get_by_role("button", name="Close").click()
    page.get_by_role("application").press("c")
    page.get_by_role("textbox", name="Comment").fill("Hello back")
    page.get_by_role("button", name="Post comment").click()
    page.get_by_role("complementary", name="Comments").get_by_role("button", name="Close").click()
    page.get_by_role("button", name="Keep this drawing").click()
    expect(page.locator("#title")).to_have_text("My drawing")
    expect(page.locator("#state")).to_have_text("Saved")
    (stroke,) = marks(page, tmp_path)
    assert "Hello back" in str(stroke)


def test_links_show_again_when_an_enlarged_code_fails(open_page, host_url):
    room = make_room(host_url)
    page = enter(open_page, room["edit_url"].partition("/liveboard/")[2], allowed=("ERR_FAILED",))
    page.get_by_role("button", name="Share").click()
    page.get_by_role("button", name="Enlarge").click()
    page.route("**/qr-code", lambda route: route.abort())
    page.get_by_role("button", name="Use the view link").click()
    expect(page.locator("#sharing-qr")).to_contain_text("There is no QR code")
    expect(page.locator("#link-view-link")).to_be_visible()


def test_new_board_is_untitled_and_nobody_is_asked_to_keep_the_greeting(open_page):
    page = open_page(private_demo()).page
    greeted(page)
    choose(page, "new-board")
    expect(page.locator("#title")).to_have_text("Untitled")
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    draw(page, (400, 500), (500, 520))
    with page.expect_download() as download:
        export(page, "save-json")
    assert download.value.suggested_filename == "Untitled.json"


@pytest.mark.parametrize("screen", [{}, {"width": 360, "height": 740, "color_scheme": "dark"}])
def test_scanner_reads_the_link_that_share_shows(open_page, host_url, screen):
    room = make_room(host_url)
    page = enter(open_page, room["owner_url"].partition("/liveboard/")[2], **screen)
    page.get_by_role("button", name="Share").click()
    assert scan(page, "edit link") == host_url + room["edit_url"]
    page.get_by_role("button", name="Use the view link").click()
    assert scan(page, "view link") == host_url + room["view_url"]

    page.locator("#renew-view").click()
    page.locator("#confirming-yes").click()
    expect(page.locator("#link-view-link")).not_to_have_value(host_url + room["view_url"])
    page.get_by_role("button", name="Enlarge").click()
    expect(page.locator("#link-owner-link")).to_be_hidden()
    renewed = scan(page, "view link")
    assert renewed == page.locator("#link-view-link").input_value()

    viewer = enter(open_page, renewed.partition("/liveboard/")[2], **screen)
    viewer.get_by_role("button", name="Share").click()
    assert scan(viewer, "view link") == renewed
    expect(viewer.get_by_role("button", name="Use the edit link")).to_have_count(0)
