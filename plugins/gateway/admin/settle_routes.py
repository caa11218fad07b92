"""`/api/gateway/keys/{name}/settle` and the same for teams: book what killed processes left open."""

from typing import Final

from pydantic import BaseModel, ConfigDict, Field, field_validator

from host.api import Operation, PluginContext, Request, Response, json_response, refuse_truth_value
from plugins.gateway.core.usage import NANO
from plugins.gateway.keys.admission import TEAM
from plugins.gateway.keys.people import maker_of
from plugins.gateway.keys.settlement import Settler

_ANSWERS: Final = {200: "What was unsettled, and what was booked", 404: "No such name", 409: "Nothing to settle"}


class Settlement(BaseModel):
    """What the interrupted requests really cost."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    usd: float | None = Field(default=None, ge=0, le=1_000_000, description="By default the gateway's estimate.")

    _number = field_validator("usd", mode="before")(refuse_truth_value)


class SettleRoutes:
    """The handlers."""

    def __init__(self, ctx: PluginContext, settler: Settler) -> None:
        self._ctx = ctx
        self._settler = settler

    @Operation(
        "POST",
        "/api/gateway/keys/{name}/settle",
        "Confirm or correct the estimates for a key's interrupted requests",
        request=Settlement,
        responses=_ANSWERS,
        admin=True,
    )
    async def settle_key(self, request: Request) -> Response:
        """Settle a key, and its part of its team."""
        return await self._settle(request, request.params["name"])

    @Operation(
        "POST",
        "/api/gateway/teams/{name}/settle",
        "Confirm or correct the estimates for a team's interrupted requests",
        request=Settlement,
        responses=_ANSWERS,
        admin=True,
    )
    async def settle_team(self, request: Request) -> Response:
        """Settle all estimates of a team and of its keys."""
        return await self._settle(request, TEAM + request.params["name"])

    async def _settle(self, request: Request, tenant: str) -> Response:
        self._ctx.require_admin(request.scope)
        usd = (await request.json(Settlement)).usd
        nano_usd = None if usd is None else round(usd * NANO)
        unsettled, booked = await self._settler.settle(tenant, nano_usd, maker_of(request.person))
        return json_response({"was_unsettled_usd": unsettled / NANO, "booked_usd": booked / NANO})
