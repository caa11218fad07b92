"""Reloads a host that runs inside the test."""

from dataclasses import replace
from typing import Any

from structlog.testing import capture_logs

from host.application import Application
from host.config.loading import load_settings
from host.config.toml_text import toml_value
from tests.waiting import eventually


async def reload_host(application: Application, **sections: dict[str, Any]) -> Any:
    """Replace these keys of plugins' sections, and return the reload's last line in the log."""
    old = application.settings
    plugins = {name: {**old.plugins.get(name, {}), **sections.get(name, {})} for name in (*old.plugins, *sections)}
    sets = [f"{name}={toml_value(part)}" for name, part in {**old.raw.data, "plugins": plugins}.items()]
    path = old.data.dir / "reloaded.toml"
    path.write_text("\n".join(sets))
    application.options = replace(application.options, reload=lambda: load_settings(path, {}))
    with capture_logs() as lines:
        application.reload()
        await eventually(lambda: any("changed" in line or "problems" in line for line in lines))  # type: ignore[no-untyped-call]
    await application.supervisor.wait_settled()
    return next(line for line in lines if "changed" in line or "problems" in line)
