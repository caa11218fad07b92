"""Errors as OpenAI's clients expect them, and how a failure of an upstream is to be taken.

Body: `{"error": {"message", "type", "param", "code"}}`, all four keys there, `param` and `code` text or null. What the
official SDKs do with an answer follows from its status and headers: they retry 408, 409, 429 and 5xx twice, unless
`x-should-retry` says otherwise (openai-python `_base_client.py`, openai-node `client.ts`).
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any, Final, Literal

from plugins.gateway.core.provider_errors import is_transient, lacks_capacity, meaning_of

UPGRADE_STEPS: Final = "/-/manual/operating/upgrades#the-gateway"
"""For the refusals of what the last release allowed."""
_TYPES: Final[Mapping[int, str]] = {
    401: "authentication_error",
    403: "permission_error",
    429: "rate_limit_error",
    500: "server_error",
    503: "service_unavailable_error",
    504: "timeout_error",
}
"""Any other status is an `invalid_request_error`, or from 500 on an `api_error`. The same holds for Anthropic."""
_ANTHROPIC_TYPES: Final[Mapping[int, str]] = {
    401: "authentication_error",
    403: "permission_error",
    404: "not_found_error",
    413: "request_too_large",
    429: "rate_limit_error",
    503: "overloaded_error",
    504: "timeout_error",
}
_TRANSIENT: Final = (408, 409)
"""Statuses below 500 after which the same request may succeed. A provider's description may have more."""


class ApiError(Exception):
    """An answer with an error in it. `retry_after_s` becomes Retry-After, `should_retry` x-should-retry.

    `details` and `passed_on` are further members of the error and further headers, both from a provider.
    """

    details: Mapping[str, Any] = MappingProxyType({})
    passed_on: tuple[tuple[bytes, bytes], ...] = ()

    def __init__(
        self,
        status: int,
        code: str | None,
        message: str,
        *,
        type: str = "",
        param: str | None = None,
        retry_after_s: float | None = None,
        should_retry: bool | None = None,
    ) -> None:
        super().__init__(message)
        self.status = status
        self.code = code
        self.message = message
        self.type = type or _TYPES.get(status, "api_error" if status >= 500 else "invalid_request_error")
        self.param = param
        self.retry_after_s = retry_after_s
        self.should_retry = should_retry

    def document(self) -> dict[str, Any]:
        """The body in OpenAI's shape."""
        known = {"message": self.message, "type": self.type, "param": self.param, "code": self.code}
        return {"error": {**self.details, **known}}

    def anthropic_document(self, request_id: str) -> dict[str, Any]:
        """The body in Anthropic's shape."""
        kind = _ANTHROPIC_TYPES.get(self.status, "api_error" if self.status >= 500 else "invalid_request_error")
        error = {**self.details, "type": kind, "message": self.message}
        if self.param == "thread":
            # On this code, Anthropic's SDK sends the whole conversation, which any target can continue.
            error.setdefault("details", {"error_code": "thread_not_found"})
        return {"type": "error", "error": error, "request_id": request_id}

    def with_wait(self, retry_after_s: float) -> "ApiError":
        """The same error for another caller: with the wait that remains, and without details of the first request."""
        error = ApiError(self.status, self.code, self.message, type=self.type, retry_after_s=retry_after_s)
        error.passed_on = self.passed_on
        return error

    def headers(self) -> list[tuple[bytes, bytes]]:
        """The headers that tell a client whether and when to retry."""
        headers = list(self.passed_on)
        if self.retry_after_s is not None:
            headers.append((b"retry-after", b"%d" % max(1, math.ceil(self.retry_after_s))))
            headers.append((b"retry-after-ms", b"%d" % max(1, round(self.retry_after_s * 1000))))
        if self.should_retry is not None:
            headers.append((b"x-should-retry", b"true" if self.should_retry else b"false"))
        return headers


Verdict = Literal["retry", "fallback", "final"]
"""`retry`: the same request may succeed here later. `fallback`: it may elsewhere, not here. `final`: nowhere."""


@dataclass(frozen=True, slots=True)
class Failure:
    """One attempt that failed, with all that the next decision needs.

    `error` is what the client is told when nothing else is tried. `counts` says that it speaks against the health of
    the upstream. `cause` is a short label from a bounded set, for metrics.
    """

    error: ApiError
    verdict: Verdict
    counts: bool
    cause: str
    status: int = 0
    """The provider's own status, if the error is in its words."""
    reason: str = ""
    """The provider's words for a refusal of the gateway's credentials. Only administrators may see them."""

    @property
    def is_certain(self) -> bool:
        """Whether the cause is the target, whatever the request was."""
        return self.cause in ("unreachable", "connect_timeout", "overloaded")

    @property
    def is_about_request(self) -> bool:
        """Whether the error tells the caller what to change."""
        return self.cause in ("client_error", "context_length", "too_large", "refused", "generation", "invalid")


