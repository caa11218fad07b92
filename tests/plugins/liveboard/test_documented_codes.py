"""The manual has a table row for each code that Liveboard answers with, so that a search for the code finds it."""

import re
from pathlib import Path

from plugins.liveboard import extension
from plugins.liveboard.core.admission import Refusal
from plugins.liveboard.core.frames import ByeReason
from tests.manual.pages import read


def codes_in_table(page: str, header: str) -> set[str]:
    """The first column of the page's table that begins with this header."""
    text = read(page).partition(f"\n| {header} |")[2]
    table = text.partition("\n\n")[0]
    return set(re.findall(r"^\| `(\w+)` \|", table, re.MULTILINE))


def numbers_of(constants: type) -> list[int]:
    return [int(getattr(constants, name)) for name in vars(constants) if name.isupper()]


def test_every_close_code_has_a_row() -> None:
    codes = {str(4000 + reason) for reason in numbers_of(ByeReason)}
    assert codes_in_table("liveboard/protocol.md", "close code") == codes


def test_every_reason_for_a_refused_operation_has_a_row() -> None:
    reasons = {str(reason) for reason in numbers_of(Refusal)}
    assert codes_in_table("liveboard/protocol.md", "`reason`") == reasons


def test_every_code_of_a_board_error_is_listed() -> None:
    folder = Path(extension.__file__).with_name("for_plugins")
    source = "".join(path.read_text(encoding="utf-8") for path in folder.glob("*.py"))
    codes = set(re.findall(r'BoardError\(.*, "(\w+)"\)', source))
    section = read("plugins/liveboard-classes.md").partition("### `BoardError.code`")[2]
    assert set(re.findall(r"^- `(\w+)`:", section, re.MULTILINE)) == codes
