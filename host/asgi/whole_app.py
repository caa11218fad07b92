"""Mounting an app that was written to run on a server of its own, such as one of Quart, Starlette or FastAPI.

Such an app expects to see its paths without the prefix of its mount, forms as well as JSON, and the lifespan protocol
(https://asgi.readthedocs.io/en/latest/specs/lifespan.html), which tells it when to open and close what it needs.
"""

from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import nullcontext
from functools import partial
from typing import Any, Final

import structlog
import trio

from host.asgi.answers import empty_response
from host.asgi.app_problems import serve_with_problems
from host.asgi.body import ClientDisconnected
from host.base.asgi_types import ASGIApp, Message, Receive, Scope, Send
from host.base.crashes import first_line, with_remedy
from host.base.errors import HostError
from host.descriptors import Mount, Task

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.asgi")

SHUTDOWN_TIMEOUT_S: Final = 10.0
"""How long an app may take to shut down before it is cancelled."""

# FastAPI's API pages have an inline script and load the rest from these sites. The host's policy leaves them blank.
_API_PAGE_POLICY: Final = (
    b"default-src 'self' 'unsafe-inline' https://cdn.jsdelivr.net https://fonts.googleapis.com; "
    b"font-src 'self' https://fonts.gstatic.com; img-src 'self' data: https:; connect-src 'self' https:; "
    b"worker-src blob:; frame-ancestors 'none'; base-uri 'none'; form-action 'self'; object-src 'none'"
)
# Swagger UI signs in through a second window, which must reach its opener.
_API_PAGE_HEADERS: Final = (
    (b"content-security-policy", _API_PAGE_POLICY),
    (b"cross-origin-opener-policy", b"unsafe-none"),
)


def mount_app(path: str, app: Callable[..., Awaitable[None]], *, on_asyncio: bool = False, **options: Any) -> Mount:
    """Return a `Mount` for [a whole app](docs/plugins/mounted-apps.md) of any ASGI framework.

    The app's own paths are those below `path`. `options` are further fields of `Mount`. The mount accepts every content
    type, unless `content_types` says otherwise. With `on_asyncio` (plugin API 1.6), the app runs on an asyncio loop in
    a thread, as Django needs it.

    The app's lifespan runs with the plugin, so it runs again in the same process when the plugin restarts. The app
    mostly behaves as on uvicorn. Besides [the common
    problems](docs/plugins/mounted-apps.md#common-problems-after-moving-from-uvicorn), these are the differences:

    - The host's [limits](docs/operating/serving.md) apply: host names, body size, rate, and the time until the answer
      begins. The fields of `Mount` change them.
    - The host refuses WebSockets from other sites' pages. List those sites in `server.cors_origins`, or pass
      `cross_origin=True`.
    - If you mount a `FastAPI` object itself, its `/docs` and `/redoc` may run inline scripts and scripts from jsDelivr.
      Set `docs_url=None` and `redoc_url=None` if those scripts must not run on your site.
    - If a client disconnects before the end of the answer, its handler may run for at most `request_timeout_s` longer.
      If your clean-up code awaits, protect it with `anyio.CancelScope(shield=True)`.
    - While 1,000 requests of a plugin are still running after their clients have gone, the host cancels each further
      such handler at once. At 10,000, new requests get 503.
    - When the plugin stops, background tasks have 5 s to finish. If the whole host stops, these 5 s begin after
      `grace_s`. A crash of the plugin cancels the tasks at once. So store work that must not be lost, and do it in a
      `Task`.
    - If the site runs below a path prefix, the host rewrites addresses in HTML, CSS, scripts and JSON. It sends these
      answers in one piece, with a different `ETag` and without `Last-Modified`. To stream an answer, send it as
      `text/event-stream` or `application/x-ndjson`.
    - Sending to a closed WebSocket raises an error only some seconds after the close. Watch `receive` for the
      disconnection.
    - `total_tokens` of the default thread limiter applies to each plugin separately, and the limiter's statistics stay
      at zero. Set the plugin's `threads_max` instead.
    """
    whole = _WholeApp(path, app, on_asyncio=on_asyncio)
    return Mount(path, whole, **{"content_types": (), "lifespan": True, "detached": True, **options})


