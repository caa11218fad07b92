"""What administrators see and do over HTTP. Jobs may hold what is nobody's business: reading them is theirs, too."""

from host.api import HttpProblem, Operation, Request, Response, Router, empty_response, json_response, operations_of

from quartet_scheduler.jobs import JOB_NAME, HttpCall, Job
from quartet_scheduler.scheduler import Scheduler

API = "/api/scheduler"
BODY_BYTES_MAX = 128 * 1024


def check_job(name: str, job: Job, http_targets: tuple[str, ...]) -> None:
    """Raise `HttpProblem` 422 for a name that is none, or a call to where the operator allows none."""
    if not JOB_NAME.fullmatch(name):
        raise HttpProblem(422, "a job is named by up to 63 of a-z, 0-9, - and _")
    if isinstance(job.action, HttpCall):
        job.action.check_origin(http_targets)


class Routes:
    """The handlers of `/api/scheduler`."""

    def __init__(self, scheduler: Scheduler) -> None:
        self._scheduler = scheduler
        self._store = scheduler.store
        self._require_admin = scheduler.ctx.require_admin

    @Operation("GET", f"{API}/jobs", "The jobs", responses={200: "The jobs"}, admin=True)
    async def list_jobs(self, request: Request) -> Response:
        self._require_admin(request.scope)
        return json_response({"jobs": await self._store.jobs()})

    @Operation(
        "PUT",
        f"{API}/jobs/{{name}}",
        "Make or change a job",
        request=Job,
        responses={200: Job, 422: "The job cannot be", 507: "There are as many jobs as there may be"},
        admin=True,
    )
    async def put_job(self, request: Request) -> Response:
        self._require_admin(request.scope)
        name, job = request.params["name"], await request.json(Job, BODY_BYTES_MAX)
        check_job(name, job, self._scheduler.config.http_targets)
        await self._store.put(name, job)
        self._scheduler.look_again()
        return json_response(job)

    @Operation("DELETE", f"{API}/jobs/{{name}}", "Delete a job", responses={204: "It is gone"}, admin=True)
    async def delete_job(self, request: Request) -> Response:
        self._require_admin(request.scope)
        await self._store.delete(request.params["name"])
        return empty_response()

    @Operation("POST", f"{API}/jobs/{{name}}/run", "Run a job now", responses={200: "How it ended"}, admin=True)
    async def run_job(self, request: Request) -> Response:
        self._require_admin(request.scope)
        claim = await self._store.run_now(request.params["name"], self._scheduler.name)
        return json_response({"due": claim.due, "state": await self._scheduler.run(claim)})

    @Operation("GET", f"{API}/jobs/{{name}}/runs", "Its latest runs", responses={200: "The runs"}, admin=True)
    async def list_runs(self, request: Request) -> Response:
        self._require_admin(request.scope)
        return json_response({"runs": await self._store.runs(request.params["name"])})


OPERATIONS = operations_of(Routes)


def build_router(scheduler: Scheduler) -> Router:
    """The app of `/api/scheduler`."""
    return Router(Routes(scheduler))
