"""The manual's search, on SQLite's full-text index (FTS5), which finds the other forms of an English word too."""

import math
import sqlite3
from collections import Counter
from dataclasses import dataclass
from typing import Final

from markupsafe import Markup, escape

from host.site.manual.query import Term, as_name, read_terms

RESULTS_MAX: Final = 30
_RESULTS_PER_PAGE_MAX: Final = 3
"""One long reference would otherwise fill the list."""

_TEXTS: Final = "SELECT title, heading, text FROM passage WHERE rowid = ?"
# A better match has a lower bm25.
_MATCHES: Final = "SELECT rowid, -bm25(passage) FROM passage WHERE passage MATCH ?"
_EXCERPT_WORDS: Final = 36
_EXCERPT: Final = (
    f"SELECT snippet(passage, 3, ?, ?, '…', {_EXCERPT_WORDS}) FROM passage WHERE passage MATCH ? AND rowid = ?"
)
_MARK_START: Final = "\x02"
_MARK_END: Final = "\x03"

_SECTION_WEIGHTS: Final = {"title": 0.8, "heading": 0.7, "names": 0.0, "text": 1.0}
_ROW_WEIGHTS: Final = {"title": 0.4, "heading": 0.3, "names": 0.5, "text": 0.7}
"""What a term counts in each column. A row says less about its heading's topic than the text below that heading."""
_SYNONYM_WEIGHT: Final = 0.8
_VERBATIM_WEIGHT: Final = 3.0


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
class _Place:
    url: str
    anchor: str
    is_row: bool
    names: list[str]
    weight: float


class Search:
    """Searches a database that `indexing` has filled. Use it from one thread at a time."""

    def __init__(self, database: sqlite3.Connection) -> None:
        self._database = database
        self._places: dict[int, _Place] = {}
        (self._passage_count,) = database.execute("SELECT count(*) FROM place").fetchone()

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
                if self._has_verbatim(number, name):
                    scores[number] *= _VERBATIM_WEIGHT
        ranked = sorted(scores, key=scores.__getitem__, reverse=True)
        ranked.sort(key=lambda number: name not in self._place(number).names)
        chosen = self._spread(ranked, name)
        results = [self._result(number, " OR ".join(found), name) for number in chosen]
        return Answer(results, unknown_words, has_more=len(ranked) > len(chosen))

    def _place(self, number: int) -> _Place:
        if number not in self._places:
            found = self._database.execute("SELECT * FROM place WHERE number = ?", (number,))
            _, url, anchor, is_row, names, weight = found.fetchone()
            self._places[number] = _Place(url, anchor, is_row, names.splitlines(), weight)
        return self._places[number]

    def _has_verbatim(self, number: int, name: str) -> bool:
        _, heading, text = self._database.execute(_TEXTS, (number,)).fetchone()
        is_heading = not self._place(number).is_row and as_name(heading) == name
        return is_heading or name in text.lower()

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
        rarity = math.log(1 + self._passage_count / max(len(strengths), 1))
        return {number: strength * rarity for number, strength in strengths.items()}

    def _strengths(self, expression: str) -> dict[int, float]:
        """Add the weights of the columns that match. By its bm25, the text counts from a quarter to fully."""
        strengths: dict[int, float] = {}
        for column in _SECTION_WEIGHTS:
            matches = self._matches(f"{column} : {expression}")
            best = max(matches.values(), default=1.0)
            for number, score in matches.items():
                share = (1 + 3 * score / best) / 4 if column == "text" else 1.0
                place = self._place(number)
                weights = _ROW_WEIGHTS if place.is_row else _SECTION_WEIGHTS
                strengths[number] = strengths.get(number, 0.0) + share * weights[column] * place.weight
        return strengths

    def _spread(self, ranked: list[int], name: str) -> list[int]:
        chosen: list[int] = []
        per_page: Counter[str] = Counter()
        for number in ranked:
            place = self._place(number)
            per_page[place.url] += 1
            if name in place.names or per_page[place.url] <= _RESULTS_PER_PAGE_MAX:
                chosen.append(number)
        return chosen[:RESULTS_MAX]

    def _result(self, number: int, expression: str, name: str) -> Result:
        place = self._place(number)
        title, heading, text = self._database.execute(_TEXTS, (number,)).fetchone()
        (excerpt,) = self._database.execute(_EXCERPT, (_MARK_START, _MARK_END, expression, number)).fetchone()
        if name.startswith("-"):
            excerpt = _around_option(text, name) or excerpt
        marked = escape(excerpt).replace(_MARK_START, Markup("<mark>")).replace(_MARK_END, Markup("</mark>"))
        if not place.anchor:
            return Result(place.url, title, "", marked)
        return Result(f"{place.url}#{place.anchor}", title, heading, marked)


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


def _quoted(phrase: str) -> str:
    """The phrase as a string of FTS5, in which no character is an operator. SQLite ends a text at NUL."""
    return '"' + phrase.replace('"', '""').replace("\0", " ") + '"'
