"""Lists Raft's rules, and searches for a run that violates an invariant when the nodes lack one rule.

The search runs in the simulation, never in the lab. Each request runs one short round of it (`bout`), so the caller
sees the progress and can stop.
"""

import time
from typing import Any, Final

from pydantic import BaseModel, ConfigDict, Field

from host.api import HttpProblem, Operation, Request, Response, json_response, operations_of
from plugins.raft.lab.api.recording_service import RecordingService
from plugins.raft.sim.link import SEED_MAX, encode_link
from plugins.raft.sim.rules import RULES, Rule, rule_named
from plugins.raft.sim.soak import soak

BOUT_S: Final = 1.0
"""A round starts no further run after this time. One run takes a few hundred milliseconds at most."""
RUNS_MAX: Final = 100


class SearchRequest(BaseModel):
    """How many of the rule's seeds to leave out."""

    model_config = ConfigDict(extra="forbid", strict=True)

    first: int = Field(0, ge=0, le=SEED_MAX - RUNS_MAX)


class SearchResult(BaseModel):
    """The result of one search round: the seed that violated a guarantee, or the next seed to try."""

    rule: str
    found: bool
    tried: int
    next: int
    seed: int | None
    violation: str | None
    detail: str | None
    link: str | None
    ms: float


def operations(prefix: str) -> tuple[Operation, ...]:
    """The descriptions for the API document."""
    return operations_of(RuleSearch, prefix=prefix)


class RuleSearch:
    """The handlers. A round computes in the `service`, within the caller's share."""

    def __init__(self, service: RecordingService) -> None:
        self._service = service

    @Operation("GET", "", "The rules that can be left out", responses={200: "Rules"})
    async def rules(self, request: Request) -> Response:
        return json_response([_document(rule) for rule in RULES])

    @Operation(
        "POST",
        "/{name}/search",
        "Run nodes without a rule through the simulation, seed after seed, until a promise breaks",
        request=SearchRequest,
        responses={
            200: SearchResult,
            404: "No such rule",
            422: "Not a seed",
            429: "Your share of the lab is used up for now (Retry-After)",
        },
    )
    async def search(self, request: Request) -> Response:
        try:
            rule = rule_named(request.params["name"])
        except ValueError as error:
            raise HttpProblem(404, str(error)) from None
        self._service.shares.take(request.scope)
        wish = await request.json(SearchRequest)
        return json_response(await self._service.compute(request.scope, bout, rule, wish.first))


def bout(rule: Rule, first: int) -> dict[str, Any]:
    """Try seeds from `first` on until one violates an invariant, or the round reaches its limits. This call blocks.

    The specification is left out: it objects to what a node does, not to what comes of it.
    """
    began = time.monotonic()
    document: dict[str, Any] = {"rule": rule.name, "found": False, "tried": 0, "next": first}
    document |= dict.fromkeys(("seed", "violation", "detail", "link"))
    for plan, outcome in soak(rule.first_seed + first, RUNS_MAX, rule.name, spec=False):
        document["tried"] += 1
        document["next"] = plan.seed - rule.first_seed + 1
        if outcome.violation:
            document |= {"found": True, "seed": plan.seed, "link": encode_link(plan)}
            document |= {"violation": outcome.violation, "detail": outcome.detail}
            break
        if time.monotonic() - began > BOUT_S:
            break
    return document | {"ms": round((time.monotonic() - began) * 1000, 1)}


def _document(rule: Rule) -> dict[str, str | None]:
    return {
        "name": rule.name,
        "without": rule.without.__doc__,
        "source": rule.source,
        "bug": rule.bug,
        "url": rule.url or None,
    }
