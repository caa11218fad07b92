"""The board's shortcuts, judged by real keyboard layouts.

A person follows the help dialog: they press the key that types the character, or on a keyboard of another script the
key that has the Latin letter printed on it, where a US keyboard has it.
"""

import json
import string
import subprocess
import unicodedata
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.web.kit import TIMEOUT_S, find_node
from tests.web.xkb import Press, presses_of

SHORTCUTS = Path(__file__).parents[2] / "web" / "liveboard" / "page" / "shortcuts.js"
LATIN = (
    "us us(intl) us(dvorak) us(colemak) gb de de(mac) de(neo) ch fr fr(bepo) fr(mac) be ca es latam pt br it se no dk "
    "fi is pl cz sk hu ro hr lt lv ee tr tr(f) az vn jp"
)
OTHER_SCRIPTS = "ru ru(phonetic) ua by bg rs mk kz mn gr il ara ir pk am ge th in(deva) in(tam) in(ben) kh la mm"
TOOLS = {
    "v": "select", "h": "hand", "p": "pen", "m": "highlighter", "e": "eraser", "l": "line", "a": "arrow",
    "r": "rectangle", "d": "diamond", "o": "ellipse", "t": "text", "n": "note", "k": "laser",
}  # fmt: skip
COMMANDS = {
    "i": "image", "c": "comments", "f": "fit", "Shift+f": "fit-selection", "Shift+p": "proof",
    "Ctrl+z": "undo", "Ctrl+y": "redo", "Ctrl+a": "select-all", "Ctrl+d": "duplicate", "Ctrl+s": "save-json",
    "Ctrl+o": "open-file", "Ctrl+g": "group", "Ctrl+k": "link", "Ctrl+f": "search",
    "Ctrl+Shift+z": "redo", "Ctrl+Shift+g": "ungroup", "Ctrl+Shift+l": "lock",
    "+": "zoom-in", "=": "zoom-in", "-": "zoom-out", "?": "help", "[": "thinner", "]": "broader",
    "Ctrl+[": "back", "Ctrl+]": "front",
}  # fmt: skip
HELP = {keys: {"tool": name} for keys, name in TOOLS.items()} | {keys: {"command": c} for keys, c in COMMANDS.items()}
ASK = """
  const { shortcutOf } = await import(process.argv[1]);
  const events = JSON.parse((await import("node:fs")).readFileSync(0, "utf8"));
  const answer = (event) => shortcutOf({ ...event, getModifierState: (name) => name === "AltGraph" && event.altGraph });
  console.log(JSON.stringify(events.map(answer)));
"""
Event = dict[str, Any]


@pytest.mark.parametrize("system", ["linux", "windows", "macos"])
@pytest.mark.slow
def test_every_key_of_every_layout_does_what_the_help_says_and_nothing_else(system: str) -> None:
    cases = [(name, *case) for name in f"{LATIN} {OTHER_SCRIPTS}".split() for case in cases_of(name, system)]
    answers = ask([event for _, event, _ in cases])
    wrong = [(*case, answer) for case, answer in zip(cases, answers, strict=True) if answer != case[2]]
    assert not wrong, f"{len(wrong)} of {len(cases)} in {sorted({name for name, *_ in wrong})}: {wrong[:10]}"


def test_every_layout_reaches_all_colours_and_the_zoom() -> None:
    wanted: list[dict[str, object]] = [{"colour": at} for at in range(9)]
    wanted += [{"command": name} for name in ("zoom-in", "zoom-out", "zoom-reset", "fit", "fit-selection", "help")]
    names = f"{LATIN} {OTHER_SCRIPTS}".split()
    presses = [(name, press) for name in names for press in presses_of(name) if not press.caps_lock]
    answers = ask([event_of(press, "linux", is_control=False, key_code=0) for _, press in presses])
    reached = {(name, str(answer)) for (name, _), answer in zip(presses, answers, strict=True)}
    lacking = [(name, each) for name in names for each in wanted if (name, str(each)) not in reached]
    # These keys type "+" or "-", which zoom. The number pad and the style panel have the colours.
    assert lacking == [("cz", {"colour": 0}), ("sk", {"colour": 0}), ("th", {"colour": 2})]


def cases_of(name: str, system: str) -> Iterator[tuple[Event, dict[str, str] | None]]:
    """Key events of a layout, each with the meaning that the help dialog gives it. Digits have their own test."""
    presses = presses_of(name)
    is_latin = name in LATIN.split()
    caps = {each.code: each.key for each in presses if not (each.shift or each.caps_lock or each.alt_gr)}
    for press in presses:
        cap = caps.get(press.code, "").replace("ı", "i")
        letter = cap if is_latin else press.code.removeprefix("Key").lower()
        is_letter = letter in set(string.ascii_lowercase) and (is_latin or not cap.isascii())
        # Browsers give a letter's key the code of that letter, in any script, and punctuation a code above 185.
        key_code = ord(letter.upper()) if is_letter else 186
        for is_control in (False, True):
            if is_control and press.alt_gr and system == "windows":
                continue  # AltGr is Ctrl+Alt there.
            event = event_of(press, system, is_control=is_control, key_code=key_code)
            control = "Ctrl+" * is_control
            if press.key in set("+=-?[]"):
                yield event, HELP.get(control + press.key)
            elif press.code.startswith("Digit") or unicodedata.normalize("NFKC", press.key) in set("+=-؟0123456789"):
                continue
            elif press.alt_gr:
                yield event, None
            elif is_letter:
                yield event, HELP.get(control + "Shift+" * press.shift + letter)
            elif is_latin and press.key.lower() not in set(string.ascii_lowercase):
                yield event, None


def event_of(press: Press, system: str, *, is_control: bool, key_code: int) -> Event:
    """The press as a browser reports it. On macOS, Option is AltGr and Command is Ctrl."""
    return {
        "key": press.key,
        "code": press.code,
        "keyCode": key_code,
        "shiftKey": press.shift,
        "ctrlKey": (is_control and system != "macos") or (press.alt_gr and system == "windows"),
        "metaKey": is_control and system == "macos",
        "altKey": press.alt_gr and system != "linux",
        "altGraph": press.alt_gr and system != "macos",
    }


def ask(events: list[Event]) -> list[dict[str, Any] | None]:
    command = [find_node(), "--input-type=module", "--eval", ASK, SHORTCUTS.as_uri()]
    run = subprocess.run(
        command, input=json.dumps(events), capture_output=True, text=True, timeout=TIMEOUT_S, check=True
    )
    answers: list[dict[str, Any] | None] = json.loads(run.stdout)
    return answers
