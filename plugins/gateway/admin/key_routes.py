"""`/api/gateway/keys`: lists keys, and takes each through its life."""

from collections.abc import Awaitable, Callable, Iterable
from itertools import batched
from typing import Final

import trio
from pydantic import BaseModel, ConfigDict, Field
from pydantic_core import to_json

from host.api import Duration, HttpProblem, Operation, PluginContext, Remark, Request, Response, json_response
from plugins.gateway.admin.change_warnings import filter_warnings, sentences_of
from plugins.gateway.admin.key_change import KeyChange, changed
from plugins.gateway.admin.listed_members import OF_A_KEY, check_name, ignored_members
from plugins.gateway.admin.storing import NOT_CHANGED, require_shared_store, storage_warnings, warning
from plugins.gateway.admin.viewer import MEMBERS, Viewer
from plugins.gateway.config.settings import GRANTS, LimitedSettings
from plugins.gateway.keys.key import SIGN_IN_PREFIX
from plugins.gateway.keys.life import Actor
from plugins.gateway.keys.manager import KeyLimits, KeyManager, NewKey
from plugins.gateway.keys.people import make_own_key

KEYS: Final = "/api/gateway/keys"
OVERLAP_S_MAX: Final = 366 * 86_400
_KEYS_PER_TURN: Final = 250
_KEY: Final = f"{KEYS}/{{name}}"
_NO_STORE: Final = {"Cache-Control": "no-store"}
_LISTED: Final = {200: "The key as it is listed", 404: "No such key", 409: "It is in the configuration"}
_USED_NAME: Final = (
    "An earlier key had this name. The new key has its own id, so it has none of that key's files, responses or spend. "
    "To give a key a new secret and keep all these, use `quartet gateway keys rotate` instead of revoking it."
)


class NoOptions(BaseModel):
    """An empty object. It may be left out."""

    # A route without a declared body refuses a stranger's body before it refuses the stranger.
    model_config = ConfigDict(extra="forbid", frozen=True)


