"""Excalidraw itself judges what Liveboard imports and exports, on seeded random drawings."""

import json
from collections.abc import Iterator
from random import Random
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect

from tests.browser.conftest import Open
from tests.browser.excalidraw.judge import Excalidraw, Traces, distances, excalidraw_in, relations
from tests.browser.excalidraw.looks import BLUE, BOX, CELL_PX, IMAGE, LOOKS, drawing_of_looks
from tests.browser.excalidraw.pictures import MARGIN_PX, both_pictures, differing
from tests.browser.liveboard import add_note, choose, enter, settle, wait_until
from tests.browser.liveboard_files import drop, exported

pytestmark = pytest.mark.browser

SEEDS = range(1, 3)
# Lines are sampled every 5 px, and Excalidraw's letters have other widths.
DISTANCE_MAX_PX = 5
# Excalidraw rounds the corners of elbow arrows, and keeps them farther from shapes.
ELBOW_DISTANCE_MAX_PX = 12
DIFFERING_SHARE_MAX = 0.04
STYLE = {"size": 8, "opacity": 100, "fill": 0}


@pytest.fixture(scope="module")
def excalidraw(browser: Browser, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Excalidraw]:
    with excalidraw_in(browser, tmp_path_factory.mktemp("excalidraw")) as opened:
        yield opened


def traces_of(excalidraw: Excalidraw, svg: str, *, has_heads: bool) -> Traces:
    """Leaves out frames, which are grey in Excalidraw, and the paper of notes and labels."""
    traces: Traces = excalidraw.call("tracesOf", svg, has_heads)
    return {colour: points for colour, points in traces.items() if colour.startswith("#20")}


def strays(excalidraw: Excalidraw, file: str, ours: Traces) -> dict[str, float]:
    """The lines and texts that Excalidraw shows elsewhere than the board does, with their distance."""
    opened = excalidraw.call("open", file)
    elbows = {each["strokeColor"] for each in opened["elements"] if each.get("elbowed")}
    found = distances(traces_of(excalidraw, opened["svg"], has_heads=False), ours)
    assert found
    return {
        name: px for name, px in found.items() if px > (ELBOW_DISTANCE_MAX_PX if name in elbows else DISTANCE_MAX_PX)
    }


def our_traces(excalidraw: Excalidraw, page: Page) -> Traces:
    return traces_of(excalidraw, exported(page, "save-svg"), has_heads=True)


def export_faults(excalidraw: Excalidraw, file: str, ours: Traces) -> dict[str, object]:
    moved = excalidraw.call("nudged", file)
    return {"exported": strays(excalidraw, file, ours), "moved there": strays(excalidraw, moved, ours)}


def differences(expected: dict[str, dict[str, object]], seen: dict[str, dict[str, object]]) -> dict[str, object]:
    return {
        f"{field} of {name}": (value, seen.get(name, {}).get(field))
        for name, fields in expected.items()
        for field, value in fields.items()
        if seen.get(name, {}).get(field) != value
    }


@pytest.mark.parametrize("seed", SEEDS)
def test_excalidraw_drawing_shows_alike_here_and_back_there(open_page: Open, excalidraw: Excalidraw, seed: int) -> None:
    drawing = excalidraw.call("drawing", seed)
    page = enter(open_page, f"from-excalidraw-{seed}")
    said = drop(page, "drawing.excalidraw", drawing)
    ours, file = our_traces(excalidraw, page), exported(page, "save-excalidraw")
    before, after = (relations(excalidraw.call("open", each)["elements"]) for each in (drawing, file))
    faults = {
        "lost": said.partition("Not kept")[2],
        "imported": strays(excalidraw, drawing, ours),
        "relations": differences(before, after),
        **export_faults(excalidraw, file, ours),
    }
    assert not any(faults.values()), json.dumps(faults, default=sorted)


def random_board(seed: int) -> tuple[list[dict[str, Any]], dict[str, dict[str, object]]]:
    """Frames with a shape, a note and two lines between them, and the relations that Excalidraw must find."""
    random = Random(seed)
    marks: list[dict[str, Any]] = []
    expected: dict[str, dict[str, object]] = {}

    def add(mark: dict[str, Any], **related: object) -> str:
        color = 0x200000 + len(marks)
        name = f"#{color:06x}"
        marks.append({"kind": "shape", **STYLE, "color": color, "id": name, **mark})
        expected[name] = related
        return name

    def anchor(name: str) -> dict[str, object]:
        return {"of": name, "x": random.randint(350, 650), "y": random.randint(350, 650)}

    marks.append(
        {"kind": "shape", "form": "rectangle", **STYLE, "color": 0x010101, "x0": 0, "y0": 0, "x1": 80, "y1": 80}
    )
    for at in range(8):
        x, y, frame = 8000 * at, random.randint(800, 2400), f"Frame {at}"
        box = {"x0": x + 200, "y0": 200, "x1": x + 7600, "y1": 6000, "set": {"frame": 1, "words": frame}}
        marks.append({"kind": "shape", "form": "rectangle", **STYLE, "color": 0, **box})
        turns = [{"turn": random.choice([0, random.randrange(36_000)])} for _ in range(2)]
        link = {"attachments": [{"key": "link", "value": json.dumps({"url": f"https://example.org/{at}"})}]}
        box = {"x0": x + 900, "y0": y, "x1": x + 2400, "y1": y + random.randint(700, 1500), "set": turns[0] | link}
        shape = add(
            {"form": random.choice(["rectangle", "ellipse"]), **box}, frame=frame, link=f"https://example.org/{at}"
        )
        paper = 0xFFEE00 + at
        words = {"text": "a note", "size": 128, "fill": paper + 1, "x": x + 5000, "y": 1600, "width": 1600}
        note = add({"kind": "text", "form": "note", **words, "set": turns[1]}, frame=frame, container=f"#{paper:06x}")
        for form, heads in (("arrow", random.randrange(4)), ("line", random.randrange(4))):
            bends = random.choice([{}, {"points": [x + 2000, y, x + 3700, random.randint(900, 4000), x + 5000, 2000]}])
            tied = {"start": anchor(shape), "end": anchor(note), "heads": heads, **bends}
            if not bends and not turns[0]["turn"] and not turns[1]["turn"]:
                tied["attachments"] = [{"key": "route", "value": '{"route":"elbow"}'}]
            arrowheads = ["arrow" if heads & bit else None for bit in (1, 2)]
            line = {"form": form, "x0": x + 2000, "y0": y, "x1": x + 5000, "y1": 2000, "set": tied}
            add(line, frame=frame, ends=[shape, f"#{paper:06x}"], heads=arrowheads)
    return marks, expected


