"""Providers for administrators: the test, the lines that add one, and the page `/gateway/providers`."""

from collections.abc import Callable, Mapping
from typing import Any, Final, get_args

import httpx

from host.api import Operation, PluginContext, Request, Response, json_response
from plugins.gateway.admin.lesson_routes import LessonRoutes
from plugins.gateway.admin.provider_check import ProviderTest, check_provider
from plugins.gateway.admin.provider_lines import NewProvider, lines_of
from plugins.gateway.api.generation import Generation
from plugins.gateway.api.shared_state import SharedState
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.dialects.table import Kind
from plugins.gateway.providers.provider import Provider
from plugins.gateway.upstream.provider_models import LIST_PATHS

PATH: Final = "/api/gateway/providers"
_FRESH: Final = {"Cache-Control": "no-store"}


class ProviderRoutes:
    """The handlers and the page's data."""

    def __init__(
        self, ctx: PluginContext, current: Callable[[], Generation], shared: SharedState, lessons: LessonRoutes
    ) -> None:
        self._ctx = ctx
        self._current = current
        self._shared = shared
        self._lessons = lessons

    @Operation(
        "POST",
        f"{PATH}/{{name}}/test",
        "Send a provider one small request, or ask for its models",
        request=ProviderTest,
        responses={200: "The result, also of a test that failed", 404: "No such provider"},
        admin=True,
    )
    async def test(self, request: Request) -> Response:
        """Test a provider."""
        self._ctx.require_admin(request.scope)
        test = await request.json(ProviderTest)
        result = await check_provider(request.params["name"], test, self._current(), self._shared)
        return json_response(result, headers=_FRESH)

    @Operation(
        "POST",
        f"{PATH}/lines",
        "The lines of config.toml that add a provider; this changes nothing",
        request=NewProvider,
        responses={200: "The lines"},
        admin=True,
    )
    async def lines(self, request: Request) -> Response:
        """The lines that add a provider."""
        self._ctx.require_admin(request.scope)
        return json_response(lines_of(await request.json(NewProvider)), headers=_FRESH)

    async def page(self, request: Request) -> Mapping[str, Any]:
        """The page's data."""
        if not self._ctx.is_admin(request.scope):
            return {"is_admin": False}
        targets = self._current().targets
        shown = [
            _shown(provider)
            for provider in targets.providers.values()
            if not provider.is_simulated or (targets.offers_simulated and not provider.name.startswith("proof"))
        ]
        lessons = await self._lessons.documents(list(targets.providers))
        return {"is_admin": True, "providers": shown, "lessons": lessons, "known": KNOWN, "kinds": get_args(Kind)}


def _shown(provider: Provider) -> dict[str, Any]:
    """The page shows only the origin of an address. Its user, password and path may be secret."""
    url = httpx.URL(provider.address())
    return {
        "name": provider.name,
        "kind": provider.dialect,
        "origin": f"{url.scheme}://{url.netloc.decode()}",
        "is_simulated": provider.is_simulated,
        "has_list": provider.dialect in LIST_PATHS,
        "models": ("echo",) if provider.is_simulated else provider.models,
    }
