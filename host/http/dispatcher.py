"""The root ASGI app: finds the mount of a path, applies the host's checks, and contains the mount's crashes.

It knows owners (plugins, the host) and their mounts, and nothing of what is inside. Per request it costs a scan of the
headers, some dictionary look-ups and one cancel scope; lists of headers are made once. The scope ends a request whose
answer has not begun within its time limit, and lets a stopping owner end what it still serves.
"""

import itertools
import math
import re
import secrets
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import NoReturn, Protocol

import structlog
import trio

from host.asgi import ClientDisconnected, RawHeaders, Request, Response, problem_from, problem_response, send_problem
from host.asgi.parameters import query_values
from host.base.authorization import ADMIN_SESSION
from host.base.crashes import crash_in, leaves
from host.base.errors import HttpProblem
from host.base.redaction import redact_path
from host.base.running_plugin import RUNNING_PLUGIN
from host.descriptors import Message, Mount, Page, Receive, Scope, Send
from host.http.answer import Answer
from host.http.detached import BACKGROUND_MAX, DetachedRequest
from host.http.guards import security
from host.http.guards.rate_limits import RateLimiter, RateLimits
from host.http.guards.request_checks import check_framing, check_size, limit_body, normal_path
from host.http.guards.security import Policy
from host.http.mounts import Entry, MountTable, Owner, OwnerStatistics, await_answers
from host.http.pages.problem_pages import ProblemPage, is_navigation
from host.http.pages.rendering import Pages
from host.http.server.engine import AnswerAborted
from host.http.server.limits import Limits

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")

OnCrash = Callable[[str, BaseException], None]

# Kept when a proxy or client sends one, so that one request has one name in everybody's logs.
_REQUEST_ID = re.compile(rb"[A-Za-z0-9._-]{1,64}")
_HEALTH_PATHS = frozenset({"/livez", "/readyz", "/healthz"})
# A key in the scope of a request that another worker has passed on. That worker counts the request.
RELAYED = "quartet.relayed"
CLOSE_RESTART = 1012
CLOSE_CRASHED = 1011
# Between two looks at the time limits of requests.
CLOCK_S = 0.1
# How long a cancelled handler may clean up before `drain` gives it up.
CANCEL_S = 1.0


class _SignIn(Protocol):
    async def identify(self, request: Request) -> None: ...
    def admit(self, scope: Scope, entry: Entry) -> float: ...
    def watch(self, scope: Scope, entry: Entry, limit: trio.CancelScope) -> AbstractContextManager[None]: ...


class _AdminSessions(Protocol):
    async def identify(self, scope: Scope) -> None: ...
    def admit(self, scope: Scope, entry: Entry) -> None: ...
    def watch(self, scope: Scope, limit: trio.CancelScope) -> None: ...


