"""Answers: bytes with a status and headers, JSON, and problems (RFC 9457)."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from pydantic_core import to_json

from host.base.asgi_types import Send
from host.base.errors import HttpProblem, OutcomeUnknown, ServiceUnavailable
from host.base.redaction import for_visitors, server_in

RawHeaders = list[tuple[bytes, bytes]]
Headers = Mapping[str, str] | Iterable[tuple[bytes, bytes]]

_JSON = (b"content-type", b"application/json")
_PROBLEM = (b"content-type", b"application/problem+json")
_HTML = (b"content-type", b"text/html; charset=utf-8")
_TEXT = (b"content-type", b"text/plain; charset=utf-8")

# What a client should wait before it asks again when a service that the host lends is away.
SERVICE_RETRY_AFTER_S = 1


@dataclass(slots=True)
class Response:
    """A complete answer, held in memory. The functions below make one."""

    status: int = 200
    """The HTTP status."""
    body: bytes = b""
    """The whole body."""
    headers: RawHeaders = field(default_factory=list)
    """Pairs of bytes with names in lower case, without Content-Length."""

    async def send(self, send: Send, *, head: bool = False) -> None:
        """Send the response with ASGI's `send`. With `head`, leave out the body (RFC 9110 §9.3.2)."""
        headers = self.headers
        if self.status not in (204, 304):
            headers = [*headers, (b"content-length", b"%d" % len(self.body))]
        await send({"type": "http.response.start", "status": self.status, "headers": headers})
        await send({"type": "http.response.body", "body": b"" if head else self.body})


def encode_headers(headers: Headers) -> RawHeaders:
    """Bring headers into ASGI's form: lower-case pairs of bytes.

    Raises:
        ValueError: a name or value holds a control character, which would let it forge another header.
    """
    if not isinstance(headers, Mapping):
        return list(headers)
    raw = [(name.lower().encode("latin-1"), value.encode("latin-1")) for name, value in headers.items()]
    for name, value in raw:
        if not name or any(byte < 33 or byte == 127 for byte in name):
            raise ValueError(f"{name!r} is no name of a header")
        if any((byte < 32 and byte != 9) or byte == 127 for byte in value):
            raise ValueError(f"the value of header {name.decode('latin-1')} holds a control character")
    return raw


def json_response(document: Any, status: int = 200, headers: Headers = ()) -> Response:
    """Answer with JSON. Takes whatever pydantic can write: models, dataclasses, dates, UUIDs; NaN becomes null."""
    return Response(status, to_json(document, inf_nan_mode="null"), [_JSON, *encode_headers(headers)])


def html_response(html: str, status: int = 200, headers: Headers = ()) -> Response:
    """Answer with a page."""
    return Response(status, html.encode(), [_HTML, *encode_headers(headers)])


def text_response(text: str, status: int = 200, headers: Headers = ()) -> Response:
    """Answer with plain text."""
    return Response(status, text.encode(), [_TEXT, *encode_headers(headers)])


def empty_response(status: int = 204, headers: Headers = ()) -> Response:
    """Answer without a body."""
    return Response(status, b"", encode_headers(headers))


def problem_response(problem: HttpProblem) -> Response:
    """Answer with an `HttpProblem` as `application/problem+json` (RFC 9457). The answer must not be cached."""
    body = to_json(problem.body(), inf_nan_mode="null", fallback=str)
    return Response(problem.status, body, [_PROBLEM, (b"cache-control", b"no-store"), *encode_headers(problem.headers)])


async def send_json(send: Send, status: int, document: Any, headers: Headers = ()) -> None:
    """Send the answer that `json_response` makes."""
    await json_response(document, status, headers).send(send)


async def send_problem(send: Send, problem: HttpProblem) -> None:
    """Send a problem as the answer."""
    await problem_response(problem).send(send)


def problem_from(error: BaseException) -> HttpProblem | None:
    """The `HttpProblem` that an exception stands for, or None if the exception indicates a bug.

    `ServiceUnavailable` becomes 503 with Retry-After. `OutcomeUnknown` becomes 503 of the type "unknown". If every
    exception of a group stands for a problem, the group stands for the first of those problems.
    """
    if isinstance(error, HttpProblem):
        return error
    if isinstance(error, ServiceUnavailable):
        return HttpProblem(503, for_visitors(str(error)), headers={"Retry-After": str(SERVICE_RETRY_AFTER_S)})
    if isinstance(error, OutcomeUnknown):
        server = server_in(str(error))
        if not server:
            return HttpProblem(503, str(error), type="unknown", title="Outcome unknown")
        detail = f"{server} did not answer, so this may or may not have been done. Check before you repeat it"
        return HttpProblem(503, detail, type="unknown", title="Outcome unknown")
    if isinstance(error, BaseExceptionGroup):
        problems = [problem_from(leaf) for leaf in error.exceptions]
        if None not in problems:
            return problems[0]
    return None
