"""Prices for administrators: which list counts, which models lack a price, and how to load new ones."""

import time
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta
from typing import Final

from host.api import HostError, HttpProblem, Operation, PluginContext, Request, Response, SideJob, json_response
from plugins.gateway.budgets.ledger import Ledger
from plugins.gateway.providers.price_copies import UPLOADED
from plugins.gateway.providers.price_list import REMEDY
from plugins.gateway.providers.price_updates import LIST_BYTES_MAX, PriceListError, PriceUpdates
from plugins.gateway.providers.targets import PRICES_NOT_LOADED, Targets
from plugins.gateway.telemetry.counters import Telemetry

PRICES: Final = "/api/gateway/prices"
RECENT: Final = timedelta(days=1)
"""A model without a price is reported for so long after its last use."""
NAMES_SHOWN: Final = 5
NOTICES_SHOWN: Final = 20
_STATE: Final = {200: "The prices in use"}
_RESET: Final = _STATE | {503: "A worker or Postgres does not answer"}
_CHANGED: Final = _RESET | {422: "The list cannot be fetched or read; nothing has changed"}
_PATH: Final = {
    "name": "path",
    "in": "query",
    "description": "The file that the list comes from. The gateway compares it with price_updates.file",
    "schema": {"type": "string", "pattern": r"^/[^\x00]*$", "maxLength": 4096, "description": "an absolute path"},
}


class PriceRoutes:
    """The handlers and the health check."""

    def __init__(
        self,
        ctx: PluginContext,
        updates: PriceUpdates,
        targets: Callable[[], Targets],
        ledger: Ledger,
        telemetry: Telemetry,
    ) -> None:
        self._ctx = ctx
        self._updates = updates
        self._targets = targets
        self._ledger = ledger
        self._used = telemetry.unpriced
        self._telemetry = telemetry

    @Operation("GET", PRICES, "The price lists in use, and the models without a price", responses=_STATE, admin=True)
    async def show(self, request: Request) -> Response:
        """The lists, in the order in which they count."""
        self._ctx.require_admin(request.scope)
        return await self._state()

    async def _state(self, *warnings: str) -> Response:
        await self.recall()
        updates = self._updates
        lists: list[dict[str, object]] = [{"kind": "installed", "source": f"genai-prices {updates.package}"}]
        for kind, loaded in updates.loaded.items():
            if models := sum(len(provider.models) for provider in updates.providers[kind]):
                at = datetime.fromtimestamp(loaded.at, UTC)
                place = len(lists) if kind == "fetched" and updates.is_outdated else -1
                lists.insert(place, {"kind": kind, "source": loaded.source, "at": at, "models": models})
        unpriced = sorted(self._targets().unpriced().union(self._unpriced()))
        document: dict[str, object] = {"lists": lists, "models_without_price": unpriced}
        notices = await updates.notices()
        if len(notices) > NOTICES_SHOWN:
            notices[NOTICES_SHOWN:] = [f"The price lists have {len(notices) - NOTICES_SHOWN} more such faults."]
        if warning := " ".join(filter(None, [*warnings, self._warning(unpriced), *notices])):
            document["warning"] = warning
        return json_response(document, headers={"Cache-Control": "no-store"})

    @Operation("POST", f"{PRICES}/update", "Load prices from the configured source", responses=_CHANGED, admin=True)
    async def update(self, request: Request) -> Response:
        """Load the newest list."""
        self._ctx.require_admin(request.scope)
        return await self._changed(self._updates.update())

    @Operation(
        "PUT",
        PRICES,
        "Load the body, a price list in the format of genai-prices",
        responses=_CHANGED,
        parameters=(_PATH,),
        admin=True,
        raw_body=True,
    )
    async def upload(self, request: Request) -> Response:
        """Load the list in the body."""
        self._ctx.require_admin(request.scope)
        content = await request.body(LIST_BYTES_MAX)
        return await self._changed(self._updates.upload(request.query.get("path") or UPLOADED, content))

    @Operation("DELETE", PRICES, "Delete the uploaded and the downloaded list", responses=_RESET, admin=True)
    async def reset(self, request: Request) -> Response:
        """Delete the stored lists."""
        self._ctx.require_admin(request.scope)
        warning = "The prices of the file in price_updates.file still apply." if self._updates.has_file else ""
        return await self._changed(self._updates.reset(), warning)

    async def check(self) -> None:
        """A health check: every model and count in use has a price, and the prices are up to date."""
        if warning := self._warning(self._unpriced()):
            raise HostError(warning)

    async def recall(self) -> None:
        """Learn from the ledger which models earlier runs and other hosts have used without a price."""
        now = datetime.now(UTC)
        with SideJob(self._ctx.log, "earlier use of models without a price is unknown"):
            for use in await self._ledger.unpriced_uses((now - RECENT).date(), now.date()):
                # The ledger knows only the day.
                day_end = datetime.combine(use.day + timedelta(days=1), datetime.min.time(), UTC)
                self._used[use.model] = max(self._used.get(use.model, 0), min(day_end, now).timestamp())

    async def _changed(self, change: Awaitable[None], warning: str = "") -> Response:
        try:
            await change
        except PriceListError as error:
            raise HttpProblem(422, str(error)) from None
        return await self._state(warning)

    def _unpriced(self) -> list[str]:
        targets, since = self._targets(), time.time() - RECENT.total_seconds()
        recent = [name for name, at in self._used.items() if at > since and name.partition("/")[0] in targets.providers]
        return sorted(name for name in recent if not targets.price_of(name).is_known)

    def _warning(self, unpriced: list[str]) -> str:
        if self._targets().awaits_prices:
            return f"{PRICES_NOT_LOADED} {self._updates.fault or 'It waits for Postgres.'}"
        more = f" and {len(unpriced) - NAMES_SHOWN} more" if len(unpriced) > NAMES_SHOWN else ""
        models = f"The price is unknown for {', '.join(unpriced[:NAMES_SHOWN])}{more}. {REMEDY}" if unpriced else ""
        return " ".join(filter(None, (models, self._unknown_counts(), self._updates.fault)))

    def _unknown_counts(self) -> str:
        seen, free = self._telemetry.unknown_counts, self._telemetry.free_counts
        since = time.time() - RECENT.total_seconds()
        names = [f"{name} ({provider})" for (provider, name), at in seen.items() if at > since and name not in free]
        remedy = "Upgrade Quartet. If they cost nothing, list them in plugins.gateway.free_counts."
        return f"Bills may lack these unknown counts: {', '.join(names[:NAMES_SHOWN])}. {remedy}" if names else ""
