"""Each form in the site's templates has a test in this folder.

A form's name is its template's, a colon, and the first that it has of these: id, endpoint, class and method.
A test names its forms in its docstring, and an entry of `OFFICE_FORMS` in its first argument.
"""

import re
from collections import Counter
from pathlib import Path

from tests.browser.back.office_forms import OFFICE_FORMS

HERE = Path(__file__).parent
WEB = HERE.parents[2] / "web"
MARKS = (r' id="([\w-]+)', r'url_for\("(\w+)"', r' class="([\w-]+)', r' method="(\w+)"')


def forms_in(template: Path) -> list[str]:
    page = template.parent.name if template.stem == "index" else template.stem
    tags = re.findall(r"<form\b[^>]*>", template.read_text(encoding="utf-8"))
    return [f"{page}:{mark_of(tag)}" for tag in tags]


def mark_of(tag: str) -> str:
    found = (re.search(mark, tag) for mark in MARKS)
    return next((each[1] for each in found if each), "")


def test_every_form_has_a_test_of_back():
    forms = Counter(name for template in WEB.rglob("*.html") for name in forms_in(template))
    sources = "".join(path.read_text(encoding="utf-8") for path in HERE.glob("test_*.py"))
    lists = [*re.findall(r'^    """Forms: (.*)"""$', sources, re.MULTILINE), *(form.names for form in OFFICE_FORMS)]
    tested = Counter(" ".join(lists).split())
    assert sorted(forms - tested) == [], "these forms lack a test"
    assert sorted(tested.keys() - forms.keys()) == [], "these forms are gone"
