"""The editable pictures that release 0.2.0 saved open as their objects."""

from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.browser.liveboard import enter, marks

pytestmark = pytest.mark.browser

SAMPLES = Path(__file__).parents[1] / "released" / "format_6"


@pytest.mark.parametrize("kind", ["png", "svg"])
def test_picture_of_a_lesson_opens_with_its_page_stroke_and_note(open_page, tmp_path, kind):
    page = enter(open_page, f"released-{kind}")
    with page.expect_file_chooser() as chooser:
        page.keyboard.press("Control+o")
    chooser.value.set_files(SAMPLES / f"lesson.{kind}")
    expect(page.locator("#say")).to_have_text("Imported 4 objects.")
    found = marks(page, tmp_path)
    assert [mark["kind"] for mark in found] == ["image", "shape", "stroke", "text"]
    assert found[-1]["text"] == "My answer"