def failure_of_status(
    provider: str,
    status: int,
    *,
    code: str | None,
    message: str,
    kind: str,
    param: str | None,
    retry_after_s: float | None,
) -> Failure:
    """Classify a non-2xx response. `code`, `message`, `kind` and `param` come from the upstream.

    The next target is asked unless the error is known to be the caller's at every target.
    """
    may_pass = status in _TRANSIENT or is_transient(status)
    meaning = None if may_pass or status > 502 else meaning_of(status, code, kind, message)
    # A server error that mentions a missing model may pass, and SDKs do not retry a 404.
    if may_pass or (status >= 500 and meaning in (None, "not_found")):
        return _transient(status, code, message, retry_after_s)
    if meaning == "auth":
        # The client's key was good; the gateway's was not.
        text = f"{provider} did not accept the gateway's credentials"
        return Failure(ApiError(502, "upstream_authentication", text, should_retry=False), "fallback", True, "auth")
    if meaning == "quota":
        code = code if status == 429 else "insufficient_quota"
        error = ApiError(429, code, message, type="insufficient_quota", retry_after_s=retry_after_s)
        error.should_retry = None if retry_after_s else False
        return Failure(error, "fallback", False, "quota")
    if status == 429:
        error = ApiError(429, code or "rate_limit_exceeded", message, type=kind, retry_after_s=retry_after_s)
        if meaning == "too_large":
            return Failure(error, "fallback", False, meaning)
        return Failure(error, "retry", False, "rate_limit")
    if meaning == "not_found":
        return Failure(ApiError(404, code or "model_not_found", message, param=param), "fallback", False, "not_found")
    if status >= 500:
        # The provider's words say that the request was the cause.
        status, kind = 400, ""
    code = "context_length_exceeded" if meaning == "context_length" else code
    error = ApiError(status if status >= 400 else 502, code, message, type=kind, param=param)
    return Failure(error, "final" if meaning == "invalid" else "fallback", False, meaning or "client_error")


def _transient(status: int, code: str | None, message: str, retry_after_s: float | None) -> Failure:
    has_no_capacity = lacks_capacity(status, message)
    is_overloaded = has_no_capacity or status in (503, 529)
    if is_overloaded:
        error = ApiError(503, code or "server_is_overloaded", message, retry_after_s=retry_after_s)
    else:
        shown_status = status if status in (500, 504) else 502
        error = ApiError(shown_status, code or "upstream_error", message, retry_after_s=retry_after_s)
    if has_no_capacity:
        # Only the service tier or the providers that this request chose have no capacity.
        return Failure(error, "retry", False, "capacity")
    return Failure(error, "retry", True, "overloaded" if is_overloaded else "server_error")


_CLOCKS: Final[Mapping[str, tuple[str, str]]] = {
    "connect": ("connect_timeout", "could not be connected to in time. Try again, or raise clocks.connect"),
    "write": ("write_timeout", "stopped taking the request"),
    "first_byte": ("first_token_timeout", "did not begin to answer in time. Try again, or raise the timeout"),
    "first_token": ("first_token_timeout", "did not send a first token in time. Try again, or raise the timeout"),
    "between_chunks": ("idle_timeout", "fell silent in the middle of its answer. Try again, or raise the timeout"),
    "pool": ("pool_timeout", "has all its connections in use. Try again, or raise upstream_connections_max"),
    "total": ("total_timeout", "exceeded the total timeout. Try again, or raise clocks.total"),
}


def failure_of_clock(provider: str, clock: str) -> Failure:
    """A timeout expired; each has its own code. The total leaves no time for another attempt, and says as little of
    the target as a full pool does: a good answer may be long."""
    code, words = _CLOCKS[clock]
    error = ApiError(504, code, f"{provider} {words}")
    return Failure(error, "final" if clock == "total" else "retry", clock not in ("pool", "total"), code)


def failure_of_connection(provider: str, *, refused: bool) -> Failure:
    """The connection could not be made, or was lost before the answer was whole."""
    if refused:
        message = f"{provider} cannot be reached. Check its base_url, the network and the proxy"
        return Failure(ApiError(502, "upstream_unreachable", message), "retry", True, "unreachable")
    error = ApiError(502, "upstream_disconnected", f"{provider} broke off before its answer was complete")
    return Failure(error, "retry", True, "disconnected")


def failure_of_answer(provider: str, reason: str) -> Failure:
    """The upstream said 200 and something that is no answer."""
    error = ApiError(502, "upstream_malformed", f"{provider} sent an answer that cannot be used: {reason}")
    return Failure(error, "retry", True, "malformed")
