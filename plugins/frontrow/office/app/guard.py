"""Checks roles and CSRF tokens for the office's pages, and lets each form act once."""

import hashlib
import hmac
import secrets
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime
from functools import partial, wraps
from typing import Any, Final

from quart import Response, abort, g, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue
from quart_trio import QuartTrio

from host.api import person_of
from plugins.frontrow.accounts.accounts import COOKIE_PATHS, SESSION_S, Account, Role, cookie_of
from plugins.frontrow.office.app.edits import shown_text
from plugins.frontrow.office.app.once import REPEAT_COOKIE, act_once, form_id
from plugins.frontrow.office.app.texts import method_of, money, number, plain, say, when
from plugins.frontrow.office.sent_forms import SentForms
from plugins.frontrow.office.service import Office
from plugins.frontrow.sale.performances import Performance
from plugins.frontrow.texts import COOKIE as LANGUAGE_COOKIE
from plugins.frontrow.texts import LANGUAGE_NAMES, LANGUAGES

View = Callable[..., Awaitable[ResponseReturnValue]]
OfficeOf = Callable[[], Office]
"""The office at work. Raises `ServiceUnavailable` while FrontRow starts."""

TOKEN_FIELD: Final = "form_token"
TOKEN_HEADER: Final = "x-form-token"
_YEAR_S: Final = 365 * 86_400


class Guard:
    """Adds pages to the app, each with the roles that may see it. An organiser may see them all.

    With `sent_forms`, each form acts once (see `once`). Public forms always act, because they answer with a cookie.
    """

    def __init__(self, app: QuartTrio, office: OfficeOf, sent_forms: SentForms | None = None) -> None:
        self.app = app
        self._sent_forms = sent_forms
        self.office = office
        self._roles: dict[str, tuple[Role, ...]] = {"static": ()}
        self._public = {"static"}
        self._actions: dict[str, View] = {}
        app.before_request(self._check)
        app.after_request(_finish)
        app.context_processor(_context)
        app.add_template_global(form_id)
        app.add_template_global(number)
        app.add_template_global(shown_text)

    async def performance(self, event_id: int) -> Performance:
        """The performance that a page is about. Answers 404 if there is none."""
        return await self.office().sale.performances.find(event_id) or abort(404)

    def add(
        self,
        path: str,
        view: View,
        *roles: Role,
        post: View | None = None,
        is_public: bool = False,
        is_repeatable: bool = False,
    ) -> None:
        """A page at `path`, shown by `view`; its form is taken by `post`. Endpoints have the names of the functions.

        A form that `is_repeatable` acts each time that it is sent, and may take as long as the browser waits.
        """
        for method, function in (("GET", view), ("POST", post)):
            if function is None:
                continue
            name = function.__name__
            self._roles[name] = roles
            if is_public:
                self._public.add(name)
            guarded = function if method == "GET" or is_public or is_repeatable else self._once(function)
            self.app.add_url_rule(path, name, guarded, methods=[method])

    def add_action(self, path: str, action: View, *roles: Role) -> None:
        """Register the action of a form that has no page of its own."""
        self._roles[action.__name__] = roles
        self.app.add_url_rule(path, action.__name__, self._once(action), methods=["POST"])

    def _once(self, action: View) -> View:
        if (sent_forms := self._sent_forms) is None:
            return action

        @wraps(action)
        async def act(**values: Any) -> ResponseReturnValue:
            return await act_once(sent_forms, partial(action, **values))

        # Quart wants the same function for an endpoint that has several paths.
        return self._actions.setdefault(action.__name__, act)

    async def _check(self) -> ResponseReturnValue | None:
        endpoint = request.endpoint
        chosen = [request.args.get("lang", ""), _cookie(LANGUAGE_COOKIE)]
        accepted = [tag.partition("-")[0].lower() for tag in request.accept_languages.values()]
        g.language = next((language for language in (*chosen, *accepted) if language in LANGUAGES), "en")
        if endpoint == "static":
            return None
        g.cookie = cookie_of(request.scope)  # type: ignore[arg-type]
        g.account = await self.office().accounts.signed_in(request.scope)  # type: ignore[arg-type]
        # The door and the shop have no token for their Sign out. Requests of other sites' pages have no person.
        is_person_leaving = endpoint == "sign_out" and person_of(request.scope) is not None  # type: ignore[arg-type]
        if request.method == "POST" and not is_person_leaving and not await _has_form_token():
            text = say("This form is too old. Go back, reload the page and try again.")
            if not g.cookie:
                text = say("The office needs a cookie, and your browser sent none. Allow cookies, then sign in again.")
            return await refusal(403, text)
        if endpoint is None or endpoint in self._public:
            return None
        if g.account is None:
            if endpoint == "sign_out":
                return redirect(url_for("sign_in"), 303)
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
    for name, path in COOKIE_PATHS.items():
        response.set_cookie(
            name,
            cookie,
            max_age=SESSION_S if cookie else 0,
            path=path,
            secure=request.scheme == "https",
            httponly=True,
            samesite="Lax",
        )


def _cookie(name: str) -> str:
    return cookie_of(request.scope, name)  # type: ignore[arg-type]


async def _has_form_token() -> bool:
    shown = request.headers.get(TOKEN_HEADER) or (await request.form).get(TOKEN_FIELD, "")
    return bool(g.cookie) and hmac.compare_digest(shown.encode(), form_token(g.cookie).encode())


async def _finish(response: Response) -> Response:
    if request.endpoint != "static":
        response.headers.setdefault("cache-control", "no-store")
        if g.get("new_cookie"):
            remember(response, g.new_cookie)
        if g.get("is_repeat"):
            response.delete_cookie(REPEAT_COOKIE, path=url_for("home"))
        if request.args.get("lang") in LANGUAGES:
            # The public pages are in this language then, too.
            response.set_cookie(LANGUAGE_COOKIE, g.language, max_age=_YEAR_S, path="/", samesite="Lax")
    return response


def _context() -> dict[str, Any]:
    if not g.get("cookie"):
        # A form needs a cookie before anybody is signed in.
        g.cookie = g.new_cookie = secrets.token_urlsafe(32)
    g.is_repeat = request.method == "GET" and bool(_cookie(REPEAT_COOKIE))
    return {
        "is_repeat": g.is_repeat,
        "account": g.get("account"),
        "person": person_of(request.scope),  # type: ignore[arg-type]
        "form_token": form_token(g.cookie),
        "now": datetime.now(UTC),
        "_": say,
        "when": when,
        "money": money,
        "method_of": method_of,
        "plain": plain,
        "language": g.get("language", "en"),
        "languages": LANGUAGE_NAMES,
    }
