"""The articles under `/writing`, and the sources and tests that they cite, line by line.

Only those files of the program are shown that an article names with `cite("path")` or `code("path", "name")`;
an installation without the tests says so where one of them would stand.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any, Final

import trio

from host.descriptors import Page
from host.errors import HttpProblem
from host.http.excerpts import excerpt
from host.workers.whole_host import WholeHost

CITATION: Final = re.compile(r"""\bcite\("([^"]+)"(?:, "([^"]+)")?""")
"""A file that a template cites, and the function or class in it, if any."""
EXCERPT: Final = re.compile(r"""\bcode\("([^"]+)", "([^"]+)"(?:, "([^"]+)")?\)""")
"""Code that a template shows: its file, its name, and how its first line begins, if not with the definition."""
_DEFINITION: Final = re.compile(r"\s*(?:async def|def|class|export (?:async )?(?:function|class)) (\w+)")


@dataclass(frozen=True, slots=True)
class Article:
    """An article: a template of its own in the folder, served at its slug. `voice` is the system it is about."""

    slug: str
    title: str
    summary: str
    voice: str = ""


ARTICLES: Final = (
    Article(
        "frontrow-no-double-booking",
        "One seat, a thousand buyers",
        "How FrontRow never sells a seat twice: Redis decides who waits, and one Postgres statement decides who owns.",
        "frontrow",
    ),
    Article(
        "raft-from-scratch",
        "Raft from scratch",
        "How five nodes keep one log while some of them fail, and what each rule of the algorithm is for.",
        "raft",
    ),
    Article(
        "liveboard-realtime-crdt",
        "A board that converges",
        "How every screen of a shared whiteboard ends with the same picture, and can check that it did.",
        "liveboard",
    ),
    Article(
        "llm-gateway",
        "A gateway that keeps working",
        "How another provider answers when one fails, and why a stream that was cut is never continued.",
        "gateway",
    ),
    Article(
        "four-systems",
        "Four systems, one process",
        "Four habits that make the promises of four very different systems testable.",
    ),
    Article(
        "trio-host",
        "A plugin host on Trio",
        "How structured concurrency isolates and restarts plugins in one process, and what it costs.",
    ),
)


def writing_pages(whole: WholeHost, web: Path) -> list[Page]:
    """The index, the articles, and the files they cite. `web` is the folder of the site's pages."""
    folder = web / "writing"
    root = web.parent
    shown = frozenset(path for path, *_ in (*citations(folder), *excerpts(folder)))

    def file_of(path: str) -> Path | None:
        # An installed distribution has `quartet_raft` beside the package that holds the rest.
        return next((place / path for place in (root, root.parent) if (place / path).is_file()), None)

    @cache
    def code(path: str, name: str, start: str) -> str:
        """The code to show; empty when this installation has it not."""
        file = file_of(path)
        try:
            return "" if file is None else excerpt(file.read_text(encoding="utf-8"), name, start)
        except LookupError:
            return ""

    async def index(params: Mapping[str, str]) -> Mapping[str, Any]:
        return {"articles": ARTICLES}

    async def source(params: Mapping[str, str]) -> Mapping[str, Any]:
        path = params["path"]
        if path not in shown:
            raise HttpProblem(404, "no article cites this file")
        file = file_of(path)
        if file is None:
            raise HttpProblem(404, f"{path} is in the repository, and not part of this installation")
        text = await trio.Path(file).read_text(encoding="utf-8")
        return {"path": path, "lines": _lines(text)}

    def page_of(number: int, article: Article) -> Page:
        async def context(params: Mapping[str, str]) -> Mapping[str, Any]:
            following = ARTICLES[(number + 1) % len(ARTICLES)]
            return {"article": article, "following": following, "excerpt": code, **await whole.overview()}

        return Page(f"/writing/{article.slug}", article.title, folder, template=f"{article.slug}.html", context=context)

    return [
        Page("/writing", "Writing", folder, context=index),
        *(page_of(number, article) for number, article in enumerate(ARTICLES)),
        Page("/writing/source/{path:path}", "Source", folder, template="source.html", context=source),
    ]


def citations(folder: Path) -> list[tuple[str, str]]:
    """The files that the templates of a folder cite, each with the name looked for in it, "" for none."""
    templates = sorted(folder.glob("*.html"))
    return [(match[1], match[2] or "") for each in templates for match in CITATION.finditer(each.read_text("utf-8"))]


def excerpts(folder: Path) -> list[tuple[str, str, str]]:
    """The code that the templates of a folder show: the file, the name in it, and how its first line begins."""
    templates = sorted(folder.glob("*.html"))
    return [
        (match[1], match[2], match[3] or "")
        for each in templates
        for match in EXCERPT.finditer(each.read_text("utf-8"))
    ]


def _lines(text: str) -> list[dict[str, Any]]:
    """A file's numbered lines. A line that defines a name uses that name as its anchor."""
    found = [(line, _DEFINITION.match(line)) for line in text.splitlines()]
    return [{"text": line, "anchor": name[1] if name else ""} for line, name in found]
