"""The site has each class, variable, component and function that the manual offers to plugins."""

import re
from pathlib import Path

from tests.manual.pages import read

ASSETS = Path(__file__).parents[2] / "web" / "assets"
PAGE = read("plugins/browser.md")


def test_layout_loads_each_class_and_variable():
    sheets = re.findall(r'rel="stylesheet" href="/assets/(.+?)"', (ASSETS.parent / "layout.html").read_text())
    styles = "".join((ASSETS / sheet).read_text() for sheet in sheets)
    names = re.findall(r"`(\.[a-z-]+|--[a-z0-9-]+)`", PAGE)
    assert len(names) > 20
    assert [name for name in names if not re.search(rf"{re.escape(name)}[ ,:]", styles)] == []


def test_each_component_and_function_exists():
    elements = re.findall(r"^\| `<([a-z-]+)", PAGE, re.MULTILINE)
    functions = re.findall(r"^\| `/assets/(\S+)` \| `(\w+)", PAGE, re.MULTILINE)
    assert elements
    assert functions
    for element in elements:
        assert f'customElements.define("{element}"' in (ASSETS / "components" / f"{element}.js").read_text()
    for module, name in functions:
        assert re.search(rf"export (async )?(function|const) {name}\b", (ASSETS / module).read_text())