class _WholeApp:
    """Passes the prefix to the app as `root_path`, and the lifespan's `state` to each request."""

    def __init__(self, path: str, app: ASGIApp, *, on_asyncio: bool) -> None:
        self._path = path
        self.app = app
        self._serve: ASGIApp = partial(serve_with_problems, app)
        self.loop: Task | None = None
        if on_asyncio:
            from host.services.asyncio_thread import AsyncioThread, serve_on

            thread = AsyncioThread[None](nullcontext)
            self.app = partial(serve_on, thread, app)
            self._serve = partial(serve_on, thread, self._serve)
            self.loop = Task(f"asyncio {path}", thread.run)
        self._state: dict[str, Any] = {}
        pages = (getattr(app, name, None) for name in ("docs_url", "redoc_url", "swagger_ui_oauth2_redirect_url"))
        self._api_pages = {path + page for page in pages if isinstance(page, str)}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            await self.app({**scope, "state": self._state}, receive, send)
            return
        if scope["type"] == "http" and scope["path"] == self._path:
            # Relative links of the app's first page would lead out of it.
            query = scope["query_string"].decode("latin-1")
            location = f"{self._path.rpartition('/')[2]}/{query and f'?{query}'}"
            await empty_response(307, {"location": location}).send(send)
            return
        has_left = has_answered = False

        async def watched_receive() -> Message:
            nonlocal has_left
            message = await receive()
            has_left = has_left or message["type"] == "http.disconnect"
            return message

        async def watched_send(message: Message) -> None:
            nonlocal has_answered
            has_answered = True
            if scope["path"] in self._api_pages and message["type"] == "http.response.start":
                given = list(message.get("headers", ()))
                added = [pair for pair in _API_PAGE_HEADERS if pair[0] not in dict(given)]
                message = {**message, "headers": given + added}
            await send(message)

        await self._serve(self._scope_of(scope), watched_receive, watched_send)
        if has_left and not has_answered:
            # Frameworks return without an answer then, which the host would count as a crash.
            raise ClientDisconnected("the client left before the answer")

    def _scope_of(self, scope: Scope) -> Scope:
        """The request with the path that the browser sees, from which the app builds its links and redirects."""
        prefix = scope.get("quartet.path_prefix", "")
        extensions = dict(scope.get("extensions") or {})
        # A file that is sent by its name would bypass the app's compression.
        extensions.pop("http.response.pathsend", None)
        return {
            **scope,
            "root_path": prefix + scope.get("root_path", "") + self._path,
            "path": prefix + scope["path"],
            "raw_path": scope.get("raw_path") and prefix.encode() + scope["raw_path"],
            "extensions": extensions,
            "state": self._state.copy(),
        }


def tasks_of_apps(routes: Iterable[object]) -> Iterator[Task]:
    """The tasks that run the asyncio loops and the lifespans of mounted apps."""
    for path, mount in {route.path: route for route in routes if isinstance(route, Mount)}.items():
        if isinstance(mount.app, _WholeApp) and mount.app.loop is not None:
            yield mount.app.loop
        if mount.lifespan:
            yield Task(f"lifespan {path}", partial(run_lifespan, mount.app))


async def run_lifespan(app: ASGIApp, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
    """Run an app's lifespan until cancelled: ready when its start-up is complete, shut down before this returns.

    An app that does not know the protocol is left alone, as the protocol asks.

    Raises:
        HostError: the app says that it cannot start.
    """
    to_app, from_host = trio.open_memory_channel[Message](2)
    started, ended = trio.Event(), trio.Event()
    refusal: list[str] = []
    life = trio.CancelScope(shield=True)

    async def send(message: Message) -> None:
        if message["type"] == "lifespan.startup.failed":
            refusal.append(message.get("message", ""))
        started.set()

    async def live() -> None:
        try:
            with life:
                await app(
                    {"type": "lifespan", "asgi": {"version": "3.0", "spec_version": "2.0"}}, from_host.receive, send
                )
        except Exception as error:
            if started.is_set() and not refusal:
                raise
            if refusal and "Traceback" in refusal[0]:
                # Starlette's message is a traceback, and the log shows only a first line.
                refusal[0] = f"{first_line(error)}\n{refusal[0]}"
            elif not refusal:
                log.info("the app does not know the lifespan protocol", error=first_line(error))
        finally:
            started.set()
            ended.set()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(live)
        try:
            to_app.send_nowait({"type": "lifespan.startup"})
            await started.wait()
            if refusal:
                raise HostError(f"the app did not start: {with_remedy(refusal[0])}")
            task_status.started()
            await trio.sleep_forever()
        finally:
            to_app.send_nowait({"type": "lifespan.shutdown"})
            with trio.move_on_after(SHUTDOWN_TIMEOUT_S, shield=True):
                await ended.wait()
            life.cancel("the app had its time to shut down")
