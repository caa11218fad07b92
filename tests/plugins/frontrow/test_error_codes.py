"""The reference lists exactly the error codes that FrontRow's API can answer with."""

import ast
import re
from pathlib import Path

from plugins.frontrow.orders import checks, vouchers
from plugins.frontrow.sale import reductions

ROOT = Path(__file__).parents[3]
SOURCE = ROOT / "plugins" / "frontrow"
ONLY_FOR_THE_OFFICE = {"office/date_changes.py", "office/desk.py", "office/reservations.py"}
"""The office's pages turn the refusals of these modules into sentences."""
COMPUTED_CODES = {
    "orders/checks.py": set(checks._WORDS),
    "orders/pricing.py": {reductions.REFUSAL},
    "orders/routes.py": {"expired", "cancelled"},
    "orders/vouchers.py": set(vouchers.REFUSALS),
    "sale/reductions.py": {reductions.REFUSAL},
}
"""The codes of each module that gives a problem its type through a variable."""


def codes_in(module: str) -> set[str]:
    codes: set[str] = set()
    for node in ast.walk(ast.parse((SOURCE / module).read_text(encoding="utf-8"))):
        if not isinstance(node, ast.Call) or ast.unparse(node.func) != "HttpProblem":
            continue
        for value in (keyword.value for keyword in node.keywords if keyword.arg == "type"):
            if isinstance(value, ast.Constant):
                codes.add(str(value.value))
            else:
                assert module in COMPUTED_CODES, f"add the codes of {module} to COMPUTED_CODES"
                codes |= COMPUTED_CODES[module]
    return codes


def test_reference_lists_every_error_code_of_the_api() -> None:
    modules = {path.relative_to(SOURCE).as_posix() for path in SOURCE.rglob("*.py")}
    in_source = {code for module in modules - ONLY_FOR_THE_OFFICE for code in codes_in(module)}
    reference = (ROOT / "docs" / "frontrow" / "reference.md").read_text(encoding="utf-8")
    section = reference.partition("\n## Error codes\n")[2].partition("\n## ")[0]
    listed = re.findall(r"^\| `([a-z-]+)` \|", section, re.MULTILINE)
    assert set(listed) == in_source
