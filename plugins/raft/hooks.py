"""The hooks of the Raft plugin. Importing them imports its whole server side."""

from collections.abc import Iterable
from pathlib import Path
from typing import Final

from host.api import (
    Article,
    Card,
    HealthCheck,
    Metric,
    Mount,
    Page,
    PlainCommand,
    PluginContext,
    PluginInfo,
    RealUse,
    Task,
    hookimpl,
    operations_of,
)
from plugins.raft import kv_routes
from plugins.raft.figures.routes import FigureRoutes
from plugins.raft.lab.api import routes, rule_routes
from plugins.raft.lab.recording.archive import FILE_BYTES_MAX
from plugins.raft.process.command import NODE
from plugins.raft.service import RaftLab
from plugins.raft.settings import Settings, review_settings

WEB: Final = Path(__file__).parents[2] / "web" / "raft-lab"
EMBLEM: Final = (WEB / "card" / "emblem.svg").read_text(encoding="utf-8")
ARTICLE: Final = Article(
    "raft-from-scratch",
    "Raft from scratch",
    "How five nodes keep one log while some of them fail, and what each rule of the algorithm is for.",
    WEB / "article",
)
BODY_BYTES_MAX: Final = 16 * 1024


@hookimpl
def quartet_info() -> PluginInfo:
    """The plugin's description."""
    return PluginInfo(
        summary="Consensus under failure: Raft that one can break and replay bit for bit.",
        requires_api="1.9",
        config=Settings,
        review=review_settings,
        articles=(ARTICLE,),
    )


@hookimpl
def quartet_metrics() -> Iterable[Metric]:
    """Counters and gauges of the lab."""
    yield Metric("counter", "elections_total", "Elections won in the lab")
    yield Metric("counter", "steps_total", "Inputs, starts, stops and faults recorded")
    yield Metric("counter", "acknowledged_total", "Writes acknowledged to clients of the lab")
    yield Metric("counter", "lost_total", "Acknowledged writes that were lost: must be 0")
    yield Metric("counter", "violations_total", "Invariant violations: must be 0")
    yield Metric("counter", "frames_total", "Frames sent to viewers")
    yield Metric("counter", "leaderless_milliseconds_total", "Time in which nobody led a majority")
    yield Metric("gauge", "term", "The highest term of any node")
    yield Metric("gauge", "commit_index", "The highest index known to be committed")
    yield Metric("gauge", "led", "1 while a leader leads a majority")
    yield Metric("gauge", "viewers", "Pages that watch the lab")
    yield Metric("gauge", "resting", "1 while the lab's time stands still, because nobody uses it")


@hookimpl
def quartet_setup(ctx: PluginContext) -> RaftLab:
    """Put the parts together; nothing runs yet."""
    return RaftLab(ctx)


@hookimpl
def quartet_routes(ctx: PluginContext, state: RaftLab) -> Iterable[Mount | Page]:
    """The API, and the page."""
    operations = routes.operations(visitors_may_break=state.settings.visitors_may_break)
    operations += kv_routes.operations(f"{routes.API}/kv", admin=True)
    operations += rule_routes.operations(f"{routes.API}/rules") + operations_of(FigureRoutes)
    yield Mount(routes.API, state.serve_api, operations, body_bytes_max=BODY_BYTES_MAX)
    yield Mount(routes.FAILOVER, state.serve_api, (routes.FAILOVER_OPERATION,), body_bytes_max=BODY_BYTES_MAX)
    yield Mount(
        routes.REPLAYS,
        state.serve_api,
        (routes.REPLAY_OPERATION,),
        content_types=("application/octet-stream",),
        body_bytes_max=FILE_BYTES_MAX,
    )
    yield Page("/raft-lab", "Raft lab", WEB, request_context=state.routes.page_for, nav=True)


@hookimpl
def quartet_tasks(ctx: PluginContext, state: RaftLab) -> Iterable[Task]:
    """One task, which holds the whole lab."""
    yield Task("lab", state.serve)


@hookimpl
def quartet_health(ctx: PluginContext, state: RaftLab) -> Iterable[HealthCheck]:
    """The promises hold, a node runs, and the disk has room."""
    yield HealthCheck("promises", state.check_promises)
    yield HealthCheck("nodes", state.check_nodes)
    yield HealthCheck("disk", state.check_disk)


@hookimpl
def quartet_card(ctx: PluginContext, state: RaftLab) -> Card:
    """The lab, on the overview."""
    return Card(
        title="Raft lab",
        href="/raft-lab",
        hard_thing="Five nodes agree while one dies",
        promise="Kill the leader: another takes over, and nothing that was committed is lost.",
        figures=state.figures,
        proof_url=routes.FAILOVER,
        proof_body={},
        proves_at_start=True,
        button="Kill the leader",
        steps=(
            "The leader is killed amid 300 writes.",
            "The other four elect a new leader.",
            "Every acknowledged write is still there.",
        ),
        picture_url="/raft-lab/card/picture.js",
        colour="violet",
        emblem=EMBLEM,
        summary="Keeps data through crashes",
        score=("lost", "acknowledged writes lost"),
        real_use=RealUse(
            "An etcd store",
            "The lab’s Raft also runs as a replicated key-value store that etcd’s clients can use. The command "
            "“quartet raft node” starts one node.",
            "/-/manual/raft/etcd",
            "Read about the etcd store",
        ),
    )


@hookimpl
def quartet_commands() -> Iterable[PlainCommand]:
    """`quartet raft node` and its tools, `lab`, and the simulation: `sim`, `soak`, `shrink`, `rules`."""
    from plugins.raft import commands, lab_commands  # only the command line needs them
    from plugins.raft.process import backup_commands, member_commands

    yield NODE
    yield member_commands.MEMBER
    yield member_commands.RECOVER
    yield backup_commands.BACKUP
    yield backup_commands.RESTORE
    yield backup_commands.IMPORT
    yield lab_commands.LAB
    yield from commands.COMMANDS
