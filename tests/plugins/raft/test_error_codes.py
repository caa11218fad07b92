"""The reference lists every code that the store, the lab and the library give to an error."""

import ast
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final, get_args

from quartet_raft.core.effects import Reason
from tests.manual.pages import read

ROOT: Final = Path(__file__).parents[3]
CODE: Final = re.compile(r"[a-z]+(?:-[a-z]+)*")
HELPERS: Final = {"login.py": "_refusal", "gate.py": "_refuse", "members.py": "MembershipError"}
"""For each of these files, the call that takes a code as a positional argument."""


def arguments_with_codes(file: Path) -> Iterator[ast.expr]:
    for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
        if not isinstance(node, ast.Call) or not isinstance(node.func, ast.Name):
            continue
        if node.func.id == "HttpProblem":
            yield from (keyword.value for keyword in node.keywords if keyword.arg == "type")
        elif node.func.id == HELPERS.get(file.name):
            yield from node.args


def codes_in_the_source() -> set[str]:
    # The gate passes "stopping" through a constant.
    codes = {"stopping", *get_args(Reason)}
    for file in [*ROOT.glob("plugins/raft/**/*.py"), *ROOT.glob("quartet_raft/**/*.py")]:
        for argument in arguments_with_codes(file):
            constants = [node.value for node in ast.walk(argument) if isinstance(node, ast.Constant)]
            codes.update(text for text in constants if isinstance(text, str) and CODE.fullmatch(text))
    return codes


def test_the_reference_lists_the_codes_of_the_source() -> None:
    section = read("raft/reference.md").partition("\n## Error codes\n")[2].partition("\n## ")[0]
    first_cells = " ".join(re.findall(r"^\| (`.*?) \|", section, re.MULTILINE))
    assert set(CODE.findall(first_cells)) == codes_in_the_source()
