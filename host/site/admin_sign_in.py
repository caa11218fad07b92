"""Signs a browser in as the administrator, by a link or by the token."""

from dataclasses import dataclass
from typing import Final

import structlog
from pydantic import BaseModel, ConfigDict, Field

from host.asgi import Request, Response, Router, html_response, json_response
from host.asgi.router import operations_of
from host.base.authorization import ADMIN_SESSION
from host.base.errors import HostError, HttpProblem
from host.descriptors import Mount, Operation
from host.http.guards.administrator import AdminGuard
from host.http.pages.rendering import Pages
from host.sign_in.admin.passes import LINK_TERMS
from host.sign_in.admin.sessions import AdminSessions
from host.sign_in.paths import ADMIN_SIGN_IN

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.admin")

_NO_STORE: Final = (b"cache-control", b"no-store")
_INVALID_LINK: Final = f"this link is not valid. A link {LINK_TERMS}; `quartet admin link` prints a new one"


class AdminSecret(BaseModel):
    """Without a link, the request must carry the admin token."""

    model_config = ConfigDict(extra="forbid")

    link: str | None = Field(default=None, description="The part after # of a link from `quartet admin link`.")


@dataclass(frozen=True, slots=True)
class AdminSignIn:
    """The page to which a link leads, and the request that its script sends."""

    guard: AdminGuard
    sessions: AdminSessions
    pages: Pages

    def mount(self) -> Mount:
        # Visitors behind the same proxy must not keep the administrator out. The guard limits wrong tokens.
        return Mount(ADMIN_SIGN_IN, Router(self, checks_inputs=True), operations_of(self), rate_limit="none")

    @Operation("GET", ADMIN_SIGN_IN, "The administrator's sign-in", responses={200: "a page"})
    async def show(self, request: Request) -> Response:
        html = self.pages.render("sign_in/admin.html", request, {})
        return html_response(html, headers=[_NO_STORE])

    @Operation(
        "POST",
        ADMIN_SIGN_IN,
        "Begin a session of the administrator in this browser",
        request=AdminSecret,
        responses={
            200: "the session's cookie is set",
            401: "there is neither a link nor a token",
            403: "the link or the token is not valid",
            429: "too many wrong tokens",
            503: "the host cannot record that the link is used",
        },
    )
    async def sign_in(self, request: Request) -> Response:
        scope = request.scope
        secret = await request.json(AdminSecret)
        try:
            await self._check(request, secret.link)
            # A later sign-out must leave none of this browser's cookies valid.
            if ADMIN_SESSION in scope:
                await self.sessions.end(scope)
        except HttpProblem:
            raise
        except HostError as error:
            log.warning("the administrator cannot sign in", reason=str(error))
            raise HttpProblem(503, "the host cannot record the sign-in now; its log says why") from None
        log.info("a browser has signed in as the administrator", by="token" if secret.link is None else "link")
        return json_response({"administrator": True}, headers=[_NO_STORE, self.sessions.new_cookie(scope)])

    async def _check(self, request: Request, link: str | None) -> None:
        if link is None:
            # A session or a group is not enough, or either could outlast its own end.
            self.guard.require_token(request.scope)
        elif not await self.sessions.use_link(link):
            raise HttpProblem(403, _INVALID_LINK, type="invalid-link")
