"""The host's own routes: health, metrics, the API document and the overview."""

from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any

import trio

from host.asgi import EventStream, Handler, Request, Response, Router, empty_response, json_response, text_response
from host.asgi.parameters import read_flag
from host.asgi.router import operations_of
from host.base.authorization import is_authorized
from host.base.errors import HttpProblem
from host.base.person import GROUPS_GAP, PERSON, REFUSAL
from host.descriptors import Mount, Operation, Page
from host.http.guards.administrator import AdminGuard
from host.http.pages.cached_document import CachedDocument
from host.http.pages.static import StaticFolder
from host.runtime.status import REFUSED_RELOAD, as_seen, without_looks
from host.services.metrics import CONTENT_TYPE
from host.sign_in.paths import METRICS
from host.site.admin_sign_in import AdminSignIn
from host.site.benchmarks_page import benchmarks_page
from host.site.manual.routes import ManualRoutes
from host.site.openapi import openapi_document
from host.site.people import People
from host.site.people_routes import PeopleRoutes
from host.site.sign_out import SignOut
from host.site.start_page import overview_or_redirect
from host.workers.whole_host import WholeHost

OVERVIEW_INTERVAL_S = 1.0
"""How often an unchanged overview is sent again, so that its figures stay fresh."""

OVERVIEW_PAUSE_S = 0.1
"""The shortest time between two overviews on one stream, however often states change."""


class _SystemRoutes:
    """The handlers of the host's own API."""

    def __init__(self, whole: WholeHost, draining: trio.Event, guard: AdminGuard) -> None:
        self._whole = whole
        self._site = whole.site
        self._draining = draining
        self._guard = guard
        # Making the document takes a third of a second, and it changes only when plugins start or stop.
        self._document: CachedDocument | None = None
        self._documented: dict[str, list[Mount]] = {}
        self._is_subscribed = False
        self._documenting = trio.Lock()

    def _forget_stale_document(self) -> None:
        """The mounts of a plugin's old run would keep that whole run in memory."""
        if self._document is not None and self._site.mounts() != self._documented:
            self._document, self._documented = None, {}

    @Operation("GET", "/livez", "Whether the event loop runs", responses={200: "alive"})
    async def livez(self, request: Request) -> Response:
        return text_response("ok\n")

    @Operation(
        "GET",
        "/readyz",
        "Whether the host takes traffic; `?verbose` says why not, `?plugin=NAME` answers for one plugin, "
        "and `?host` for the host alone, whatever its plugins and services do",
        parameters=(
            {"name": "verbose", "in": "query", "schema": {"type": "boolean"}},
            {"name": "plugin", "in": "query", "schema": {"type": "string"}},
            {"name": "host", "in": "query", "schema": {"type": "boolean"}},
        ),
        responses={
            200: "ready",
            404: "no such plugin is enabled",
            503: "draining, or a required plugin is not up, or a check that it requires fails",
        },
    )
    async def readyz(self, request: Request) -> Response:
        plugin, site = request.query.get("plugin"), self._site
        if plugin is not None and plugin not in {*site.supervisor.units, *site.not_loaded, *site.enabled}:
            raise HttpProblem(404, f"no plugin {plugin!r} is enabled")
        if plugin is None and read_flag(request.query, "host"):
            is_ready = await self._whole.is_open()
            lines = ["[+] the host has started and is not draining" if is_ready else "[-] the host starts or drains"]
        else:
            is_ready, lines = await self._whole.readiness(plugin)
        if site.refused_reload:
            lines.append(f"[-] {REFUSED_RELOAD} ({'; '.join(site.refused_reload)})")
        if read_flag(request.query, "verbose") and not self._is_admin(request):
            # The reason stands in brackets.
            lines = [line.partition(" (")[0] if line.startswith("[-]") else line for line in lines]
        verdict = "ready" if is_ready else "not ready"
        body = "\n".join([*lines, verdict]) if read_flag(request.query, "verbose") else verdict
        return text_response(body + "\n", status=200 if is_ready else 503)

    async def readyz_options(self, request: Request) -> Response:
        """HAProxy asks with OPTIONS unless it is told otherwise."""
        answer = await self.readyz(request)
        return empty_response(204, {"Allow": "GET, HEAD, OPTIONS"}) if answer.status == 200 else answer

    @Operation(
        "GET",
        METRICS,
        "Prometheus metrics of the host and its plugins",
        responses={200: "metrics"},
        admin_or="scrapers with the token of `quartet admin token --metrics`",
    )
    async def metrics(self, request: Request) -> Response:
        self._guard.authorize_scraper(request.scope)
        return Response(200, await self._whole.metrics(), [(b"content-type", CONTENT_TYPE.encode())])

    async def openapi(self, request: Request) -> Response | None:
        # The models of a plugin's documents are only where it runs.
        if await self._whole.ask_leader(request.scope, request.receive, request.send):
            return None
        if not self._is_subscribed:  # Not earlier: a dry run builds these routes without a supervisor.
            self._site.supervisor.subscribe(lambda _: self._forget_stale_document())
            self._is_subscribed = True
        async with self._documenting:
            self._forget_stale_document()
            document = self._document
            if document is None:
                mounts = self._site.mounts()
                described_mounts = {"host": [described()], **mounts}
                made = await trio.to_thread.run_sync(openapi_document, self._site.version, described_mounts)
                document = CachedDocument(json_response(made).body)
                self._document = document
                self._documented = mounts
                self._forget_stale_document()
        return document.answer(request, [(b"cache-control", b"no-cache")])

    @Operation("GET", "/-/plugins.json", "Plugins and their states", responses={200: "the host's state"})
    async def plugins(self, request: Request) -> Response:
        return json_response(as_seen({"host": await self._whole.host()}, self._is_admin(request)))

    @Operation("GET", "/-/overview.json", "Live figures of every plugin", responses={200: "the overview"})
    async def overview(self, request: Request) -> Response:
        return json_response(await self._overview(self._is_admin(request)))

    @Operation("GET", "/-/events", "The overview as server-sent events", responses={200: "event stream"})
    async def events(self, request: Request) -> None:
        is_admin = self._is_admin(request)
        async with EventStream(request.scope, request.receive, request.send, self._draining) as stream:
            while True:
                changed = self._site.supervisor.next_change()
                await stream.send(await self._overview(is_admin), event="overview")
                await trio.sleep(OVERVIEW_PAUSE_S)
                with trio.move_on_after(OVERVIEW_INTERVAL_S - OVERVIEW_PAUSE_S):
                    await changed.wait()

    @Operation(
        "GET", "/-/admin", "Whether you are an administrator", responses={200: "You are an administrator"}, admin=True
    )
    async def admin(self, request: Request) -> Response:
        self._guard.authorize(request.scope)
        return json_response({"administrator": True})

    @Operation("GET", "/-/person", "Who you are to the host", responses={200: "the person, or why there is none"})
    async def person(self, request: Request) -> Response:
        seen = {"person": request.person and asdict(request.person), "administrator": self._is_admin(request)}
        refusal = None if request.person else request.scope.get(REFUSAL, (0, None))[1]
        seen |= {"refusal": refusal, "missing_groups": request.scope.get(GROUPS_GAP)}
        return json_response(seen, headers={"Cache-Control": "no-store"})

    async def api_page(self, request: Request) -> Mapping[str, Any]:
        return {"is_admin": self._is_admin(request)}

    async def overview_page(self, request: Request) -> Mapping[str, Any]:
        return as_seen(await overview_or_redirect(self._whole, request), self._is_admin(request))

    async def plugins_page(self, request: Request) -> Mapping[str, Any]:
        is_admin = self._is_admin(request)
        # The scope has this key, also for a stranger, wherever people can sign in.
        has_sign_in = PERSON in request.scope
        return as_seen({"host": await self._whole.host(), "is_admin": is_admin, "has_sign_in": has_sign_in}, is_admin)

    async def _overview(self, is_admin: bool) -> Mapping[str, Any]:
        overview = await self._whole.overview()
        return as_seen(without_looks(overview), is_admin)

    def _is_admin(self, request: Request) -> bool:
        return is_authorized(self._guard.authorize, request.scope)


