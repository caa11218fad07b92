"""The generated pages of the manual show today's code."""

import pytest

from tests.manual.pages import DOCS, read
from tests.manual.regenerate import generators, pages_of


@pytest.mark.parametrize("generator", generators())
def test_generated_pages_are_current(generator):
    pages = pages_of(generator)
    assert pages
    for page in pages:
        assert read(page.path) == page.text(), "run `python -m tests.manual.regenerate`"


def test_no_page_has_lost_its_generator():
    generated = {DOCS / page.path for generator in generators() for page in pages_of(generator)}
    marked = {path for path in DOCS.glob("*/*.md") if "by `python -m tests.manual.regenerate`" in read(path)}
    assert marked == generated
