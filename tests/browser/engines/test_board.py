"""WebKit and Firefox work on one board with Chromium, and end with the same objects and the same picture."""

import json
import secrets
from xml.etree import ElementTree

import pypdfium2
import pytest
from PIL import Image, ImageChops, ImageStat
from playwright.sync_api import expect
from selenium.webdriver import Keys
from selenium.webdriver.common.by import By

from tests.browser.liveboard import add_note, enter, marks, picture
from tests.browser.liveboard_files import saved
from tests.browser.svg_files import CLIPPED, LONG, WARNING, label, svg_of
from tests.plugins.liveboard.api.test_pdfs import worksheet
from tests.waiting import wait_until

pytestmark = [pytest.mark.browser, pytest.mark.long, pytest.mark.timeout(400)]

FOREIGN = "Ελληνικά 日本語 שלום."
# The engines smooth edges differently, so this compares the painted area instead of single pixels.
PAINTED_PIXELS = """(() => {
  const canvas = document.getElementById("marks");
  const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  return data.reduce((sum, value, at) => sum + (at % 4 === 3 ? value / 255 : 0), 0);
})()"""
BLOCK_PX = 16
BLOCK_DIFFERENCE_MAX = 20
"""Of 255. A block through which a stroke runs in only one picture differs by more."""


def open_board(tab, site_url, room):
    tab.driver.get(f"{site_url}/liveboard/{room}")
    tab.wait_for(".board[data-state=live]")


def wait_for_revision(tab, peer, revision):
    """Both browsers have this revision, with one digest, and have painted it."""
    expect(peer.locator(".board")).to_have_attribute("data-rev", str(revision))
    picture(peer)
    tab.wait_for(f".board[data-painted='{peer.locator('.board').get_attribute('data-digest')}']")


def wait_for_marks(peer, folder, check):
    return wait_until(lambda: check(marks(peer, folder)), "the peer's marks", interval_s=0.5)


def draw_with_each_tool(tab, peer):
    revision = int(peer.locator(".board").get_attribute("data-rev"))
    for row, key in enumerate("pmlaro"):
        tab.type(key)
        top = 180 + 60 * row
        tab.drag((300, top), (350, top + 10), (400, top + 40))
        revision += 1
        wait_for_revision(tab, peer, revision)


def write_and_paste(tab):
    """Types a note. Then copies its text and the note itself through the browser's clipboard."""
    tab.type("n")
    tab.drag((600, 250))
    tab.wait_for(".board-words:focus")
    tab.type("Typed here")
    tab.press_with_control("a")
    tab.press_with_control("c")
    tab.type(Keys.ESCAPE)
    tab.drag((600, 600))
    tab.press_with_control("v")


def copy_note(tab):
    tab.drag((600, 250))
    tab.press_with_control("c")
    tab.drag((900, 620))
    tab.press_with_control("v")


def count_typed(found):
    return [mark.get("text") for mark in found].count("Typed here")


def import_file(tab, path):
    # WebDriver cannot answer the system's dialog. It gives the file to the field whose dialog the command opens.
    tab.evaluate("document.getElementById('file').addEventListener('click', (event) => event.preventDefault())")
    tab.click("#open-menu")
    tab.click("#menu [data-command=open-file]")
    wait_until(lambda: tab.evaluate("document.getElementById('file').onchange !== null"), "the file dialog")
    tab.driver.find_element(By.ID, "file").send_keys(str(path))


def export(tab, suffix):
    tab.click("#open-menu")
    tab.click("#menu [data-command=export]")
    tab.click(f"#export [value={suffix}]")
    tab.click("#export .button-primary")
    return tab.downloaded(suffix)


