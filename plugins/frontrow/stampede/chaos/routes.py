"""Faults over HTTP: what can be broken, and a stampede with one of them in it."""

from typing import Final

from host.api import Operation, PluginContext, Request, Response, json_response, operations_of
from plugins.frontrow.stampede.chaos.faults import FAULTS, HOST_KILL
from plugins.frontrow.stampede.chaos.trials import Chaos
from plugins.frontrow.stampede.models import ChaosAnswer, ChaosRequest

CHAOS: Final = "/api/frontrow/chaos"


class ChaosRoutes:
    """The handlers."""

    def __init__(self, ctx: PluginContext, chaos: Chaos) -> None:
        self._ctx = ctx
        self._chaos = chaos

    @Operation("GET", CHAOS, "What can be broken", responses={200: "Faults"})
    async def faults(self, request: Request) -> Response:
        known = [{"name": each.name, "title": each.title, "sentence": each.sentence} for each in FAULTS.values()]
        sentence = "A second host sells on the same servers, and is killed half-way."
        return json_response({"faults": [*known, {"name": HOST_KILL, "title": "Kill a host", "sentence": sentence}]})

    @Operation(
        "POST",
        CHAOS,
        "Run a stampede and break something in the middle of it",
        request=ChaosRequest,
        responses={
            200: ChaosAnswer,
            404: "No such fault",
            409: "This host may not break its servers",
            422: "Not a stampede that this host runs",
            429: "Another fault, or too many stampedes, are under way",
            503: "The database is unavailable",
        },
        admin=True,
    )
    async def strike(self, request: Request) -> Response:
        self._ctx.require_admin(request.scope)
        wanted = await request.json(ChaosRequest)
        return json_response(await self._chaos.strike(wanted.fault, wanted.buyers, wanted.seats, wanted.seed))


OPERATIONS: Final = operations_of(ChaosRoutes)
