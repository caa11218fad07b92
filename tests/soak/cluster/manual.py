"""Reads the manual's files, and replaces their example addresses, paths and secrets."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Final

FOLDER: Final = Path(__file__).parents[3] / "deploy" / "cluster"
_COMMENT: Final = re.compile(r"^\s*[#;].*\n", re.MULTILINE)
_EXAMPLE: Final = re.compile(r"\b10\.\d+\.\d+\.\d+|\.example\b|_SECRET\b")


def adapted(name: str, replacements: Mapping[str, object]) -> str:
    """The file without its comments. Each replacement must apply, and no example may remain."""
    text = _COMMENT.sub("", (FOLDER / name).read_text())
    unused = [example for example in replacements if example not in text]
    assert not unused, f"{name} no longer has {unused}"
    longest_first = "|".join(map(re.escape, sorted(replacements, key=len, reverse=True)))
    text = re.sub(longest_first, lambda found: str(replacements[found[0]]), text)
    left = _EXAMPLE.findall(text)
    assert not left, f"{name} has examples that the soak does not replace: {left}"
    return text


def settings_in(text: str) -> dict[str, str]:
    """The lines of the form `name = value`, without the quotes of the values."""
    pairs = (line.split("=", 1) for line in text.splitlines() if line)
    return {name.strip(): value.strip().strip("'") for name, value in pairs}
