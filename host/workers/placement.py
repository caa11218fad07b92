"""Which plugins run in every worker, and which in one. Pure."""

from collections.abc import Sequence

from host.loader.discovery import LoadedPlugin
from host.loader.discovery import runs_in_one as runs_in_one


def placed_here(plugins: Sequence[LoadedPlugin], *, leads: bool) -> list[LoadedPlugin]:
    """The plugins that this worker runs. The one that leads runs all of them."""
    single = set() if leads else runs_in_one(plugins)
    return [plugin for plugin in plugins if plugin.name not in single]
