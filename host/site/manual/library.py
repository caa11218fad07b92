"""Keeps the manual's pages and its search index. Each is made once, when the first visitor needs it."""

import sqlite3
import weakref
from functools import cached_property
from pathlib import Path

from host.base.errors import HttpProblem
from host.site.manual.markdown import Document, read_document
from host.site.manual.places import MANUAL, Places
from host.site.manual.search import Answer, SearchIndex


class Library:
    """The manual below `root`. All methods read files, so call them in a thread, one call at a time."""

    def __init__(self, root: Path) -> None:
        self._places = Places(root)
        self._documents: dict[str, Document] = {}

    def document(self, url: str) -> Document:
        """The page at this address. Raises `HttpProblem` 404 if there is none."""
        if url not in self._places.pages:
            raise HttpProblem(404, f"the manual has no page {url}. {MANUAL} lists all pages")
        if url not in self._documents:
            self._documents[url] = read_document(self._places, url)
        return self._documents[url]

    def attachment(self, path: str) -> bytes:
        """A file that a page links to. Raises `HttpProblem` 404 for any other file, such as an operator's own."""
        if path not in self._places.attachments or path not in self._linked_paths:
            raise HttpProblem(404, f"no page of the manual offers the file {path}")
        return (self._places.root / path).read_bytes()

    def search(self, question: str) -> Answer:
        """Search all pages. The first call reads them. Raises `HttpProblem` 501 if Python's SQLite cannot search."""
        return self._index.search(question)

    def _all_documents(self) -> list[Document]:
        return [self.document(url) for url in self._places.pages]

    @cached_property
    def _linked_paths(self) -> set[str]:
        return {path for document in self._all_documents() for path in document.linked_paths}

    @cached_property
    def _index(self) -> SearchIndex:
        try:
            index = SearchIndex(self._all_documents())
        except sqlite3.OperationalError as error:
            detail = f"the search needs a Python whose SQLite has FTS5, but SQLite says: {error}"
            raise HttpProblem(501, detail) from error
        weakref.finalize(self, index.close)
        return index