def assert_alike(ours, theirs):
    assert ours.size == pytest.approx(theirs.size, abs=2)
    blocks = (theirs.width // BLOCK_PX, theirs.height // BLOCK_PX)
    coarse = [each.convert("L").resize(blocks, Image.Resampling.BOX) for each in (ours, theirs)]
    assert ImageStat.Stat(coarse[1]).stddev[0] > 0
    assert ImageChops.difference(*coarse).getextrema()[1] <= BLOCK_DIFFERENCE_MAX


def pages_of(path):
    with pypdfium2.PdfDocument(path) as document:
        return [page.render().to_pil().copy() for page in document]


def test_pupil_draws_types_pastes_imports_and_exports_beside_chromium(tab, site_url, open_page, tmp_path):
    room = f"engines-{secrets.token_hex(4)}"
    peer = enter(open_page, room)
    add_note(peer, FOREIGN, 900, 300)
    open_board(tab, site_url, room)
    wait_for_revision(tab, peer, 2)

    draw_with_each_tool(tab, peer)
    assert tab.evaluate(PAINTED_PIXELS) == pytest.approx(peer.evaluate(PAINTED_PIXELS), rel=0.005)
    write_and_paste(tab)
    wait_for_marks(peer, tmp_path, lambda found: count_typed(found) == 2)
    copy_note(tab)
    wait_for_marks(peer, tmp_path, lambda found: count_typed(found) == 3)
    tab.type("c")
    tab.wait_for("#comment-text:focus")
    tab.type(f"Hello{Keys.TAB}{Keys.ENTER}")
    expect(peer.locator(".badge-comment")).to_have_text("1")

    sheet = tmp_path / "worksheet.pdf"
    sheet.write_bytes(worksheet(2))
    import_file(tab, sheet)
    tab.wait_for_text("#say", "Added")
    wait_for_marks(peer, tmp_path, lambda found: [mark["kind"] for mark in found].count("image") == 2)
    tab.driver.find_element(By.ID, "above").send_keys(Keys.ESCAPE)

    assert json.loads(export(tab, "json").read_text())["marks"] == marks(peer, tmp_path)
    svg_text = "".join(ElementTree.parse(export(tab, "svg")).getroot().itertext())
    assert [word for word in [*FOREIGN.split(), "Typed here"] if word not in svg_text] == []
    with Image.open(export(tab, "png")) as ours, Image.open(saved(peer, "save-png")) as theirs:
        assert_alike(ours, theirs)
    our_pages = pages_of(export(tab, "pdf"))
    assert len(our_pages) >= 2
    for ours, theirs in zip(our_pages, pages_of(saved(peer, "save-pdf")), strict=True):
        assert_alike(ours, theirs)
    assert tab.console() == []


def test_an_svg_is_compared_with_the_engines_own_picture(tab, site_url, open_page, tmp_path):
    room = f"engines-{secrets.token_hex(4)}"
    peer = enter(open_page, room)
    open_board(tab, site_url, room)
    (tmp_path / "diagram.svg").write_text(svg_of(label(LONG, width=118, wraps=True)))
    import_file(tab, tmp_path / "diagram.svg")
    tab.wait_for_text("#say", "Imported")
    assert tab.evaluate("document.getElementById('say').textContent") == "Imported 2 objects."
    wait_for_marks(peer, tmp_path, lambda found: found and found[0].get("text") == LONG)

    (tmp_path / "logo.svg").write_text(svg_of(CLIPPED))
    import_file(tab, tmp_path / "logo.svg")
    tab.wait_for_text("#say", WARNING)
    tab.click("#import-report p button")
    wait_for_marks(peer, tmp_path, lambda found: [mark["kind"] for mark in found] == ["text", "shape", "image"])
    assert tab.console() == []


def test_board_selects_no_text_and_its_menu_opens_and_closes(tab, site_url):
    open_board(tab, site_url, f"engines-{secrets.token_hex(4)}")
    tab.evaluate("getSelection().selectAllChildren(document.querySelector('.board'))")
    assert tab.evaluate("getSelection().toString().trim()") == ""

    menu = tab.driver.find_element(By.ID, "menu")
    assert not menu.is_displayed()
    for close in (lambda: tab.type(Keys.ESCAPE), lambda: tab.drag((900, 500)), lambda: tab.click("#open-menu")):
        tab.click("#open-menu")
        tab.wait_for("#menu")
        close()
        wait_until(lambda: not menu.is_displayed(), "the menu to close", timeout_s=20)
    tab.click("#title")
    tab.wait_for("#board-title:focus")
    tab.type(f"Fractions{Keys.ENTER}")
    tab.wait_for_text("#title", "Fractions")
    assert tab.console() == []
