"""The state that the plugin's routes, tasks, health check and card share during one run."""

import shutil
import time
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Final

import trio

from host.api import Figure, HostError, PluginContext, Receive, Router, Scope, Send, SideJob, run_polling
from plugins.raft.figures.routes import FigureRoutes
from plugins.raft.kv_routes import KvRoutes
from plugins.raft.lab.api.routes import API, LabRoutes
from plugins.raft.lab.api.rule_routes import RuleSearch
from plugins.raft.lab.live.clients import LabStore
from plugins.raft.lab.live.cluster import Cluster
from plugins.raft.lab.live.idle import Rest
from plugins.raft.lab.live.operator import Operator
from plugins.raft.lab.live.scenarios import Player
from plugins.raft.lab.recording.archive import Archive
from plugins.raft.lab.view.events import LabEvent
from plugins.raft.settings import Settings

KEEP_INTERVAL_S: Final = 1.0
_RESET_S: Final = 1.0
"""A reset stops all nodes for a moment, so the health check looks again after this time."""
WATCHED_PATIENCE: Final = 10
"""A broken lab stays unhealed this many times longer while a page is watching it."""


class RaftLab:
    """One run of the plugin. `serve` makes it ready."""

    def __init__(self, ctx: PluginContext) -> None:
        self.ctx = ctx
        self.settings: Settings = ctx.config
        settings = self.settings
        self.cluster = Cluster(settings, ctx.data_dir / "lab", ctx.threads)
        self.store = LabStore(self.cluster, settings.request_timeout)
        self.operator = Operator(self.cluster, self.store, settings.request_timeout)
        self.rest = Rest(self.operator)
        self.player = Player(self.cluster, self.operator)
        archive = Archive(ctx.data_dir / "recordings", settings.recordings_kept)
        self.routes = LabRoutes(ctx, self.cluster, self.operator, self.store, self.player, archive)
        self.visitors = self.routes.visitors
        self.router = Router()
        self.router.include(self.routes)
        KvRoutes(self.store, f"{API}/kv", self.routes.admit, self.routes.shares.take).add_to(self.router)
        self.router.include(RuleSearch(self.routes.recording_service), prefix=f"{API}/rules")
        self.router.include(FigureRoutes(ctx.is_admin))

    async def serve(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Run the lab until cancelled."""
        async with trio.open_nursery() as nursery:
            self.routes.nursery = nursery
            await nursery.start(self.cluster.run)
            self.ctx.metrics.read_at_scrape(self._metrics)
            probe = partial(self.store.run_probe, self.settings.probe_interval)
            for name, loop in (("probe", probe), ("healing", self._keep), ("clean-up", self.visitors.run)):
                nursery.start_soon(run_polling, loop, KEEP_INTERVAL_S, SideJob(self.ctx.log, f"the {name} has failed"))
            nursery.start_soon(self.routes.recording_service.run)
            task_status.started()

    async def serve_api(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve a request, with the lab awake."""
        with self.rest.in_use():
            await self.router(scope, receive, send)

    async def figures(self) -> Sequence[Figure]:
        """The live cluster in five numbers."""
        await trio.lowlevel.checkpoint()
        now = time.time()
        cluster = self.cluster.cluster()
        leader = f"n{cluster['leader']}" if cluster["leader"] else "nobody"
        source = "The lab's shared demo cluster, now."
        return [
            Figure("leader", leader, "", now, source=source),
            Figure("term", cluster["term"], "", now, source=source),
            Figure("commit index", cluster["commit"], "", now, source=source),
            Figure("elections survived", cluster["survived"], "", now, source=source),
            Figure("fail-over, median", cluster["failover_p50_ms"], "ms", now, source=source),
        ]

    async def check_promises(self) -> None:
        """No promise of Raft was seen broken. A lab without a leader is not ill: somebody may be breaking it."""
        await trio.lowlevel.checkpoint()
        checks = self.cluster.checks()
        if checks["verdict"] == "broke":
            found: dict[str, str | None] = {**self.cluster.watch.found}
            found = found or {"Linearizability": self.cluster.history.found}
            raise RuntimeError("; ".join(f"{name} is broken: {detail}" for name, detail in found.items()))

    async def check_nodes(self) -> None:
        """At least one node runs."""
        if not self._has_running_node():
            await trio.sleep(_RESET_S)
        if not self._has_running_node():
            reasons = sorted({node.reason for node in self.cluster.nodes.values() if node.reason})
            why = f" ({reasons[0]})" if reasons else ""
            raise HostError(f"all nodes of the lab are down{why}: heal the lab at /raft-lab")

    def _has_running_node(self) -> bool:
        return any(node.is_up for node in self.cluster.nodes.values())

    async def check_disk(self) -> None:
        """The real disk has room. A visitor's simulated fault does not count."""
        if not await _has_room(self.ctx.data_dir):
            raise HostError("writes fail, because the disk of the data folder is full")

    async def _keep(self) -> None:
        """Once per second, start nodes whose disk has room again, heal an idle lab, and let an unused one rest."""
        while True:
            if any(node.waits_for_disk for node in self.cluster.nodes.values()) and await _has_room(self.ctx.data_dir):
                await self.operator.revive_repaired()
            await self._heal_if_idle()
            if not self.visitors.has_keys:
                self.rest.begin_if_due()
            if self.cluster.time.is_stopped:
                await self.cluster.time.wait_until_running()
            else:
                await trio.sleep(KEEP_INTERVAL_S)

    async def _heal_if_idle(self) -> None:
        cluster, operator = self.cluster, self.operator
        if not operator.is_broken:
            cluster.heals_at_us = None
            return
        # What somebody looks at stays as it is, but not for ever: the lab is everybody's.
        patience_s = self.settings.idle_heal * (WATCHED_PATIENCE if cluster.feed.viewers else 1)
        heals_in_s = operator.last_touch_s + patience_s - trio.current_time()
        visitors_at_s = self.visitors.faults.heals_at_s
        next_in_s = heals_in_s if visitors_at_s is None else min(heals_in_s, visitors_at_s - trio.current_time())
        cluster.heals_at_us = cluster.now_us() + round(next_in_s * 1_000_000)
        if heals_in_s <= 0:
            await operator.restore()
            cluster.heals_at_us = None
            cluster.say(LabEvent("heal", 0, 0, "nobody touched the lab for a while: it healed"))

    def _metrics(self) -> dict[str, int]:
        cluster = self.cluster
        return {
            **cluster.totals(),
            "steps_total": cluster.recorder.steps,
            "frames_total": cluster.feed.frames_sent,
            "term": cluster.cluster()["term"],
            "commit_index": cluster.watch.newest_commit,
            "led": int(cluster.leader != 0),
            "viewers": cluster.feed.viewers,
            "resting": int(cluster.time.is_stopped),
        }


async def _has_room(folder: Path) -> bool:
    return (await trio.to_thread.run_sync(shutil.disk_usage, folder)).free >= 2**20
