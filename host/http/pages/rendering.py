"""Pages of the site: Jinja templates that extend `layout.html`, with the files beside them.

A template finds others first in its page's folder, then in the site's own (`web/`). What it sees: what the page's
`context` returned, `site` (name, version, pages, plugins, and the keys of `[site]`) and `page` (path, title, its whole
`url`, the site's `origin`, such as `http://127.0.0.1:8000`, the signed-in `person` or None,
`has_admin_session`, `is_admin`, and the `plugin` that has the page). Values are escaped.

A problem page or a sign-in page can stand at any address, such as a board's with its key. Its `page.is_address_secret`
makes the layout keep that address out of Referer and link previews.
"""

from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from time import monotonic
from typing import Any
from urllib.parse import quote

from jinja2 import ChoiceLoader, Environment, FileSystemLoader, nodes
from jinja2.exceptions import TemplateError, TemplateNotFound

from host.asgi import Handler, Request, Response, Router, empty_response, html_response, json_response
from host.base.authorization import ADMIN_SESSION, is_authorized
from host.base.errors import HostError, HttpProblem
from host.base.header_values import preferred_type
from host.base.person import Person
from host.descriptors import ASGIApp, Page, Receive, Scope, Send
from host.http.pages.cached_document import CachedDocument
from host.http.pages.compression import VARY, compressed
from host.http.pages.static import StaticFolder
from host.http.pages.template_cache import TemplateCache

SiteContext = Callable[[], Mapping[str, Any]]

# Shows a problem to a person; a site without it answers with the problem's document.
PROBLEM_TEMPLATE = "problem.html"

# The renderings that a shared page keeps. When there are more, the oldest is dropped.
SHARED_MAX = 64
# A shared page is rendered again after this time, so that an edited template shows.
SHARED_S = 1.0

_NO_CACHE = (b"cache-control", b"no-cache")
_HEADERS = [_NO_CACHE, (b"vary", b"accept")]
# Back would show a stored page to the browser's next person, without asking the host.
_PERSON_HEADERS = [(b"cache-control", b"no-store"), (b"vary", b"accept")]


def _refuse_everybody(scope: Scope) -> None:
    raise HttpProblem(403, "this host has no administrator")


