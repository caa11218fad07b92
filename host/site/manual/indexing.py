"""Reads all pages of the manual into an index. As a program, it writes that index to its file.

`make` and the wheel's build run this program, because reading all pages takes seconds.
"""

import json
import os
import re
import sqlite3
import sys
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path, PurePosixPath
from typing import Final

from host.site.manual.index_file import prepared_path
from host.site.manual.markdown import Document, read_document
from host.site.manual.passages import Passage
from host.site.manual.places import INDEX_PATH, Places
from host.site.manual.query import as_name

_TABLES: Final = """
CREATE VIRTUAL TABLE passage USING fts5(title, heading, names, text, tokenize = 'porter unicode61');
CREATE TABLE place (number INTEGER PRIMARY KEY, url, anchor, is_row, names, weight);
CREATE TABLE linked_path (path PRIMARY KEY);
CREATE TABLE contents (chapters);
"""
"""A passage's `rowid` is the `number` of its place. A page's first passage has no anchor."""

_BACKGROUND: Final = (
    "docs/development/",
    "docs/reports/",
    "SECURITY.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "plugins/",
)
"""The pages for Quartet's developers, and those about its past. Users rarely look for them."""
_BACKGROUND_WEIGHT: Final = 0.5
_REFERENCE_WEIGHT: Final = 0.75
"""A guide answers a question in words better than a reference does. An exact name still finds the reference first."""
_HOST_WEIGHT: Final = 1.15
"""A system may have backups and certificates too, but more people look for those of the host."""
_COMMAND: Final = re.compile(r"[a-z][a-z-]*( [a-z][a-z-]*)*(?= |$)")
_CONFIGURATION_SECTION: Final = re.compile(r"\[([\w.]+)\]")


def index_of(documents: Iterable[Document]) -> sqlite3.Connection:
    """An index in memory. Raises `sqlite3.OperationalError` if this SQLite lacks FTS5."""
    database = sqlite3.connect(":memory:", check_same_thread=False)
    database.executescript(_TABLES)
    by_path = {document.path: document for document in documents}
    linked_paths = {path for document in by_path.values() for path in document.linked_paths}
    database.executemany("INSERT INTO linked_path VALUES (?)", [(path,) for path in sorted(linked_paths)])
    # The contents only repeat the titles of the other pages.
    contents = by_path.pop(INDEX_PATH, None)
    chapters = [] if contents is None else contents.chapters()
    database.execute("INSERT INTO contents VALUES (?)", (json.dumps(chapters),))
    reference_urls = _reference_urls(contents)
    for document in by_path.values():
        weight = _weight_of(document, is_reference=document.url in reference_urls)
        for passage in document.passages:
            _add(database, document, passage, weight)
    database.commit()
    return database


def write_index(places: Places, path: Path) -> None:
    """The file appears only when it is complete."""
    documents = [read_document(places, url) for url in places.pages]
    partial = path.with_suffix(f".{os.getpid()}")
    path.parent.mkdir(parents=True, exist_ok=True)
    with closing(index_of(documents)) as database:
        partial.write_bytes(database.serialize())
    partial.replace(path)


def _add(database: sqlite3.Connection, document: Document, passage: Passage, weight: float) -> None:
    names = sorted(_names_of(document, passage))
    texts = (document.title, passage.heading, " ".join(names), passage.text)
    number = database.execute("INSERT INTO passage VALUES (?, ?, ?, ?)", texts).lastrowid
    anchor = "" if passage.anchor == document.anchor else passage.anchor
    place = (number, document.url, anchor, passage.is_row, "\n".join(names), weight)
    database.execute("INSERT INTO place VALUES (?, ?, ?, ?, ?, ?)", place)


def _reference_urls(contents: Document | None) -> set[str]:
    """The pages that the contents list under a system's "Reference"."""
    if contents is None:
        return set()
    return {link.url for section in contents.sections for link in section.links if link.part == "Reference"}


def _weight_of(document: Document, *, is_reference: bool) -> float:
    if document.path.startswith(_BACKGROUND):
        return _BACKGROUND_WEIGHT
    if is_reference:
        return _REFERENCE_WEIGHT
    if document.path.startswith("docs/operating/"):
        return _HOST_WEIGHT
    return 1.0


def _names_of(document: Document, passage: Passage) -> frozenset[str]:
    """A row's names, also a key with its section's name in front, and a command without its options."""
    # A report only measures the commands in its rows.
    if document.path.startswith("docs/reports/"):
        return frozenset()
    names = {as_name(name) for name in passage.names}
    section = _CONFIGURATION_SECTION.search(passage.heading)
    if section is not None:
        names |= {f"{section[1].lower()}.{name}" for name in names}
    # A plugin's pages are in a folder of its name, and may list its commands without that name.
    folder = PurePosixPath(document.path).parent.name
    for name in passage.names:
        command = _COMMAND.match(as_name(name))
        if command is not None:
            names |= {command[0], f"{folder} {command[0]}"}
    return frozenset(names)


def main(folder: Path) -> None:
    """Bring the index below `folder` up to date with the manual in the working directory."""
    places = Places(Path())
    path = folder / prepared_path(places)
    if path.exists():
        return
    for outdated in path.parent.glob("*.sqlite"):
        outdated.unlink(missing_ok=True)
    try:
        write_index(places, path)
    except sqlite3.OperationalError as error:
        sys.stderr.write(f"The manual has no search, which needs a Python whose SQLite has FTS5: {error}\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
