"""A board that arrives in large batches, which the tile worker paints."""

import json
from pathlib import Path

import pytest

from benchmarks.liveboard_canvas import drawing
from tests.browser.conftest import Open
from tests.browser.liveboard import draw, enter, expect_revision, picture

pytestmark = pytest.mark.browser

STROKES = 400


def test_batches_added_to_tiles_give_the_same_pixels_as_a_fresh_page(open_page: Open, tmp_path: Path) -> None:
    author = enter(open_page, "batches")
    draw(author, (500, 300), (700, 420))
    expect_revision(author, 1)
    before = picture(author)
    file = tmp_path / "board.json"
    file.write_text(json.dumps(drawing(STROKES)))
    watcher = enter(open_page, "batches")
    picture(watcher)

    with author.expect_file_chooser() as chooser:
        author.keyboard.press("Control+o")
    chooser.value.set_files(file)
    expect_revision(watcher, 1 + STROKES)

    assert before != picture(watcher) == picture(enter(open_page, "batches"))
