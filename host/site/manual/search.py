"""The manual's search, on SQLite's full-text index (FTS5), which finds the other forms of an English word too."""

import math
import re
import sqlite3
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Final

from markupsafe import Markup, escape

from host.site.manual.markdown import Document
from host.site.manual.passages import Passage
from host.site.manual.places import INDEX_PATH
from host.site.manual.query import Term, as_name, read_terms

RESULTS_MAX: Final = 30
_RESULTS_PER_PAGE_MAX: Final = 3
"""One long reference would otherwise fill the list."""

_CREATE: Final = "CREATE VIRTUAL TABLE passage USING fts5(title, heading, names, text, tokenize = 'porter unicode61')"
_INSERT: Final = "INSERT INTO passage (rowid, title, heading, names, text) VALUES (?, ?, ?, ?, ?)"
# A better match has a lower bm25.
_MATCHES: Final = "SELECT rowid, -bm25(passage) FROM passage WHERE passage MATCH ?"
_EXCERPT_WORDS: Final = 36
_EXCERPT: Final = (
    f"SELECT snippet(passage, 3, ?, ?, '…', {_EXCERPT_WORDS}) FROM passage WHERE passage MATCH ? AND rowid = ?"
)
_MARK_START: Final = "\x02"
_MARK_END: Final = "\x03"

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
_SECTION_WEIGHTS: Final = {"title": 0.8, "heading": 0.7, "names": 0.0, "text": 1.0}
_ROW_WEIGHTS: Final = {"title": 0.4, "heading": 0.3, "names": 0.5, "text": 0.7}
"""What a term counts in each column. A row says less about its heading's topic than the text below that heading."""
_SYNONYM_WEIGHT: Final = 0.8
_VERBATIM_WEIGHT: Final = 3.0
_COMMAND: Final = re.compile(r"[a-z][a-z-]*( [a-z][a-z-]*)*(?= |$)")
_CONFIGURATION_SECTION: Final = re.compile(r"\[([\w.]+)\]")


@dataclass(frozen=True, slots=True)
class Result:
    """A place in the manual, with the text around the words that were found."""

    url: str
    page: str
    heading: str
    excerpt: Markup


@dataclass(frozen=True, slots=True)
class Answer:
    """The best results, and the question's words that stand nowhere in the manual. `has_more` results were left out."""

    results: list[Result]
    unknown_words: list[str]
    has_more: bool


@dataclass(frozen=True, slots=True)
class _Entry:
    document: Document
    passage: Passage
    names: frozenset[str]
    weights: dict[str, float]