class Rotation(BaseModel):
    """How a key gets its new secret."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    overlap: Duration = Field(
        default=0, le=OVERLAP_S_MAX, description='How long the old secret goes on working, such as "1h".'
    )


class KeyRoutes:
    """The handlers. `review` is what the review of the configuration would say about a key's limits."""

    def __init__(
        self, ctx: PluginContext, keys: KeyManager, review: Callable[[LimitedSettings], Iterable[Remark]]
    ) -> None:
        self._ctx = ctx
        self._keys = keys
        self._review = review

    @Operation("GET", KEYS, "The virtual keys and their use", responses={200: "Keys"}, admin_or=MEMBERS)
    async def list_keys(self, request: Request) -> Response:
        """The keys, never their texts."""
        viewer = Viewer(self._ctx, self._keys, request)
        await self._keys.refresh()
        pieces = []
        for names in batched(viewer.key_teams(), _KEYS_PER_TURN, strict=False):
            # A key may have moved to another team since the last turn.
            pieces.append(to_json([key for key in map(viewer.find_key, names) if key])[1:-1])
            await trio.lowlevel.checkpoint()
        headers = [(b"content-type", b"application/json"), (b"cache-control", b"no-store")]
        return Response(200, b'{"keys":[%b]}' % b",".join(filter(None, pieces)), headers)

    @Operation(
        "POST",
        KEYS,
        "Create a virtual key; it is shown only once",
        request=NewKey,
        responses={201: "The key", 409: "The name is taken"},
        admin_or=MEMBERS,
    )
    async def make_key(self, request: Request) -> Response:
        """Make a key."""
        viewer = Viewer(self._ctx, self._keys, request)
        wanted = await request.json(NewKey)
        require_shared_store(self._ctx, self._keys)
        warnings = sentences_of(self._review(wanted), wanted)
        async with self._keys.changing():
            if viewer.is_admin:
                made = await self._keys.life.create(wanted, viewer.maker)
            elif wanted.name.startswith(SIGN_IN_PREFIX):
                raise HttpProblem(422, "name: the gateway makes the keys that begin with sign-in-. Choose another name")
            elif viewer.person is not None and wanted.team in viewer.own_teams:
                made = await make_own_key(self._keys, viewer.person, wanted)
                warnings += self._grant_warnings(wanted)
            else:
                raise HttpProblem(403, f"team: name one of your teams ({', '.join(viewer.own_teams) or 'none'})")
        if made.was_name_used:
            warnings.append(_USED_NAME)
        warnings += storage_warnings(self._keys, "key")
        return json_response(
            {"name": made.name, "id": made.id, "key": made.secret} | warning(*warnings), 201, _NO_STORE
        )

    @Operation(
        "PATCH",
        _KEY,
        "Change some limits of a key; its text and its spend stay",
        request=KeyChange,
        responses={200: "The key as it is listed", 404: "No such key", 409: NOT_CHANGED},
        admin_or="the leads of the key's team",
    )
    async def change_key(self, request: Request) -> Response:
        """Change some limits of a key."""
        viewer = Viewer(self._ctx, self._keys, request)
        name = request.params["name"]
        change = await request.json(KeyChange)
        check_name(change, name)
        require_shared_store(self._ctx, self._keys)
        warnings: list[str] = []

        def revise(before: KeyLimits) -> KeyLimits:
            refusal = HttpProblem(403, "only the team's lead can edit this key, and only an administrator can move it")
            if not viewer.manages(before.team):
                raise refusal
            wanted = changed(before, change)
            if wanted.team != before.team and not viewer.is_admin:
                raise refusal
            is_personal = any(self._keys.owner_of(name))
            is_granting = any(getattr(wanted, grant) != getattr(before, grant) for grant in GRANTS)
            if is_granting and not is_personal and not viewer.is_admin:
                raise HttpProblem(403, "only an administrator can change the tools and provider objects of this key")
            warnings[:] = sentences_of(self._review(wanted), change)
            if is_personal:
                warnings.extend(self._grant_warnings(wanted))
            warnings.extend(filter_warnings(self._ctx.config.filters, name, before.team, wanted.team))
            return wanted

        # Another host may have made the key, or its next team, a moment ago.
        await self._keys.refresh()
        async with self._keys.changing():
            viewer.key(name)
            await self._keys.life.edit(name, viewer, revise)
            listed = viewer.key(name)
        warnings += ignored_members(change, listed, OF_A_KEY)
        return json_response(listed | warning(*warnings), headers=_NO_STORE)

    @Operation(
        "POST",
        f"{_KEY}/rotate",
        "Give a key a new secret; it is shown only once. The key keeps its id, and so its files and its spend",
        request=Rotation,
        responses={**_LISTED, 200: "The new secret"},
        admin_or=MEMBERS,
    )
    async def rotate_key(self, request: Request) -> Response:
        """Rotate a key."""
        viewer = Viewer(self._ctx, self._keys, request)
        rotation = await request.json(Rotation) if await request.body() else Rotation()
        name = await self._changeable_name(request, viewer)
        async with self._keys.changing():
            secret = await self._keys.life.rotate(name, viewer, rotation.overlap)
            listed = viewer.key(name)
        document = {"name": name, "id": listed["id"], "key": secret, "overlap_ends_at": listed["overlap_ends_at"]}
        warnings = ["The key is paused, so the new secret works only after you resume it."] if listed["paused"] else []
        return json_response(document | warning(*warnings), headers=_NO_STORE)

    @Operation("DELETE", f"{_KEY}/overlap", "End a rotation's overlap now", responses=_LISTED, admin_or=MEMBERS)
    async def end_overlap(self, request: Request) -> Response:
        """Let only the newest secret work."""
        return await self._apply(request, self._keys.life.end_overlap)

    @Operation(
        "POST",
        f"{_KEY}/pause",
        "Refuse a key until it is resumed",
        request=NoOptions,
        responses=_LISTED,
        admin_or=MEMBERS,
    )
    async def pause_key(self, request: Request) -> Response:
        """Pause a key."""
        return await self._apply(request, self._keys.life.pause)

    @Operation(
        "POST",
        f"{_KEY}/resume",
        "Let a paused key work again",
        request=NoOptions,
        responses={**_LISTED, 403: "A higher role has paused it"},
        admin_or=MEMBERS,
    )
    async def resume_key(self, request: Request) -> Response:
        """Resume a key."""
        return await self._apply(request, self._keys.life.resume)

    @Operation(
        "DELETE",
        _KEY,
        "Revoke a key",
        responses={
            200: "Revoked, and a `warning` says that a configured key of this name remains",
            204: "Revoked",
            404: "Unknown",
            409: "It is in the configuration",
        },
        admin_or=MEMBERS,
    )
    async def revoke_key(self, request: Request) -> Response:
        """Revoke a key."""
        viewer = Viewer(self._ctx, self._keys, request)
        name = request.params["name"]
        if not viewer.is_admin:
            await self._keys.refresh()
            viewer.key(name)
        elif configured := self._keys.life.configured_as(name):
            raise HttpProblem(409, self._where_configured(configured))
        require_shared_store(self._ctx, self._keys)
        async with self._keys.changing():
            await self._keys.life.revoke(name, viewer)
        if viewer.is_admin and name in self._ctx.config.virtual_keys:
            return json_response(warning(f"The stored key is revoked, but {self._where_configured(name)}."))
        return Response(204)

    async def _apply(self, request: Request, step: Callable[[str, Actor], Awaitable[None]]) -> Response:
        viewer = Viewer(self._ctx, self._keys, request)
        if await request.body():
            await request.json(NoOptions)
        name = await self._changeable_name(request, viewer)
        async with self._keys.changing():
            await step(name, viewer)
            listed = viewer.key(name)
        return json_response(listed, headers=_NO_STORE)

    async def _changeable_name(self, request: Request, viewer: Viewer) -> str:
        """The name in the path. Raises `HttpProblem` 404 unless the caller may see that key."""
        require_shared_store(self._ctx, self._keys)
        # Another host may have made the key a moment ago.
        await self._keys.refresh()
        return str(viewer.key(request.params["name"])["name"])

    def _grant_warnings(self, personal: KeyLimits) -> list[str]:
        """A person's key gets only what its team is granted."""
        team = next(iter(self._keys.teams.listed([personal.team])), {})
        lacking = [grant for grant in GRANTS if getattr(personal, grant) and not team.get(grant)]
        return [f"The key gets no {grant} until an administrator grants some to its team." for grant in lacking]

    def _where_configured(self, name: str) -> str:
        """Name every source of a configured key. A variable keeps the key alive when its table is deleted."""
        sources = self._ctx.sources_of(("virtual_keys", name))
        text = f"the key {name} is in the configuration: remove it from {' and from '.join(map(str, sources))}"
        if self._keys.is_also_stored(name):
            text += ", reload, and then revoke the stored key that has the same secret"
        return text
