"""Builds the documents behind `/-/plugins`, the overview, `/readyz` and the page navigation.

Everything here is read off the running supervisor at the moment of asking.
"""

import os
import time
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from typing import Any

import structlog
import trio

from host.base.crashes import crash_in, first_line
from host.base.errors import PluginError
from host.cards import Card, Figure
from host.descriptors import Mount
from host.loader.discovery import Candidate, LoadedPlugin
from host.runtime.supervisor import UP, PluginState, Supervised, Supervisor

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.site")

FIGURES_TIMEOUT_S = 1.0
"""How long one plugin may take to measure its figures for the overview."""
REFUSED_RELOAD = "the host refused its last reload, and still uses the configuration from before"
_HIDDEN = "Only administrators see the reason."


class Site:
    """The host's view of its plugins, running or not."""

    def __init__(self, version: str, supervisor: Supervisor) -> None:
        self.version = version
        self.supervisor = supervisor
        self.draining = False
        self.loop_lag_s = 0.0
        self.started_at = time.time()
        self.not_loaded: dict[str, PluginError] = {}
        self.disabled: dict[str, Candidate] = {}
        self.required: set[str] = set()
        self.enabled: dict[str, LoadedPlugin] = {}
        """The plugins in start order, wherever they run."""
        self.elsewhere: dict[str, dict[str, Any]] = {}
        """The `record` and `pages` of each plugin that another worker runs."""
        self.moving: set[str] = set()
        """The plugins that were up in a worker that has ended, and that start in another."""
        self.restarting: set[str] = set()
        """The plugins that were up when a reload began. They count as up until it has restarted them."""
        self.refused_reload: list[str] = []
        """Why the host refused its last reload. It is empty if there was none, or if the host applied it."""
        self.takes_connections = True
        """Whether visitors come here: not to a worker that still starts beside others."""
        self.proofs: dict[str, dict[str, Any]] = {}
        """The proofs that ran after the start, by plugin: `measured_at` and `result`."""
        self.proof_states: dict[str, str] = {}
        """Whether each of those proofs is "waiting" or "running", until it has a verdict."""
        self._began_s = trio.current_time()
        self._has_started = False
        self._without_figures: dict[str, str] = {}

    def is_ready(self, plugin: str | None = None) -> tuple[bool, list[str]]:
        """Whether the host takes traffic, and a line for each thing that was looked at (`[+]` well, `[-]` not).

        Each required plugin must be up and pass the checks that it requires. With `plugin`, that one alone counts.
        """
        found = self.readiness()
        counted = self.required if plugin is None else {plugin}
        return not self.draining and counted <= set(found["up"]), found["lines"]

    def is_open(self) -> bool:
        """Whether this process has started and does not drain. A plugin or a service that is down does not count."""
        if not self._has_started:
            self._has_started = self.required & self.supervisor.units.keys() <= self.supervisor.have_settled
        return self._has_started and self.takes_connections and not self.draining

    def readiness(self) -> dict[str, Any]:
        """The plugins of this process that are up and pass the checks that they require, the others, and why."""
        up = {name for name, plugin in self.elsewhere.items() if plugin["record"]["state"] in UP}
        lines = ["[-] the host is draining" if self.draining else "[+] the host is not draining"]
        for unit in self.supervisor.units.values():
            failing = unit.fails_a_check
            if (unit.state in UP or unit.name in self.restarting) and not failing:
                up.add(unit.name)
            mark = "[+]" if unit.state is PluginState.READY and not failing else "[-]"
            optional = "" if unit.name in self.required else ", not required"
            reason = f" ({unit.reason})" if unit.reason else ""
            lines.append(f"{mark} plugin {unit.name}: {unit.state}{reason}{optional}")
        lines += [f"[-] {error}" for error in self.not_loaded.values()]
        down = (self.supervisor.units.keys() | self.not_loaded.keys()) - up
        serves = self.takes_connections and not self.draining
        return {"serves": serves, "up": sorted(up), "down": sorted(down), "lines": lines}

    def plugins(self) -> list[dict[str, Any]]:
        """All plugins that are there, running ones first in start order, as JSON-ready records."""
        records = [self._running(unit) for unit in self.supervisor.units.values()]
        records += [
            {"name": name, "state": PluginState.FAILED, "reason": str(error), "origin": error.origin, "enabled": True}
            | {"awaits_card": True}
            for name, error in sorted(self.not_loaded.items())
        ]
        records += [
            {"name": name, "state": PluginState.DISCOVERED, "reason": "not enabled", "enabled": False}
            | {"origin": candidate.origin, "version": candidate.version}
            for name, candidate in sorted(self.disabled.items())
        ]
        return records

    def for_pages(self) -> dict[str, Any]:
        """The `site` variable of every page template: name, version, navigation pages and plugins."""
        pages = [page for unit in self.supervisor.units.values() for page in unit.navigation]
        plugins = self.plugins()
        if self.elsewhere:
            # The navigation is the same whichever worker answers.
            places = {name: place for place, name in enumerate(self.enabled)}
            pages += [page for plugin in self.elsewhere.values() for page in plugin["pages"]]
            pages.sort(key=lambda page: places.get(page["plugin"], len(places)))
            plugins += [plugin["record"] for plugin in self.elsewhere.values()]
            plugins.sort(key=lambda record: places.get(record["name"], len(places)))
        return {"name": "Quartet", "version": self.version, "pages": pages, "plugins": _without_details(plugins)}

    def mounts(self) -> dict[str, list[Mount]]:
        """The mounts of the plugins that run, by plugin."""
        return {
            unit.name: [route for route in unit.routes if isinstance(route, Mount)]
            for unit in self.supervisor.units.values()
            if unit.run is not None
        }

    async def overview(self, *, for_merging: bool = False) -> dict[str, Any]:
        """Cards with their live figures, and the state of the host. A plugin that is down, or whose figures fail,
        shows none. `for_merging` adds what one needs to know to make one document of several workers'.
        """
        cards: list[dict[str, Any]] = []
        for unit in tuple(self.supervisor.units.values()):
            card = unit.card
            if card is not None:
                figures = await self._figures(unit.name, card) if unit.state in UP else []
                proof = {"proof": self.proofs.get(unit.name), "proof_state": self.proof_states.get(unit.name)}
                cards.append(_card(unit, card, figures, for_merging) | proof)
        return {"cards": cards, "host": self.host()}

    def host(self) -> dict[str, Any]:
        """The state of the host itself."""
        return {
            "version": self.version,
            "pid": os.getpid(),
            "started_at": self.started_at,
            "uptime_s": round(trio.current_time() - self._began_s, 3),
            "draining": self.draining,
            "loop_lag_ms": round(self.loop_lag_s * 1e3, 3),
            "tasks": trio.lowlevel.current_statistics().tasks_living,
            "refused_reload": self.refused_reload,
            "plugins": self.plugins(),
        }

    async def _figures(self, plugin: str, card: Card) -> Sequence[Figure]:
        try:
            with trio.fail_after(FIGURES_TIMEOUT_S):
                figures = await card.figures()
        except BaseException as error:
            if crash_in(error)[0] is None:
                raise
            reason = first_line(error)
            # Once, not each second for everybody who looks at the overview.
            if self._without_figures.get(plugin) != reason:
                log.warning("no figures for the overview", plugin=plugin, reason=reason)
            self._without_figures[plugin] = reason
            return []
        self._without_figures.pop(plugin, None)
        return figures

    def _running(self, unit: Supervised) -> dict[str, Any]:
        plugin, run, services = unit.plugin, unit.run, unit.configured.run.services
        checks = run.checks if run else {}
        return {
            "name": unit.name,
            "enabled": True,
            "state": unit.state,
            "reason": unit.reason,
            "since_s": round(trio.current_time() - unit.since_s, 3),
            **unit.appearance,
            "summary": plugin.info.summary,
            "version": plugin.version,
            "origin": plugin.candidate.origin,
            "requires": list(plugin.info.requires),
            "services": sorted(plugin.info.services if services is None else services),
            "docs_url": plugin.info.docs_url,
            "hooks": plugin.hooks,
            "restarts": unit.restarts,
            "start_ms": None if unit.start_duration_s is None else round(unit.start_duration_s * 1e3, 1),
            "tasks": run.task_names if run else [],
            "routes": [route.path for route in unit.routes] if run else [],
            "checks": [
                {"name": name, "required": result.required, "error": result.error}
                | {"age_s": _age_s(result.checked_at_s)}
                for name, result in checks.items()
            ],
        }


