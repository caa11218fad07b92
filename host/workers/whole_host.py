"""Readiness, metrics and the overview of the whole host.

A host of one process reads them from its `Site`. A worker collects them from all workers and merges them.
"""

from collections.abc import Callable
from typing import Any

import trio
from pydantic_core import from_json, to_json

from host.base.errors import OutcomeUnknown
from host.base.other_workers import Answer, Siblings
from host.descriptors import Receive, Scope, Send
from host.runtime.status import Site
from host.runtime.supervisor import UP
from host.services.metrics import MetricsPage
from host.workers.link import WorkerLink
from host.workers.merging import merged_host, merged_metrics, merged_overview, merged_readiness
from host.workers.relay import pass_on

_WORKER_METRICS = b"""\
# HELP quartet_workers Workers that answered this scrape.
# TYPE quartet_workers gauge
quartet_workers %d
# HELP quartet_worker_restarts_total Workers that died or hung, and were replaced.
# TYPE quartet_worker_restarts_total counter
quartet_worker_restarts_total %d
"""


class WholeHost:
    """Documents about the whole host. `link` is None where it is one process."""

    def __init__(self, site: Site, metrics: MetricsPage, link: WorkerLink | None = None) -> None:
        self.site = site
        self._metrics = metrics
        self._link = link
        self._plugins: dict[str, Answer] = {}
        self.close_own_sockets: Callable[[str, bool], None] = lambda person_id, only_pages: None

    async def readiness(self, plugin: str | None = None) -> tuple[bool, list[str]]:
        """Whether the host, or one plugin, takes traffic, and a line for each thing that was looked at."""
        if self._link is None:
            return self.site.is_ready(plugin)
        reports = await self._gather("readiness")
        # A balancer must not give up the host because one plugin moves to another worker.
        moving = {name for report in reports.values() for name in report["moving"]}
        return merged_readiness(reports, self.site.required - moving if plugin is None else {plugin})

    async def is_open(self) -> bool:
        """Whether the host has started and does not drain. A balancer may ask this before every request."""
        if self.site.is_open():
            return True
        # This worker may be the only one that drains, because it is being replaced.
        reports = {} if self._link is None else await self._gather("readiness")
        return any(report.get("is_open") for report in reports.values())

    async def metrics(self) -> bytes:
        """All metrics in Prometheus' text format."""
        if self._link is None:
            return self._metrics.render() + _WORKER_METRICS % (1, 0)
        texts = await self._link.ask_all("metrics", None, self.answer)
        return merged_metrics(texts) + _WORKER_METRICS % (len(texts), self._link.state.restarts)

    async def host(self) -> dict[str, Any]:
        """The state of the host and its plugins."""
        return self.site.host() if self._link is None else merged_host(await self._gather("host"))

    async def overview(self) -> dict[str, Any]:
        """Cards with their live figures, and the state of the host."""
        if self._link is None:
            return await self.site.overview()
        return merged_overview(await self._gather("overview"))

    async def close_sockets(self, person_id: str, *, only_pages: bool = False) -> None:
        """Close a person's WebSockets in all workers. `only_pages` spares those of programs, which would not return."""
        argument = {"person": person_id, "only_pages": only_pages}
        if self._link is None:
            await self.answer("close_sockets", argument)
        else:
            await self._link.ask_all("close_sockets", argument, self.answer)

    async def ask_leader(self, scope: Scope, receive: Receive, send: Send) -> bool:
        """Have the worker that runs all plugins answer a request; False when that is this one."""
        leader = None if self._link is None else self._link.state.leader
        if self._link is None or leader in (None, self._link.number):
            return False
        await pass_on(self._link.path_of(leader), scope, receive, send)
        return True

    def siblings_of(self, plugin: str) -> Siblings:
        """The plugin's way to itself in the other workers."""
        return Siblings() if self._link is None else _WorkerSiblings(plugin, self._link, self._plugins)

    async def answer(self, question: str, argument: Any) -> Any:
        """Answer another worker, in plain values."""
        if question == "metrics":
            return self._metrics.render()
        if question == "close_sockets":
            self.close_own_sockets(argument["person"], argument["only_pages"])
            return None
        if question == "plugin":
            answer, unit = self._plugins.get(argument["plugin"]), self.site.supervisor.units.get(argument["plugin"])
            if answer is None or unit is None or unit.state not in UP:
                return None
            return to_json(await answer(from_json(argument["question"])), inf_nan_mode="null")
        if question == "readiness":
            document = {**self.site.readiness(), "moving": sorted(self.site.moving), "is_open": self.site.is_open()}
        elif question == "host":
            document = self.site.host()
        elif question == "overview":
            document = await self.site.overview(for_merging=True)
        else:
            raise KeyError(question)
        return to_json(document, inf_nan_mode="null")

    async def _gather(self, question: str) -> dict[int, Any]:
        assert self._link is not None
        answers = await self._link.ask_all(question, None, self.answer)
        return {number: from_json(answer) for number, answer in answers.items()}


class _WorkerSiblings(Siblings):
    def __init__(self, plugin: str, link: WorkerLink, answers: dict[str, Answer]) -> None:
        self._plugin = plugin
        self._link = link
        self._answers = answers

    @property
    def is_leader(self) -> bool:
        return self._link.leads

    @property
    def count(self) -> int:
        return self._link.assignment.worker_count

    def answer(self, answer: Answer) -> None:
        self._answers[self._plugin] = answer

    async def ask(self, question: Any = None) -> list[Any]:
        answers = await self._answers_by_worker(question)
        return [from_json(answer) for answer in answers.values() if answer is not None]

    async def ask_every(self, question: Any = None) -> list[Any]:
        asked = self._link.workers_with(self._plugin)
        answers = await self._answers_by_worker(question)
        still_running = asked & self._link.workers_with(self._plugin)
        if silent := still_running - answers.keys():
            raise OutcomeUnknown(f"Worker {min(silent)} does not answer.")
        return [from_json(answer) for answer in answers.values() if answer is not None]

    async def _answers_by_worker(self, question: Any) -> dict[int, Any]:
        """The answer is None for this worker, and for one in which the plugin is down."""
        argument = {"plugin": self._plugin, "question": to_json(question)}

        async def nothing(question: str, argument: Any) -> Any:
            await trio.lowlevel.checkpoint()

        return await self._link.ask_all("plugin", argument, nothing, plugin=self._plugin)
