"""The lab over HTTP, under /api/raft."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from typing import Any, Final, Literal

import trio
from pydantic import BaseModel, ConfigDict, Field

from host.api import (
    EventStream,
    HttpProblem,
    Operation,
    PluginContext,
    Proof,
    RateLimit,
    Request,
    Response,
    json_response,
    operations_of,
    read_flag,
)
from plugins.raft.lab import actions
from plugins.raft.lab.api import jobs
from plugins.raft.lab.api.proof import proof_of
from plugins.raft.lab.api.recording_service import RecordingService
from plugins.raft.lab.branch.request import BranchRequest
from plugins.raft.lab.live.clients import LabStore
from plugins.raft.lab.live.cluster import Cluster
from plugins.raft.lab.live.operator import Operator
from plugins.raft.lab.live.scenarios import TOPOLOGIES, Player
from plugins.raft.lab.recording.archive import Archive, parsed
from plugins.raft.lab.recording.lessons import LESSONS
from plugins.raft.lab.recording.replay_documents import block_of, steps_between
from plugins.raft.lab.recording.simulation_runs import recording_of
from plugins.raft.lab.visitors.limits import Shares
from plugins.raft.lab.visitors.permissions import VISITORS_ACTIONS, Permissions, permissions_of
from plugins.raft.lab.visitors.visitors import Visitors
from plugins.raft.sim.link import LinkError, decode_link

API: Final = "/api/raft"
FAILOVER: Final = f"{API}/failover"
REPLAYS: Final = f"{API}/replays"
STEPS_MAX: Final = 500
"""Steps in one answer."""
RUN_MS_MAX: Final = 20_000
"""Longer runs compute for seconds."""
RECORDED_S_MIN: Final = 30
LEAD_IN_S: Final = 2
"""The recording of a caller's run begins at least so long before the first action."""
BRANCH_COST: Final = 5
"""Actions that a branch counts as: it computes for a good part of a second."""


class RecordRequest(BaseModel):
    """How much of the past to keep."""

    model_config = ConfigDict(extra="forbid", strict=True)

    seconds: float | None = Field(
        None,
        gt=0,
        le=300,
        description="By default, all since before your first action that the lab remembers, and at least 30 seconds.",
    )


class RunRequest(BaseModel):
    """The run to show: a simulation link (`quartet raft sim --link`) or a lesson name."""

    model_config = ConfigDict(extra="forbid", strict=True)

    link: str = Field("", max_length=8192)
    lesson: str = Field("", max_length=100)


class _FailoverQuery(BaseModel):
    """The seed is in the query, because clients call the proof without a body."""

    model_config = ConfigDict(extra="forbid")

    seed: int | None = Field(None, ge=0, lt=1 << 53)


class FailoverResult(Proof):
    """The result of killing the leader. A cluster of the proof's own is gone by then, so it comes with its replay."""

    cluster: Literal["shared", "own"] = "shared"
    replay: dict[str, Any] | None = None
    failover_ms: float
    old_leader: int
    new_leader: int
    term: int | None
    acknowledged: int = Field(description="Writes of this run that a leader acknowledged.")
    lost: int = Field(description="Acknowledged writes that the read missed; 0 without `read_back`.")
    elapsed_ms: float
    seed: int = Field(0, description="The seed that chose the moment of the kill.")
    acknowledged_before_kill: int = Field(0, description="Writes that the old leader acknowledged before the kill.")
    writes: int = Field(0, description="Writes that this run sent.")
    unanswered: int = Field(0, description="Writes that waited for their answer at the kill.")
    unanswered_kept: int = Field(0, description="Those of them that the read found. Raft may keep or drop each.")
    read_back: bool = Field(False, description="Whether the writes could be read back and compared.")
    linearizable: Literal["ok", "illegal", "unknown"] = "unknown"
    reason: str = Field("", description="Why the verdict is “broke” or “unknown”.")


class _StepsQuery(BaseModel):
    model_config = ConfigDict(extra="forbid", populate_by_name=True)

    first: int = Field(0, ge=0, alias="from")
    limit: int = Field(100, ge=1, le=STEPS_MAX)


