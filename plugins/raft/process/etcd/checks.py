"""The names, parameters and answers of etcd's probes: `/health`, and the checks of `/livez` and `/readyz`."""

from collections.abc import Awaitable, Callable, Mapping
from typing import Final
from urllib.parse import parse_qs

from host.api import Operation, Request, Response, Router, json_response, read_flag, text_response

LIVE_CHECKS: Final = ("serializable_read",)
READY_CHECKS: Final = ("data_corruption", "serializable_read", "linearizable_read", "non_learner")
_ALARMS: Final = ("NOSPACE", "CORRUPT")
# Operators copy their exclusions from one probe to another, so each probe takes all names.
_NAME: Final = {"type": "string", "enum": [*_ALARMS, *READY_CHECKS]}
EXCLUDE: Final = {"name": "exclude", "in": "query", "schema": {"type": "array", "items": _NAME}}
VERBOSE: Final = {"name": "verbose", "in": "query", "schema": {"type": "boolean"}}
_SERIALIZABLE: Final = {"name": "serializable", "in": "query", "schema": {"type": "boolean"}}

FindReason = Callable[[frozenset[str], bool], Awaitable[str]]
"""Gets the excluded names and `serializable`. Returns why the node is not healthy, or ""."""


def excluded_in(request: Request) -> frozenset[str]:
    """The values of `exclude`, which may be repeated."""
    return frozenset(parse_qs(request.scope["query_string"].decode()).get("exclude", ()))


def checks_response(request: Request, problems: Mapping[str, str]) -> Response:
    """etcd's text for the checks that ran. Each has its problem, or ""."""
    lines = [f"[-]{name} failed: {problem}" if problem else f"[+]{name} ok" for name, problem in problems.items()]
    if any(problems.values()):
        return text_response("\n".join(lines) + "\n\n", 503)
    if not read_flag(request.query, "verbose"):
        lines = []
    return text_response("\n".join([*lines, "ok"]) + "\n")


def health_app(find_reason: FindReason) -> Router:
    """The app that serves `GET /health`."""

    @Operation("GET", "/health", "Whether the node is healthy", parameters=(EXCLUDE, _SERIALIZABLE))
    async def health(request: Request) -> Response:
        reason = await find_reason(excluded_in(request), read_flag(request.query, "serializable"))
        if reason:
            return json_response({"health": "false", "reason": reason}, 503)
        return json_response({"health": "true", "reason": ""})

    return Router(health, checks_inputs=True)
