"""Keeps the manual's pages and its index. Each is read once, when the first visitor needs it."""

import json
import sqlite3
import weakref
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from host.base.errors import HttpProblem
from host.site.manual.index_file import prepared_path
from host.site.manual.places import MANUAL, Places
from host.site.manual.search import Answer, Search

if TYPE_CHECKING:
    from host.site.manual.markdown import Document


@contextmanager
def _needing_fts5() -> Iterator[None]:
    try:
        yield
    except sqlite3.OperationalError as error:
        detail = f"the manual's index needs a Python whose SQLite has FTS5, but SQLite says: {error}"
        raise HttpProblem(501, detail) from error


class Library:
    """The manual below `root`. All methods read files, so call them in a thread, one call at a time."""

    def __init__(self, root: Path) -> None:
        self._places = Places(root)
        self._documents: dict[str, Document] = {}
        self._prepared = root.absolute() / prepared_path(self._places)

    def document(self, url: str) -> Document:
        """The page at this address. Raises `HttpProblem` 404 if there is none."""
        # A search needs no Markdown parser, and importing it takes longer than the search.
        from host.site.manual.markdown import read_document

        if url not in self._places.pages:
            raise HttpProblem(404, f"the manual has no page {url}. {MANUAL} lists all pages")
        if url not in self._documents:
            self._documents[url] = read_document(self._places, url)
        return self._documents[url]

    @cached_property
    def chapters(self) -> list[dict[str, Any]]:
        """The list of pages that stands beside each page."""
        if not self._prepared.exists():
            return self.document(MANUAL).chapters()
        (chapters,) = self._index.execute("SELECT chapters FROM contents").fetchone()
        return list(json.loads(chapters))

    def attachment(self, path: str) -> bytes:
        """A file that a page links to. Raises `HttpProblem` 404 for any other file, such as an operator's own."""
        if path not in self._places.attachments or not self._is_linked(path):
            raise HttpProblem(404, f"no page of the manual offers the file {path}")
        return (self._places.root / path).read_bytes()

    def search(self, question: str) -> Answer:
        """Search all pages. Raises `HttpProblem` 501 if Python's SQLite cannot search."""
        with _needing_fts5():
            return self._search.search(question)

    def _is_linked(self, path: str) -> bool:
        with _needing_fts5():
            found = self._index.execute("SELECT 1 FROM linked_path WHERE path = ?", (path,))
        return found.fetchone() is not None

    @cached_property
    def _search(self) -> Search:
        return Search(self._index)

    @cached_property
    def _index(self) -> sqlite3.Connection:
        """The prepared index. If somebody has edited a page since, all pages are read instead."""
        if self._prepared.exists():
            index = sqlite3.connect(f"{self._prepared.as_uri()}?immutable=1", uri=True, check_same_thread=False)
        else:
            from host.site.manual.indexing import index_of

            index = index_of(self.document(url) for url in self._places.pages)
        weakref.finalize(self, index.close)
        return index