@pytest.mark.parametrize("seed", SEEDS)
def test_board_shows_alike_in_excalidraw(open_page: Open, excalidraw: Excalidraw, seed: int) -> None:
    marks, expected = random_board(seed)
    page = enter(open_page, f"to-excalidraw-{seed}")
    drop(page, "board.json", json.dumps({"format": "liveboard-board-1", "marks": marks}))
    ours, file = our_traces(excalidraw, page), exported(page, "save-excalidraw")
    faults = export_faults(excalidraw, file, ours)
    faults["relations"] = differences(expected, relations(excalidraw.call("open", file)["elements"]))
    assert not any(faults.values()), json.dumps(faults, default=sorted)


def test_selected_frame_is_exported_with_its_contents(open_page: Open) -> None:
    box = {"kind": "shape", "form": "rectangle", "color": 0, **STYLE, "x0": 0, "y0": 0, "x1": 4000, "y1": 3000}
    inner = box | {"color": 0x200001, "x0": 1000, "y0": 1000, "x1": 2000, "y1": 2000}
    outer = box | {"color": 0x200002, "x0": 5000, "x1": 6000}
    page = enter(open_page, "frame-export")
    marks = [box | {"set": {"frame": 1, "words": "Slide"}}, inner, outer]
    drop(page, "board.json", json.dumps({"format": "liveboard-board-1", "marks": marks}))
    choose(page, "listing")
    page.locator("#listing-items button", has_text="Slide").click()
    expect(page.locator("#selected-count")).to_have_text("One selected")
    for command in ("save-svg", "save-excalidraw"):
        file = exported(page, command, "Only the selection")
        assert ("Slide" in file, "#200001" in file, "#200002" in file) == (True, True, False)


@pytest.mark.parametrize("background", ["white", "navy"])
def test_each_look_shows_as_in_the_picture_that_excalidraw_exports(
    open_page: Open, excalidraw: Excalidraw, background: str
) -> None:
    page = enter(open_page, f"looks-{background}")
    theirs, ours, said = both_pictures(excalidraw, page, drawing_of_looks(background))
    apart = differing(theirs, ours)
    tops = {name: MARGIN_PX + at * CELL_PX for at, name in enumerate(LOOKS)}
    counts = {name: apart.crop((0, top, apart.width, top + CELL_PX)).histogram()[255] for name, top in tops.items()}
    assert [name for name, count in counts.items() if count > DIFFERING_SHARE_MAX * apart.width * CELL_PX] == []
    assert "Not kept" not in said


def test_import_report_shows_the_losses_of_each_file_and_folds_style_away(open_page: Open) -> None:
    page = enter(open_page, "import-report")
    elements = [BOX | {"roughness": 1, "link": "file:///plan"}, IMAGE]
    drop(page, "first.excalidraw", json.dumps({"type": "excalidraw", "elements": elements}))
    drop(page, "second.excalidraw", json.dumps({"type": "excalidraw", "elements": [BOX]}))
    page.mouse.click(400, 300)
    report = page.get_by_role("region", name="Import")
    shown = "Imported one object. Not kept: images that are not in the file (1), links (1). Differences of style Close"
    expect(report).to_have_text(shown, use_inner_text=True)
    report.get_by_text("Differences of style").click()
    expect(report).to_contain_text("the hand-drawn look (1)", use_inner_text=True)
    report.get_by_role("button", name="Close").click()
    expect(report).to_have_count(0)


def test_copied_selection_pastes_into_excalidraw_as_shapes(open_page: Open, excalidraw: Excalidraw) -> None:
    page = enter(open_page, "copy-to-excalidraw", permissions=["clipboard-read", "clipboard-write"])
    arrow = BOX | {"type": "arrow", "points": [[300, 60], [125, 60]], "endBinding": {"elementId": "box"}}
    elements = [BLUE | {"id": "box", "backgroundColor": "#ff000040"}, arrow, IMAGE | {"y": 200}]
    drop(page, "drawing.excalidraw", json.dumps(drawing_of_looks("white") | {"elements": elements}))
    add_note(page, "the plan", 1000, 200)
    settle(page)
    page.keyboard.press("Control+a")
    expect(page.locator("#selected-count")).to_contain_text("4")
    page.keyboard.press("Control+c")
    wait_until(page, "async () => (await navigator.clipboard.readText()).includes('base64')")
    pasted = excalidraw.call("paste", page.evaluate("navigator.clipboard.readText()"))
    box, arrow, image, paper, words = pasted["elements"]
    assert (box["backgroundColor"], arrow["endBinding"]["elementId"]) == ("#ff000040", box["id"])
    assert (words["text"], words["containerId"]) == ("the plan", paper["id"])
    assert pasted["files"][image["fileId"]]["mimeType"] == "image/png"
