"""Checks roles and CSRF tokens for the office's pages."""

import hashlib
import hmac
import secrets
from collections.abc import Awaitable, Callable
from typing import Any, Final

from quart import Response, g, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue
from quart_trio import QuartTrio

from plugins.frontrow.accounts.accounts import COOKIE, COOKIE_PATH, SESSION_S, Account, Role, cookie_of
from plugins.frontrow.office.app.texts import method_of, money, plain, say, when
from plugins.frontrow.office.service import Office
from plugins.frontrow.texts import COOKIE as LANGUAGE_COOKIE
from plugins.frontrow.texts import LANGUAGE_NAMES, LANGUAGES

View = Callable[..., Awaitable[ResponseReturnValue]]
OfficeOf = Callable[[], Office]
"""The office at work. Raises `ServiceUnavailable` while FrontRow starts."""

TOKEN_FIELD: Final = "form_token"
TOKEN_HEADER: Final = "x-form-token"
_YEAR_S: Final = 365 * 86_400


class Guard:
    """Adds pages to the app, each with the roles that may see it. An organiser may see them all."""

    def __init__(self, app: QuartTrio, office: OfficeOf) -> None:
        self.app = app
        self.office = office
        self._roles: dict[str, tuple[Role, ...]] = {"static": ()}
        self._public = {"static"}
        app.before_request(self._check)
        app.after_request(_finish)
        app.context_processor(_context)

    def add(self, path: str, view: View, *roles: Role, post: View | None = None, is_public: bool = False) -> None:
        """A page at `path`, shown by `view`; its form is taken by `post`. Endpoints have the names of the functions."""
        for method, function in (("GET", view), ("POST", post)):
            if function is None:
                continue
            name = function.__name__
            self._roles[name] = roles
            if is_public:
                self._public.add(name)
            self.app.add_url_rule(path, name, function, methods=[method])

    def add_action(self, path: str, action: View, *roles: Role) -> None:
        """Register the action of a form that has no page of its own."""
        self._roles[action.__name__] = roles
        self.app.add_url_rule(path, action.__name__, action, methods=["POST"])

    async def _check(self) -> ResponseReturnValue | None:
        endpoint = request.endpoint
        chosen = [request.args.get("lang", ""), request.cookies.get(LANGUAGE_COOKIE, "")]
        accepted = [tag.partition("-")[0].lower() for tag in request.accept_languages.values()]
        g.language = next((language for language in (*chosen, *accepted) if language in LANGUAGES), "en")
        if endpoint == "static":
            return None
        g.cookie = cookie_of(request.scope)  # type: ignore[arg-type]
        g.account = await self.office().accounts.signed_in(request.scope)  # type: ignore[arg-type]
        if request.method == "POST" and not await _has_form_token():
            text = say("This form is too old, or your browser sent no cookie. Go back, reload the page and try again.")
            return await refusal(403, text)
        if endpoint is None or endpoint in self._public:
            return None
        if g.account is None:
            if request.method != "GET":
                return await refusal(403, say("You are signed out. Sign in again in another tab, then reload."))
            return redirect(url_for("sign_in", next=request.full_path.removesuffix("?")))
        if not g.account.may(*self._roles[endpoint]):
            return await refusal(403, say("Your account may not do this. Ask an organiser."))
        return None


async def refusal(status: int, text: str) -> ResponseReturnValue:
    """A page that says why not."""
    return await render_template("refusal.html", text=text), status


def form_token(cookie: str) -> str:
    """The CSRF token for the browser with this cookie. Other sites cannot know it."""
    return hashlib.sha256(b"form " + cookie.encode()).hexdigest()


def account() -> Account:
    """The signed-in account. For non-public pages."""
    found: Account = g.account
    return found


def remember(response: Response, cookie: str) -> None:
    """Let the browser keep a session's cookie; an empty one makes it forget."""
    response.set_cookie(
        COOKIE,
        cookie,
        max_age=SESSION_S if cookie else 0,
        path=COOKIE_PATH,
        secure=request.scheme == "https",
        httponly=True,
        samesite="Lax",
    )


async def _has_form_token() -> bool:
    shown = request.headers.get(TOKEN_HEADER) or (await request.form).get(TOKEN_FIELD, "")
    return bool(g.cookie) and hmac.compare_digest(shown.encode(), form_token(g.cookie).encode())


async def _finish(response: Response) -> Response:
    if request.endpoint != "static":
        response.headers.setdefault("cache-control", "no-store")
        if g.get("new_cookie"):
            remember(response, g.new_cookie)
        if request.args.get("lang") in LANGUAGES:
            # The public pages are in this language then, too.
            response.set_cookie(LANGUAGE_COOKIE, g.language, max_age=_YEAR_S, path="/", samesite="Lax")
    return response


def _context() -> dict[str, Any]:
    if not g.get("cookie"):
        # A form needs a cookie before anybody is signed in.
        g.cookie = g.new_cookie = secrets.token_urlsafe(32)
    return {
        "account": g.get("account"),
        "form_token": form_token(g.cookie),
        "_": say,
        "when": when,
        "money": money,
        "method_of": method_of,
        "plain": plain,
        "language": g.get("language", "en"),
        "languages": LANGUAGE_NAMES,
    }
