"""The API, and the contexts of the pages."""

import re
import secrets
from collections.abc import Mapping
from typing import Annotated, Any

from host.api import HttpProblem, Operation, PluginContext, Request, Response, Turns, empty_response, json_response
from pydantic import BaseModel, Field

from quartet_job_queue.proof import JOBS, QueueProof, prove
from quartet_job_queue.queue import Claim, Queue

API = "/api/job-queue"
SHOWN_MAX = 100
# Postgres cannot store the character NUL.
Text = Annotated[str, Field(min_length=1, max_length=10_000, pattern=r"^[^\x00]*$")]


class NewJob(BaseModel):
    task: Text


class Result(BaseModel):
    attempt: int = Field(ge=1, lt=2**31)
    text: Text


class ProofRequest(BaseModel):
    seed: int | None = Field(None, ge=0, lt=2**53, description="It is random by default.")
    checks_attempt: bool = Field(True, description="With false, the queue takes late results, and the proof fails.")


class Routes:
    """The handlers. Only the proof is open to visitors."""

    def __init__(self, ctx: PluginContext) -> None:
        self._postgres = ctx.postgres
        self._turns = Turns("proofs", ctx.is_admin)
        self.queue = Queue(ctx.postgres, "", ctx.config.lease)

    @Operation("POST", f"{API}/proof", "Kill and stall workers", request=ProofRequest, responses={200: QueueProof})
    async def run_proof(self, request: Request) -> Response:
        wish = await request.json(ProofRequest)
        seed = secrets.randbits(32) if wish.seed is None else wish.seed
        async with self._turns.take(request.scope):
            return json_response(await prove(self._postgres, seed, checks_attempt=wish.checks_attempt))

    @Operation("POST", f"{API}/jobs", "Add a job", request=NewJob, responses={201: "Its id"}, admin=True)
    async def add(self, request: Request) -> Response:
        job = await request.json(NewJob)
        [job_id] = await self.queue.add([job.task])
        return json_response({"id": job_id}, 201)

    @Operation("POST", f"{API}/claims", "Claim a job", responses={200: Claim, 204: "No job waits"}, admin=True)
    async def claim(self, request: Request) -> Response:
        claim = await self.queue.claim()
        return empty_response(204) if claim is None else json_response(claim)

    @Operation(
        "POST",
        f"{API}/jobs/{{id}}/result",
        "Finish a job",
        request=Result,
        responses={204: "Finished", 409: "The attempt is not the job's latest"},
        admin=True,
    )
    async def finish(self, request: Request) -> Response:
        result = await request.json(Result)
        if not await self.queue.finish(_job_id(request), result.attempt, result.text):
            raise HttpProblem(409, "the job is done or deleted, or another worker has claimed it since")
        return empty_response(204)

    @Operation("DELETE", f"{API}/jobs/{{id}}", "Delete a job", responses={204: "Deleted", 404: "No job"}, admin=True)
    async def delete(self, request: Request) -> Response:
        if not await self.queue.delete(_job_id(request)):
            raise HttpProblem(404, "there is no such job")
        return empty_response(204)

    async def jobs_page(self, params: Mapping[str, str]) -> Mapping[str, Any]:
        return {"jobs": await self.queue.latest(SHOWN_MAX)}

    async def run_page(self, params: Mapping[str, str]) -> Mapping[str, Any]:
        """The page is public, so its name must never reach the queue of real jobs."""
        is_run = re.fullmatch(r"[0-9a-f]{16}", params["name"])
        jobs = await Queue(self._postgres, params["name"], 0).latest(JOBS) if is_run else []
        if not jobs:
            raise HttpProblem(404, "there is no such run; the queue keeps a run for an hour")
        return {"jobs": jobs[::-1]}


def _job_id(request: Request) -> int:
    if not re.fullmatch(r"[0-9]{1,18}", request.params["id"]):
        raise HttpProblem(404, "there is no such job")
    return int(request.params["id"])
