"""Reads code blocks and commands from the manual's Markdown."""

import re
from collections.abc import Iterator
from pathlib import Path

DOCS = Path(__file__).parents[2] / "docs"
SECTIONS = ("operating", "frontrow", "raft", "liveboard", "gateway")
PART = re.compile(
    r"^ *```(?P<language>\w*)\n(?P<fenced>(?s:.*?))^ *```$"
    r"|(?<=\n\n)(?P<indented>(?: {4}.*\n)+)"
    r"|^(?P<table>(?:\|.*\n)+)",
    re.MULTILINE,
)
NO_COMMANDS = re.compile(r" *(POST /|error: |\$ |liveboard-certificate)")
"""The start of an indented block of routes or of output."""


def read(page: str) -> str:
    return (DOCS / page).read_text(encoding="utf-8")


def pages(*sections: str) -> list[str]:
    """The pages of these folders, in the order of the index."""
    return re.findall(rf"^\| \[.*?\]\(((?:{'|'.join(sections)})/.*?)\)", read("README.md"), re.MULTILINE)


def blocks(language: str, text: str) -> list[str]:
    return [part["fenced"] for part in PART.finditer(text) if part["language"] == language]


def commands(text: str) -> Iterator[str]:
    """Yield the commands of blocks and tables in their order, each as one line."""
    for part in PART.finditer(text):
        if part["table"] and re.match(r".*\| (command|do) \|", part["table"]):
            yield from re.findall(r"(?:^\||\||then) `((?:quartet|python|curl) [^`]*)`", part["table"], re.MULTILINE)
        elif part["language"] in ("sh", "bash") or (part["indented"] and not NO_COMMANDS.match(part["indented"])):
            lines = re.sub(r"\\\n *", "", part["fenced"] or part["indented"]).splitlines()
            yield from filter(None, map(str.strip, lines))
