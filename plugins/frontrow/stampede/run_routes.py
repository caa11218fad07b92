"""Stampedes over HTTP: start one, follow it, and read it again at its address."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import trio
from werkzeug.http import parse_list_header, parse_options_header

from host.api import (
    ClientLimiter,
    EventStream,
    HttpProblem,
    Operation,
    RateLimit,
    Request,
    Response,
    ServiceUnavailable,
    json_response,
)
from plugins.frontrow.stampede import check_run
from plugins.frontrow.stampede.demo.service import Demos
from plugins.frontrow.stampede.models import RunsQuery, RunStarted, StampedeRequest
from plugins.frontrow.stampede.proof import StampedeResult, proof_of
from plugins.frontrow.stampede.run_store import RunStore
from plugins.frontrow.stampede.runs import LiveRun, RunService, document_of

STAMPEDE: Final = "/api/frontrow/stampede"
RUNS: Final = "/api/frontrow/runs"
FAULTS: Final = "/api/frontrow/faults"
CHECKER: Final = "/api/frontrow/check_run.py"
PAGE_RUNS: Final = 20
"""Earlier runs on the page."""
HISTORY_BYTES: Final = RateLimit(per_s=200_000, burst=20_000_000)
"""A visitor's downloads. The history of 100,000 buyers has about 2 MB."""

_CHECKER_SOURCE: Final = Path(check_run.__file__).read_bytes()
_AWAY: Final = "The database is unavailable"
_NO_RUN: Final = "No such run, or it is older than those that are kept"
_PREFER: Final = {
    "name": "Prefer",
    "in": "header",
    "required": False,
    "description": "“respond-async” answers at once, before the run is over (RFC 7240).",
    "schema": {"type": "string"},
}
_PAGING: Final = (
    {"name": "limit", "in": "query", "schema": {"type": "integer", "minimum": 1, "maximum": 100, "default": 20}},
    {"name": "before", "in": "query", "description": "The id of a run: only older ones", "schema": {"type": "string"}},
)


