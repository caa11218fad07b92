"""Text survives SVG in both directions. An XML parser and Chromium's rendering are the judges."""

import json
import re
from random import Random
from typing import Any
from xml.etree import ElementTree

import pytest
from playwright.sync_api import Page

from tests.browser.conftest import Open
from tests.browser.liveboard import enter
from tests.browser.liveboard_files import drop, exported

pytestmark = pytest.mark.browser

PIECES = [
    *("<b>", "</text>", "a > b", "&", "&amp;", "&#x41;", '"', "'", "]]>", "<!--", "-->", "\\u0041", "$1"),
    *(' style="x" ', "<style>", "css", " onload='x'", "\x00", "\x08", "\x0b", "\x1b", "\x7f", "\x85", "\uffff", "\r"),
    *("   ", "\t", "\n", "\n\n", "\xa0", "\u3000", "שלום עולם.", "مرحبا", "👨‍👩‍👧", "日本語", "e\u0301", " word "),
]
STYLE = {"color": 0, "size": 128, "opacity": 100, "fill": 0}
INVISIBLE = re.compile(r"[\s\x00-\x1f\uffff]")
LINES_OUTSIDE = """(svg) => {
  document.body.innerHTML = svg;
  return [...document.querySelectorAll("rect")].flatMap((paper) => {
    const { left, right } = paper.getBoundingClientRect();
    const isOutside = (box) => box.width && (box.left < left || box.right > right);
    const lines = [...paper.parentNode.querySelectorAll("tspan")];
    return lines.filter((line) => isOutside(line.getBoundingClientRect())).map((line) => line.textContent);
  });
}"""


def random_marks(seed: int) -> list[dict[str, Any]]:
    """Texts, wrapped texts, notes and labels."""
    random = Random(seed)
    marks: list[dict[str, Any]] = []
    for at in range(40):
        text, y = "".join(random.choices(PIECES, k=8)) + "x", 3000 * at
        free = {"kind": "text", "form": "text", **STYLE, "x": 0, "y": y, "width": 0, "text": text}
        note = free | {"form": "note", "width": 1600, "fill": 0xFFEE01}
        box = {"kind": "shape", "form": "rectangle", **STYLE, "x0": 0, "y0": y, "x1": 1600, "y1": y + 1600}
        marks.append([free, free | {"width": 1200}, note, box | {"set": {"words": text}}][at % 4])
    marks.append(note | {"x": 3000, "text": "more than one operation holds " * 150})
    return [*marks, note | {"y": -3000, "text": "שלום עולם.\nمرحبا بالعالم"}]


def words_of(marks: list[dict[str, Any]]) -> list[str]:
    return [words for mark in marks if (words := mark.get("text") or mark.get("set", {}).get("words"))]


def marks_on(page: Page) -> list[dict[str, Any]]:
    return list(json.loads(exported(page, "save-json"))["marks"])


def test_any_text_is_exported_as_xml_and_comes_back_whole(open_page: Open) -> None:
    marks = random_marks(1)
    page = enter(open_page, "svg-out")
    drop(page, "board.json", json.dumps({"format": "liveboard-board-1", "marks": marks}))
    svg = exported(page, "save-svg")

    parsed = ["".join(text.itertext()) for text in ElementTree.fromstring(svg).findall(".//{*}text")]
    assert [INVISIBLE.sub("", text) for text in parsed] == [INVISIBLE.sub("", text) for text in words_of(marks)]
    assert page.context.new_page().evaluate(LINES_OUTSIDE, svg) == []

    other = enter(open_page, "svg-in")
    assert "Not kept" not in drop(other, "board.svg", svg)
    back = marks_on(other)
    assert words_of(back) == words_of(marks)
    notes, expected = ([mark for mark in each if mark["form"] == "note"] for each in (back, marks))
    for field in ("y", "x", "width", "size", "fill"):
        shift = notes[0][field] - expected[0][field] if field in "xy" else 0
        assert [note[field] - shift for note in notes] == pytest.approx([note[field] for note in expected], abs=2)


FOREIGN = {
    '<text y="20"><![CDATA[<p style="x" onclick="y"> <style>]]></text>': '<p style="x" onclick="y"> <style>',
    '<text y="40" id="a>b" style="fill: red">red</text>': "red",
    '<text y="60" xml:space="preserve">  two  spaces</text>': "  two  spaces",
    '<text y="80" style="white-space: pre">a   b</text>': "a   b",
    '<text y="100">\n  one\n  space&#160;&#160;and\u3000wide </text>': "one space\xa0\xa0and\u3000wide",
    '<text y="120">bell\x07here &amp;lt;</text>': "bell here &lt;",
    '<foreignObject y="140" width="99" height="40"><p xmlns="http://www.w3.org/1999/xhtml"><style>p{}</style>'
    "up<br/>down</p></foreignObject>": "up\ndown",
    '<switch><foreignObject><p xmlns="http://www.w3.org/1999/xhtml">label</p></foreignObject>'
    '<text y="190">[Not supported by viewer]</text></switch>': "label",
    """<g data-liveboard='{"text": "old", "box": {}}'><text y="200"><tspan>edited</tspan></text></g>""": "edited",
}


def test_text_of_other_programs_is_read_as_it_shows(open_page: Open) -> None:
    page = enter(open_page, "svg-foreign")
    drop(page, "other.svg", f'<svg xmlns="http://www.w3.org/2000/svg" width="400">{"".join(FOREIGN)}</svg>')
    marks = marks_on(page)
    assert words_of(marks) == list(FOREIGN.values())
    assert marks[1]["color"] == 0xFF0000


