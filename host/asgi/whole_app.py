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
    """Mount a whole app of any ASGI framework. Its own paths are those below `path`.

    Its lifespan runs with the plugin: routes open when its start-up is complete, and it shuts down when its last
    request is done. What fails in the lifespan fails the plugin. `options` are further fields of `Mount`; every content
    type is accepted unless `content_types` says otherwise. Background tasks go on after their request's answer.
    With `on_asyncio`, the app runs on an asyncio loop in a thread, as Django needs it.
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
