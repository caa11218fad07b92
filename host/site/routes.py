"""The host's own routes: health, metrics, the API document and the overview."""

from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import trio

from host.asgi import EventStream, Request, Response, Router, json_response, text_response
from host.base.errors import HttpProblem
from host.descriptors import Mount, Operation, Page, Scope
from host.http.pages.cached_document import CachedDocument
from host.http.pages.static import StaticFolder
from host.services.metrics import CONTENT_TYPE
from host.site.benchmarks_page import benchmarks_page
from host.site.openapi import openapi_document
from host.site.writing import writing_pages
from host.workers.whole_host import WholeHost

OVERVIEW_INTERVAL_S = 1.0
"""How often an unchanged overview is sent again, so that its figures stay fresh."""

OVERVIEW_PAUSE_S = 0.1
"""The shortest time between two overviews on one stream, however often states change."""


def system_routes(
    whole: WholeHost, draining: trio.Event, web: Path, authorize: Callable[[Scope], None]
) -> list[Mount | Page]:
    """The mounts and pages that belong to the host. `web` is the folder of the site's pages.

    `authorize` lets only an administrator pass.
    """
    router, site = Router(), whole.site

    @router.get("/livez")
    async def livez(request: Request) -> Response:
        return text_response("ok\n")

    async def readyz(request: Request) -> Response:
        plugin = request.query.get("plugin")
        if plugin is not None and plugin not in {*site.supervisor.units, *site.not_loaded, *site.order}:
            raise HttpProblem(404, f"no plugin {plugin!r} is enabled")
        if plugin is None and "host" in request.query:
            is_ready = await whole.is_open()
            lines = ["[+] the host has started and is not draining" if is_ready else "[-] the host starts or drains"]
        else:
            is_ready, lines = await whole.readiness(plugin)
        verdict = "ready" if is_ready else "not ready"
        body = "\n".join([*lines, verdict]) if "verbose" in request.query else verdict
        return text_response(body + "\n", status=200 if is_ready else 503)

    router.add("GET", "/readyz", readyz)
    router.add("GET", "/healthz", readyz)

    @router.get("/metrics")
    async def metrics_page(request: Request) -> Response:
        return Response(200, await whole.metrics(), [(b"content-type", CONTENT_TYPE.encode())])

    # Making it takes a third of a second, and it changes only when plugins start or stop.
    made_for: dict[str, list[Mount]] = {}
    document: CachedDocument | None = None

    @router.get("/openapi.json")
    async def openapi(request: Request) -> Response | None:
        nonlocal document, made_for
        # The models of a plugin's documents are only where it runs.
        if await whole.ask_leader(request.scope, request.receive, request.send):
            return None
        mounts = site.mounts()
        if document is None or mounts != made_for:
            made = openapi_document(site.version, {"host": [described()], **mounts})
            document, made_for = CachedDocument(json_response(made).body), mounts
        return document.answer(request, [(b"cache-control", b"no-cache")])

    @router.get("/-/plugins.json")
    async def plugins(request: Request) -> Response:
        return json_response({"host": await whole.host()})

    @router.get("/-/overview.json")
    async def overview(request: Request) -> Response:
        return json_response(await whole.overview())

    @router.get("/-/events")
    async def events(request: Request) -> None:
        async with EventStream(request.scope, request.receive, request.send, draining) as stream:
            while True:
                changed = site.supervisor.next_change()
                await stream.send(await whole.overview(), event="overview")
                await trio.sleep(OVERVIEW_PAUSE_S)
                with trio.move_on_after(OVERVIEW_INTERVAL_S - OVERVIEW_PAUSE_S):
                    await changed.wait()

    @router.get("/-/admin")
    async def admin(request: Request) -> Response:
        authorize(request.scope)
        return json_response({"administrator": True})

    paths = ("/livez", "/readyz", "/healthz", "/metrics", "/openapi.json")
    own_paths = ("/-/plugins.json", "/-/overview.json", "/-/events", "/-/admin")
    return [
        *(Mount(path, router) for path in (*paths, *own_paths)),
        Mount("/assets", StaticFolder(web / "assets", "/assets")),
        Page("/", "Overview", web / "home", context=lambda _: whole.overview()),
        *writing_pages(whole, web),
        benchmarks_page(web),
        Page("/-/plugins", "Plugins", web / "plugins", context=lambda _: _host_only(whole)),
        Page("/-/docs", "API", web / "docs"),
    ]


async def _host_only(whole: WholeHost) -> Mapping[str, Any]:
    return {"host": await whole.host()}


def described() -> Mount:
    """The host's operations, for the API document and the list of routes."""

    async def nowhere(scope: Any, receive: Any, send: Any) -> None:
        raise AssertionError("only its operations are used")

    return Mount(
        "/",
        nowhere,
        operations=(
            Operation("GET", "/livez", "Whether the event loop turns", responses={200: "alive"}),
            Operation(
                "GET",
                "/readyz",
                "Whether the host takes traffic; `?verbose` says why not, `?plugin=NAME` answers for one plugin, "
                "and `?host` for the host alone, whatever its plugins and services do",
                parameters=(
                    {"name": "verbose", "in": "query", "schema": {"type": "string"}},
                    {"name": "plugin", "in": "query", "schema": {"type": "string"}},
                    {"name": "host", "in": "query", "schema": {"type": "string"}},
                ),
                responses={
                    200: "ready",
                    404: "no such plugin is enabled",
                    503: "draining, or a required plugin is not up, or a check that it requires fails",
                },
            ),
            Operation("GET", "/metrics", "Prometheus metrics of the host and its plugins", responses={200: "metrics"}),
            Operation("GET", "/-/plugins.json", "Plugins and their states", responses={200: "the host's state"}),
            Operation("GET", "/-/overview.json", "Live figures of every plugin", responses={200: "the overview"}),
            Operation("GET", "/-/events", "The overview as server-sent events", responses={200: "event stream"}),
            Operation("GET", "/-/admin", "Whether you are an administrator", responses={200: "you are"}, admin=True),
        ),
    )
