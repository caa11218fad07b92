"""The articles under `/writing`, and the sources and tests that they cite, line by line.

Only those files of the program are shown that an article names with `cite("path")` or `code("path", "name")`;
an installed wheel has no tests, so its articles name those files without a link.
"""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import trio

from host.base.errors import HttpProblem
from host.descriptors import Page
from host.runtime.status import as_seen
from host.site.excerpts import excerpt
from host.site.listings import Line, Listing, coloured, is_sql, language_of
from host.workers.whole_host import WholeHost

CITATION: Final = re.compile(r"""\bcite\("([^"]+)"(?:, "([^"]+)")?""")
"""A file that a template cites, and the function or class in it, if any."""
EXCERPT: Final = re.compile(r"""\bcode\("([^"]+)", "([^"]+)"(?:, "([^"]+)")?\)""")
"""Code that a template shows: its file, its name, and how its first line begins, if not with the definition."""
RECORDING: Final = re.compile(r'\b(?:figure\(|recordings\[)"([\w-]+)"')
"""A recorded run that a template shows, in a figure or by itself."""
_DEFINITION: Final = re.compile(r"\s*(?:async def|def|class|export (?:async )?(?:function|class)) (\w+)")


@dataclass(frozen=True, slots=True)
class Article:
    """An article: a template of its own in the folder, served at its slug. `voice` is the system it is about."""

    slug: str
    title: str
    summary: str
    voice: str = ""


@dataclass(frozen=True, slots=True)
class _Material:
    """What an article shows from other files. The key of `code` is the file, the name and the start, with spaces."""

    code: Mapping[str, tuple[Line, ...]]
    recordings: Mapping[str, Any]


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
    sources: dict[str, list[dict[str, Any]]] = {}
    materials: dict[str, _Material] = {}
    # Files are read and coloured once, in one thread at a time. Requests for the same file wait for that result.
    preparing = trio.Lock()

    def file_of(path: str) -> Path | None:
        # An installed distribution has `quartet_raft` beside the package that holds the rest.
        return next((place / path for place in (root, root.parent) if (place / path).is_file()), None)

    absent = sorted(path for path in shown if file_of(path) is None)

    def code(path: str, name: str, start: str) -> tuple[Line, ...]:
        """The code to show; empty when this installation has it not."""
        file = file_of(path)
        if file is None:
            return ()
        try:
            text = excerpt(file.read_text(encoding="utf-8"), name, start)
        except LookupError:
            return ()
        return coloured(text, "postgresql" if is_sql(text) else "python")

    def prepare(slug: str) -> None:
        template = (folder / f"{slug}.html").read_text(encoding="utf-8")
        files = {name: folder / "recordings" / f"{name}.json" for name in RECORDING.findall(template)}
        materials[slug] = _Material(
            {" ".join(each): code(*each) for each in EXCERPT.findall(template)},
            {name: json.loads(file.read_text(encoding="utf-8")) for name, file in files.items()},
        )

    async def index(params: Mapping[str, str]) -> Mapping[str, Any]:
        return {"articles": ARTICLES}

    async def source(params: Mapping[str, str]) -> Mapping[str, Any]:
        path = params["path"]
        if path not in shown:
            raise HttpProblem(404, "no article cites this file")
        file = file_of(path)
        if file is None:
            raise HttpProblem(404, f"{path} is in the repository, and not part of this installation")
        if path not in sources:
            async with preparing:
                if path not in sources:
                    await trio.to_thread.run_sync(lambda: sources.setdefault(path, _lines(file)))
        return {"path": path, "lines": sources[path]}

    def page_of(number: int, article: Article) -> Page:
        async def context(params: Mapping[str, str]) -> Mapping[str, Any]:
            following = ARTICLES[(number + 1) % len(ARTICLES)]
            if article.slug not in materials:
                async with preparing:
                    if article.slug not in materials:
                        await trio.to_thread.run_sync(prepare, article.slug)
            material = materials[article.slug]
            listings = {key: Listing(f"code{at}", lines) for at, (key, lines) in enumerate(material.code.items(), 1)}
            parts = {"listings": listings, "recordings": material.recordings, "absent_files": absent}
            return {"article": article, "following": following, **parts, **as_seen(await whole.overview(), False)}

        return Page(f"/writing/{article.slug}", article.title, folder, template=f"{article.slug}.html", context=context)

    return [
        Page("/writing", "Writing", folder, context=index),
        *(page_of(number, article) for number, article in enumerate(ARTICLES)),
        Page("/writing/source/{path:path}", "Source", folder, template="source.html", context=source),
    ]


def citations(folder: Path) -> list[tuple[str, str]]:
    """The files that the templates of a folder cite, each with the name looked for in it, "" for none."""
    return [found for each in sorted(folder.glob("*.html")) for found in CITATION.findall(each.read_text("utf-8"))]


def excerpts(folder: Path) -> list[tuple[str, str, str]]:
    """The code that the templates of a folder show: the file, the name in it, and how its first line begins."""
    return [found for each in sorted(folder.glob("*.html")) for found in EXCERPT.findall(each.read_text("utf-8"))]


def _lines(file: Path) -> list[dict[str, Any]]:
    """A file's coloured lines. The first line that defines a name uses that name as its anchor."""
    lines: list[dict[str, Any]] = []
    anchors: set[str] = set()
    for line in coloured(file.read_text(encoding="utf-8"), language_of(file.name)):
        name = _DEFINITION.match(line.text)
        anchor = name[1] if name and name[1] not in anchors else ""
        anchors.add(anchor)
        lines.append({"text": line.text, "anchor": anchor, "html": line.html, "depth": line.depth})
    return lines
