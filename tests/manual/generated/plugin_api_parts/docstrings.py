"""Turns a docstring into Markdown.

A docstring may have paragraphs, lists, fenced code, and the sections `Args:`, `Returns:` and `Raises:`. It links to a
page of the manual by the page's path from the repository's root.
"""

import posixpath
import re
from collections.abc import Mapping

BLOCK = re.compile(r"^```.*?^```$|(?:^[^\n]+\n?)+", re.DOTALL | re.MULTILINE)
SECTIONS = {"Args:": "Arguments:", "Returns:": "Returns:", "Raises:": "Raises:"}
LIST_ITEM = re.compile(r"^(?=- |\d+\. )", re.MULTILINE)
SECTION_ITEM = re.compile(r"^(?= {4}\S)", re.MULTILINE)
LINK_OR_CODE = re.compile(r"\[(?P<text>[^\[\]]+)\]\((?P<path>docs/[^)]+)\)|`(?P<code>[^`]+)`")
FOLDER = "docs/plugins"


def _one_line(text: str) -> str:
    return " ".join(text.split())


def _section(title: str, text: str) -> str:
    if title == "Returns:":
        return f"{title} {_one_line(text)}"
    lines = []
    for item in filter(None, SECTION_ITEM.split(text)):
        subjects, _, meaning = _one_line(item).partition(": ")
        names = ", ".join(f"`{name}`" for name in subjects.split(", "))
        lines.append(f"- {names}: {meaning}")
    return "\n".join([SECTIONS[title], "", *lines])


def _unwrapped(block: str) -> str:
    first_line, _, rest = block.partition("\n")
    if first_line in SECTIONS:
        return _section(first_line, rest)
    if LIST_ITEM.match(block):
        return "\n".join(_one_line(item) for item in LIST_ITEM.split(block) if item)
    return _one_line(block)


def blocks_of(docstring: str, addresses: Mapping[str, str]) -> list[str]:
    """The docstring's blocks as Markdown. The first mention of each name in `addresses` links to its address."""
    unlinked = dict(addresses)

    def link(match: re.Match[str]) -> str:
        if match["path"]:
            return f"[{match['text']}]({posixpath.relpath(match['path'], FOLDER)})"
        address = unlinked.pop(match["code"], None)
        return f"[{match[0]}]({address})" if address else match[0]

    blocks = []
    for block in BLOCK.findall(docstring):
        is_code = block.startswith("```")
        blocks.append(block if is_code else LINK_OR_CODE.sub(link, _unwrapped(block)))
    return blocks
