"""Gives each request its person, and refuses strangers on private paths."""

import math
import posixpath
import time
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from typing import Final
from urllib.parse import quote

import structlog
import trio
from cachetools import TTLCache

from host.asgi import Request
from host.base.crashes import crash_in, first_line
from host.base.errors import HttpProblem
from host.base.extensions import Extensions
from host.base.person import GROUPS_GAP, PERSON, REFUSAL, SIGN_IN_NEEDED, STRANGER, Person, is_jwt, person_of
from host.config.settings import Settings
from host.descriptors import Scope
from host.hookspecs import PersonFinder
from host.http.dispatcher import Dispatcher
from host.http.guards.administrator import FROM_HOST, WRONG_TOKEN
from host.http.guards.security import is_same_origin
from host.http.mounts import Entry
from host.sign_in.cookies import SESSION, cookies_of, take_cookies
from host.sign_in.identity import Identity, check_groups
from host.sign_in.issuer_checks import IssuerChecks
from host.sign_in.paths import CHECKS, METRICS, SIGN_IN, PrivatePaths
from host.sign_in.proxy import person_from_proxy
from host.sign_in.session_checks import SessionChecks
from host.sign_in.sockets import OpenSocket, OpenSockets

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.sign_in")

_PLUGIN_TIMEOUT_S: Final = 5.0
_REPORTED_MAX: Final = 10_000
_REPORT_AGAIN_S: Final = 3600.0
_LEFT_S: Final = "quartet.sign_in_left_s"
_BY_SESSION: Final = "quartet.by_session"


