"""The manual lists each error code that the gateway's source spells out, and no code that the source lacks."""

import ast
import re
from collections.abc import Iterator

from plugins.gateway.core.errors import _CLOCKS
from tests.manual.pages import DOCS, read

SOURCE = DOCS.parent / "plugins" / "gateway"
FILES = [path for path in SOURCE.rglob("*.py") if "simulated" not in path.relative_to(SOURCE).parts]
PLACE_OF_CODE = {"ApiError": 1, "lacking": 1, "unanswered": 1, "failed": 1, "_fault": 0}
"""The functions that take an error code, with the position of that argument."""
BUILT_FROM_PARTS = {"filter_unavailable"}


def code_arguments(call: ast.Call) -> Iterator[ast.expr]:
    place = PLACE_OF_CODE.get(ast.unparse(call.func))
    if place is not None:
        yield from call.args[place : place + 1]
    yield from (keyword.value for keyword in call.keywords if keyword.arg == "code")


def codes_in(text: str) -> Iterator[str]:
    calls = [node for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Call)]
    for call in calls:
        for argument in code_arguments(call):
            yield from re.findall(r"'([a-z_]+)'", ast.unparse(argument))
    # A faulty line of a batch has its code at the start of the message.
    yield from re.findall(r'ValueError\(f?"([a-z]+_[a-z_]+): ', text if "def read_lines(" in text else "")


def listed_codes() -> set[str]:
    first_cells = re.findall(r"^\| (`.*?) \|", read("gateway/errors.md"), re.MULTILINE)
    return set(re.findall(r"`([\w-]+)`", " ".join(first_cells)))


def test_every_code_of_the_source_is_listed() -> None:
    codes = {code for code, _ in _CLOCKS.values()}
    for path in FILES:
        codes.update(codes_in(path.read_text()))
    assert {"breaker_open", "upstream_error", "upstream_incomplete", "mismatched_url", "empty_file"} <= codes
    assert codes - listed_codes() == set()


def test_every_listed_code_is_in_the_source() -> None:
    source = "".join(path.read_text() for path in FILES)
    missing = {code for code in listed_codes() if code not in source}
    assert missing == BUILT_FROM_PARTS
