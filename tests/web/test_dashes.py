"""A dashed line means a fault, in every style sheet of the site."""

import re
from pathlib import Path

WEB = Path(__file__).parents[2] / "web"
RULE = re.compile(r"([^{}]+)\{([^{}]*)\}")
COMMENT = re.compile(r"/\*.*?\*/", re.DOTALL)
DASHES = re.compile(r"\b(dashed|dotted|stroke-dasharray:(?! none))")
FAULT = re.compile(
    r"fault|fail|down|dead|cut|lost|refused|network|split|half_open|link-odd|life-dashed|diagram \.dashed"
)
"""The words by which selectors name a fault. The last three are a bad link, a degraded plugin and a failure's path."""


def test_only_faults_are_dashed() -> None:
    others = [
        f"{sheet.relative_to(WEB)}: {selector.strip()}"
        for sheet in sorted(WEB.rglob("*.css"))
        for selector, body in RULE.findall(COMMENT.sub("", sheet.read_text(encoding="utf-8")))
        if DASHES.search(body) and not FAULT.search(selector)
    ]
    assert others == []
