"""A trial start: do the enabled plugins get ready, on empty embedded servers and a socket of their own?

It finds what no list of packages shows: a release of somebody else's that a plugin does not start with.
"""

import io
from pathlib import Path
from typing import Final

import trio

from host.application import Application, Options
from host.base.crashes import unwrap_single_error
from host.base.data_dir import reason
from host.base.errors import HostError
from host.base.secret import ServiceUrl
from host.config.settings import Settings
from host.runtime.supervisor import UP
from host.services.embedded.directories import socket_folder
from host.services.logs import configure_logging

START_TIMEOUT_S: Final = 90.0
_CHECKS_TIMEOUT_S: Final = 10.0
"""How long the required health checks may fail after the start."""


def failed_plugins(settings: Settings, *, safe_mode: bool) -> dict[str, str]:
    """The enabled plugins that do not get ready, with the reason. Nothing stays behind.

    Raises:
        HostError: the host itself does not start.
    """
    configure_logging("json", "error", stream=io.StringIO())
    try:
        temporary = socket_folder("quartet-doctor-")
    except OSError as error:
        mend = "set TMPDIR to a folder that this user may write to"
        raise HostError(f"a temporary folder cannot be made: {reason(error)} — {mend}") from error
    with temporary as folder:
        application = Application(_apart(settings, Path(folder)), Options(safe_mode=safe_mode, owns_process=False))
        with unwrap_single_error():
            return trio.run(_start, application)


async def _start(application: Application) -> dict[str, str]:
    failed: dict[str, str] = {}
    async with trio.open_nursery() as nursery:
        try:
            with trio.fail_after(START_TIMEOUT_S):
                await nursery.start(application.run)
        except trio.TooSlowError:
            raise HostError(f"the plugins were not ready within {START_TIMEOUT_S:g} s") from None
        units = application.supervisor.units.values()
        with trio.move_on_after(_CHECKS_TIMEOUT_S):
            await application.supervisor.wait_for(lambda: not any(unit.fails_a_check for unit in units))
        for unit in units:
            if unit.state not in UP or unit.fails_a_check:
                failed[unit.name] = unit.last_failure or unit.reason or str(unit.state)
        application.stop()
    return failed


def _apart(settings: Settings, folder: Path) -> Settings:
    """Settings with the same plugins and limits, but separate ports, data and servers."""
    server = settings.server.model_copy(update={"host": f"unix:{folder / 'socket'}", "certfile": None, "keyfile": None})
    embedded = {"url": ServiceUrl("embedded")}
    return settings.model_copy(
        update={
            "server": server,
            "data": settings.data.model_copy(update={"dir": folder / "data"}),
            "postgres": settings.postgres.model_copy(update=embedded),
            "redis": settings.redis.model_copy(update=embedded),
        }
    )