class SearchIndex:
    """An index in memory. Use it from one thread at a time. Raises `sqlite3.Error` if this SQLite lacks FTS5."""

    def __init__(self, documents: Iterable[Document]) -> None:
        self._entries: list[_Entry] = []
        self._database = sqlite3.connect(":memory:", check_same_thread=False)
        self._database.execute(_CREATE)
        by_path = {document.path: document for document in documents}
        # The contents only repeat the titles of the other pages.
        contents = by_path.pop(INDEX_PATH, None)
        self._reference_urls = _reference_urls(contents)
        for document in by_path.values():
            for passage in document.passages:
                self._add(document, passage)

    def close(self) -> None:
        """Free the index."""
        self._database.close()

    def search(self, question: str) -> Answer:
        """A row whose name is the whole question comes first. Then come the passages with the most telling terms."""
        scores: dict[int, float] = {}
        terms_found: Counter[int] = Counter()
        found: list[str] = []
        unknown_words: list[str] = []
        for term in read_terms(question):
            expressions = self._expressions(term)
            if not expressions:
                unknown_words.append(term.text)
            found += expressions
            for number, score in self._scores(expressions).items():
                scores[number] = scores.get(number, 0.0) + score
                terms_found[number] += 1
        for number in scores:
            scores[number] *= terms_found[number]
        name = as_name(question)
        if not name.isalnum():
            # A pasted command, option or message stands in the manual as it is. The index ignores its punctuation.
            for number in scores:
                if _has_verbatim(self._entries[number].passage, name):
                    scores[number] *= _VERBATIM_WEIGHT
        ranked = sorted(scores, key=scores.__getitem__, reverse=True)
        ranked.sort(key=lambda number: name not in self._entries[number].names)
        chosen = self._spread(ranked, name)
        results = [self._result(number, " OR ".join(found), name) for number in chosen]
        return Answer(results, unknown_words, has_more=len(ranked) > len(chosen))

    def _add(self, document: Document, passage: Passage) -> None:
        names = _names_of(document, passage)
        of_kind = _ROW_WEIGHTS if passage.is_row else _SECTION_WEIGHTS
        of_page = _weight_of(document, is_reference=document.url in self._reference_urls)
        weights = {column: weight * of_page for column, weight in of_kind.items()}
        number = len(self._entries)
        self._entries.append(_Entry(document, passage, names, weights))
        name_words = " ".join(sorted(names))
        self._database.execute(_INSERT, (number, document.title, passage.heading, name_words, passage.text))

    def _matches(self, expression: str) -> dict[int, float]:
        return dict(self._database.execute(_MATCHES, (expression,)))

    def _expressions(self, term: Term) -> dict[str, float]:
        """FTS5's expressions that find a term, each with its weight. An unknown word may be the beginning of others."""
        weights = {_quoted(synonym): _SYNONYM_WEIGHT for synonym in term.synonyms}
        weights[_quoted(term.text)] = 1.0
        known = {expression: weight for expression, weight in weights.items() if self._matches(expression)}
        beginning = f"{_quoted(term.text)} *"
        if not known and self._matches(beginning):
            return {beginning: 1.0}
        return known

    def _scores(self, expressions: dict[str, float]) -> dict[int, float]:
        """How well each passage matches one term. The fewer passages have the term, the more it counts."""
        strengths: dict[int, float] = {}
        for expression, weight in expressions.items():
            for number, strength in self._strengths(expression).items():
                strengths[number] = max(strengths.get(number, 0.0), strength * weight)
        rarity = math.log(1 + len(self._entries) / max(len(strengths), 1))
        return {number: strength * rarity for number, strength in strengths.items()}

    def _strengths(self, expression: str) -> dict[int, float]:
        """Add the weights of the columns that match. By its bm25, the text counts from a quarter to fully."""
        strengths: dict[int, float] = {}
        for column in _SECTION_WEIGHTS:
            matches = self._matches(f"{column} : {expression}")
            best = max(matches.values(), default=1.0)
            for number, score in matches.items():
                share = (1 + 3 * score / best) / 4 if column == "text" else 1.0
                strengths[number] = strengths.get(number, 0.0) + share * self._entries[number].weights[column]
        return strengths

    def _spread(self, ranked: list[int], name: str) -> list[int]:
        chosen: list[int] = []
        per_page: Counter[str] = Counter()
        for number in ranked:
            entry = self._entries[number]
            per_page[entry.document.url] += 1
            if name in entry.names or per_page[entry.document.url] <= _RESULTS_PER_PAGE_MAX:
                chosen.append(number)
        return chosen[:RESULTS_MAX]

    def _result(self, number: int, expression: str, name: str) -> Result:
        entry = self._entries[number]
        (excerpt,) = self._database.execute(_EXCERPT, (_MARK_START, _MARK_END, expression, number)).fetchone()
        if name.startswith("-"):
            excerpt = _around_option(entry.passage.text, name) or excerpt
        marked = escape(excerpt).replace(_MARK_START, Markup("<mark>")).replace(_MARK_END, Markup("</mark>"))
        if entry.passage.anchor == entry.document.anchor:
            return Result(entry.document.url, entry.document.title, "", marked)
        url = f"{entry.document.url}#{entry.passage.anchor}"
        return Result(url, entry.document.title, entry.passage.heading, marked)


def _has_verbatim(passage: Passage, name: str) -> bool:
    is_heading = not passage.is_row and as_name(passage.heading) == name
    return is_heading or name in passage.text.lower()


def _around_option(text: str, option: str) -> str | None:
    """The words around an option. The index cannot tell `--set` from "set", so its excerpt may lack the option."""
    before, found, after = text.partition(option)
    if not found:
        return None
    start = before.rsplit(" ", _EXCERPT_WORDS // 2)
    end = after.split(" ", _EXCERPT_WORDS // 2)
    if len(start) > _EXCERPT_WORDS // 2:
        start[0] = "…"
    if len(end) > _EXCERPT_WORDS // 2:
        end[-1] = "…"
    return " ".join(start) + _MARK_START + option + _MARK_END + " ".join(end)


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


def _quoted(phrase: str) -> str:
    """The phrase as a string of FTS5, in which no character is an operator. SQLite ends a text at NUL."""
    return '"' + phrase.replace('"', '""').replace("\0", " ") + '"'
