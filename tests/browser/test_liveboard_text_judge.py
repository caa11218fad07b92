"""Random sessions of typists in the real editor, with real keys and input methods, judged by tests/web/text_judge."""

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Page, expect

from tests.browser.conftest import Open
from tests.browser.liveboard import BOARD, add_note, enter, marks, settle
from tests.browser.liveboard_text import cut, edit, heal, prepare_faults
from tests.web.kit import find_node

pytestmark = pytest.mark.browser

JUDGE = Path(__file__).parents[1] / "web" / "text_judge" / "pipe.js"
STEPS = 30
LONGER_THAN_ANY_DELAY_MS = 500
FIELD = """() => { const { value, selectionStart, selectionEnd, selectionDirection } = document.getElementById("words");
  return { value, start: selectionStart, end: selectionEnd, direction: selectionDirection } }"""


class Typists:
    """Carries out the judge's commands."""

    def __init__(self, pages: list[Page], text: str) -> None:
        self.pages = pages
        self.online = set(pages)
        self.input_methods = [page.context.new_cdp_session(page) for page in pages]
        add_note(pages[0], text)
        settle(*pages)
        for page in pages:
            prepare_faults(page)
            page.clock.install()
            edit(page)

    def obey(self, command: dict[str, Any]) -> object:
        if "typist" not in command:
            self.exchange()
            return [page.evaluate(FIELD) for page in self.pages]
        page, text = self.pages[command["typist"]], command.get("text", "")
        match command["do"]:
            case "key":
                page.keyboard.press(text)
            case "insert" | "commit":
                page.keyboard.insert_text(text)
            case "compose":
                self.input_methods[command["typist"]].send(
                    "Input.imeSetComposition", {"text": text, "selectionStart": len(text), "selectionEnd": len(text)}
                )
            case "caret":
                page.evaluate("(at) => document.getElementById('words').setSelectionRange(at, at)", command["offset"])
            case "cut":
                cut(page)
                self.online.remove(page)
            case "heal":
                heal(page)
                self.online.add(page)
        return page.evaluate(FIELD)

    def exchange(self) -> None:
        for page in self.online:
            page.clock.fast_forward(LONGER_THAN_ANY_DELAY_MS)
            expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
        settle(*self.online)


def judge_session(open_page: Open, seed: int, room: str, *without: str) -> list[Page]:
    command = [find_node(), str(JUDGE), str(seed), str(STEPS), *without]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, encoding="utf-8") as judge:
        assert judge.stdin and judge.stdout and judge.stderr  # noqa: PT018
        order = json.loads(judge.stdout.readline())
        typists = Typists([enter(open_page, room) for _ in range(order["typists"])], order["text"])
        while order["do"] != "end":
            print(json.dumps(typists.obey(order)), file=judge.stdin, flush=True)
            line = judge.stdout.readline()
            assert line, f"after {order}: {judge.stderr.read()}"
            order = json.loads(line)
    return typists.pages


@pytest.mark.parametrize("seed", [3, pytest.param(5, marks=pytest.mark.long)])
def test_typists_keep_their_letters_carets_and_runs(open_page: Open, tmp_path: Path, seed: int) -> None:
    pages = judge_session(open_page, seed, f"typists-{seed}")

    (text,) = {page.locator("#words").input_value() for page in pages}
    for page in pages:
        page.keyboard.press("Escape")
    settle(*pages)
    assert [mark["text"] for mark in marks(pages[0], tmp_path)] == [text]
