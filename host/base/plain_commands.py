"""Commands that run without their plugin. Importing Trio, pydantic or httpx would take longer than their work."""

from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    import structlog

    from host.base.blocking_client import BlockingClient


class PlainContext(Protocol):
    """What a `PlainCommand` gets in place of a `PluginContext`."""

    def host_client(self, url: str = "", token: str = "") -> "BlockingClient":
        """A client of the host at `url`, or else of the configured host. Only that host gets the site's token."""

    def data_dir(self) -> Path:
        """Make the plugin's folder, and return it."""

    def open_log(self) -> "structlog.stdlib.BoundLogger":
        """Send all logs where the configuration says, and return the plugin's logger. Its first use is slow."""


class PlainCommand(NamedTuple):
    """Like a `Command`, but `run` blocks, and gets neither the plugin's settings nor its services."""

    name: str
    help: str
    run: Callable[[PlainContext, Namespace], int]
    arguments: Callable[[ArgumentParser], None] | None = None
