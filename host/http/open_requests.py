"""Limits how many requests, event streams and WebSockets one client has open at once.

The rate limit cannot do this, because a stream stays open for hours. A limit on connections cannot either: behind a
proxy they all come from one address.
"""

from collections import Counter

from host.asgi import send_problem
from host.base.errors import HttpProblem
from host.descriptors import ASGIApp, Receive, Scope, Send
from host.http.dispatcher import refuse_websocket
from host.http.guards.client_limiter import client_in
from host.http.guards.rate_limits import IsExempt


class OpenRequests:
    """Middleware that answers 429 to a client who has `open_max` requests open in this worker."""

    def __init__(self, app: ASGIApp, open_max: int, is_exempt: IsExempt) -> None:
        self._app = app
        self._open_max = open_max
        self._is_exempt = is_exempt
        self._open: Counter[str] = Counter()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        client = client_in(scope)
        if self._open[client] >= self._open_max and not self._is_exempt(scope, dict(scope["headers"])):
            detail = f"your address has {self._open_max} requests open, which is the limit; close some tabs"
            problem = HttpProblem(429, detail, headers={"Retry-After": "5"})
            if scope["type"] == "websocket":
                await refuse_websocket(scope, send, problem)
            else:
                await send_problem(send, problem)
            return
        self._open[client] += 1
        try:
            await self._app(scope, receive, send)
        finally:
            self._open[client] -= 1
            if not self._open[client]:
                del self._open[client]
