"""A board's words look the same on machines with other fonts."""

import pytest

from tests.browser.conftest import Open
from tests.browser.liveboard import enter, expect_revision, picture

pytestmark = pytest.mark.browser

WORDS = "Latin words wrap alike → ✓\nΕλληνικά Кириллица Việt\nשלום עולם.\nمرحبا بالعالم.\n日本語 中文 한국어"


def test_words_look_the_same_whatever_fonts_the_visitor_has(open_page: Open) -> None:
    page, other = enter(open_page, "letters"), enter(open_page, "letters")
    # The board reads this list again when the fonts of the words arrive.
    other.evaluate("document.documentElement.style.setProperty('--system', 'monospace')")
    page.keyboard.press("n")
    page.mouse.click(600, 300)
    page.keyboard.insert_text(WORDS)
    page.keyboard.press("Escape")
    expect_revision(page, 2)
    shown = picture(page)

    expect_revision(other, 2)
    assert picture(other) == shown