class Pages:
    """Makes apps out of page descriptors. One per host; environments and compiled templates are kept per folder."""

    def __init__(self, web: Path, site: SiteContext = dict) -> None:
        self._web = web
        self._site = site
        self.authorize: Callable[[Scope], None] = _refuse_everybody
        """Raises `HttpProblem` for anybody but an administrator."""
        self._environments: dict[Path, Environment] = {}
        self._problem_pages: dict[str, Page] = {}

    def apps(self, pages: Iterable[Page], plugin: str = "") -> dict[str, ASGIApp]:
        """One app for each literal path prefix of the pages.

        A page has its folder's other files beside it: `/tide` serves `/tide/gauge.js`, and `/runs/{run_id}`
        serves `/runs/chart.js`. Such a file wins over a page's parameter.

        Raises:
            HostError: a template is missing or does not parse, or two pages have one path.
        """
        app = _PagesApp()
        for page in pages:
            try:
                app.add(page, self._handler(page, plugin))
            except ValueError as error:
                raise HostError(f"page {page.path}: {error}") from error
            self._problem_pages |= dict.fromkeys(page.problem_paths, page)
        return dict.fromkeys(app.prefixes, app)

    def check_templates(self, page: Page) -> None:
        """Load the templates that a page names, and those that they extend, include or import.

        Raises:
            HostError: one is missing or does not parse.
        """
        environment = self._environment(page.folder)
        assert environment.loader is not None
        names = [page.template, *([page.problem_template] if page.problem_paths else [])]
        for name in names:
            try:
                environment.get_template(name)
                tree = environment.parse(environment.loader.get_source(environment, name)[0])
            except TemplateNotFound as error:
                raise HostError(f"page {page.path}: there is no template {error.name} in {page.folder}") from error
            except TemplateError as error:
                raise HostError(f"page {page.path}: template {name} does not parse: {error}") from error
            for node in tree.find_all((nodes.Extends, nodes.Include, nodes.Import, nodes.FromImport)):
                other = getattr(node, "template", None)
                is_needed = not getattr(node, "ignore_missing", False)
                if is_needed and isinstance(other, nodes.Const) and other.value not in names:
                    names.append(other.value)

    def render(self, template: str, request: Request, context: Mapping[str, Any]) -> str:
        """Render one of the site's own templates, with the `site` and `page` that every page gets."""
        about = {**self._about_page(request, title=""), "is_address_secret": True}
        seen = {"site": self._site(), "page": about}
        return self._environment(self._web).get_template(template).render({**context, **seen})

    def problem(self, document: Mapping[str, Any], path: str, person: Person | None = None) -> str | None:
        """The page that tells a person at `path` of a problem (RFC 9457); None when the site has no template for it."""
        try:
            template = self._environment(self._web).get_template(PROBLEM_TEMPLATE)
        except TemplateNotFound:
            return None
        return template.render(self._about_problem(document, path, person))

    async def plugin_problem(self, document: Mapping[str, Any], request: Request) -> str | None:
        """A plugin's own page for a problem. None when no page has the request's path among its `problem_paths`."""
        paths = [path for path in self._problem_pages if f"{request.path}/".startswith(f"{path}/")]
        if not paths:
            return None
        page = self._problem_pages[max(paths, key=len)]
        context = await page.problem_context(request) if page.problem_context is not None else {}
        template = self._environment(page.folder).get_template(page.problem_template)
        return template.render({**context, **self._about_problem(document, request.path, request.person)})

    def _about_problem(self, document: Mapping[str, Any], path: str, person: Person | None) -> dict[str, Any]:
        # One slash in front: a browser takes what follows two of them, or a backslash, for the name of another host.
        about = {"path": "/" + quote(path.lstrip("/\\")), "title": document.get("title") or "Problem"}
        about |= {"person": person, "is_address_secret": True}
        return {"problem": document, "site": self._site(), "page": about}

    def _environment(self, folder: Path) -> Environment:
        environment = self._environments.get(folder)
        if environment is None:
            loader = ChoiceLoader([FileSystemLoader(folder), FileSystemLoader(self._web)])
            environment = Environment(loader=loader, autoescape=True, bytecode_cache=TemplateCache())
            self._environments[folder] = environment
        return environment

    def _handler(self, page: Page, plugin: str) -> Handler:
        environment = self._environment(page.folder)
        try:
            environment.get_template(page.template)
        except TemplateNotFound as error:
            raise HostError(f"page {page.path}: there is no template {error.name} in {page.folder}") from error
        except Exception as error:
            raise HostError(f"page {page.path}: template {page.template} does not parse: {error}") from error

        shared = _Renderings(environment, page.template)

        async def show(request: Request) -> Response:
            if page.admin:
                self._require_admin(request.scope)
            context = await page.context(request.params) if page.context is not None else {}
            if page.request_context is not None:
                context = await page.request_context(request)
            accept = request.headers.get("accept", "")
            is_signed_in = request.person is not None or ADMIN_SESSION in request.scope
            headers = _PERSON_HEADERS if is_signed_in or page.admin else _HEADERS
            if preferred_type(accept, ("text/html", "application/json")) == "application/json":
                return compressed(json_response(context, headers=headers), request)
            if page.is_shared and request.person is None:
                answer = shared.of(context, _origin(request)).answer(request, [_NO_CACHE])
                answer.headers[answer.headers.index(VARY)] = (b"vary", b"accept, accept-encoding")
                return answer
            seen = {"site": self._site(), "page": self._about_page(request, page.title) | {"plugin": plugin}}
            # Fetched anew each time: Jinja compiles again only when the file has changed.
            html = environment.get_template(page.template).render({**context, **seen})
            return compressed(html_response(html, headers=headers), request)

        return show

    def _require_admin(self, scope: Scope) -> None:
        """The problem's type makes its page offer the sign-in."""
        try:
            self.authorize(scope)
        except HttpProblem as problem:
            if problem.status != 401:
                raise
            detail = "this page is for administrators; send the admin token, or sign in"
            raise HttpProblem(401, detail, headers=problem.headers, type="admin-needed") from None

    def _about_page(self, request: Request, title: str) -> dict[str, Any]:
        origin = _origin(request)
        url = origin + _target(request)
        has_session = ADMIN_SESSION in request.scope
        is_admin = has_session or (request.person is not None and is_authorized(self.authorize, request.scope))
        who = {"person": request.person, "has_admin_session": has_session, "is_admin": is_admin}
        return {"path": request.path, "title": title, "origin": origin, "url": url, **who}