class RunRoutes:
    """The handlers; without `demos`, every request counts as an administrator's."""

    def __init__(
        self,
        runs: RunService,
        store: RunStore,
        draining: trio.Event,
        progress_interval_s: float,
        demos: Demos | None = None,
    ) -> None:
        self._demos = demos
        self._downloads = ClientLimiter(HISTORY_BYTES, "downloads of histories")
        self._runs = runs
        self._store = store
        self._draining = draining
        self._progress_interval_s = progress_interval_s

    @Operation(
        "POST",
        STAMPEDE,
        "Run a stampede",
        request=StampedeRequest,
        parameters=(_PREFER,),
        responses={
            200: StampedeResult,
            202: RunStarted,
            403: "Type “too-large”: this size needs the admin token",
            422: "Not a stampede that this host runs",
            429: "Other stampedes are under way, or this address has used up its share",
            503: _AWAY,
        },
    )
    async def stampede(self, request: Request) -> Response:
        wanted = await request.json(StampedeRequest)
        if self._demos is None:
            live = await self._runs.start(wanted.buyers, wanted.seats, wanted.seed)
        else:
            live = await self._demos.stampede(request.scope, wanted)
        url = f"{RUNS}/{live.run_id}"
        preferences = parse_list_header(request.headers.get("prefer", "").lower())  # RFC 7240 §4.1
        if "respond-async" in (parse_options_header(preference)[0] for preference in preferences):
            started = {key: live.head[key] for key in ("run_id", "url", "api_url")} | {"events_url": f"{url}/events"}
            return json_response(started, 202, {"Location": url, "Preference-Applied": "respond-async"})
        return json_response(proof_of(await _result_of(live)), 200, {"Content-Location": url})

    @Operation("GET", FAULTS, "The faults that anybody may add to a stampede", responses={200: "Faults"})
    async def faults(self, request: Request) -> Response:
        return json_response({"faults": self._demos.fault_documents() if self._demos else []})

    @Operation(
        "GET",
        RUNS,
        "Earlier runs, the newest first",
        parameters=_PAGING,
        responses={200: "Runs", 422: "Not a page of runs", 503: _AWAY},
    )
    async def latest(self, request: Request) -> Response:
        query = request.query_as(RunsQuery)
        runs = await summaries(self._store, query.limit, query.before)
        following = f"{RUNS}?limit={query.limit}&before={runs[-1]['run_id']}" if len(runs) == query.limit else None
        return json_response({"runs": runs, "next": following})

    @Operation("GET", f"{RUNS}/{{run_id}}", "A run", responses={200: StampedeResult, 404: _NO_RUN, 503: _AWAY})
    async def run(self, request: Request) -> Response:
        run = await self._find(request.params["run_id"])
        return json_response(proof_of(run))

    @Operation(
        "GET",
        f"{RUNS}/{{run_id}}/history",
        "Each buyer's requests and answers: JSON lines, gzip",
        responses={200: "application/gzip", 404: _NO_RUN, 429: "Too many downloads from this address", 503: _AWAY},
    )
    async def history(self, request: Request) -> Response:
        run_id = request.params["run_id"]
        is_visitor = self._demos is not None and not self._demos.is_admin(request.scope)
        if is_visitor:
            self._downloads.check(request.scope)
        data = await self._runs.history(run_id)
        if data is None:
            raise HttpProblem(404, f"there is no history of run {run_id[:40]!r}")
        if is_visitor:
            self._downloads.charge(request.scope, len(data))
        name = f'attachment; filename="frontrow-{run_id}.jsonl.gz"'
        headers = [(b"content-type", b"application/gzip"), (b"content-disposition", name.encode())]
        return Response(200, data, headers)

    @Operation("GET", CHECKER, "The program that recomputes a verdict from a history", responses={200: "text/x-python"})
    async def checker(self, request: Request) -> Response:
        headers = [
            (b"content-type", b"text/x-python; charset=utf-8"),
            (b"content-disposition", b'attachment; filename="check_run.py"'),
        ]
        return Response(200, _CHECKER_SOURCE, headers)

    @Operation(
        "GET",
        f"{RUNS}/{{run_id}}/events",
        "A run as it happens: events “progress”, then “result”",
        responses={200: "text/event-stream", 404: _NO_RUN, 503: _AWAY},
    )
    async def events(self, request: Request) -> None:
        run_id = request.params["run_id"]
        live = self._runs.live(run_id)
        document = None if live is not None else await self._find(run_id)
        async with EventStream(request.scope, request.receive, request.send, self._draining) as stream:
            if live is not None:
                # Report until there is a result. A slow client gets fewer reports, never older ones.
                while not live.finished.is_set():
                    await stream.send(live.progress(), event="progress")
                    with trio.move_on_after(self._progress_interval_s):
                        await live.finished.wait()
                document = await _result_of(live)
            await stream.send(document, event="result")

    async def _find(self, run_id: str) -> dict[str, Any]:
        document = await self._runs.find(run_id)
        if document is None:
            raise HttpProblem(404, f"there is no run {run_id[:40]!r}, or it is older than those that are kept")
        return document

    async def page_of_runs(self, params: Mapping[str, str]) -> dict[str, Any]:
        """The initial data for /frontrow, shown before its script runs. Lists no runs without a database."""
        try:
            return {"runs": await summaries(self._store, PAGE_RUNS, None)}
        except ServiceUnavailable:
            return {"runs": []}

    async def page_of_run(self, params: Mapping[str, str]) -> dict[str, Any]:
        """The data for one run's page."""
        return {"run": await self._find(params["run_id"])}


async def summaries(store: RunStore, limit: int, before: str | None) -> list[dict[str, Any]]:
    """Runs without what only their own page shows."""
    documents = [document_of(stored) for stored in await store.latest(limit, before)]
    return [{key: value for key, value in each.items() if key not in ("timeline", "invariants")} for each in documents]


async def _result_of(live: LiveRun) -> dict[str, Any]:
    await live.finished.wait()
    if live.document is None:
        raise ServiceUnavailable(f"the plugin stopped during run {live.run_id}; its page will say what became of it")
    return live.document
