"""The history of a key or a team: as JSON, and on the key's page `/gateway/keys/{name}`."""

from collections.abc import Collection, Mapping
from typing import Any, Final

from pydantic import BaseModel, ConfigDict, Field

from host.api import HttpProblem, Operation, PluginContext, Request, Response, json_response
from plugins.gateway.admin.viewer import MEMBERS, Viewer
from plugins.gateway.budgets.refusals import TEAM
from plugins.gateway.core.key_ids import name_of
from plugins.gateway.keys.history import Recorded
from plugins.gateway.keys.key import SIGN_IN_PREFIX
from plugins.gateway.keys.manager import KeyManager
from plugins.gateway.keys.stored_keys import shown_time
from plugins.gateway.keys.teams import NAME

_NUMBER_MAX: Final = 2**63 - 1


class Paging(BaseModel):
    """Which part of a history to show."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    before: int = Field(default=_NUMBER_MAX, ge=1, le=_NUMBER_MAX, description="The `next` of the page before.")
    limit: int = Field(default=50, ge=1, le=500, description="The most changes to show.")


_PARAMETERS: Final = tuple(
    {"name": name, "in": "query", "description": field.description, "schema": {"type": "integer"}}
    for name, field in Paging.model_fields.items()
)


def _operation(kind: str, summary: str) -> Operation:
    path = f"/api/gateway/{kind}s/{{name}}/history"
    responses = {200: "The `changes`, the newest first, and `next` if there are more", 404: f"No such {kind}"}
    return Operation("GET", path, summary, responses=responses, parameters=_PARAMETERS, admin_or=MEMBERS)


class HistoryRoutes:
    """The handlers and the page's data. A caller sees the history of those keys and teams that the caller may see."""

    def __init__(self, ctx: PluginContext, keys: KeyManager) -> None:
        self._ctx = ctx
        self._keys = keys

    @_operation("key", "The changes of the keys that have had this name, and of the newest key's team")
    async def key_history(self, request: Request) -> Response:
        """The history of a key, which may be revoked."""
        viewer = Viewer(self._ctx, self._keys, request)
        document = await self._of_key(viewer, request)
        return json_response(document, headers={"Cache-Control": "no-store"})

    @_operation("team", "The changes of a team")
    async def team_history(self, request: Request) -> Response:
        """The history of a team. An administrator also gets that of a deleted one."""
        viewer = Viewer(self._ctx, self._keys, request)
        name = request.params["name"]
        paging = request.query_as(Paging)
        await self._keys.refresh()
        may_see = NAME.fullmatch(name) and (viewer.is_admin or name in viewer.own_teams)
        if not may_see or not (self._keys.teams.exists(name) or await self._has_changes(TEAM + name)):
            raise HttpProblem(404, f"there is no team named {name}")
        return json_response(await self._page([TEAM + name], paging), headers={"Cache-Control": "no-store"})

    async def key_page(self, request: Request) -> Mapping[str, Any]:
        """The data of a key's page. `key` is None for a revoked key."""
        try:
            viewer = Viewer(self._ctx, self._keys, request)
        except HttpProblem:
            return {"is_admin": False}
        history = await self._of_key(viewer, request)
        name = name_of(request.params["name"])
        key = viewer.find_key(name)
        return {
            "is_admin": viewer.is_admin,
            "is_member": True,
            "is_stored": self._keys.is_stored,
            "name": name,
            "key": key,
            "is_for_sign_in": bool(key and key["person"] and name.startswith(SIGN_IN_PREFIX)),
            "may_edit": bool(key and viewer.manages(key["team"])),
            "history": history,
        }

    async def _of_key(self, viewer: Viewer, request: Request) -> dict[str, Any]:
        name = name_of(request.params["name"])
        paging = request.query_as(Paging)
        await self._keys.refresh()
        # Postgres refuses some texts that are no names.
        teams = await self._keys.store.last_teams(name) if NAME.fullmatch(name) else {}
        teams |= {key["id"]: key["team"] for key in self._keys.listed([name])}
        accounts = [key_id for key_id, team in teams.items() if viewer.sees(team, key_id)]
        if not accounts:
            raise HttpProblem(404, f"there is no key named {name}")
        key = viewer.find_key(name)
        if key is not None and key["team"] and (viewer.is_admin or key["team"] in viewer.own_teams):
            accounts.append(TEAM + key["team"])
        return await self._page(accounts, paging)

    async def _has_changes(self, account: str) -> bool:
        return bool(await self._keys.history.newest([account], _NUMBER_MAX, 1))

    async def _page(self, accounts: Collection[str], paging: Paging) -> dict[str, Any]:
        found = await self._keys.history.newest(set(accounts), paging.before, paging.limit + 1)
        shown = found[: paging.limit]
        has_more = len(found) > len(shown)
        return {"changes": [_document(each) for each in shown], "next": shown[-1].number if has_more else None}


def _document(recorded: Recorded) -> dict[str, Any]:
    account, action, by, differences = recorded.change
    subject = {"team": account.removeprefix(TEAM)} if account.startswith(TEAM) else {"key_id": account}
    return {
        "number": recorded.number,
        "at": shown_time(recorded.at),
        **subject,
        "action": action,
        "by": by.name,
        "by_person": by.person_id,
        "differences": differences,
    }
