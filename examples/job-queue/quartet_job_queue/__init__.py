"""job_queue, a plugin of Quartet: each job gets exactly one result, also when workers die or stall."""

from collections.abc import Iterable
from pathlib import Path
from typing import Annotated

from host.api import (
    Article,
    Card,
    Duration,
    Figure,
    Mount,
    Page,
    PluginContext,
    PluginInfo,
    RealUse,
    Router,
    hookimpl,
    operations_of,
)
from pydantic import BaseModel, Field

from quartet_job_queue.proof import JOBS
from quartet_job_queue.routes import API, Routes

HERE = Path(__file__).parent
PAGE = HERE / "page"
EMBLEM = (PAGE / "emblem.svg").read_text(encoding="utf-8")


class Config(BaseModel):
    """The section `[plugins.job_queue]`."""

    lease: Annotated[Duration, Field(gt=0, le=86_400, description="How long a worker has a job to itself.")] = 30.0


@hookimpl
def quartet_info() -> PluginInfo:
    article = Article("job-queue", "One result per job", "How a queue outlives its workers.", HERE / "article")
    return PluginInfo(
        summary="A job queue that gives each job exactly one result.",
        requires_api="1.9",
        services=frozenset({"postgres"}),
        config=Config,
        migrations=HERE / "migrations",
        articles=(article,),
    )


@hookimpl
def quartet_setup(ctx: PluginContext) -> Routes:
    return Routes(ctx)


@hookimpl
def quartet_routes(state: Routes) -> Iterable[Mount | Page]:
    yield Mount(API, Router(state), operations_of(state))
    yield Page("/job-queue", "Job queue", PAGE, nav=True)
    yield Page("/job-queue/runs/{name}", "A run of the proof", PAGE, "run.html", context=state.run_page)
    yield Page("/job-queue/jobs", "Jobs", PAGE, "jobs.html", context=state.jobs_page, admin=True)


@hookimpl
def quartet_card(state: Routes) -> Card:
    async def figures() -> list[Figure]:
        return [Figure("jobs waiting", await state.queue.waiting(), source="Real jobs")]

    return Card(
        title="Job queue",
        href="/job-queue",
        hard_thing="One result while workers die",
        promise="Workers die and stall, and each job still gets exactly one result.",
        figures=figures,
        proof_url=f"{API}/proof",
        proves_at_start=True,
        button="Kill the workers",
        steps=(
            f"Workers die or stall amid {JOBS} jobs.",
            "Their leases end, and others take over.",
            "Each job has exactly one result.",
        ),
        picture_url="/job-queue/picture.js",
        colour="pink",
        emblem=EMBLEM,
        summary="Finishes each job once",
        score=("wrong", "jobs lost or finished twice"),
        real_use=RealUse(
            "A job queue", "Workers in any language claim jobs over HTTP.", "/job-queue", "Open the queue"
        ),
    )
