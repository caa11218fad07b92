"""Gives each request its person, and refuses strangers on private paths."""

import math
import posixpath
from collections.abc import Callable
from typing import Final
from urllib.parse import quote

import structlog
import trio

from host.asgi import Request
from host.base.crashes import crash_in, first_line
from host.base.errors import HttpProblem
from host.base.extensions import Extensions
from host.base.person import PERSON, REFUSAL, STRANGER, Person, is_jwt
from host.config.settings import Settings
from host.descriptors import Scope
from host.hookspecs import PersonFinder
from host.http.dispatcher import Dispatcher
from host.http.guards.administrator import FROM_HOST, WRONG_TOKEN
from host.http.guards.security import is_same_origin
from host.http.mounts import Entry
from host.sign_in.paths import CHECKS, PrivatePaths
from host.sign_in.proxy import person_from_proxy

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.sign_in")

_PLUGIN_TIMEOUT_S: Final = 5.0
_LEFT_S: Final = "quartet.sign_in_left_s"


class SignIn:
    """`authorize` raises for anybody but an administrator. `test_people` are those of the test kit, by their header."""

    def __init__(
        self, settings: Settings, authorize: Callable[[Scope], None], plugins: Extensions[PersonFinder]
    ) -> None:
        own = self._settings = settings.sign_in
        self._authorize = authorize
        self._plugins = plugins
        self._friends = {origin.rstrip("/").lower().encode() for origin in settings.server.cors_origins}
        self._paths = PrivatePaths(own.private_paths, own.public_paths)
        self.test_people: dict[bytes, Person] = {}
        if own.issuer:
            from host.sign_in.issuer import Issuer

            self._issuer = Issuer(own)

    def guard(self, dispatcher: Dispatcher) -> None:
        """Have the dispatcher ask, if anybody can sign in."""
        dispatcher.sign_in = self if self._settings.is_on or self._plugins.names or self.test_people else None

    async def identify(self, request: Request) -> None:
        """Put the person into the scope, unless the worker that passed the request on has done so."""
        scope = request.scope
        if PERSON not in scope:
            try:
                person = await self._find(request)
            except HttpProblem as refusal:
                person, scope[REFUSAL] = None, (refusal.status, refusal.detail)
            scope[PERSON] = person and (person.id, person.name, person.groups)
        if scope[PERSON]:
            structlog.contextvars.bind_contextvars(person=scope[PERSON][0], person_name=scope[PERSON][1])

    def admit(self, scope: Scope, entry: Entry) -> float:
        """Refuse a stranger on a private path with `HttpProblem`. Return how long a WebSocket may stay open."""
        if scope.get(PERSON):
            left_s: float = scope.get(_LEFT_S, math.inf)
            return math.inf if entry.own_sign_in else min(self._settings.websocket_max_age, left_s)
        # Frameworks merge slashes, resolve dots, and ignore a line break at the end.
        spellings = scope["path"], posixpath.normpath("/" + scope["path"].strip("/\n"))
        if FROM_HOST in scope or not any(map(self._paths.needs_person, spellings)):
            return math.inf
        if entry.own_sign_in:
            scope[STRANGER] = True
            return math.inf
        try:
            self._authorize(scope)
        except HttpProblem as refusal:
            reason = WRONG_TOKEN if refusal.detail == WRONG_TOKEN else "sign in to use this part of the site"
            status, reason = scope.get(REFUSAL, (401, reason))
            here = quote(scope.get("quartet.path_prefix", "") + scope["path"]).encode() + b"?" + scope["query_string"]
            url = self._settings.login_url.replace("{next}", quote(here.rstrip(b"?"), safe=""))
            raise HttpProblem(status, reason, headers={"WWW-Authenticate": "Bearer"}, login_url=url) from None
        return math.inf

    async def _find(self, request: Request) -> Person | None:
        scope, settings = request.scope, self._settings
        secret = settings.proxy_secret
        person = None if secret is None else person_from_proxy(scope, settings, secret.reveal().encode())
        headers = dict(scope["headers"])
        origin = headers.get(b"origin")
        # A browser sends the proxy's cookie along with the requests of any site's page.
        if not (origin is None or origin.lower() in self._friends or is_same_origin(origin, headers.get(b"host"))):
            raise HttpProblem(403, "a sign-in does not count for the pages of other sites")
        person = person or self.test_people.get(headers.get(b"x-test-person", b""))
        token = headers.get(settings.token_header.lower().encode()) or headers.get(b"authorization", b"")
        if person is None and settings.issuer and is_jwt(token := token.rpartition(b" ")[2]):
            try:
                person, scope[_LEFT_S] = await self._issuer.check(token)
            except HttpProblem as refusal:
                scope[REFUSAL] = refusal.status, refusal.detail
        elif person is None and request.headers.get(settings.token_header.lower()):
            scope[REFUSAL] = 401, f"{settings.token_header} holds no JWT: have the proxy send the ID token"
        # A plugin that hangs must not delay a balancer's checks.
        for plugin in () if scope["path"] in CHECKS else self._plugins.names:
            person = person or await self._ask(plugin, request)
        # An open page holds the keys of its person, while the cookie may be that of the browser's next one.
        opener = b"page_person=" in scope["query_string"] and request.query.get("page_person")
        if person and opener and opener != person.id:
            raise HttpProblem(401, "another person has opened this page: reload it")
        return person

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
