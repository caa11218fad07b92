"""The manual's pages, pictures and search as routes of the host."""

from collections.abc import Callable, Mapping
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, TypeVar

import trio
from pydantic import BaseModel, Field

from host.asgi import Request, Response, Router
from host.asgi.router import operations_of
from host.base.authorization import is_authorized
from host.base.errors import HttpProblem
from host.descriptors import Mount, Operation, Page, RateLimit, Scope
from host.http.guards.turns import Turns
from host.http.pages.static import StaticFolder
from host.site.manual.places import FILES, MANUAL, PICTURES, PICTURES_PATH, SEARCH

if TYPE_CHECKING:
    from host.site.manual.library import Library

QUESTION_CHARACTERS_MAX: Final = 500
"""Enough for a pasted error message."""
_SEARCH_SHARE_MS: Final = RateLimit(per_s=100, burst=20_000)
"""A visitor's time for searches. A usual search takes 10 ms, and one of very many words up to 200 ms."""
_SEARCHES_PER_VISITOR_MAX: Final = 30
"""A whole class behind one address may search at the same moment."""

_T = TypeVar("_T")


class _Question(BaseModel):
    q: Annotated[str, Field(max_length=QUESTION_CHARACTERS_MAX)] = ""


class ManualRoutes:
    """The handlers. `root` is the folder that contains `docs`. `authorize` raises for anybody but an administrator."""

    def __init__(self, root: Path, authorize: Callable[[Scope], None]) -> None:
        self._root = root
        self._authorize = authorize
        self._searches = Turns("searches", self._is_admin, places=_SEARCHES_PER_VISITOR_MAX, share_ms=_SEARCH_SHARE_MS)
        self._library: Library | None = None
        self._one_thread = trio.CapacityLimiter(1)

    async def page(self, request: Request) -> Mapping[str, Any]:
        """The context of a page. The name of the page's file leads to the page too."""
        url = request.path.removesuffix(".md")
        document = await self._ask(lambda library: library.document(url))
        if url != request.path:
            raise HttpProblem(308, "the page's address has no suffix", headers={"Location": document.url})
        return {
            "title": document.title,
            "anchor": document.anchor,
            "url": document.url,
            "html": document.html,
            "outline": [{"title": each.title, "anchor": each.anchor} for each in document.sections],
            "chapters": await self._chapters(),
        }

    async def search(self, request: Request) -> Mapping[str, Any]:
        """The context of the search's page."""
        question = request.query_as(_Question).q.strip()
        async with self._searches.take(request.scope):
            answer = await self._ask(lambda library: library.search(question))
        return {"question": question, **asdict(answer), "chapters": await self._chapters()}

    @Operation(
        "GET",
        f"{FILES}/{{path:path}}",
        "An example or a deployment's file that the manual links to",
        responses={200: "the file as plain text", 404: "the manual offers no such file"},
    )
    async def attachment(self, request: Request) -> Response:
        """Answer with the file as plain text, which a browser shows and can save."""
        content = await self._ask(lambda library: library.attachment(request.params["path"]))
        return Response(200, content, [(b"content-type", b"text/plain; charset=utf-8")])

    def _is_admin(self, scope: Scope) -> bool:
        return is_authorized(self._authorize, scope)

    async def _chapters(self) -> list[dict[str, Any]]:
        return await self._ask(lambda library: library.chapters)

    async def _ask(self, work: "Callable[[Library], _T]") -> _T:
        return await trio.to_thread.run_sync(lambda: work(self._open_library()), limiter=self._one_thread)

    def _open_library(self) -> "Library":
        # Importing SQLite would delay every start of the host.
        from host.site.manual.library import Library

        if self._library is None:
            self._library = Library(self._root)
        return self._library


def manual_routes(web: Path, authorize: Callable[[Scope], None], *, is_on: bool = True) -> list[Mount | Page]:
    """The manual's routes. `web` is the folder of the site's pages, and `docs` stands beside it."""
    folder = web / "manual"
    if not is_on:
        return [Page(path, "Manual", folder, request_context=_refuse) for path in (MANUAL, f"{MANUAL}/{{page:path}}")]
    routes = ManualRoutes(web.parent, authorize)
    return [
        Page(MANUAL, "Manual", folder, request_context=routes.page),
        Page(f"{MANUAL}/{{page:path}}", "Manual", folder, request_context=routes.page),
        Page(SEARCH, "Search", folder, template="search.html", request_context=routes.search),
        Mount(PICTURES, StaticFolder(web.parent / PICTURES_PATH, PICTURES)),
        Mount(FILES, Router(routes, checks_inputs=True), operations_of(routes)),
    ]


async def _refuse(request: Request) -> Mapping[str, Any]:
    raise HttpProblem(404, "this host's operator has switched the manual off, with manual = false in [site]")
