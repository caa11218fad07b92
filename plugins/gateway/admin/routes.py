"""`/api/gateway`: dashboard data, fault controls for the simulated providers, and teams."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final

from host.api import (
    EventStream,
    HttpProblem,
    Operation,
    PluginContext,
    Remark,
    Request,
    Response,
    Router,
    json_response,
)
from plugins.gateway.admin.change_warnings import removed_limits, replacement_warnings, sentences_of
from plugins.gateway.admin.dashboard import Dashboard
from plugins.gateway.admin.key_change import TeamChange, WholeTeam, changed
from plugins.gateway.admin.keys_page import tables_of
from plugins.gateway.admin.listed_members import OF_A_TEAM, check_name, ignored_members
from plugins.gateway.admin.spend import SpendQuery
from plugins.gateway.admin.storing import NOT_CHANGED, require_shared_store, storage_warnings, warning
from plugins.gateway.admin.usage import usage_of
from plugins.gateway.admin.viewer import MEMBERS, Viewer
from plugins.gateway.cache.store import Store
from plugins.gateway.config.settings import LimitedSettings, Settings, TeamSettings
from plugins.gateway.keys.manager import KeyManager
from plugins.gateway.keys.people import maker_of
from plugins.gateway.keys.teams import NAME
from plugins.gateway.simulated.faults import Fault
from plugins.gateway.simulated.server import SimulatedProvider
from plugins.gateway.workers import Workers

BASE: Final = "/api/gateway"
NO_PROVIDER: Final = "No such simulated provider"


def require_demo(settings: Settings) -> None:
    """Raise `HttpProblem` 404 if the gateway runs for real work only."""
    if not settings.demo:
        raise HttpProblem(404, "the demo is off: plugins.gateway.demo is false")


class AdminRoutes:
    """The handlers, over one run of the gateway. The plugin passes no `proof`, because its demo has that route.

    `review` is what the review of the configuration would say about a key's or a team's limits.
    """

    def __init__(
        self,
        ctx: PluginContext,
        dashboard: Dashboard,
        workers: Workers,
        store: Store,
        keys: KeyManager,
        simulated: dict[str, SimulatedProvider],
        visitors_store: Store | None = None,
        review: Callable[[LimitedSettings], Iterable[Remark]] = lambda limits: (),
    ) -> None:
        self._review = review
        self._ctx = ctx
        self._dashboard = dashboard
        self._workers = workers
        self._store = store
        self._visitors_store = visitors_store
        self._keys = keys
        self._simulated = simulated
        workers.register("set_fault", self._set_fault)
        workers.register("clear_cache", self._clear_memory)
        self.router = Router(self)

    @Operation("GET", f"{BASE}/stats", "Everything the dashboard shows", responses={200: "The current figures"})
    async def stats(self, request: Request) -> Response:
        """The figures of now."""
        document = await self._dashboard.document(is_admin=self.is_admin(request))
        return json_response(document, headers={"Cache-Control": "no-store"})

    async def page(self, params: Mapping[str, str], *, is_admin: bool = False) -> Mapping[str, Any]:
        """The page's initial data, shown before its script runs."""
        return {"gateway": await self._dashboard.document(is_admin=is_admin), "has_demo": self._ctx.config.has_demo}

    async def keys_page(self, request: Request) -> Mapping[str, Any]:
        """The data for the keys and teams page."""
        try:
            viewer = Viewer(self._ctx, self._keys, request)
        except HttpProblem:
            return {"is_admin": False}
        await self._keys.refresh()
        unpriced = await self._keys.ledger.unpriced_uses(*SpendQuery().period())
        return {
            "is_admin": viewer.is_admin,
            "is_member": True,
            "led_teams": viewer.led_teams,
            "has_unpriced": any(viewer.manages(use.team) for use in unpriced),
            "is_stored": self._keys.is_stored,
            **tables_of(self._keys, viewer, request.query),
            "edited": {kind: request.query.get(kind) for kind in ("key", "team", "settle")},
        }

    @Operation(
        "GET",
        f"{BASE}/events",
        "The dashboard's updates: events “stats”, “requests” (finished ones) and “steps” (of running ones)",
        responses={200: "text/event-stream"},
    )
    async def events(self, request: Request) -> None:
        """The figures as they change. A slow reader gets fewer of them: nothing is queued."""
        is_admin = self.is_admin(request)
        async with EventStream(request.scope, request.receive, request.send, self._ctx.draining) as stream:
            await self._dashboard.send_events(stream, is_admin=is_admin)

    def is_admin(self, request: Request) -> bool:
        """Whether an administrator asks."""
        return self._ctx.is_admin(request.scope)

    @Operation(
        "POST",
        f"{BASE}/simulated/{{name}}/fault",
        "Give a simulated provider a fault",
        request=Fault,
        responses={200: "The fault", 404: NO_PROVIDER},
        admin=True,
    )
    async def set_fault(self, request: Request) -> Response:
        """Give a simulated provider a fault."""
        require_demo(self._ctx.config)
        self._ctx.require_admin(request.scope)
        provider = self._simulated.get(request.params["name"])
        if provider is None:
            raise HttpProblem(404, NO_PROVIDER)
        fault = await request.json(Fault)
        await self._workers.change_all("set_fault", [provider.name], fault.model_dump())
        self._ctx.log.info("a simulated provider was told to fail", provider=provider.name, fault=fault.kind)
        return json_response(fault)

    @Operation("POST", f"{BASE}/heal", "Make all simulated providers healthy", responses={200: "Healed"}, admin=True)
    async def heal(self, request: Request) -> Response:
        """Make all simulated providers healthy."""
        require_demo(self._ctx.config)
        self._ctx.require_admin(request.scope)
        await self._workers.change_all("set_fault", list(self._simulated), {"kind": "none"})
        return json_response({"healed": sorted(self._simulated)})

    async def _set_fault(self, providers: list[str], document: dict[str, Any]) -> None:
        fault = Fault.model_validate(document)
        for name in providers:
            if fault.kind == "none":
                self._simulated[name].heal()
            else:
                self._simulated[name].break_with(fault)

    @Operation("POST", f"{BASE}/cache/clear", "Clear the cache", responses={200: "How many"}, admin=True)
    async def clear_cache(self, request: Request) -> Response:
        """Delete the cached answers in Redis and in all workers. Other hosts keep what they have in memory."""
        self._ctx.require_admin(request.scope)
        await self._workers.require_all()
        await self._store.clear_redis()
        forgotten = await self._clear_memory()
        forgotten += sum(await self._workers.change_others("clear_cache"))
        return json_response({"forgotten": forgotten})

    async def _clear_memory(self) -> int:
        return sum(store.memory.clear() for store in (self._store, self._visitors_store) if store is not None)

    @Operation("GET", f"{BASE}/teams", "The teams and their use", responses={200: "Teams"}, admin_or=MEMBERS)
    async def list_teams(self, request: Request) -> Response:
        """The teams."""
        viewer = Viewer(self._ctx, self._keys, request)
        await self._keys.refresh()
        return json_response({"teams": viewer.teams(viewer.team_names())}, headers={"Cache-Control": "no-store"})

    @Operation(
        "PUT",
        f"{BASE}/teams/{{name}}",
        "Create a team, or replace all its limits if the body names one. With `If-None-Match: *`, only create it",
        request=WholeTeam,
        responses={200: "The teams, and the `removed` limits", 409: "It is in the configuration", 412: "It exists"},
        admin=True,
    )
    async def put_team(self, request: Request) -> Response:
        """Make or change a team."""
        self._ctx.require_admin(request.scope)
        name = request.params["name"]
        if NAME.fullmatch(name) is None:
            raise HttpProblem(422, "a team's name must have 1 to 64 characters: letters, digits and ._-")
        given = await request.json(WholeTeam)
        check_name(given, name)
        require_shared_store(self._ctx, self._keys)
        limits = TeamSettings.model_validate(given.model_dump(exclude_unset=True))
        warnings = sentences_of(self._review(limits), limits)
        before = TeamSettings()
        async with self._keys.changing():
            if request.headers.get("if-none-match") == "*":
                await self._keys.teams.create(name, limits, maker_of(request.person))
            else:
                before = await self._keys.teams.put(name, limits, maker_of(request.person)) or before
            listed = self._listed_team(name)
        teams = self._keys.teams.listed(self._keys.teams.names())
        document = {"teams": teams, "removed": removed_limits(before, limits)}
        warnings = [*replacement_warnings(before, limits), *warnings, *ignored_members(given, listed, OF_A_TEAM)]
        warnings += storage_warnings(self._keys, "team")
        return json_response(document | warning(*warnings), headers={"Cache-Control": "no-store"})

    @Operation(
        "PATCH",
        f"{BASE}/teams/{{name}}",
        "Change some limits or groups of a team; its spend stays",
        request=TeamChange,
        responses={200: "The team as it is listed", 404: "No such team", 409: NOT_CHANGED},
        admin=True,
    )
    async def change_team(self, request: Request) -> Response:
        """Change some limits or groups of a team."""
        self._ctx.require_admin(request.scope)
        name = request.params["name"]
        change = await request.json(TeamChange)
        check_name(change, name)
        require_shared_store(self._ctx, self._keys)
        warnings: list[str] = []

        def revise(before: TeamSettings) -> TeamSettings:
            wanted = changed(before, change)
            warnings[:] = sentences_of(self._review(wanted), change)
            return wanted

        # The answer lists the keys and the spend of all hosts.
        await self._keys.refresh()
        async with self._keys.changing():
            await self._keys.teams.edit(name, revise, maker_of(request.person))
            listed = self._listed_team(name)
        warnings += ignored_members(change, listed, OF_A_TEAM)
        return json_response(listed | warning(*warnings), headers={"Cache-Control": "no-store"})

    def _listed_team(self, name: str) -> dict[str, Any]:
        return self._keys.teams.listed([name])[0]

    @Operation(
        "DELETE",
        f"{BASE}/teams/{{name}}",
        "Delete a team that has no keys",
        responses={204: "Deleted", 404: "No such team", 409: "It has keys, or a filter names it"},
        admin=True,
    )
    async def delete_team(self, request: Request) -> Response:
        """Delete a team."""
        self._ctx.require_admin(request.scope)
        require_shared_store(self._ctx, self._keys)
        name = request.params["name"]
        settings: Settings = self._ctx.config
        guards = [guard for guard, required in settings.filters.items() if name in required.teams]
        async with self._keys.changing():
            if guards and name not in settings.teams and self._keys.teams.exists(name):
                remedy = f"remove the name from plugins.gateway.filters.{guards[0]}.teams first"
                raise HttpProblem(409, f"the filter {guards[0]} guards the team {name}: {remedy}")
            await self._keys.teams.delete(name, maker_of(request.person))
        return Response(204)

    @Operation("GET", f"{BASE}/usage", "Tokens and money by key, team and model", responses={200: "Usage"}, admin=True)
    async def usage(self, request: Request) -> Response:
        """The ledger, summed up."""
        self._ctx.require_admin(request.scope)
        usage = await usage_of(self._keys.ledger, is_stored=self._keys.is_stored)
        return json_response(usage, headers={"Cache-Control": "no-store"})
