"""Computes and keeps recordings for the lab's callers: visitors within their shares, administrators without limits."""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, TypeVar

import trio

from host.api import (
    ChildProcess,
    ClientLimiter,
    HttpProblem,
    JobLimits,
    OverLimit,
    RateLimit,
    Request,
    Response,
    Scope,
    Turns,
)
from plugins.raft.lab.api import jobs
from plugins.raft.lab.recording.archive import FILE_BYTES_MAX, Archive
from plugins.raft.lab.visitors.archive import OWN_BYTES_MAX, VisitorArchive
from plugins.raft.lab.visitors.limits import PLACES, Shares

VISITORS_LIMITS: Final = JobLimits(processor_s=15, memory_bytes=768 * 1024 * 1024)
"""For one request. The replay of a full ring takes about half of that time."""
VISITORS_ANSWER_BYTES_MAX: Final = 16 * 1024 * 1024
SHARE_MS: Final = RateLimit(per_s=200, burst=60_000)
"""A visitor's computing time: a minute at once, for the longest search, and then a fifth of the time."""
REPLAYS_OF_A_CLIENT: Final = RateLimit(per_s=1, burst=200)
"""Recordings that a visitor reads. A page that steps through one asks for a block per hundred steps."""
_JSON: Final = (b"content-type", b"application/json")

Result = TypeVar("Result")


class RecordingService:
    """Visitors share one worker and administrators another, so neither waits for the other."""

    def __init__(self, archive: Archive, visitors_folder: Path, shares: Shares, disk: trio.CapacityLimiter) -> None:
        """`disk` lets one thread at a time use the archives."""
        self.shares = shares
        self._archive = archive
        self._visitor_archive = VisitorArchive(visitors_folder)
        self._disk = disk
        self._admin_worker = ChildProcess(JobLimits())
        self._visitor_worker = ChildProcess(VISITORS_LIMITS)
        self._line = Turns("replays and searches", shares.is_admin, places=PLACES, share_ms=SHARE_MS)
        self._reads = ClientLimiter(REPLAYS_OF_A_CLIENT, "replays")

    async def run(self) -> None:
        """Look after the workers until cancelled."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._admin_worker.run)
            nursery.start_soon(self._visitor_worker.run)

    async def compute(self, scope: Scope, function: Callable[..., Result], *arguments: Any) -> Result:
        """Call a function in the caller's worker. Raises HttpProblem: 403 beyond a visitor's limits, 429."""
        if self.shares.is_admin(scope):
            return await self._admin_worker.call(function, *arguments)
        try:
            async with self._line.take(scope):
                return await self._visitor_worker.call(function, *arguments)
        except OverLimit as limit:
            raise _needs_token(str(limit)) from None

    async def show(self, scope: Scope, view: Callable[..., Any], file: bytes, *arguments: Any) -> Response:
        """Answer with `view(recording, *arguments)`."""
        answer = await self.compute(scope, jobs.show, view, file, *arguments)
        self._check_size(scope, answer, VISITORS_ANSWER_BYTES_MAX, "an answer")
        return Response(200, answer, [_JSON])

    async def keep(self, scope: Scope, job: Callable[..., Any], *arguments: Any, is_lesson: bool = False) -> Response:
        """Make a recording with `jobs.make` or `jobs.branch`, and keep it. Lessons belong to the site."""
        owner = None if is_lesson else self.shares.visitor(scope)
        name, file, answer = await self.compute(scope, job, owner is None, *arguments)
        self._check_size(scope, file, OWN_BYTES_MAX, "a recording")
        self._check_size(scope, answer, VISITORS_ANSWER_BYTES_MAX, "an answer")
        if owner is None:
            await self._on_disk(self._archive.store, name, file)
        else:
            await self._on_disk(self._visitor_archive.store, name, file, owner)
        return Response(201, answer, [_JSON, (b"location", f"/api/raft/recordings/{name}".encode())])

    async def upload(self, request: Request) -> bytes:
        """The file in a request's body."""
        if self.shares.is_admin(request.scope):
            return await request.body(FILE_BYTES_MAX)
        try:
            return await request.body(OWN_BYTES_MAX)
        except HttpProblem as problem:
            if problem.status != 413:
                raise
            raise _needs_token(f"{OWN_BYTES_MAX >> 20} MiB for a recording") from None

    async def file(self, request: Request) -> bytes:
        """The file of the recording in a request's path. Raises HttpProblem 404, 429."""
        self._count_read(request.scope)
        name = request.params["id"]
        return await self._on_disk(lambda: self._visitor_archive.read(name) or self._archive.read(name))

    async def latest(self, scope: Scope) -> list[dict[str, Any]]:
        """List recordings, newest first. A visitor sees the site's and its own, an administrator all."""
        self._count_read(scope)
        found = await self._on_disk(self._visitor_archive.latest, self.shares.visitor(scope))
        found += await self._on_disk(self._archive.latest)
        return sorted(found, key=lambda recording: recording["age_s"])

    def _count_read(self, scope: Scope) -> None:
        if not self.shares.is_admin(scope):
            self._reads.take(scope)

    def _check_size(self, scope: Scope, data: bytes, bytes_max: int, what: str) -> None:
        if len(data) > bytes_max and not self.shares.is_admin(scope):
            raise _needs_token(f"{bytes_max >> 20} MiB for {what}")

    async def _on_disk(self, function: Callable[..., Result], *arguments: Any) -> Result:
        return await trio.to_thread.run_sync(function, *arguments, limiter=self._disk)


def _needs_token(limit: str) -> HttpProblem:
    return HttpProblem(403, f"this exceeds a visitor's limit of {limit}; more needs the admin token")