class SignIn:
    """`authorize` raises for anybody but an administrator. `test_people` are those of the test kit, by their header.

    `sessions` knows those of the host's own sign-in. `on_person` is called with each person that is found.
    `issuer_checks` keeps the people of a new issuer away from the data of the former one.
    """

    def __init__(
        self,
        settings: Settings,
        authorize: Callable[[Scope], None],
        plugins: Extensions[PersonFinder],
        sessions: SessionChecks | None = None,
        on_person: Callable[[Identity], None] = lambda identity: None,
        issuer_checks: IssuerChecks | None = None,
    ) -> None:
        own = self._settings = settings.sign_in
        self._authorize = authorize
        self._plugins = plugins
        self._sessions = sessions
        self._on_person = on_person
        self._issuer_checks = issuer_checks
        self._reported: TTLCache[str, None] = TTLCache(_REPORTED_MAX, _REPORT_AGAIN_S)
        self._friends = {origin.rstrip("/").lower().encode() for origin in settings.server.cors_origins}
        self._paths = PrivatePaths(own.private_paths, own.public_paths)
        self.test_people: dict[bytes, Person] = {}
        self.sockets = OpenSockets()
        if own.audience:
            from host.sign_in.issuer import Issuer

            self._issuer = Issuer(own)

    def guard(self, dispatcher: Dispatcher) -> None:
        """Have the dispatcher ask, if anybody can sign in."""
        dispatcher.sign_in = self if self._settings.is_on or self._plugins.names or self.test_people else None

    async def identify(self, request: Request) -> None:
        """Put the person into the scope, unless the worker that passed the request on has done so."""
        scope = request.scope
        if PERSON not in scope:
            await self._note_person(request)
        if scope[PERSON]:
            person_id, name, _ = scope[PERSON]
            structlog.contextvars.bind_contextvars(person=person_id, person_name=name)

    def admit(self, scope: Scope, entry: Entry) -> float:
        """Refuse a stranger on a private path with `HttpProblem`. Return how long a WebSocket may stay open."""
        if scope.get(PERSON):
            left_s: float = scope.get(_LEFT_S, math.inf)
            return math.inf if entry.own_sign_in else min(self._settings.websocket_max_age, left_s)
        if FROM_HOST in scope or scope["path"] == METRICS or not self._is_private(scope["path"]):
            return math.inf
        if entry.own_sign_in:
            scope[STRANGER] = True
            return math.inf
        try:
            self._authorize(scope)
        except HttpProblem as refusal:
            raise self._refusal_of_stranger(scope, has_wrong_token=refusal.detail == WRONG_TOKEN) from None
        return math.inf

    def watch(self, scope: Scope, entry: Entry, limit: trio.CancelScope) -> AbstractContextManager[None]:
        """While the block serves a WebSocket, the end of its person's sign-in cancels `limit`."""
        person = person_of(scope)
        if person is None:
            return nullcontext()
        socket = OpenSocket(person, scope.get(_BY_SESSION, ""), is_of_page=not entry.own_sign_in)
        return self.sockets.watch(socket, limit)

    async def _note_person(self, request: Request) -> None:
        scope = request.scope
        try:
            identity = await self._find(request)
        except HttpProblem as refusal:
            _note_refusal(scope, refusal)
            identity = None
        if identity is None:
            scope[PERSON] = None
            return
        person = identity.person
        scope[PERSON] = (person.id, person.name, person.groups)
        scope[_LEFT_S] = identity.left_s
        if identity.groups_gap:
            scope[GROUPS_GAP] = identity.groups_gap
            self._report_gap(identity)
        self._on_person(identity)

    def _report_gap(self, identity: Identity) -> None:
        person = identity.person
        if person.id not in self._reported:
            self._reported[person.id] = None
            facts = {"person": person.id, "person_name": person.name, "reason": identity.groups_gap}
            log.warning("a person's groups are unknown", **facts)

    async def _find(self, request: Request) -> Identity | None:
        """The first way that finds a person decides. Raises `HttpProblem` if the request must have none."""
        # These two steps take secrets out of the headers, so they come before any refusal.
        if self._sessions is not None:
            take_cookies(request.scope)
        identity = self._by_proxy(request.scope)
        self._refuse_other_sites(request.scope)
        identity = identity or self._by_test_kit(request.scope)
        identity = identity or await self._by_issuer(request.scope)
        identity = identity or await self._by_plugins(request)
        if identity is not None:
            check_groups(identity, self._settings)
            _refuse_page_of_another(request, identity.person)
        return identity

    def _by_proxy(self, scope: Scope) -> Identity | None:
        secret = self._settings.proxy_secret
        if secret is None:
            return None
        return _as_of_now(person_from_proxy(scope, self._settings, secret.reveal().encode()))

    def _by_test_kit(self, scope: Scope) -> Identity | None:
        if not self.test_people:
            return None
        secret = dict(scope["headers"]).get(b"x-test-person", b"")
        return _as_of_now(self.test_people.get(secret))

    async def _by_issuer(self, scope: Scope) -> Identity | None:
        identity = await self._by_token(scope) or await self._by_session(scope)
        if identity is not None and self._issuer_checks is not None:
            await self._issuer_checks.check(identity.person.id)
        return identity

    async def _by_token(self, scope: Scope) -> Identity | None:
        """A token that is refused leaves its reason in the scope. It may be meant for a plugin."""
        settings = self._settings
        if not settings.issuer:
            return None
        headers = dict(scope["headers"])
        forwarded = headers.get(settings.token_header.lower().encode())
        shown = forwarded or headers.get(b"authorization", b"")
        token = shown.rpartition(b" ")[2]
        try:
            if is_jwt(token) and settings.audience:
                return await self._issuer.identity_of(token)
            if is_jwt(token):
                raise HttpProblem(401, "this site takes no JWTs, because sign_in.audience is not set")
            if forwarded:
                raise HttpProblem(401, f"{settings.token_header} holds no JWT: have the proxy send the ID token")
        except HttpProblem as refusal:
            _note_refusal(scope, refusal)
        return None

    async def _by_session(self, scope: Scope) -> Identity | None:
        cookie = cookies_of(scope).get(SESSION)
        if self._sessions is None or not cookie:
            return None
        # The page that explains an outage needs its styles at once.
        if scope["path"].startswith("/assets/") and not self._is_private(scope["path"]):
            return None
        identity = await self._sessions.identity_of(cookie)
        if identity is not None:
            scope[_BY_SESSION] = cookie
        return identity

    async def _by_plugins(self, request: Request) -> Identity | None:
        # A plugin that hangs must not delay a balancer's checks.
        if request.path in CHECKS:
            return None
        for plugin in self._plugins.names:
            person = await self._ask(plugin, request)
            if person is not None:
                return _as_of_now(person)
        return None

    async def _ask(self, plugin: str, request: Request) -> Person | None:
        try:
            with trio.fail_after(_PLUGIN_TIMEOUT_S):
                await self._plugins.wait(plugin)
                with self._plugins.use(plugin) as find:
                    person = await find(request)
            if not isinstance(person, Person | None):
                raise TypeError(f"expected a Person or None, found {type(person).__name__}")
        except BaseException as error:
            if crash_in(error)[0] is None or isinstance(error, HttpProblem):
                raise
            log.warning("a plugin cannot say who is asking", plugin=plugin, reason=first_line(error))
            raise HttpProblem(503, f"the sign-in of {plugin} does not work now") from None
        return person

    def _refuse_other_sites(self, scope: Scope) -> None:
        """A browser may send the cookie of a sign-in along with the requests of any site's page."""
        headers = dict(scope["headers"])
        origin = headers.get(b"origin")
        if origin is None or origin.lower() in self._friends or is_same_origin(origin, headers.get(b"host")):
            return
        raise HttpProblem(403, "a sign-in does not count for the pages of other sites")

    def _is_private(self, path: str) -> bool:
        # Frameworks merge slashes, resolve dots, and ignore a line break at the end.
        resolved = posixpath.normpath("/" + path.strip("/\n"))
        return self._paths.needs_person(path) or self._paths.needs_person(resolved)

    def _refusal_of_stranger(self, scope: Scope, *, has_wrong_token: bool) -> HttpProblem:
        usual_reason = WRONG_TOKEN if has_wrong_token else "sign in to use this part of the site"
        login_url = self._settings.login_url
        has_own_sign_in = self._sessions is not None and not login_url
        # Also at 503: Dex answers 500 to a grant that it cannot renew, and only a new sign-in helps then.
        if has_own_sign_in:
            login_url = SIGN_IN + "?next={next}"
        login_url = login_url.replace("{next}", quote(_address_of(scope), safe=""))
        headers = {"WWW-Authenticate": "Bearer"}
        if REFUSAL in scope:
            status, reason = scope[REFUSAL]
            return HttpProblem(status, reason, headers=headers, login_url=login_url)
        kind = SIGN_IN_NEEDED if has_own_sign_in else "about:blank"
        return HttpProblem(401, usual_reason, type=kind, headers=headers, login_url=login_url)


def _refuse_page_of_another(request: Request, person: Person) -> None:
    """An open page holds the keys of its person, while the cookie may be that of the browser's next one."""
    if b"page_person=" not in request.scope["query_string"]:
        return
    opener = request.query.get("page_person")
    if opener and opener != person.id:
        raise HttpProblem(401, "another person has opened this page: reload it")


def _as_of_now(person: Person | None) -> Identity | None:
    return None if person is None else Identity(person, time.time())


def _note_refusal(scope: Scope, refusal: HttpProblem) -> None:
    scope[REFUSAL] = (refusal.status, refusal.detail)


def _address_of(scope: Scope) -> bytes:
    """The path and query as the browser has them."""
    path = quote(scope.get("quartet.path_prefix", "") + scope["path"]).encode()
    query: bytes = scope["query_string"]
    return path + b"?" + query if query else path