class Dispatcher:
    """The app that an engine serves. All methods belong to the Trio thread.

    `on_crash(owner, error)` is called once for each exception that left a mount; it must not raise.
    Workers set two hooks: `place` may wrap each mount, and `hold(owner)` delays requests while their owner moves.
    The requests of detached mounts run in `nursery`. Without one, they run in the engine's task like all others.
    """

    def __init__(
        self,
        *,
        limits: Limits | None = None,
        policy: Policy | None = None,
        pages: Pages | None = None,
        on_crash: OnCrash = lambda owner, error: None,
        rate_limits: RateLimits | None = None,
        nursery: trio.Nursery | None = None,
    ) -> None:
        self.on_crash = on_crash
        self._nursery = nursery
        self.place: Callable[[Mount], Mount] = lambda mount: mount
        self.hold: Callable[[str], Awaitable[None]] | None = None
        self.sign_in: _SignIn | None = None
        self.admin_sessions: _AdminSessions | None = None
        # It may refuse a path that only the mount at `/` would get.
        self.check_unclaimed: Callable[[str], None] = lambda path: None
        self._limits = limits or Limits()
        self._policy = policy or Policy()
        self._pages = pages
        self.rate_limiter = RateLimiter(rate_limits or RateLimits())
        self._table = MountTable(self._limits, pages)
        self._has_clock = False
        self._expected_back: frozenset[str] = frozenset()
        self._returned = trio.Event()
        self._ids = itertools.count(1)
        self._id_prefix = secrets.token_hex(5)

    def mount(self, owner: str, routes: Sequence[Mount | Page]) -> None:
        """Serve these routes, and only these, for the owner. All of them or, on an error, none.

        Raises:
            HostError: a path is malformed, is there twice or belongs to another owner; a page's template is missing.
        """
        known = self._table.shadows()
        self._table.mount(owner, [self.place(route) if isinstance(route, Mount) else route for route in routes])
        for shadow in self._table.shadows():
            if shadow not in known:
                log.warning("a plugin shadows another's route", plugin=shadow.plugin, problem=str(shadow))
        self._wake_waiting()

    def unmount(self, owner: str, retry_after_s: float = 1) -> None:
        """Start returning 503 with Retry-After on the owner's routes. Active requests continue; see `drain`."""
        self._table.owner(owner).close(retry_after_s)

    def expect_back(self, owners: Collection[str]) -> None:
        """Name the owners that restart as planned. While one is unmounted, its requests wait instead of getting 503.

        They wait for up to twice `request_s`: once for the requests under way, and once for the start.
        """
        self._expected_back = frozenset(owners)
        self._wake_waiting()

    async def await_answers(self, owners: Collection[str]) -> None:
        """Wait up to `request_s` until the owners' present requests have begun their answers. New ones are served."""
        await await_answers([self._table.owner(name) for name in owners], self._limits.request_s)

    async def await_background_work(self, deadline: float) -> None:
        """Wait until no request of a detached mount runs on without a client, or until the deadline."""
        with trio.move_on_at(deadline):
            while self._table.has_background_work:  # noqa: ASYNC110  Only a stopping host asks.
                await trio.sleep(CLOCK_S)

    def explain(self, owner: str, waits_for: str) -> None:
        """Set the dependency named in the 503 of an owner that is not running; "" for none."""
        self._table.owner(owner).waits_for = waits_for

    async def drain(self, owner: str, timeout_s: float) -> None:
        """Wait until none of the owner's requests is under way; after `timeout_s` cancel those that are.

        A cancelled request is answered 503, or ended unfinished when its answer has begun; a WebSocket closes with
        1012. Returns `CANCEL_S` later at the latest, whatever a handler does about its cancellation.
        In a planned restart, a request whose answer has not begun gets `request_s` more, unless `timeout_s` is 0.
        """
        answer_s = self._limits.request_s if timeout_s and owner in self._expected_back else 0
        await self._table.owner(owner).drain(timeout_s, CANCEL_S, answer_s)

    def remove(self, owner: str) -> None:
        """Forget the owner's routes: their paths are 404 from now on, or another mount's."""
        self._table.remove(owner)

    async def run_clock(self) -> NoReturn:
        """Hold requests to their time limits, `CLOCK_S` late at the most, until cancelled.

        Where it does not run, each request has a deadline of its own, which costs it a tenth more.
        """
        self._has_clock = True
        try:
            while True:
                if self._table.is_idle:
                    # No request that begins now can be overdue sooner. A new mount may have a shorter limit.
                    with trio.move_on_after(self._table.shortest_request_s):
                        await self._returned.wait()
                await trio.sleep(CLOCK_S)
                self._table.expire(trio.current_time())
        finally:
            self._has_clock = False

    def paths(self) -> Collection[str]:
        """The paths of all mounts."""
        return self._table.paths

    def entries_of(self, owner: str) -> list[Entry]:
        """The owner's path prefixes with their limits."""
        return self._table.entries_of(owner)

    def statistics(self) -> dict[str, OwnerStatistics]:
        """Counts by owner; what no mount got is under ""."""
        return self._table.statistics()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve one request or WebSocket."""
        if security.HIDDEN_ORIGIN in scope.get("headers", ()):
            security.restore_origin(scope)
        if self.admin_sessions is not None and b"cookie" in dict(scope.get("headers", ())):
            await self.admin_sessions.identify(scope)
        if self.sign_in is not None:
            await self.sign_in.identify(Request(scope, receive, send))
        if self.hold is not None and (entry := self._table.find(scope["path"])) is not None:
            await self.hold(entry.owner.name)
        if self._expected_back and self._must_wait(scope["path"]):
            with trio.move_on_after(2 * self._limits.request_s):
                while self._must_wait(scope["path"]):
                    await self._returned.wait()
        if scope["type"] == "http":
            await self._serve_http(scope, receive, send)
        elif scope["type"] == "websocket":
            await self._serve_websocket(scope, receive, send)
        else:
            raise NotImplementedError(f"the host serves no {scope['type']}")

    def _must_wait(self, path: str) -> bool:
        entry = self._table.find(path)
        return entry is not None and not entry.owner.is_open and entry.owner.name in self._expected_back

    def _wake_waiting(self) -> None:
        self._returned.set()
        self._returned = trio.Event()

    async def _serve_http(self, scope: Scope, receive: Receive, send: Send) -> None:
        headers: dict[bytes, bytes] = dict(scope["headers"])
        request_id = self._name(scope, headers)
        exchange = Answer(send, request_id)
        if scope["scheme"] == "https":
            exchange.extra += self._policy.transport_headers("https", headers.get(b"host"))
        if self._pages is not None and is_navigation(scope["method"], headers):
            exchange.page = ProblemPage(self._pages, Request(scope, receive, send))
        entry: Entry | None = None
        owner = self._table.nobody
        try:
            entry = self._find(scope, headers)
            owner = entry.owner
            answer = self._answer_before(scope, headers, entry, exchange)
            receive = limit_body(receive, headers, scope, entry.body_bytes_max)
        except HttpProblem as problem:
            answer = problem_response(problem)
        if answer is not None:
            # Counted first: a client that closes once it has the answer cancels what comes after it.
            if RELAYED not in scope:
                owner.count(answer.status)
            await answer.send(exchange.app_send, head=scope["method"] == "HEAD")
            return
        assert entry is not None
        RUNNING_PLUGIN.set(owner.name)
        # No more holds once the answer has begun: streams last as long as they like.
        exchange.expires_at = trio.current_time() + entry.request_s
        if entry.detached and self._nursery is not None:
            own = DetachedRequest(entry, scope, receive, send)
            exchange.engine_send = own.send
            owner.enter(own.limit, exchange)
            await own.serve(self._nursery, partial(self._run_http, entry, scope, own.receive, exchange, own.limit))
        else:
            owner.enter(limit := trio.CancelScope(), exchange)
            await self._run_http(entry, scope, receive, exchange, limit)

    def _find(self, scope: Scope, headers: Mapping[bytes, bytes]) -> Entry:
        """Check the head of a request or of a WebSocket's handshake, and find its mount. Raises `HttpProblem`."""
        check_size(scope, self._limits)
        check_framing(headers)
        if scope.get("method") == "OPTIONS" and scope["path"] in ("/", "*"):
            self._lead_to_readiness(scope, headers)
        if not self._policy.is_known_host(headers.get(b"host")) and not _is_health_check(scope):
            security.check_host(self._policy, headers.get(b"host"))
        entry = self._table.find(normal_path(scope, headers))
        if entry is None:
            raise HttpProblem(404, f"there is nothing at {scope['path']}")
        if entry.path == "/":
            self.check_unclaimed(scope["path"])
        scope["quartet.owner"] = entry.owner.name
        return entry

    def _admit(self, scope: Scope, headers: Mapping[bytes, bytes], entry: Entry, extra: RawHeaders) -> float:
        """Check that a request or a WebSocket may reach its mount. Raises `HttpProblem`.

        Adds the rate limit's headers to `extra`, and returns how long a WebSocket may stay open.
        """
        if ADMIN_SESSION in scope and self.admin_sessions is not None:
            self.admin_sessions.admit(scope, entry)
        lasts_s = math.inf if self.sign_in is None else self.sign_in.admit(scope, entry)
        # A WebSocket has no method, and counts as a change.
        method = scope.get("method")
        if method not in security.SAFE_METHODS:
            # An app's own rules of CORS do not apply to WebSockets.
            is_open_to_others = entry.cross_origin or (entry.own_cors and method is not None)
            origin, host = headers.get(b"origin"), headers.get(b"host")
            security.check_origin(self._policy, origin, host, cross_origin=is_open_to_others)
            if method is not None and entry.content_types:
                security.check_content_type(headers, entry.content_types_of(method, scope["path"]))
            extra += self.rate_limiter.check(scope, headers, entry)
        entry.owner.check_open()
        if entry.detached and len(entry.owner.background) >= BACKGROUND_MAX:
            raise HttpProblem(503, f"{entry.owner.name} has too much background work", headers={"Retry-After": "5"})
        return lasts_s

    def _lead_to_readiness(self, scope: Scope, headers: Mapping[bytes, bytes]) -> None:
        """Answer HAProxy's default check, `OPTIONS /`, as `/readyz?host`. It must fail while the host drains."""
        if b"origin" not in headers and "/readyz" in self._table.paths:
            scope.update(path="/readyz", raw_path=b"/readyz", query_string=b"host")

    def _answer_before(
        self, scope: Scope, headers: Mapping[bytes, bytes], entry: Entry, exchange: Answer
    ) -> Response | None:
        """The answer that needs no mount, if there is one. Raises `HttpProblem` when the request is refused."""
        policy, method = self._policy, scope["method"]
        origin = None if entry.own_cors else headers.get(b"origin")
        before = len(exchange.extra)
        if origin is not None or policy.has_cors:
            exchange.extra += security.cors_headers(policy, origin, cross_origin=entry.cross_origin)
        if method == "OPTIONS" and origin is not None:
            answer = security.preflight(policy, headers, cross_origin=entry.cross_origin)
            if answer is not None:
                del exchange.extra[before:]
                return answer
        self._admit(scope, headers, entry, exchange.extra)
        return None

    async def _run_http(
        self, entry: Entry, scope: Scope, receive: Receive, exchange: Answer, limit: trio.CancelScope
    ) -> None:
        """Run a request that has entered its owner with `limit`."""
        owner = entry.owner
        if not self._has_clock:
            exchange.limit, limit.deadline = limit, exchange.expires_at
        if ADMIN_SESSION in scope and self.admin_sessions is not None:
            self.admin_sessions.watch(scope, limit)
        try:
            with limit:
                try:
                    await entry.app(scope, receive, exchange.app_send)
                except BaseException as error:
                    if crash_in(error)[0] is None:
                        # Raised again from a variable, it would form a reference cycle with all frames of the request.
                        raise
                    await self._end_with(error, owner, scope, exchange)
                else:
                    if not exchange.has_begun:
                        await self._end_with(RuntimeError("the app returned without an answer"), owner, scope, exchange)
            if limit.cancelled_caught:
                await self._end_cancelled(owner, entry, exchange)
        finally:
            owner.leave(limit)
            if RELAYED not in scope:
                owner.count(exchange.status)
        if not exchange.is_complete:
            raise AnswerAborted("the answer was begun and not finished")

    async def _end_with(self, error: BaseException, owner: Owner, scope: Scope, exchange: Answer) -> None:
        """Answer for an exception that left the app. Re-raises the cancellation that a group may hold."""
        if _is_quiet(error):
            raise AnswerAborted("nobody waits for the rest of the answer") from None
        problem = problem_from(error)
        if problem is None or exchange.has_begun:
            rest = self._report(error, owner, scope, exchange.request_id)
            if rest is not None:
                raise rest
            problem = HttpProblem(500, "the request met a fault of the program; the log has it under this request id")
            problem.extra["request_id"] = exchange.request_id.decode()
        if exchange.is_complete:
            return
        if exchange.has_begun:
            raise AnswerAborted("the app failed after its answer had begun") from None
        await send_problem(exchange.app_send, problem)

    async def _end_cancelled(self, owner: Owner, entry: Entry, exchange: Answer) -> None:
        if owner.is_open:
            owner.timeouts += 1
            reason = f"the request took longer than {entry.request_s:g} s"
        else:
            reason = "this part of the site is stopping"
        if exchange.has_begun:
            raise AnswerAborted(reason)
        await send_problem(exchange.app_send, HttpProblem(503, reason, headers={"Retry-After": "1"}))

    def _report(self, error: BaseException, owner: Owner, scope: Scope, request_id: bytes) -> BaseException | None:
        """Log and count a crash. Return the part of an exception group that must propagate (`Cancelled`)."""
        crash, rest = crash_in(error)
        if crash is None:
            return rest
        owner.crashes += 1
        log.error(
            "a request crashed",
            plugin=owner.name,
            request_id=request_id.decode(),
            method=scope.get("method", "WEBSOCKET"),
            path=redact_path(scope["path"]),
            exc_info=crash,
        )
        self.on_crash(owner.name, crash)
        return rest

    async def _serve_websocket(self, scope: Scope, receive: Receive, send: Send) -> None:
        headers: dict[bytes, bytes] = dict(scope["headers"])
        request_id = self._name(scope, headers)
        owner = self._table.nobody
        try:
            entry = self._find(scope, headers)
            owner = entry.owner
            # For the engine, once the app accepts, and for `host.api.WebSocket`.
            scope["quartet.websocket"] = entry.websocket
            lasts_s = self._admit(scope, headers, entry, [])
        except HttpProblem as problem:
            owner.count(problem.status)
            await refuse_websocket(scope, send, problem, request_id)
            return
        RUNNING_PLUGIN.set(owner.name)
        if entry.detached and self._nursery is not None:
            own = DetachedRequest(entry, scope, receive, send)
            own.limit.deadline = trio.current_time() + lasts_s
            owner.enter(own.limit)
            run = partial(self._run_websocket, entry, scope, own.receive, own.send, request_id, own.limit)
            await own.serve(self._nursery, run)
        else:
            owner.enter(limit := trio.CancelScope(deadline=trio.current_time() + lasts_s))
            await self._run_websocket(entry, scope, receive, send, request_id, limit)

    async def _run_websocket(
        self, entry: Entry, scope: Scope, receive: Receive, send: Send, request_id: bytes, limit: trio.CancelScope
    ) -> None:
        owner = entry.owner
        state = "handshake"

        async def watched_send(message: Message) -> None:
            nonlocal state
            kind = message["type"]
            if kind == "websocket.accept":
                state = "open"
            elif kind != "websocket.send":
                state = "closed"
            await send(message)

        async def end(code: int, reason: str, status: int) -> None:
            if state == "open":
                await send({"type": "websocket.close", "code": code, "reason": reason})
            elif state == "handshake":
                await refuse_websocket(scope, send, HttpProblem(status, reason), request_id)

        signed_in = nullcontext() if self.sign_in is None else self.sign_in.watch(scope, entry, limit)
        if ADMIN_SESSION in scope and self.admin_sessions is not None:
            self.admin_sessions.watch(scope, limit)
        owner.enter_websocket()
        try:
            with signed_in, limit:
                try:
                    await entry.app(scope, receive, watched_send)
                except BaseException as error:
                    if crash_in(error)[0] is None:
                        raise
                    if _is_quiet(error):
                        return
                    problem = problem_from(error)
                    if problem is not None and state == "handshake":
                        await refuse_websocket(scope, send, problem, request_id)
                        return
                    rest = self._report(error, owner, scope, request_id)
                    if rest is not None:
                        raise rest from None
                    await end(CLOSE_CRASHED, "internal error", 500)
            if limit.cancelled_caught:
                await end(CLOSE_RESTART, "connect again" if owner.is_open else "restarting", 503)
        finally:
            owner.leave(limit)
            owner.leave_websocket()

    def _name(self, scope: Scope, headers: Mapping[bytes, bytes]) -> bytes:
        """Give the request its id: the one it came with when that is a plain word, else a new one."""
        given = headers.get(b"x-request-id")
        if given is not None and _REQUEST_ID.fullmatch(given):
            scope["quartet.request_id"] = given.decode()
            return given
        name = scope["quartet.request_id"] = f"{self._id_prefix}-{next(self._ids):x}"
        return name.encode()


def _is_health_check(scope: Scope) -> bool:
    """Whether the answer is only a verdict. Balancers ask for it under names of their own, such as a cluster's."""
    # With `verbose`, a foreign page whose name is rebound to this machine could read the plugins' errors.
    return scope["path"] in _HEALTH_PATHS and "verbose" not in query_values(scope)


def _is_quiet(error: BaseException) -> bool:
    """Whether nothing but the client's leaving, or an end that was reported already, is behind the error."""
    return all(isinstance(leaf, AnswerAborted | ClientDisconnected) for leaf in leaves(error))


async def refuse_websocket(scope: Scope, send: Send, problem: HttpProblem, request_id: bytes = b"") -> None:
    """Refuse a handshake: with the problem where the engine can say it, else with a bare 403."""
    if "websocket.http.response" not in (scope.get("extensions") or {}):
        await send({"type": "websocket.close", "code": 1000})
        return

    async def send_response(message: Message) -> None:
        await send({**message, "type": message["type"].replace("http.", "websocket.http.", 1)})

    await send_problem(Answer(send_response, request_id).send if request_id else send_response, problem)
