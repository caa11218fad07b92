"""The toolkit for writing ASGI apps, which plugins import through `host.api`.

A `Router` passes each `Request` to its handler, and sends the `Response` or the `HttpProblem` that results.
`EventStream` and `WebSocket` serve long-lived connections. All of them work on ASGI's `scope`, `receive` and `send`,
so an app may use any of them or none.

This package must work on every HTTP engine, so it imports none. Checks that apply to all requests, such as origins
and rate limits, belong to `host.http`.
"""

from host.asgi.answers import (
    RawHeaders,
    Response,
    empty_response,
    encode_headers,
    html_response,
    json_response,
    problem_from,
    problem_response,
    send_json,
    send_problem,
    text_response,
)
from host.asgi.body import JSON_BYTES_MAX, ClientDisconnected, parse_json, read_body, read_json
from host.asgi.event_stream import EventStream, encode_event
from host.asgi.request import Request, header
from host.asgi.router import Handler, Router

__all__ = [
    "JSON_BYTES_MAX",
    "ClientDisconnected",
    "EventStream",
    "Handler",
    "RawHeaders",
    "Request",
    "Response",
    "Router",
    "empty_response",
    "encode_event",
    "encode_headers",
    "header",
    "html_response",
    "json_response",
    "parse_json",
    "problem_from",
    "problem_response",
    "read_body",
    "read_json",
    "send_json",
    "send_problem",
    "text_response",
]
