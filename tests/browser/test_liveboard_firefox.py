"""Firefox and Chromium edit one board, and end with the same digest and the same drawing."""

from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.browser.conftest import Open
from tests.browser.firefox import ESCAPE, running_firefox
from tests.browser.liveboard import add_note, enter, expect_revision, marks, picture

pytestmark = [pytest.mark.browser, pytest.mark.timeout(300)]

# The engines smooth edges differently, so this compares the painted area instead of single pixels.
PAINTED_PIXELS = """(() => {
  const canvas = document.getElementById("marks");
  const { data } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  return data.reduce((sum, value, at) => sum + (at % 4 === 3 ? value / 255 : 0), 0);
})()"""


def test_firefox_and_chromium_share_a_board(open_page: Open, tmp_path: Path) -> None:
    page = enter(open_page, "firefox")
    add_note(page, "Ελληνικά 日本語 שלום.", 900, 400)
    with running_firefox(tmp_path / "profile") as firefox:
        firefox.goto(page.url)
        firefox.wait_for(".board[data-state=live][data-rev='2']")
        for at, key in enumerate("pmlaro"):
            firefox.type(key)
            firefox.drag((300, 180 + 60 * at), (350, 190 + 60 * at), (400, 220 + 60 * at))
            expect_revision(page, 3 + at)
        firefox.type("n")
        firefox.drag((600, 350))
        firefox.type(f"from Firefox{ESCAPE}")
        expect_revision(page, 10)
        firefox.drag((600, 350), (610, 380), (620, 400))
        firefox.type("c")
        firefox.wait_for("#comment-text:focus")
        firefox.type("Hello\ue004\ue007")  # Tab, Enter
        expect(page.locator(".badge-comment")).to_have_text("1")

        firefox.wait_for(f".board[data-painted='{expect_revision(page, 12)}']")
        picture(page)
        assert firefox.evaluate(PAINTED_PIXELS) == pytest.approx(page.evaluate(PAINTED_PIXELS), rel=0.005)
        assert marks(page, tmp_path)[-1]["text"] == "from Firefox"
        assert firefox.errors == []
