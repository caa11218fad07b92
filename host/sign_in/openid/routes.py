"""The browser's way to the provider and back."""

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Final
from urllib.parse import quote

import httpx
import structlog
from pydantic import BaseModel, Field

from host.asgi import RawHeaders, Request, Response, empty_response, json_response, problem_response
from host.base.errors import HttpProblem
from host.config.settings import SignInSettings
from host.descriptors import Operation, RateLimit
from host.http.guards.client_limiter import ClientLimiter
from host.sign_in.cookies import ASK_WHO, SESSION, ask_who_next, cookies_of, remove_cookie, set_cookie
from host.sign_in.discovery import IssuerFault
from host.sign_in.identity import Identity
from host.sign_in.issuer_record import IssuerRecord
from host.sign_in.openid.attempts import Attempt
from host.sign_in.openid.provider import Provider, Refused, reason_in
from host.sign_in.openid.sessions import Sessions
from host.sign_in.openid.store import SessionStore
from host.sign_in.paths import SIGN_IN, SIGN_OUT
from host.sign_in.session_checks import Farewell

if TYPE_CHECKING:
    from host.services.postgres import Postgres

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.sign_in")

_CALLBACK: Final = f"{SIGN_IN}/callback"
_SIGNED_OUT: Final = "signed-out"
"""The state of the callback after a sign-out. So an operator registers one address for both."""
_NO_STORE: Final = (b"cache-control", b"no-store")
_AWAY: Final = "The provider cannot be used now"
_FAILURES: Final = RateLimit(per_s=1, burst=50)
"""The failed sign-ins of one address. Anybody can invent a code, which the host must then show to the provider."""
_ANSWER_NAMES: Final = ("code", "state", "iss", "session_state", "error", "error_description")


class _Wish(BaseModel, extra="forbid"):
    next: str = Field(default="/", description="The path to return to, with its query and the part after `#`.")


class _Way(BaseModel):
    provider_url: str


