"""What every page promises, read off its files: nothing inline, and nothing from elsewhere."""

import re
from pathlib import Path

import pytest

WEB = Path(__file__).parents[2] / "web"
TEMPLATES = sorted(WEB.rglob("*.html"))
SCRIPTS = sorted(WEB.rglob("*.js"))
STYLES = sorted(WEB.rglob("*.css"))

INLINE = {
    "a script": re.compile(r"<script(?![^>]*\bsrc=)", re.IGNORECASE),
    "a style element": re.compile(r"<style", re.IGNORECASE),
    "a style attribute": re.compile(r"<[^>]*\sstyle=", re.IGNORECASE),
    "a handler": re.compile(r"<[^>]*\son\w+=", re.IGNORECASE),
}
# The import of SVG files looks for the string "@import", and loads nothing.
ELSEWHERE = re.compile(r"""(?:src|href)=["'](?:https?:)?//|(?<!")@import|url\(\s*["']?https?:|from ["']https?:""")

# Where a visitor may go by a click is not loaded.
LINK = re.compile(r"<a\s[^>]*>")


def test_no_template_has_inline_code() -> None:
    texts = {path: re.sub(r"\{#.*?#\}", "", path.read_text(), flags=re.DOTALL) for path in TEMPLATES}
    assert texts
    assert [(path, name) for path, text in texts.items() for name, rule in INLINE.items() if rule.search(text)] == []


def test_no_file_loads_anything_from_elsewhere() -> None:
    assert [path for path in [*TEMPLATES, *SCRIPTS, *STYLES] if ELSEWHERE.search(LINK.sub("", path.read_text()))] == []


@pytest.mark.parametrize(
    "text", ["<script>x</script>", "<p style='x'>", "<style>", '<a onclick="x">', "<SCRIPT >"], ids=str
)
def test_inline_code_would_be_found(text: str) -> None:
    assert any(pattern.search(text) for pattern in INLINE.values())


@pytest.mark.parametrize("text", ['<script src="https://cdn.example/x.js">', "url(https://x)", '@import "x"'], ids=str)
def test_foreign_source_would_be_found(text: str) -> None:
    assert ELSEWHERE.search(text)
