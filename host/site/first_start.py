"""Answers for paths that may belong to a plugin which has not started yet. Only its start tells its routes."""

from pathlib import Path

from host.base.errors import HttpProblem
from host.runtime.supervisor import PluginState, Supervisor


def refuse_while_starting(supervisor: Supervisor, home: Path, path: str) -> None:
    """Raise a 503 where a 404 may be false. `home` has the files that the overview serves below `/`."""
    for unit in supervisor.units.values():
        is_coming = unit.state in (PluginState.CONFIGURED, PluginState.STARTING) or (
            unit.state is PluginState.BACKOFF and unit.waits_for
        )
        if is_coming and unit.start_duration_s is None:
            if path[1:].partition("/")[0] in ("", *(each.name for each in home.iterdir())):
                return
            why = f": it waits for {unit.awaited}" if unit.waits_for else ""
            raise HttpProblem(503, f"{unit.name} has not started yet{why}", headers={"Retry-After": "1"})