class SignInRoutes:
    """The routes, and the `OwnSignIn` that the host borrows."""

    def __init__(self, settings: SignInSettings, http: httpx.AsyncClient, postgres: "Postgres") -> None:
        self.store = SessionStore(postgres, settings)
        self._provider = Provider(settings, http)
        self.record = IssuerRecord(postgres, settings)
        self._sessions = Sessions(settings, self._provider, self.store, self.record)
        self._failures = ClientLimiter(_FAILURES, "failed sign-ins")

    @Operation(
        "GET",
        SIGN_IN,
        "Send a browser to the sign-in provider",
        parameters=({"name": "next", "in": "query", "schema": {"type": "string"}},),
        responses={303: "To the provider", 422: "`next` is no path of this site", 503: _AWAY},
    )
    async def lead(self, request: Request) -> Response:
        attempt = Attempt.begin(request.query.get("next") or "/")
        url = await self._provider_url(request, attempt)
        return _redirect(url, attempt.remember(request.scope))

    @Operation(
        "POST",
        SIGN_IN,
        "Begin a sign-in from a script, which keeps the way back out of all logs",
        request=_Wish,
        responses={200: ("Where the browser signs in", _Way), 422: "`next` is no path of this site", 503: _AWAY},
    )
    async def begin(self, request: Request) -> Response:
        wish = await request.json(_Wish)
        attempt = Attempt.begin(wish.next)
        way = _Way(provider_url=await self._provider_url(request, attempt))
        return json_response(way, headers=[_NO_STORE, *attempt.remember(request.scope)])

    @Operation(
        "GET",
        _CALLBACK,
        "Where the provider sends a browser after a sign-in or a sign-out",
        parameters=tuple({"name": name, "in": "query", "schema": {"type": "string"}} for name in _ANSWER_NAMES),
        responses={
            303: "Back to the page",
            400: "This browser has begun no such sign-in",
            403: "The provider or the site refuses the sign-in",
            429: "Too many sign-ins from this address have failed",
            503: _AWAY,
        },
    )
    async def callback(self, request: Request) -> Response:
        scope = request.scope
        state = request.query.get("state", "")
        if state == _SIGNED_OUT:
            return _redirect(SIGN_OUT, [])
        attempt = Attempt.of_callback(scope, state)
        if attempt is None:
            text = "this sign-in is too old, was used already, or began in another browser. Allow cookies and try again"
            raise _failure(400, text, "/")
        # Counted first, so that requests at the same moment cannot pass together.
        self._failures.take(scope)
        try:
            cookie = await self._finish(request, attempt)
        except IssuerFault as fault:
            raise _outage(fault, attempt) from None
        except (Refused, HttpProblem) as refusal:
            if isinstance(refusal, HttpProblem) and refusal.status == 503:
                raise _failure(503, refusal.detail, attempt.return_to) from None
            reason = refusal.detail if isinstance(refusal, HttpProblem) else str(refusal)
            log.warning("a sign-in is refused", reason=reason)
            answer = problem_response(_failure(403, reason, attempt.return_to))
            # Otherwise the provider would send the same account again.
            answer.headers += [*attempt.forget(scope), ask_who_next(scope)]
            return answer
        # A whole school may sign in from one address, so a success does not count.
        self._failures.charge(scope, -1)
        cookies = [set_cookie(scope, SESSION, cookie), remove_cookie(scope, ASK_WHO), *attempt.forget(scope)]
        return _redirect(attempt.return_to, cookies)

    async def identity_of(self, cookie: str) -> Identity | None:
        return await self._sessions.identity_of(cookie)

    async def identities_of(self, cookies: Collection[str]) -> Mapping[str, Identity]:
        return await self._sessions.identities_of(cookies)

    async def sign_out(self, request: Request) -> Farewell:
        cookie = cookies_of(request.scope).get(SESSION, "")
        session = await self.store.find(cookie)
        unused = await self.store.end(cookie)
        person_id = "" if session is None else session.person_id
        id_token = "" if session is None else session.grant.id_token
        try:
            url = await self._provider.sign_out_url(id_token, _callback_url(request), _SIGNED_OUT)
        except IssuerFault as fault:
            log.warning("the provider's session was not ended", reason=str(fault))
            return Farewell(person_id, trouble=fault.summary)
        await self._sessions.revoke(unused, person_id)
        return Farewell(person_id, provider_url=url)

    async def _provider_url(self, request: Request, attempt: Attempt) -> str:
        asks_who = ASK_WHO in cookies_of(request.scope)
        try:
            return await self._provider.sign_in_url(attempt, _callback_url(request), asks_who=asks_who)
        except IssuerFault as fault:
            raise _outage(fault, attempt) from None

    async def _finish(self, request: Request, attempt: Attempt) -> str:
        """Turn the provider's answer into a session, and return its cookie."""
        query = request.query
        if "error" in query:
            raise Refused(f"the provider refuses: {reason_in(query['error'], query.get('error_description'))}")
        await self._provider.check_sender(query.get("iss"))
        if not query.get("code"):
            raise Refused("the provider has sent no code")
        tokens = await self._provider.redeem(query["code"], attempt, _callback_url(request))
        old_cookie = cookies_of(request.scope).get(SESSION, "")
        return await self._sessions.begin(tokens, attempt, old_cookie, Attempt.of_browser(request.scope))


def _callback_url(request: Request) -> str:
    """The provider accepts only the addresses that are registered there, so a forged `Host` leads nowhere."""
    scope = request.scope
    origin = f"{scope['scheme']}://{request.headers.get('host', 'localhost')}"
    return origin + str(scope.get("quartet.path_prefix", "")) + _CALLBACK


def _redirect(url: str, cookies: RawHeaders) -> Response:
    return empty_response(303, [(b"location", url.encode()), _NO_STORE, *cookies])


def _failure(status: int, reason: str, return_to: str) -> HttpProblem:
    # The link has only the path, because the rest may hold a board's key.
    path = return_to.partition("#")[0].partition("?")[0]
    login_url = f"{SIGN_IN}?next={quote(path, safe='')}"
    return HttpProblem(status, reason, title="The sign-in has failed", login_url=login_url)


def _outage(fault: IssuerFault, attempt: Attempt) -> HttpProblem:
    log.warning("nobody can sign in", reason=str(fault))
    return _failure(503, f"{fault.summary}. Try again later, or tell the site's administrator", attempt.return_to)