class _PagesApp:
    """The pages of one owner. A request gets the page with exactly its path, else a file, else a page with parameters.

    Among files, and among pages with parameters, the longer literal prefix wins.
    """

    def __init__(self) -> None:
        self.prefixes: list[str] = []
        self._pages: dict[str, Router] = {}
        self._files: dict[str, list[tuple[StaticFolder, Router]]] = {}
        self._literal: set[str] = set()

    def add(self, page: Page, handler: Handler) -> None:
        """Raises ValueError if the page's path is malformed or taken."""
        prefix = literal_prefix(page.path)
        self._pages.setdefault(prefix, Router()).add("GET", page.path, handler)
        self.prefixes = sorted(self._pages, key=len, reverse=True)
        files, router = StaticFolder(page.folder, prefix), Router()
        router.add("GET", f"{prefix.rstrip('/')}/{{file:path}}", _beside(files, page))
        beside = self._files.setdefault(prefix, [])
        if prefix == page.path:
            self._literal.add(prefix)
            beside.insert(0, (files, router))
        elif all(known.folder != files.folder for known, _ in beside):
            beside.append((files, router))

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        await self._router_of(scope["path"])(scope, receive, send)

    def _router_of(self, path: str) -> Router:
        if path in self._literal:
            return self._pages[path]
        above = [prefix for prefix in self.prefixes if prefix == "/" or f"{path}/".startswith(f"{prefix}/")]
        # Only a name with a suffix can be a file.
        for prefix in above if "." in path else ():
            for files, router in self._files[prefix]:
                if files.has(path):
                    return router
        for prefix in above:
            if self._pages[prefix].match("GET", path)[0] is not None:
                return self._pages[prefix]
        # It answers 404, or redirects from a slash at the end.
        return self._files[(above or self.prefixes)[0]][0][1]


class _Renderings:
    """The latest renderings of a shared page, by the identity of their context and the site's origin."""

    def __init__(self, environment: Environment, template: str) -> None:
        self._environment = environment
        self._template = template
        # An entry keeps its context alive, so that no other object gets the same id.
        self._kept: dict[tuple[int, str], tuple[float, CachedDocument, Mapping[str, Any]]] = {}

    def of(self, context: Mapping[str, Any], origin: str) -> CachedDocument:
        kept = self._kept.get((id(context), origin))
        if kept is None or monotonic() >= kept[0]:
            html = self._environment.get_template(self._template).render({"page": {"origin": origin}, **context})
            document = CachedDocument(html.encode(), "text/html; charset=utf-8")
            kept = self._kept[id(context), origin] = monotonic() + SHARED_S, document, context
            if len(self._kept) > SHARED_MAX:
                del self._kept[next(iter(self._kept))]
        return kept[1]


def literal_prefix(path: str) -> str:
    """The part of a path template before its first parameter: `/runs/{run_id}/log` gives `/runs`."""
    return path.partition("/{")[0] or "/"


def _beside(files: StaticFolder, page: Page) -> Handler:
    async def serve(request: Request) -> Response | None:
        if not request.params["file"] and "{" not in page.path:
            return empty_response(308, {"Location": page.path})
        return await files.serve(request, request.params["file"])

    return serve


def _origin(request: Request) -> str:
    return f"{request.scope['scheme']}://{request.headers.get('host', 'localhost')}"


def _target(request: Request) -> str:
    """The path and query as the browser has them."""
    path = quote(request.scope.get("quartet.path_prefix", "") + request.path)
    query = quote(request.scope.get("query_string", b""), safe="%&=+")
    return f"{path}?{query}" if query else path
