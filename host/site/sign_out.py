"""Sign out, for every kind of sign-in: it ends the session and the sockets, and then leads to the provider."""

from dataclasses import dataclass
from pathlib import Path
from typing import Final

import structlog

from host.asgi import RawHeaders, Request, Response, Router, empty_response, html_response, json_response
from host.asgi.router import operations_of
from host.base.authorization import ADMIN_SESSION
from host.base.errors import HostError, HttpProblem
from host.base.person import PERSON
from host.config.settings import SignInSettings
from host.descriptors import Mount, Operation
from host.http.pages.rendering import Pages
from host.http.pages.static import StaticFolder
from host.sign_in.admin.sessions import AdminSessions
from host.sign_in.cookies import SESSION, cookies_of, sign_browser_out
from host.sign_in.paths import SIGN_OUT
from host.sign_in.session_checks import Farewell, SessionChecks
from host.workers.whole_host import WholeHost

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.sign_in")

_NO_STORE: Final = (b"cache-control", b"no-store")
_SCRIPTS: Final = f"{SIGN_OUT}/scripts"
_CONTENT_TYPES: Final = ("application/x-www-form-urlencoded", "application/json")


@dataclass(frozen=True, slots=True)
class SignOut:
    """`sessions` is None unless the host signs people in itself."""

    settings: SignInSettings
    sessions: SessionChecks | None
    admin_sessions: AdminSessions
    whole: WholeHost
    pages: Pages

    def mount(self) -> Mount:
        # Nobody may be kept signed in by a rate limit that a whole school shares.
        router = Router(self, checks_inputs=True)
        return Mount(SIGN_OUT, router, operations_of(self), content_types=_CONTENT_TYPES, rate_limit="none")

    @Operation("GET", SIGN_OUT, "Whether you are signed out", responses={200: "a page"})
    async def show(self, request: Request) -> Response:
        has_cookie = request.person is None and SESSION in cookies_of(request.scope)
        html = self.pages.render("sign_in/signed_out.html", request, {"has_cookie": has_cookie})
        return html_response(html, headers=[_NO_STORE])

    @Operation(
        "POST",
        SIGN_OUT,
        "Sign out here and at the provider",
        responses={
            200: "a page that clears the browser, and goes on to the provider",
            303: "the administrator's session has ended, and no person was signed in",
        },
    )
    async def sign_out(self, request: Request) -> Response:
        scope = request.scope
        person = request.person
        admin_cookies = await self._end_admin_session(request)
        if person is None and SESSION not in cookies_of(scope) and admin_cookies:
            return empty_response(303, [(b"location", SIGN_OUT.encode()), *admin_cookies])
        sessions = self.sessions
        if person is not None and SESSION not in cookies_of(scope):
            # A proxy or a plugin has signed this person in.
            sessions = None
        farewell = Farewell() if sessions is None else await sessions.sign_out(request)
        leaving = farewell.person_id if person is None else person.id
        if leaving:
            await self.whole.close_sockets(leaving, only_pages=True)
            log.info("a person has signed out", person=leaving)
        context = {
            # The page's person differs if a session has expired, or if the next person has signed in since.
            "people": sorted({leaving, request.query.get("page_person") or leaving}),
            "next_url": farewell.provider_url or self.settings.logout_url,
            "trouble": farewell.trouble,
            "is_own": sessions is not None,
        }
        scope[PERSON] = None
        html = self.pages.render("sign_in/signing_out.html", request, context)
        cookies = [] if sessions is None else sign_browser_out(scope)
        return html_response(html, headers=[_NO_STORE, *cookies, *admin_cookies])

    @Operation("GET", _SCRIPTS, "The plugins that clear the browser at a sign-out", responses={200: "their scripts"})
    async def scripts(self, request: Request) -> Response:
        scripts = [{"plugin": name, "url": f"{_SCRIPTS}/{name}"} for name in self._script_files()]
        return json_response({"scripts": scripts}, headers=[_NO_STORE])

    @Operation(
        "GET",
        f"{_SCRIPTS}/{{plugin}}",
        "A plugin's script for a sign-out, also while the plugin is down",
        responses={200: "a JavaScript module", 404: "no such plugin has one"},
    )
    async def script(self, request: Request) -> Response | None:
        file = self._script_files().get(request.params["plugin"])
        if file is None:
            raise HttpProblem(404, "no such plugin has a script for a sign-out")
        return await StaticFolder(file.parent, _SCRIPTS).serve(request, file.name)

    def _script_files(self) -> dict[str, Path]:
        plugins = self.whole.site.enabled.items()
        return {name: plugin.info.sign_out_script for name, plugin in plugins if plugin.info.sign_out_script}

    async def _end_admin_session(self, request: Request) -> RawHeaders:
        """Returns the header that removes its cookie, if the browser has such a session."""
        if ADMIN_SESSION not in request.scope:
            return []
        try:
            await self.admin_sessions.end(request.scope)
        except HostError as error:
            log.warning("a copy of the administrator's cookie may outlast this sign-out", reason=str(error))
        return [self.admin_sessions.no_cookie(request.scope)]
