"""The routes of the demo: the proofs, and each visitor's own gateway with its fault buttons."""

from collections.abc import Callable
from typing import Final

import trio
from pydantic import Field

from host.api import (
    EventStream,
    HttpProblem,
    Operation,
    PluginContext,
    Proof,
    RateLimit,
    Request,
    Response,
    Router,
    Turns,
    client_in,
    json_response,
)
from plugins.gateway.admin.proof import ROUTE, SIMULATED_OFF, ProofRequest
from plugins.gateway.admin.routes import BASE, NO_PROVIDER, require_demo
from plugins.gateway.api.http_input import headers_by_name
from plugins.gateway.api.inner_client import CHAT
from plugins.gateway.api.operations import CHAT_EXAMPLE, ERRORS
from plugins.gateway.clock import now_ms
from plugins.gateway.config.settings import Settings
from plugins.gateway.demo.budget_proof import PATH as BUDGET_PROOF
from plugins.gateway.demo.budget_proof import BudgetProofRequest, prove_budget
from plugins.gateway.demo.cache_proof import prove_cache
from plugins.gateway.demo.proof_words import proof_of
from plugins.gateway.demo.shares import Shares
from plugins.gateway.demo.visits import Visit, Visits
from plugins.gateway.keys.administrator import Administrator
from plugins.gateway.media_types import media_type_of
from plugins.gateway.simulated.faults import Fault
from plugins.gateway.telemetry.counters import Telemetry

PROOF: Final = f"{BASE}/proof"
DEMO: Final = f"{BASE}/demo"
VISITOR_RATE_MAX: Final = 250
VISITOR_SECONDS_MAX: Final = 8
"""The page asks for 200 requests per second, for 6 seconds."""
VISITOR_FAULT_S_MAX: Final = 60
CACHE_PROOFS_AT_ONCE: Final = 16
CACHE_PROOF_SHARE_MS: Final = RateLimit(per_s=200, burst=60_000)
"""A cache proof mostly waits, so it does not stand in line behind the other proofs."""
_REFUSALS: Final = {
    404: "The demo is off",
    409: "The simulated providers are off",
    429: "Your share is used up, or the demo is full",
}


class FailoverRequest(ProofRequest):
    """How much traffic, for how long, and whether the cache proof follows."""

    with_cache: bool = Field(default=False, description="Also run the cache proof, and add its times to the result.")


