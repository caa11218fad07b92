"""Which plugins run in every worker, and which in one. Pure."""

from collections.abc import Sequence

from host.loader.discovery import LoadedPlugin


def runs_in_one(plugins: Sequence[LoadedPlugin]) -> set[str]:
    """The plugins that only one worker runs: those that say so, and those that require one of them.

    A plugin uses what it requires by plain calls, so both must be in one process. `plugins` are in start order.
    """
    single: set[str] = set()
    for plugin in plugins:
        if plugin.info.workers == "one" or single.intersection(plugin.info.requires):
            single.add(plugin.name)
    return single


def placed_here(plugins: Sequence[LoadedPlugin], *, leads: bool) -> list[LoadedPlugin]:
    """The plugins that this worker runs. The one that leads runs all of them."""
    single = set() if leads else runs_in_one(plugins)
    return [plugin for plugin in plugins if plugin.name not in single]
