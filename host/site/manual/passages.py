"""Divides a parsed page into the passages that the search finds, each with an anchor."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from markdown_it.tree import SyntaxTreeNode
from mdit_py_plugins.anchors.index import slugify

_ROW_ANCHOR_CHARACTERS_MAX: Final = 60
_WORDS_BESIDE_NAMES_MAX: Final = 3
"""As in "`429` Too Many Requests"."""


@dataclass(frozen=True, slots=True)
class Passage:
    """The text below one heading, or one row of a table there.

    `names` are the keys, commands or codes that a row explains: the code in its first cell.
    """

    heading: str
    anchor: str
    text: str
    is_row: bool = False
    names: tuple[str, ...] = ()


def text_of(node: SyntaxTreeNode) -> str:
    if node.type in ("text", "code_inline", "fence", "code_block"):
        return node.content
    if node.type in ("softbreak", "hardbreak", "html_inline"):
        return " "
    is_inline = node.type == "inline" or not node.block
    separator = "" if is_inline else " "
    return separator.join(text_of(child) for child in node.children)


def anchor_of(node: SyntaxTreeNode) -> str:
    return str(node.attrs.get("id", ""))


def _rows_of(node: SyntaxTreeNode) -> list[SyntaxTreeNode]:
    """The rows of all tables in the node, without the tables' heads."""
    bodies = [each for each in node.walk() if each.type == "tbody"]
    return [row for body in bodies for row in body.children]


def name_rows(tree: SyntaxTreeNode) -> None:
    """Give each row an anchor from its first cell. No heading's anchor has a dot, so the two kinds never collide."""
    taken: set[str] = set()
    for row in _rows_of(tree):
        words = slugify(text_of(row.children[0]))
        wanted = f"row.{words[:_ROW_ANCHOR_CHARACTERS_MAX]}"
        anchor = wanted
        number = 1
        while anchor in taken:
            number += 1
            anchor = f"{wanted}.{number}"
        taken.add(anchor)
        row.attrs["id"] = anchor


def _blocks_by_heading(tree: SyntaxTreeNode) -> list[list[SyntaxTreeNode]]:
    """The page's blocks in groups, each of which begins with its heading. The first group may lack one."""
    groups: list[list[SyntaxTreeNode]] = []
    for block in tree.children:
        if block.type == "heading" or not groups:
            groups.append([])
        groups[-1].append(block)
    return groups


def passages_of(tree: SyntaxTreeNode) -> Iterator[Passage]:
    for blocks in _blocks_by_heading(tree):
        heading = text_of(blocks[0]) if blocks[0].type == "heading" else ""
        prose = [text_of(block) for block in blocks if block.type not in ("heading", "table")]
        yield Passage(heading, anchor_of(blocks[0]), " ".join(prose))
        for table in (block for block in blocks if block.type == "table"):
            for row in _rows_of(table):
                yield _passage_of_row(heading, row)


def _passage_of_row(heading: str, row: SyntaxTreeNode) -> Passage:
    cells = [text_of(cell) for cell in row.children]
    text = " · ".join(cell for cell in cells if cell)
    return Passage(heading, anchor_of(row), text, is_row=True, names=_names_in(row.children[0]))


def _names_in(cell: SyntaxTreeNode) -> tuple[str, ...]:
    """The code in a cell that lists names. A cell with a sentence only mentions its code."""
    prose = " ".join(each.content for each in cell.walk() if each.type == "text")
    if len(re.findall(r"\w+", prose)) > _WORDS_BESIDE_NAMES_MAX:
        return ()
    return tuple(each.content for each in cell.walk() if each.type == "code_inline")
