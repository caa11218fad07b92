"""Routes that need a key but call no model. Their errors have OpenAI's format."""

from collections.abc import Awaitable, Callable

from host.api import Receive, Request, Response, Router, Scope, Send, problem_from
from plugins.gateway.api.allowance_headers import AllowanceHeaders, has_allowance
from plugins.gateway.api.refused_keys import log_refusal
from plugins.gateway.api.sending import send_error
from plugins.gateway.clock import now_ms
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.key_refusals import KeyRefusedError
from plugins.gateway.keys.admission import FIRST_KEY, Admission, Key
from plugins.gateway.keys.limits import LocalLimits
from plugins.gateway.request_log.log import RequestLog

Handler = Callable[[Request, Key], Awaitable[Response | None]]
"""Returns None when it has sent its answer itself."""


class KeyedRoutes:
    """An ASGI app. Each request is charged to its key; an open gateway serves its administrator alone."""

    def __init__(self, admission: Admission, limits: LocalLimits, request_log: RequestLog) -> None:
        self._request_log = request_log
        self._admission = admission
        self._limits = limits
        self._router = Router()

    def add(self, method: str, template: str, handler: Handler) -> None:
        """Add a route, as to a `Router`."""

        async def serve(request: Request) -> Response | None:
            if any("\0" in text for text in (*request.params.values(), *request.query.values())):
                # Postgres takes none in a text.
                raise ApiError(400, None, "the URL must not have NUL characters")
            return await handler(request, await self._admit(request))

        self._router.add(method, template, serve)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve one request."""
        method, path = scope["method"], scope["path"]
        request = Request(scope, receive, send)
        try:
            handler, request.params, methods = self._router.match(method, path)
            if handler is None and methods:
                raise ApiError(405, "method_not_allowed", f"{path} does not take {method}")
            if handler is None:
                raise ApiError(404, "unknown_url", f"Unknown request URL: {method} {path}")
            answer = await handler(request)
            if answer is not None:
                await answer.send(request.send, head=method == "HEAD")
        except ApiError as error:
            if isinstance(error, KeyRefusedError):
                log_refusal(self._request_log, error, scope, receive, send)
            await send_error(request.send, error, "", scope.get("quartet.request_id") or "")
        except Exception as error:
            problem = problem_from(error)
            if problem is None:
                raise
            wait_s = 1.0 if problem.status == 503 else None
            # OpenAI's API has no 422.
            status = 400 if problem.status == 422 else problem.status
            refused = ApiError(status, None, problem.detail or problem.title, retry_after_s=wait_s)
            await send_error(request.send, refused, "", scope.get("quartet.request_id") or "")

    async def _admit(self, request: Request) -> Key:
        headers = dict(request.scope["headers"])
        key = await self._admission.authenticate(headers, request.scope)
        if key.is_open and not self._admission.may_spend(request.scope, headers):
            raise ApiError(401, "key_required", f"This needs a key of this gateway. {FIRST_KEY}")
        if has_allowance(key):
            request.send = AllowanceHeaders(request.send, self._limits, key, b"anthropic-version" in headers).send
        if key.has_limits:
            await self._limits.charge(key, now_ms())
        return key
