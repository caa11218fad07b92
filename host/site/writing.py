"""Serves `/writing`: the articles of the enabled plugins and of the host, and the files that they cite."""

import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final

import structlog
import trio

from host.base.errors import HostError, HttpProblem
from host.descriptors import Article, ASGIApp, Mount, Page, Receive, Scope, Send
from host.http.pages.rendering import Pages
from host.loader.discovery import LoadedPlugin
from host.runtime.status import as_seen
from host.site.article_parts import Material, Published, source_lines
from host.site.listings import Listing
from host.workers.whole_host import WholeHost

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.site")

WRITING: Final = "/writing"


def own_articles(web: Path) -> list[Published]:
    """The host's articles. `web` is the folder of the site's pages."""
    folder = web / "writing"
    articles = (
        Article(
            "four-systems",
            "Four systems, one process",
            "Four habits that make the promises of four very different systems testable.",
            folder,
        ),
        Article(
            "trio-host",
            "A plugin host on Trio",
            "How structured concurrency isolates and restarts plugins in one process, and what it costs.",
            folder,
        ),
    )
    return [Published(article, "", _own_roots(web)) for article in articles]


def _own_roots(web: Path) -> tuple[Path, ...]:
    """An installed distribution has further packages beside the one that holds `web`."""
    return web.parent, web.parent.parent


def articles_of(plugin: LoadedPlugin, web: Path) -> list[Published]:
    """A plugin's articles. They cite the plugin's files, and those of the host."""
    package = sys.modules.get(getattr(plugin.module, "__name__", "").partition(".")[0])
    roots = [Path(folder).parent for folder in getattr(package, "__path__", ())]
    return [Published(article, plugin.name, (*roots, *_own_roots(web))) for article in plugin.info.articles]


def page_of(article: Article) -> Page:
    """The article as a page without a context."""
    return Page(article.path, article.title, article.folder, f"{article.slug}.html")


def taken_slugs(plugins: Iterable[LoadedPlugin], web: Path) -> set[str]:
    """The names below `/writing` that the host and these plugins use."""
    own = {entry.stem for entry in (web / "writing").iterdir()}
    return own | {article.slug for plugin in plugins for article in plugin.info.articles}


def refuse_taken_slug(article: Article, taken: set[str]) -> None:
    """Raise `HostError` if the article's address is taken. Otherwise add its slug to `taken`."""
    if article.slug in taken:
        raise HostError(f"{article.path} is taken — give the article another slug")
    taken.add(article.slug)


class Writing:
    """The ASGI app. `check_routes` raises `HostError` for a page whose folder must stay private."""

    def __init__(
        self, whole: WholeHost, web: Path, pages: Pages, check_routes: Callable[[list[Mount | Page]], None]
    ) -> None:
        self._whole = whole
        self._web = web
        self._pages = pages
        self._check_routes = check_routes
        self._plugins: Mapping[str, LoadedPlugin] | None = None
        self._published: dict[str, Published] = {}
        self._cited: dict[str, Path | None] = {}
        self._apps: dict[str, ASGIApp] = {}
        self._materials: dict[Published, Material] = {}
        self._sources: dict[Path, list[dict[str, Any]]] = {}
        # Files are compiled or coloured once, in one thread at a time. Requests for the same file wait for that result.
        self._preparing = trio.Lock()

    def mount(self) -> Mount:
        return Mount(WRITING, self)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if self._plugins is not self._whole.site.enabled:
            self._follow_reload()
        name = scope["path"].removeprefix(f"{WRITING}/").partition("/")[0]
        slug = name if name in self._published else ""
        make_app = partial(self._article_app, self._published[slug]) if slug else self._index_app
        app = await self._prepared(self._apps, slug, lambda _: make_app())
        await app(scope, receive, send)

    def _follow_reload(self) -> None:
        self._plugins = self._whole.site.enabled
        published = [*self._servable(self._plugins.values()), *own_articles(self._web)]
        self._published = {each.article.slug: each for each in published}
        self._cited = {path: file for each in published for path, file in each.cited_files().items()}
        self._apps = {}
        self._materials = {}

    def _servable(self, plugins: Iterable[LoadedPlugin]) -> Iterator[Published]:
        taken = taken_slugs((), self._web)
        for published in (each for plugin in plugins for each in articles_of(plugin, self._web)):
            try:
                refuse_taken_slug(published.article, taken)
                self._check_routes([page_of(published.article)])
            except HostError as error:
                log.error("an article is not served", plugin=published.plugin, reason=str(error))
            else:
                yield published

    def _index_app(self) -> ASGIApp:
        folder = self._web / "writing"
        index = Page(WRITING, "Writing", folder, context=self._index)
        source = Page(f"{WRITING}/source/{{path:path}}", "Source", folder, "source.html", self._source)
        return self._pages.apps([index, source])[WRITING]

    def _article_app(self, published: Published) -> ASGIApp:
        page = replace(page_of(published.article), context=partial(self._article, published))
        return self._pages.apps([page], published.plugin)[page.path]

    async def _index(self, params: Mapping[str, str]) -> Mapping[str, Any]:
        return {"articles": [_listed(each) for each in self._published.values()]}

    async def _source(self, params: Mapping[str, str]) -> Mapping[str, Any]:
        path = params["path"]
        if path not in self._cited:
            raise HttpProblem(404, "no article cites this file")
        file = self._cited[path]
        if file is None:
            raise HttpProblem(404, f"{path} is in the repository, and not part of this installation")
        return {"path": path, "lines": await self._prepared(self._sources, file, source_lines)}

    async def _article(self, published: Published, params: Mapping[str, str]) -> Mapping[str, Any]:
        articles = list(self._published.values())
        following = articles[(articles.index(published) + 1) % len(articles)]
        material = await self._prepared(self._materials, published, Published.material)
        listings = {key: Listing(f"code{at}", lines) for at, (key, lines) in enumerate(material.code.items(), 1)}
        absent = sorted(path for path, file in self._cited.items() if file is None)
        parts = {"listings": listings, "recordings": material.recordings, "absent_files": absent}
        overview = as_seen(await self._whole.overview(), False)
        return {"article": _listed(published), "following": _listed(following), **parts, **overview}

    async def _prepared[K, V](self, known: dict[K, V], key: K, prepare: Callable[[K], V]) -> V:
        if key not in known:
            async with self._preparing:
                if key not in known:
                    await trio.to_thread.run_sync(lambda: known.setdefault(key, prepare(key)))
        return known[key]


def _listed(published: Published) -> dict[str, str]:
    """An article for templates. A page also answers with its context, so the folder is left out."""
    article = published.article
    return {"slug": article.slug, "title": article.title, "summary": article.summary, "plugin": published.plugin}
