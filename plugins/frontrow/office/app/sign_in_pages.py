"""Signing in and out, and the first account of a new office."""

import re
from typing import Any, Final

from quart import Response, g, redirect, render_template, request, url_for
from quart.typing import ResponseReturnValue

from host.api import HttpProblem, PluginContext
from plugins.frontrow.accounts.accounts import NAME_CHARS_MAX, Accounts
from plugins.frontrow.accounts.passwords import LENGTH_MAX, LENGTH_MIN
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import Guard, account, remember
from plugins.frontrow.office.app.inputs import Takes, texts
from plugins.frontrow.office.app.texts import say

DOOR: Final = "/frontrow/door"
# Browsers drop tabs and line breaks from an address, and read a backslash as a slash.
_LOCAL_ADDRESS: Final = re.compile(r"(/[\w~-][\w.~-]*)*/?(\?[^\x00-\x1f\x7f]*)?", re.ASCII)


class SignInPages:
    """The pages for users who are not signed in."""

    def __init__(self, guard: Guard, ctx: PluginContext) -> None:
        self._office = guard.office
        self._ctx = ctx
        guard.add("/sign-in", self.sign_in, post=self.take_sign_in, is_public=True)
        guard.add("/first-account", self.first_account, post=self.take_first_account, is_public=True)
        guard.add_action("/sign-out", self.sign_out, "box-office", "door")

    @property
    def _accounts(self) -> Accounts:
        return self._office().accounts

    @Takes(query=texts("next"))
    async def sign_in(self) -> ResponseReturnValue:
        if g.account is not None:
            return redirect(_destination(request.args.get("next", "")))
        if not await self._accounts.all():
            return redirect(url_for("first_account"))
        return await render_template("sign_in.html", form=Form({}))

    @Takes(texts("name", "password"))
    async def take_sign_in(self) -> ResponseReturnValue:
        form = Form(await request.form)
        name, password = form.text("name", chars_max=NAME_CHARS_MAX), form.values.get("password", "")[:LENGTH_MAX]
        if form.errors:
            return await render_template("sign_in.html", form=form), 403
        try:
            cookie = await self._accounts.sign_in(request.scope, name, password)  # type: ignore[arg-type]
        except HttpProblem as problem:
            wait_s = problem.headers.get("Retry-After", "1")
            limited = say("Too many wrong passwords. Try again in {seconds} seconds.", seconds=wait_s)
            form.refuse("password", limited if problem.status == 429 else problem.detail)
            return await render_template("sign_in.html", form=form), problem.status, {"retry-after": wait_s}
        if cookie is None:
            form.refuse("password", say("Wrong name or password."))
            return await render_template("sign_in.html", form=form), 403
        return _signed_in(cookie, request.args.get("next", ""))

    async def first_account(self) -> ResponseReturnValue:
        if await self._accounts.all():
            return redirect(url_for("sign_in"))
        return await render_template("first_account.html", form=Form({}), needs_token=self._needs_token(""))

    @Takes(texts("name", "password", "token"))
    async def take_first_account(self) -> ResponseReturnValue:
        form = Form(await request.form)
        name, password = form.text("name", chars_max=NAME_CHARS_MAX, is_required=True), read_password(form)
        if self._needs_token(token := form.text("token")):
            form.refuse("token", say("This is not the admin token of this host."))
        if form.errors:
            page = await render_template("first_account.html", form=form, needs_token=self._needs_token(""))
            return page, 422
        if not await self._accounts.add_first(name, password):
            return redirect(url_for("sign_in"))
        self._ctx.log.info("the office has its first account", account=name, has_token=bool(token))
        cookie = await self._accounts.sign_in(request.scope, name, password)  # type: ignore[arg-type]
        return _signed_in(cookie or "", url_for("settings"))

    @Takes()
    async def sign_out(self) -> ResponseReturnValue:
        await self._accounts.sign_out(request.scope)  # type: ignore[arg-type]
        self._ctx.log.info("signed out", account=account().name)
        response = Response("", 303, {"location": url_for("sign_in")})
        remember(response, "")
        return response

    def _needs_token(self, token: str) -> bool:
        """Whether a request that shows this admin token does not come from an administrator."""
        scope: dict[str, Any] = dict(request.scope)
        if token:
            others = [(name, value) for name, value in scope["headers"] if name != b"x-admin-token"]
            scope["headers"] = [*others, (b"x-admin-token", token.encode())]
        return not self._ctx.is_admin(scope)


def read_password(form: Form, name: str = "password") -> str:
    """A new password out of a form."""
    password = form.values.get(name, "")
    if not LENGTH_MIN <= len(password) <= LENGTH_MAX:
        form.refuse(name, say("A password has {least} to {most} characters.", least=LENGTH_MIN, most=LENGTH_MAX))
    return password


def _signed_in(cookie: str, goes_to: str) -> Response:
    response = Response("", 303, {"location": _destination(goes_to)})
    remember(response, cookie)
    return response


def _destination(wanted: str) -> str:
    """The page of the door or the office that `next` names. Any other value leads to the office's first page."""
    home = url_for("home")
    if not wanted.startswith("/") or not _LOCAL_ADDRESS.fullmatch(wanted):
        return home
    if wanted.startswith((DOOR, home)):
        return wanted
    return home.rstrip("/") + wanted
