"""A visitor's share of the simulated models, which run on the event loop that also serves real requests."""

from collections.abc import Callable
from typing import Any, Final

from host.api import ASGIApp, ClientLimiter, HttpProblem, Message, RateLimit, Receive, Scope, Send, Turns
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.api.parsed_request import ENDPOINT_OF_PATH
from plugins.gateway.api.sending import send_error
from plugins.gateway.core.errors import ApiError
from plugins.gateway.simulated.answers import DIMENSIONS

BODY_BYTES_MAX: Final = 512 * 1024
"""A coding agent's first request has about a fifth of this."""
REQUESTS: Final = RateLimit(per_s=20, burst=400)
"""The page sends five per second."""
AT_ONCE: Final = 16
BYTES: Final = RateLimit(per_s=20_000, burst=1_000_000)
"""The size of the answers, estimated from their requests."""
SENT_SHARE: Final = 0.1
"""A schema can make an answer larger than its estimate, so this share of the bytes that were sent counts too."""
CHOICES_MAX: Final = 8
REQUEST_S_MAX: Final = 60.0
STORY_BYTES: Final = 2000
NUMBER_BYTES: Final = 10
"""One number of an embedding."""
_ALL_AT_ONCE: Final = 4 * AT_ONCE
_ALL_THE_TIME_MS: Final = RateLimit(per_s=1000 * AT_ONCE, burst=10**6)
"""Waiting for a simulated model costs nothing, so time is not limited."""


class Shares:
    """Counts each visitor's requests, in one worker. Administrators have no share to use up."""

    def __init__(self, is_admin: Callable[[Scope], bool]) -> None:
        self._is_admin = is_admin
        self._requests = ClientLimiter(REQUESTS, "requests to simulated models")
        self._bytes = ClientLimiter(BYTES, "bytes from simulated models")
        self._turns = Turns(
            "requests to simulated models", lambda _: False, _ALL_AT_ONCE, places=AT_ONCE, share_ms=_ALL_THE_TIME_MS
        )

    async def serve(self, api: ASGIApp, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request to `api`, or refuse it in the shape that its client reads."""
        if self._is_admin(scope):
            await api(scope, receive, send)
            return

        async def send_counted(message: Message) -> None:
            self._bytes.charge(scope, len(message.get("body", b"")) * SENT_SHARE)
            # With the original, the engine would give the sender a way around this count.
            await send(dict(message))

        try:
            self._requests.take(scope)
            async with self._turns.take(scope):
                await api(scope, receive, send_counted)
        except HttpProblem as problem:
            endpoint = ENDPOINT_OF_PATH.get(scope["path"], "")
            await send_error(send, _refusal(problem), endpoint, scope.get("quartet.request_id") or "")

    def charge(self, exchange: Exchange, body: dict[str, Any]) -> None:
        """Count the answer that a request asks for.

        Raises:
            ApiError: 429 when the share is used up, 403 when it is too small for this request.
        """
        if self._is_admin(exchange.scope):
            return
        if _count(body, "n", 1) > CHOICES_MAX:
            raise ApiError(403, "key_required", f"n above {CHOICES_MAX} needs a key or the admin token.", param="n")
        try:
            self._bytes.take(exchange.scope, _answer_bytes(exchange, body))
        except HttpProblem as problem:
            raise _refusal(problem) from None


def _answer_bytes(exchange: Exchange, body: dict[str, Any]) -> int:
    """`echo` repeats its request, once for each choice."""
    size = len(exchange.raw)
    if exchange.endpoint == "embeddings":
        texts = body.get("input")
        count = len(texts) if isinstance(texts, list) and not all(isinstance(text, int) for text in texts) else 1
        return size + count * _count(body, "dimensions", DIMENSIONS) * NUMBER_BYTES
    return (size + (STORY_BYTES if exchange.model.endswith("story") else 0)) * _count(body, "n", 1)


def _count(body: dict[str, Any], name: str, default: int) -> int:
    count = body.get(name)
    return count if isinstance(count, int) and count > 0 else default


def _refusal(problem: HttpProblem) -> ApiError:
    if problem.status == 403:
        return ApiError(403, "key_required", f"{problem.detail}. More needs a key or the admin token.")
    wait_s = float(problem.headers["Retry-After"])
    return ApiError(429, "rate_limit_exceeded", problem.detail, retry_after_s=wait_s)
