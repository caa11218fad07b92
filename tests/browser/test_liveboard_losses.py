"""No hidden state changes a result, and the page says what it drops. `SCREENSHOTS=200` runs a whole design review."""

import io
import json
import os

import pytest
from PIL import Image
from playwright.sync_api import expect
from pypdf import PdfReader

from tests.browser.conftest import Open
from tests.browser.liveboard import add_note, draw, drop_images, enter, expect_revision, picture, settle
from tests.browser.liveboard_files import drop, saved

pytestmark = pytest.mark.browser

SCREENSHOTS = int(os.environ.get("SCREENSHOTS", "30"))
COUNT_BITMAPS = """() => {
  const [create, all] = [createImageBitmap, []];
  window.createImageBitmap = (...parts) => create(...parts).then((bitmap) => (all.push(bitmap), bitmap));
  window.decodedPixels = () => all.reduce((sum, { width, height }) => sum + width * height, 0);
}"""
BLOCK_OUTBOX = """() => new Promise((resolve) => {
  indexedDB.open("liveboard").onsuccess = ({ target }) => {
    const rows = target.result.transaction("unsaved", "readwrite").objectStore("unsaved");
    const again = () => (rows.count().onsuccess = () => (resolve(), again()));
    again();
  };
})"""


def screenshot(number: int, size: tuple[int, int] = (2048, 1280)) -> bytes:
    """Stripes of 4 px, like the strokes of small letters."""
    image, file = Image.frombytes("1", size, b"\x0f" * (size[0] * size[1] // 8)), io.BytesIO()
    image.paste(0, (0, 0, 8 * number + 8, 1))
    image.save(file, "PNG")
    return file.getvalue()


def contrast(image: Image.Image) -> int:
    x, y = image.width // 2, image.height // 2
    darkest, lightest = image.crop((x, y, x + 60, y + 1)).convert("L").getextrema()
    return lightest - darkest


def test_export_holds_the_whole_board_unless_one_chooses_the_selection(open_page: Open) -> None:
    page = enter(open_page, "whole-export", color_scheme="dark")
    words = ["first", "second", "third"]
    for at, word in enumerate(words):
        add_note(page, word, 450 + 230 * at, 400)
    for kind in ("json", "excalidraw", "svg"):
        part, whole = (saved(page, f"save-{kind}", *what).read_text() for what in (["Only the selection"], []))
        assert [word for word in words if word in part] == ["third"]
        assert all(word in whole for word in words)
    expect(page.locator("#say")).to_have_text("Saved the whole board: 3 objects.")
    with Image.open(saved(page, "save-png")) as image:
        assert image.width > 2 * image.height
        assert image.convert("L").getpixel((0, 0)) == 255, "the theme changes no file"


def test_last_screenshot_is_sharp_and_deleted_ones_free_their_memory(open_page: Open) -> None:
    page = enter(open_page, "design-review")
    page.evaluate(COUNT_BITMAPS)
    drop_images(page, *map(screenshot, range(1, SCREENSHOTS)))
    page.wait_for_selector(".board[data-selected]", timeout=3000 * SCREENSHOTS)
    drop_images(page, screenshot(0))
    expect_revision(page, SCREENSHOTS)
    for _ in range(3):
        page.keyboard.press("+")
    picture(page)
    assert contrast(Image.open(io.BytesIO(page.screenshot()))) > 200
    assert page.evaluate("decodedPixels()") < 8 * 2048 * 1280
    with Image.open(saved(page, "save-png", "Only the selection")) as image:
        assert image.width > 2048
        assert contrast(image) > 200
    page.keyboard.press("Control+a")
    page.keyboard.press("Delete")
    page.wait_for_function("() => decodedPixels() === 0")


def test_wide_board_is_sharp_as_pdf_and_its_png_says_that_it_is_not(open_page: Open) -> None:
    page = enter(open_page, "wide-export")
    drop_images(page, screenshot(0, (2048, 128)))
    expect_revision(page, 1)
    file = json.loads(saved(page, "save-json").read_text())
    page.locator("#above").dispatch_event("wheel", {"deltaX": 100_000})
    drop(page, "far.json", json.dumps(file))
    (sheet,) = PdfReader(saved(page, "save-pdf")).pages
    assert [contrast(each.image) > 200 for each in sheet.images].count(True) == 2
    saved(page, "save-png")
    expect(page.locator("#say")).to_contain_text("of its detail. For all detail, save it as PDF")


def test_page_says_when_an_image_is_reduced_or_missing(open_page: Open) -> None:
    page = enter(open_page, "lost-image", allowed=("ERR_FAILED",))
    drop_images(page, screenshot(0, (64, 9000)))
    expect_revision(page, 1)
    assert json.loads(saved(page, "save-json").read_text())["marks"][0]["type"] == "image/png"
    drop_images(page, screenshot(0, (64, 20_000)))
    expect(page.locator("#say")).to_contain_text("An image was reduced")
    expect_revision(page, 2)
    page.route("**/images/*", lambda route: route.abort())
    page.reload()
    expect(page.locator("#say")).to_contain_text("An image shows as an empty frame")
    frames = picture(page)
    saved(page, "save-svg")
    expect(page.locator("#say")).to_contain_text("are missing (2)")
    page.unroute("**/images/*")
    page.wait_for_function("(old) => document.getElementById('marks').toDataURL() !== old", arg=frames, polling=500)


def test_undo_that_removes_a_colleagues_work_says_so(open_page: Open) -> None:
    ann, ben = enter(open_page, "shared-undo"), enter(open_page, "shared-undo")
    ann.keyboard.press("r")
    draw(ann, (500, 300), (700, 400))
    expect_revision(ben, 1)
    ben.locator("#above").press("Control+a")
    ben.keyboard.press("Enter")
    ben.locator("#words").fill("Ben's label")
    ben.keyboard.press("Escape")
    settle(ben, ann)
    ann.keyboard.press("Control+z")
    name = ben.locator("#name").input_value()
    expect(ann.locator("#say")).to_have_text(f"This also removed changes by {name}. Redo brings them back.")
    settle(ann, ben)
    ben.keyboard.press("Control+z")
    expect(ben.locator("#say")).to_contain_text("This step changes nothing")


def test_changes_behind_a_running_write_survive_the_page(open_page: Open) -> None:
    page = enter(open_page, "slow-disk")
    page.evaluate("() => { WebSocket.prototype.send = () => {}; }")
    page.evaluate(BLOCK_OUTBOX)
    draw(page, (400, 300), (500, 350))
    page.mouse.down()
    page.mouse.move(600, 400, steps=4)
    page.reload()
    expect_revision(page, 2)


def test_svg_report_names_connections_markers_links_and_transparent_layers(open_page: Open) -> None:
    page = enter(open_page, "svg-losses")
    opening = '<svg xmlns="http://www.w3.org/2000/svg" xmlns:inkscape="http://www.inkscape.org/namespaces/inkscape">'
    box = '<rect id="box" width="50" height="50"/>'
    line = '<path d="M60 10L100 50L200 10" fill="none" stroke="black" {}/>'
    markers = '<marker id="dot"><circle r="4"/></marker><marker id="tip"><path d="M0 0L9 4L0 8z"/></marker>'
    said_of_content = {
        line.format('inkscape:connection-start="#box"'): "Not kept: connections of Inkscape (1).",
        line.format('marker-start="url(#dot)"'): "Not kept: special arrowheads (1).",
        line.format('marker-mid="url(#tip)"'): "Not kept: markers within lines (1).",
        line.format('marker-end="url(#tip)"'): "",
        '<g opacity="0"><text>answer</text></g>': "Not kept: hidden layers (1).",
        f'<a href="https://a.example"><a href="https://b.example">{box}</a></a>': "Not kept: links around links (1).",
        f'<a href="https://a.example"><a href="https://b.example">{box}</a>{box}</a>': "",
    }
    for content, words in said_of_content.items():
        said = drop(page, "drawing.svg", f"{opening}{markers}{box}{content}</svg>")
        assert said.partition(".")[2].strip() == words, content
