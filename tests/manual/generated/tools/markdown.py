"""Turns the plain texts of the code into Markdown."""

import re
from collections.abc import Iterable, Sequence
from typing import Final

_CODE: Final = re.compile(
    r"""
    `[^`]+`
    | /-/manual/[\w/-]+(?:\#[\w-]+)?
    | (?<![\w-])--set\ [\w.]+=[^\s,;]*[^\s,;.]
    | (?<![\w-])--[a-z][\w-]*
    | (?<![\w/.:])(?:https?://|/(?=[\w-]))[^\s,;)]*[^\s,;).:]
    | (?<![\w.*/'"-])\$?[a-zA-Z][\w.]*_[\w.]*[\w*](?![\w*/'"-])
    """,
    re.VERBOSE,
)
"""What a plain text means as code: backticks, options, addresses, and names with an underscore."""
_MANUAL_ADDRESS: Final = re.compile(r"/-/manual/(?P<page>[\w/-]+)(?P<anchor>#[\w-]+)?")


def from_plain(text: str) -> str:
    """One line of Markdown that shows this text. An address of the manual becomes a link."""
    line = " ".join(text.split())
    parts = []
    end = 0
    for code in _CODE.finditer(line):
        parts.append(_escaped(line[end : code.start()]))
        parts.append(_code(code[0]))
        end = code.end()
    parts.append(_escaped(line[end:]))
    return "".join(parts)


def sentence(text: str) -> str:
    """The text with a capital letter and a full stop, which help texts leave out."""
    if re.match(r"[a-z][a-z'-]*(?:[ ,;:]|$)", text):
        text = text[0].upper() + text[1:]
    return text if text.endswith((".", "?", "!", "…")) else f"{text}."


def table(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [_row(head), _row(["---"] * len(head)), *map(_row, rows)]
    return "\n".join(lines)


def _row(cells: Sequence[str]) -> str:
    escaped = [cell.replace("|", r"\|") for cell in cells]
    return f"| {' | '.join(escaped)} |"


def _escaped(text: str) -> str:
    return re.sub(r"[\\*<`\[]|(?<!\w)_|_(?!\w)|&(?=\w+;)", r"\\\g<0>", text)


def _code(text: str) -> str:
    if address := _MANUAL_ADDRESS.fullmatch(text):
        return f"[{text}](../{address['page']}.md{address['anchor'] or ''})"
    return f"`{text.strip('`')}`"
