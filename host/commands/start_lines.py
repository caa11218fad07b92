"""Startup output of `quartet run`: readable lines, or records if the log format is JSON.

Scripts wait for the line that begins with "Ready on ". It stays a line of its own unless `log.format` is "json": then
nothing but records is written.
"""

from collections.abc import Callable

import structlog

from host.commands.terminal import Terminal
from host.services.logs import LogFormat, is_for_people

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")


def start_lines(terminal: Terminal, format: LogFormat) -> Callable[[str], None]:
    """Return the callback that outputs each startup line."""
    if is_for_people(format, terminal.err):
        return terminal.note

    def record(line: str) -> None:
        if format == "auto" and line.startswith("Ready on "):
            terminal.note(line)
        else:
            log.info(" ".join(line.split()))

    return record
