"""The names, parameters and answers of etcd's probes: `/health`, and the checks of `/livez` and `/readyz`."""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Final
from urllib.parse import parse_qsl

from host.api import DeclaredInputs, HttpProblem, Request, Response, Router, json_response, read_flag, text_response

LIVE_CHECKS: Final = ("serializable_read",)
READY_CHECKS: Final = ("data_corruption", "serializable_read", "linearizable_read", "non_learner")
_NAMES: Final = frozenset(("NOSPACE", "CORRUPT", *READY_CHECKS))
"""Operators copy their exclusions from one probe to another, so each probe takes all names."""

FindReason = Callable[[frozenset[str], bool], Awaitable[str]]
"""Gets the excluded names and `serializable`. Returns why the node is not healthy, or ""."""


@dataclass(frozen=True, slots=True)
class ProbeQuery:
    """What a probe has understood of its query."""

    names: frozenset[str]
    """All parameters that it was given."""
    excluded: frozenset[str]
    is_on: bool
    """The value of its switch."""
    headers: dict[str, str]
    """For the answer. They name the parameters that were ignored, wholly or in part."""


def read_query(request: Request, switch: str) -> ProbeQuery:
    """Read `exclude` and a switch. It refuses nothing, because a probe that fails restarts a healthy node."""
    pairs = parse_qsl(request.scope["query_string"].decode(errors="replace"), keep_blank_values=True)
    takes_exclude = "check" not in request.params
    # As in etcd, the first value of a switch counts.
    is_on = next((_flag_of(text) for name, text in pairs if name == switch), None)
    excluded = set()
    ignored = []
    for name, text in pairs:
        if name == "exclude" and takes_exclude and text in _NAMES:
            excluded.add(text)
        elif name != switch or is_on is None or _flag_of(text) != is_on:
            ignored.append(name)
    headers = DeclaredInputs.headers_for(dict.fromkeys(ignored))
    return ProbeQuery(frozenset(dict(pairs)), frozenset(excluded), bool(is_on), headers)


def _flag_of(text: str) -> bool | None:
    with suppress(HttpProblem):
        return read_flag({"switch": text}, "switch")
    return None


def checks_response(query: ProbeQuery, problems: Mapping[str, str]) -> Response:
    """etcd's text for the checks that ran. Each has its problem, or "". The query's switch is `verbose`."""
    lines = [f"[-]{name} failed: {problem}" if problem else f"[+]{name} ok" for name, problem in problems.items()]
    if any(problems.values()):
        return text_response("\n".join(lines) + "\n\n", 503, headers=query.headers)
    if not query.is_on:
        lines = []
    return text_response("\n".join([*lines, "ok"]) + "\n", headers=query.headers)


def health_app(find_reason: FindReason) -> Router:
    """The app that serves `GET /health`."""
    router = Router()

    @router.get("/health")
    async def health(request: Request) -> Response:
        query = read_query(request, "serializable")
        reason = await find_reason(query.excluded, query.is_on)
        if reason:
            return json_response({"health": "false", "reason": reason}, 503, headers=query.headers)
        return json_response({"health": "true", "reason": ""}, headers=query.headers)

    return router