class _StateQuery(BaseModel):
    model_config = ConfigDict(extra="forbid")

    step: int = Field(0, ge=0)


_BUSY: Final = "Your share of the lab is used up for now (Retry-After)"
_NO_RECORDING: Final = "No such recording, or it is older than those that are kept"
_BAD_RECORDING: Final = "Not a recording of this version of the lab"
_DOWN: Final = "Nobody leads a majority now (Retry-After), or the outcome is unknown (type “unknown”)"
_STEPS_PARAMETERS: Final = (
    {"name": "from", "in": "query", "schema": {"type": "integer", "minimum": 0}},
    {"name": "first", "in": "query", "schema": {"type": "integer", "minimum": 0}, "description": "The same as `from`"},
    {"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 1, "maximum": STEPS_MAX}},
)


class LabRoutes:
    """The lab's handlers. Their owner runs `visitors.run` and `recording_service.run`."""

    def __init__(
        self,
        ctx: PluginContext,
        cluster: Cluster,
        operator: Operator,
        store: LabStore,
        player: Player,
        archive: Archive,
    ) -> None:
        self._ctx = ctx
        self._cluster = cluster
        self._operator = operator
        self._player = player
        settings = cluster.settings
        self.shares = Shares(ctx, RateLimit(settings.actions_per_s, settings.actions_burst))
        self.visitors = Visitors(ctx, operator, store, self.shares)
        self.computing = trio.CapacityLimiter(1)
        self.recording_service = RecordingService(
            archive, ctx.data_dir / "recordings" / "visitors", self.shares, self.computing
        )
        self.nursery: trio.Nursery | None = None

    def admit(self, request: Request) -> None:
        """Let an administrator's request in that changes the lab. Raises HttpProblem 401, 403 or 429."""
        self._ctx.require_admin(request.scope)
        self.shares.take(request.scope)
        self._operator.touch()

    def _actor(self, request: Request) -> str:
        return self.shares.visitor(request.scope) or "administrator"

    def _note_actor(self, request: Request) -> None:
        self._cluster.recorder.note_actor(self._cluster.now_us(), self._actor(request))

    @Operation("GET", f"{API}/state", "The lab as it is now", responses={200: "The state document"})
    async def state(self, request: Request) -> Response:
        return json_response(self._cluster.document(), headers={"Cache-Control": "no-store"})

    @Operation(
        "GET",
        f"{API}/events",
        "The lab's updates: event “state”, then “delta”; resumes by Last-Event-ID",
        responses={200: "text/event-stream"},
    )
    async def events(self, request: Request) -> None:
        async with EventStream(request.scope, request.receive, request.send, self._ctx.draining) as stream:
            await self._cluster.feed.serve(stream)

    @Operation(
        "POST",
        f"{API}/actions",
        "Add a fault to the lab, repair it, or read and write a key",
        request=actions.Wish,
        responses={
            200: actions.ActionResult,
            401: "This action needs an administrator",
            409: "It cannot be done now; `detail` says why",
            422: "Not an action, or no such node",
            429: _BUSY,
            503: _DOWN,
        },
        admin=True,
    )
    async def act(self, request: Request) -> Response:
        scope = request.scope
        if not self._cluster.settings.visitors_may_break:
            self._ctx.require_admin(scope)
        self.shares.take(scope)
        wish = (await request.json(actions.Wish, 16 * 1024)).root
        self._note_actor(request)
        if wish.action in VISITORS_ACTIONS and (visitor := self.shares.visitor(scope)) is not None:
            return json_response(await self.visitors.act(scope, visitor, wish))
        self._ctx.require_admin(scope)
        self._operator.touch()
        if isinstance(wish, actions.PlayTopology):
            assert self.nursery is not None
            return json_response(await self._player.play(wish.name, self.nursery))
        return json_response(await self._operator.do(wish))

    @Operation("GET", f"{API}/permissions", "What you may do to the shared lab", responses={200: Permissions})
    async def permissions(self, request: Request) -> Response:
        return json_response(permissions_of(self._ctx, request), headers={"Cache-Control": "no-store"})

    @Operation("GET", f"{API}/topologies", "Scenarios", responses={200: "Topologies"})
    async def topologies(self, request: Request) -> Response:
        fields = ("name", "title", "text", "question", "answers")
        return json_response([{name: getattr(topology, name) for name in fields} for topology in TOPOLOGIES])

    @Operation(
        "POST",
        FAILOVER,
        "Kill the leader in the middle of 300 writes, and read them back from the next",
        parameters=(
            {
                "name": "seed",
                "in": "query",
                "schema": {"type": "integer", "minimum": 0},
                "description": "Chooses the moment of the kill. It is random by default.",
            },
        ),
        responses={200: FailoverResult, 409: "The leader is being killed by somebody else", 429: _BUSY, 503: _DOWN},
    )
    async def failover(self, request: Request) -> Response:
        self.shares.take(request.scope)
        query = request.query_as(_FailoverQuery)
        self._note_actor(request)
        return json_response(proof_of(await self.visitors.prove(request.scope, query.seed)))

    @Operation(
        "POST",
        f"{API}/recordings",
        "Keep your run, or the last seconds, as a recording, replay it, and compare",
        request=RecordRequest,
        responses={201: "The recording", 422: "Invalid duration", 429: _BUSY},
    )
    async def record(self, request: Request) -> Response:
        self.shares.take(request.scope)
        wish = await request.json(RecordRequest)
        recorder = self._cluster.recorder
        now_us = self._cluster.now_us()
        run_s = recorder.seconds_of_run(now_us, self._actor(request)) + LEAD_IN_S
        recording = recorder.export(now_us, wish.seconds or max(RECORDED_S_MIN, run_s))
        return await self.recording_service.keep(request.scope, jobs.make, recording)

    @Operation("GET", f"{API}/recordings", "The recordings, the newest first", responses={200: "Recordings"})
    async def recordings(self, request: Request) -> Response:
        return json_response(await self.recording_service.latest(request.scope))

    @Operation(
        "GET",
        f"{API}/recordings/{{id}}",
        "A recording replayed, in frames",
        responses={200: "The replay", 404: _NO_RECORDING, 422: _BAD_RECORDING, 429: _BUSY},
    )
    async def replay(self, request: Request) -> Response:
        return await self._show(request, jobs.replay, request.params["id"])

    @Operation(
        "GET",
        f"{API}/recordings/{{id}}/steps",
        "Single steps of a recording, in words",
        parameters=_STEPS_PARAMETERS,
        responses={200: "Steps", 404: _NO_RECORDING, 422: "No such step, or of another version", 429: _BUSY},
    )
    async def steps(self, request: Request) -> Response:
        query = request.query_as(_StepsQuery)
        return await self._show(request, steps_between, query.first, query.limit)

    @Operation(
        "GET",
        f"{API}/recordings/{{id}}/state",
        "The state after a step of a recording",
        parameters=({"name": "step", "in": "query", "schema": {"type": "integer", "minimum": 0}},),
        responses={
            200: "The state document",
            404: _NO_RECORDING,
            422: "No such step, or of another version",
            429: _BUSY,
        },
    )
    async def state_of(self, request: Request) -> Response:
        return await self._show(request, jobs.state, request.query_as(_StateQuery).step)

    @Operation(
        "GET",
        f"{API}/recordings/{{id}}/block",
        "The state after some steps, and the next steps with what each changed",
        parameters=_STEPS_PARAMETERS,
        responses={200: "State and steps", 404: _NO_RECORDING, 422: "No such step", 429: _BUSY},
    )
    async def block(self, request: Request) -> Response:
        query = request.query_as(_StepsQuery)
        return await self._show(request, block_of, query.first, query.limit)

    @Operation(
        "POST",
        f"{API}/runs",
        "Make a recording of a run of the simulation, or of a lesson",
        request=RunRequest,
        example={"link": "s1"},
        responses={201: "The recording", 422: "Not a run or a lesson", 429: _BUSY},
    )
    async def run(self, request: Request) -> Response:
        """Make a recording of a run of the simulation, or of a lesson: the same wish gives the same recording."""
        self.shares.take(request.scope)
        wish = await request.json(RunRequest, 16 * 1024)
        if wish.lesson:
            if wish.lesson not in LESSONS:
                raise HttpProblem(422, f"there is no lesson {wish.lesson[:40]!r}; there are {', '.join(LESSONS)}")
            return await self.recording_service.keep(request.scope, jobs.make, jobs.lesson, wish.lesson, is_lesson=True)
        try:
            plan = decode_link(wish.link)
        except LinkError as error:
            raise HttpProblem(422, str(error)) from None
        if plan.is_wide:
            raise HttpProblem(422, "the page cannot show a wide run: use `quartet raft sim --link`")
        if plan.duration_ms + plan.settle_ms > RUN_MS_MAX:
            raise HttpProblem(422, f"the page shows runs of up to {RUN_MS_MAX:,} ms")
        return await self.recording_service.keep(request.scope, jobs.make, recording_of, plan)

    @Operation(
        "GET",
        f"{API}/recordings/{{id}}/file",
        "A recording as a file",
        responses={200: "application/octet-stream", 404: _NO_RECORDING},
    )
    async def file(self, request: Request) -> Response:
        data = await self.recording_service.file(request)
        disposition = f'attachment; filename="raft-{request.params["id"]}.raft"'.encode()
        headers = [(b"content-type", b"application/octet-stream"), (b"content-disposition", disposition)]
        return Response(200, data, headers)

    @Operation(
        "POST",
        f"{API}/recordings/{{id}}/branch",
        "Branch a recording: continue from a step with other faults, in a simulated network",
        request=BranchRequest,
        responses={
            201: "The branch, a recording of its own, replayed",
            404: _NO_RECORDING,
            422: "No such step or node, or not a branch",
            429: _BUSY,
        },
    )
    async def branch(self, request: Request) -> Response:
        self.shares.take(request.scope, BRANCH_COST)
        wish = await request.json(BranchRequest, 16 * 1024)
        file = await self.recording_service.file(request)
        return await self.recording_service.keep(request.scope, jobs.branch, file, request.params["id"], wish)

    @Operation(
        "POST",
        REPLAYS,
        "Replay the file of a recording; with `keep=1`, make it one of the lab's recordings",
        parameters=({"name": "keep", "in": "query", "schema": {"type": "boolean"}},),
        raw_body=True,
        responses={
            200: "The replay",
            201: "The recording, with `keep=1`",
            415: "Not application/octet-stream",
            422: _BAD_RECORDING,
            429: _BUSY,
        },
    )
    async def replay_file(self, request: Request) -> Response:
        self.shares.take(request.scope)
        file = await self.recording_service.upload(request)
        if request.query.get("keep") and read_flag(request.query, "keep"):
            return await self.recording_service.keep(request.scope, jobs.make, parsed, file)
        return await self.recording_service.show(request.scope, jobs.replay, file, None)

    async def _show(self, request: Request, view: Callable[..., Any], *arguments: Any) -> Response:
        return await self.recording_service.show(
            request.scope, view, await self.recording_service.file(request), *arguments
        )

    async def page(self, params: Mapping[str, str]) -> dict[str, Any]:
        """The page's initial content, shown before its script runs."""
        return {"raft": self._cluster.document(), "topologies": TOPOLOGIES}

    async def page_for(self, request: Request) -> dict[str, Any]:
        """The page's content with the caller's permissions, so that the right buttons are there from the start."""
        permissions = permissions_of(self._ctx, request).model_dump()
        return await self.page(request.params) | {"permissions": permissions, "record_s": self._cluster.settings.record}


OPERATIONS: Final = operations_of(LabRoutes, without=[FAILOVER, REPLAYS])
FAILOVER_OPERATION: Final = operations_of(LabRoutes.failover)[0]
REPLAY_OPERATION: Final = operations_of(LabRoutes.replay_file)[0]


def operations(*, visitors_may_break: bool) -> tuple[Operation, ...]:
    """`OPERATIONS`, with the actions for everybody if visitors may break the lab."""
    return tuple(replace(one, admin=False) if visitors_may_break else one for one in OPERATIONS)