class DemoRoutes:
    """The handlers. One worker must get all their requests, and `visits.run` must run."""

    def __init__(self, ctx: PluginContext, settings: Callable[[], Settings], administrator: Administrator) -> None:
        self._ctx = ctx
        self._settings = settings
        self._shares = Shares(administrator.has_sent)
        self._turns = Turns("proofs", ctx.is_admin)
        self._cache_turns = Turns("cache proofs", ctx.is_admin, CACHE_PROOFS_AT_ONCE, share_ms=CACHE_PROOF_SHARE_MS)
        self.total = Telemetry({}, now_ms)
        """The requests of all demos, also of those that have ended."""
        self.visits = Visits(lambda: Visit(settings().simulated, self._shares, ctx.draining, self.total))
        self.router = Router(self)

    @Operation(
        "POST",
        PROOF,
        "Kill a provider in the middle of traffic and count the errors that clients see",
        request=FailoverRequest,
        responses={200: Proof, 403: "This size needs the admin token", **_REFUSALS},
    )
    async def prove_failover(self, request: Request) -> Response:
        """Run the failover proof in the caller's demo gateway."""
        visitor = self._admit(request)
        wanted = await request.json(FailoverRequest)
        if wanted.rate > VISITOR_RATE_MAX or wanted.seconds > VISITOR_SECONDS_MAX:
            self._require_admin(request, f"above {VISITOR_RATE_MAX} requests per second or {VISITOR_SECONDS_MAX} s")
        async with self._turns.take(request.scope), self.visits.using(visitor) as visit:
            result = await visit.proof().run(wanted)
            if wanted.with_cache:
                cache = await prove_cache(visit.api_for_proofs(), ROUTE)
                result = cache | result | {"cache_verdict": cache["verdict"]}
        return json_response(proof_of(result))

    @Operation(
        "POST",
        f"{PROOF}/cache",
        "Ask a new question twice, and time the cache miss and the hit",
        responses={200: "The result, with its verdict", **_REFUSALS},
    )
    async def prove_cache(self, request: Request) -> Response:
        """Run the cache proof in the caller's demo gateway."""
        visitor = self._admit(request)
        async with self._cache_turns.take(request.scope), self.visits.using(visitor) as visit:
            return json_response(await prove_cache(visit.api_for_proofs(), "demo"))

    @Operation(
        "POST",
        BUDGET_PROOF,
        "Send 1,000 requests at once with a small budget, and recount the spend at the provider",
        request=BudgetProofRequest,
        responses={200: "The result, with its verdict", **_REFUSALS},
    )
    async def prove_budget(self, request: Request) -> Response:
        """Run the budget proof."""
        self._admit(request)
        await request.json(BudgetProofRequest)
        async with self._turns.take(request.scope):
            return json_response(await prove_budget(self._ctx.draining, self.total))

    @Operation("GET", f"{DEMO}/stats", "The figures of your demo gateway", responses={200: "The figures", **_REFUSALS})
    async def stats(self, request: Request) -> Response:
        """The figures of now."""
        visit = await self.visits.of(self._admit(request))
        return json_response(await visit.dashboard.document(), headers={"Cache-Control": "no-store"})

    @Operation(
        "GET",
        f"{DEMO}/events",
        "Updates of your demo gateway's figures",
        responses={200: "text/event-stream", **_REFUSALS},
    )
    async def events(self, request: Request) -> None:
        """The figures as they change, until the visit ends."""
        visit = await self.visits.of(self._admit(request))
        visit.viewers += 1
        try:
            async with (
                EventStream(request.scope, request.receive, request.send, self._ctx.draining) as stream,
                trio.open_nursery() as nursery,
            ):
                nursery.start_soon(_cancel_at, visit.ended, nursery.cancel_scope)
                await visit.dashboard.send_events(stream, is_admin=False)
        finally:
            visit.viewers -= 1

    @Operation(
        "POST",
        f"{DEMO}/chat/completions",
        "Ask your demo gateway, as at /v1/chat/completions",
        responses={
            200: "The answer, or a stream of events",
            **_REFUSALS,
            **{status: ERRORS[status] for status in (400, 403, 429, 502, 503, 504)},
        },
        example=CHAT_EXAMPLE,
    )
    async def chat(self, request: Request) -> None:
        """Answer a chat request."""
        visitor = self._admit(request)
        content_type = headers_by_name(request.scope["headers"]).get(b"content-type", b"")
        if not media_type_of(content_type).startswith("application/json"):
            raise HttpProblem(415, "send the request as application/json")
        async with self.visits.using(visitor) as visit:
            await self._shares.serve(visit.api, {**request.scope, "path": CHAT}, request.receive, request.send)

    @Operation(
        "POST",
        f"{DEMO}/simulated/{{name}}/fault",
        "Give a provider of your demo gateway a fault",
        request=Fault,
        responses={200: "The fault", 403: "This duration needs the admin token", **_REFUSALS},
    )
    async def set_fault(self, request: Request) -> Response:
        """Give a provider a fault, which ends by itself."""
        visitor = self._admit(request)
        fault = await request.json(Fault)
        if max(fault.duration, fault.retry_after) > VISITOR_FAULT_S_MAX:
            self._require_admin(request, f"above {VISITOR_FAULT_S_MAX} s")
        async with self.visits.using(visitor) as visit:
            provider = visit.breakable.get(request.params["name"])
            if provider is None:
                raise HttpProblem(404, NO_PROVIDER)
            provider.break_with(fault)
        return json_response(fault)

    @Operation("POST", f"{DEMO}/heal", "Heal your demo gateway's providers", responses={200: "Healed", **_REFUSALS})
    async def heal(self, request: Request) -> Response:
        """End all faults."""
        async with self.visits.using(self._admit(request)) as visit:
            for provider in visit.breakable.values():
                provider.heal()
        return json_response({"healed": sorted(visit.breakable)})

    def _admit(self, request: Request) -> str:
        """The visitor's name, if the demo is on."""
        settings = self._settings()
        require_demo(settings)
        if not settings.has_demo:
            raise HttpProblem(409, SIMULATED_OFF)
        return client_in(request.scope)

    def _require_admin(self, request: Request, limit: str) -> None:
        if not self._ctx.is_admin(request.scope):
            raise HttpProblem(403, f"a size {limit} needs the admin token")


async def _cancel_at(event: trio.Event, scope: trio.CancelScope) -> None:
    await event.wait()
    scope.cancel("the visit is over")