def test_nested_lines_and_shortened_labels_are_read_whole(open_page: Open) -> None:
    page = enter(open_page, "svg-nested")
    lines = "".join(
        f'<tspan class="TextPosition" x="9" y="{y}"><tspan font-size="30" fill="red">{text}</tspan></tspan>'
        for y, text in ((40, "first"), (80, "second"))
    )
    office = f'<text><tspan class="TextParagraph">{lines}</tspan></text>'
    label = '<div xmlns="http://www.w3.org/1999/xhtml">A rather long label<br/>in two lines</div>'
    diagram = f'<switch><foreignObject>{label}</foreignObject><text x="99" y="200">A rather lo...</text></switch>'
    drop(page, "other.svg", f'<svg xmlns="http://www.w3.org/2000/svg" width="400">{office}{diagram}</svg>')
    marks = marks_on(page)
    assert words_of(marks) == ["first", "second", "A rather long label\nin two lines"]
    assert [(mark["size"], mark["color"]) for mark in marks[:2]] == [(240, 0xFF0000)] * 2


@pytest.mark.parametrize("kind", ["svg", "excalidraw"])
def test_dots_and_the_author_of_a_note_come_back(open_page: Open, kind: str) -> None:
    signed = {"attachments": [{"key": "author", "value": "Ann"}]}
    note = {"kind": "text", "form": "note", **STYLE, "fill": 9, "x": 0, "y": 99, "width": 1600, "text": "tea"}
    line = {"kind": "shape", "form": "line", **STYLE, "size": 16, "x0": 0, "y0": 0, "x1": 900, "y1": 0}
    marks = [note | {"set": signed}, line | {"set": {"dash": 1}}, line | {"set": {"dash": 2}}]
    page, other = enter(open_page, f"dots-{kind}-out"), enter(open_page, f"dots-{kind}-in")
    drop(page, "board.json", json.dumps({"format": "liveboard-board-1", "marks": marks}))
    drop(other, f"board.{kind}", exported(page, f"save-{kind}"))
    first, *lines = (mark["set"] for mark in marks_on(other))
    assert (first["attachments"], [each["dash"] for each in lines]) == (signed["attachments"], [1, 2])


@pytest.mark.parametrize(("declared", "encoding"), [("Shift_JIS", "shift_jis"), ("UTF-16", "utf-16-le")])
def test_file_without_a_byte_order_mark_is_decoded(open_page: Open, declared: str, encoding: str) -> None:
    page = enter(open_page, f"svg-{declared.lower().replace('_', '-')}")
    svg = (
        f'<?xml version="1.0" encoding="{declared}"?><svg xmlns="http://www.w3.org/2000/svg"><text>日本語</text></svg>'
    )
    drop(page, "old.svg", svg.encode(encoding))
    assert words_of(marks_on(page)) == ["日本語"]


def test_hidden_letters_stay_hidden_and_are_reported(open_page: Open) -> None:
    page = enter(open_page, "svg-hidden")
    ways = ('style="display:none"', 'visibility="hidden"', 'fill-opacity="0"', 'opacity="0"', 'class="off"')
    spans = "".join(f"<tspan {way}><tspan>ANSWER</tspan></tspan>" for way in ways)
    html = '<p xmlns="http://www.w3.org/1999/xhtml">two<b hidden="">ANSWER</b><b class="off">ANSWER</b></p>'
    content = (
        f'<style>.off {{ display: none }}</style><text y="20">one{spans}</text><text y="40" fill="none">ANSWER</text>'
        f'<foreignObject y="60" width="99" height="40">{html}</foreignObject>'
    )
    said = drop(page, "quiz.svg", f'<svg xmlns="http://www.w3.org/2000/svg" width="400">{content}</svg>')
    assert said == "Imported 2 objects. Not kept: hidden text (8)."
    assert words_of(marks_on(page)) == ["one", "two"]


BOX = '<rect width="40" height="40" {}/>'
RING = '<circle cx="60" cy="60" r="50" fill="none" stroke="red" stroke-dasharray="{}"/>'
INKSCAPE = "font-variant:normal;line-height:1.25;writing-mode:lr-tb;letter-spacing:0px;-inkscape-font-specification:a"
REPORTS = {
    '<text y="20">10<tspan style="baseline-shift:super">3</tspan></text>': "raising and lowering",
    '<text y="20" text-decoration="line-through">wrong</text>': "lines under or through",
    '<style>text { text-transform: uppercase }</style><text y="20">a</text>': "“text-transform”",
    '<text y="20" rotate="30">a</text>': "“rotate”",
    '<text x="10 50 90" y="20">123</text>': "positions of single letters",
    BOX.format('style="--c:red;fill:var(--c,purple)"'): "variables and outside references in the SVG property “fill”",
    BOX.format('style="fill:var(--c,purple)"'): "",
    "<style>@media screen { rect { fill: red } }</style>" + BOX.format(""): "conditional",
    "<style>:root { fill: red }</style>" + BOX.format(""): "special selectors",
    RING.format("78.5 235.6"): "lengths of dashes",
    f'<svg width="20" height="40">{BOX.format("")}</svg>': "clipping",
    BOX.format('x="900"'): "the page's edge",
    RING.format("6 4"): "",
    f'<svg x="50" width="80" height="80" viewBox="0 0 40 40">{BOX.format("")}</svg>': "",
    f'<style>.unused {{ rotate: 9deg }}</style><text y="20" style="{INKSCAPE}" font-weight="bold">a</text>': "",
}


def test_what_the_import_does_not_understand_is_reported(open_page: Open) -> None:
    page = enter(open_page, "svg-reports")
    for content, words in REPORTS.items():
        svg = f'<svg xmlns="http://www.w3.org/2000/svg" version="1.1" width="400" height="200">{content}</svg>'
        report = drop(page, "other.svg", svg).partition("Not kept: ")[2]
        assert words in report if words else report == "", content
