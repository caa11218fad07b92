"""Runs a `PlainCommand`, and gives it its context."""

from argparse import Namespace
from pathlib import Path
from typing import TYPE_CHECKING

from host.base.data_dir import ensure_directory, ensure_private_directory
from host.base.plain_commands import PlainCommand
from host.commands.options import essentials_from

if TYPE_CHECKING:
    import structlog

    from host.base.blocking_client import BlockingClient
    from host.config.essentials import Essentials
    from host.config.settings import Settings


class Context:
    """The `PlainContext` of a plugin's command. Each method imports what it needs."""

    def __init__(self, plugin: str, settings: "Settings | Essentials") -> None:
        self._plugin = plugin
        self._settings = settings

    def host_client(self, url: str = "", token: str = "") -> "BlockingClient":
        from host.base.blocking_client import BlockingClient
        from host.commands.running_host import bearer, blocking_host_client

        return BlockingClient(url, bearer(token)) if url else blocking_host_client(self._settings, token)

    def data_dir(self) -> Path:
        folder = ensure_directory(self._settings.data.dir.absolute())
        return ensure_private_directory(folder / self._plugin)

    def open_log(self) -> "structlog.stdlib.BoundLogger":
        from host.base.loggers import configure_at_first_line, get_logger

        configure_at_first_line(self._configure_logging)
        return get_logger(f"plugin.{self._plugin}")

    def _configure_logging(self) -> None:
        from host.services.logs import configure_logging

        settings = self._settings
        configure_logging(settings.log.format, settings.log.level, crash_file=settings.data.dir / "crashes.log")


def run(plugin: str, command: PlainCommand, arguments: Namespace) -> int:
    """Raises `ConfigError` for a mistake in the keys that the context reads, or in a `--set`."""
    return command.run(Context(plugin, essentials_from(arguments, plugin)), arguments)