def as_seen(document: Mapping[str, Any], is_admin: bool) -> Mapping[str, Any]:
    """A document with the member `host`, as an administrator or a visitor may see it."""
    if is_admin:
        return document
    host = dict(document["host"])
    host["plugins"] = _without_details(host["plugins"])
    if host.get("refused_reload"):
        host["refused_reload"] = [_HIDDEN]
    return {**document, "host": host}


def _without_details(plugins: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """Plugins' records as visitors see them: each state and each failing check, but not why."""
    records = [dict(record) for record in plugins]
    for record in records:
        if record["enabled"] and record["reason"]:
            record["reason"] = _HIDDEN
        if "checks" in record:
            record["checks"] = [check | {"error": check["error"] and "failing"} for check in record["checks"]]
    return records


def _card(unit: Supervised, card: Card, figures: Sequence[Figure], for_merging: bool) -> dict[str, Any]:
    values: list[dict[str, Any]] = [
        {"label": f.label, "value": f.value, "unit": f.unit, "measured_at": f.measured_at, "source": f.source}
        | ({"adds_up": f.adds_up} if for_merging else {})
        for f in figures
    ]
    return {
        "plugin": unit.name,
        "state": unit.state,
        "title": card.title,
        "href": card.href,
        "hard_thing": card.hard_thing,
        "promise": card.promise,
        "proof_url": card.proof_url,
        "proof_body": dict(card.proof_body),
        "figures": values,
        "looks": _looks(card, unit.plugin),
    }


def _looks(card: Card, plugin: LoadedPlugin) -> dict[str, Any]:
    """What only the card's template needs."""
    articles = plugin.info.articles
    return {
        "button": card.button,
        "steps": card.steps,
        "picture_url": card.picture_url,
        "emblem": card.emblem,
        "summary": card.summary or card.hard_thing,
        "score": card.score,
        "real_use": card.real_use and asdict(card.real_use),
        "extra_html": card.extra_html,
        "article_url": articles[0].path if articles else "",
    }


def without_looks(overview: Mapping[str, Any]) -> Mapping[str, Any]:
    """The overview for programs, and for the stream that sends it each second."""
    cards = [{name: value for name, value in card.items() if name != "looks"} for card in overview["cards"]]
    return {**overview, "cards": cards}


def _age_s(checked_at_s: float | None) -> float | None:
    return None if checked_at_s is None else round(trio.current_time() - checked_at_s, 3)