def system_routes(whole: WholeHost, draining: trio.Event, web: Path, guard: AdminGuard) -> list[Mount | Page]:
    """The mounts and pages that belong to the host. `web` is the folder of the site's pages."""
    routes = _SystemRoutes(whole, draining, guard)
    people = PeopleRoutes(People(whole), guard.authorize)
    router = Router(routes, people, checks_inputs=True)
    undocumented: dict[str, Handler] = {"/healthz": routes.readyz, "/openapi.json": routes.openapi}
    for path, handler in undocumented.items():
        router.add("GET", path, handler)
    for path in ("/readyz", "/healthz"):
        router.add("OPTIONS", path, routes.readyz_options)
    return [
        *(Mount(path, router) for path in (*(each.path for each in operations_of(routes, people)), *undocumented)),
        Mount("/assets", StaticFolder(web / "assets", "/assets")),
        Page("/", "Overview", web / "home", request_context=routes.overview_page),
        benchmarks_page(web),
        Page("/-/plugins", "Plugins", web / "plugins", request_context=routes.plugins_page),
        Page("/-/people", "People", web / "people", request_context=people.page),
        Page("/-/docs", "API", web / "docs", request_context=routes.api_page),
    ]


def described() -> Mount:
    """The host's operations, for the API document and the list of routes. This mount serves nothing."""
    return Mount("/", Router(), operations_of(_SystemRoutes, PeopleRoutes, AdminSignIn, SignOut, ManualRoutes))
