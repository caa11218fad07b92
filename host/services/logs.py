"""Structured logs on standard error: a console form for people, JSON for machines.

The supervisor binds `plugin` before it opens a plugin's nursery, so that every line from inside carries it. What
libraries log through the standard library comes out in the same form. `crash_log.py` formats crashes.
"""

import logging
import sys
from collections.abc import MutableMapping
from functools import partial
from pathlib import Path
from time import monotonic
from typing import Any, Final, Literal, TextIO

import structlog

from host.base.colour import wants_colour
from host.base.redaction import redact_text, server_in
from host.services import crash_log

LogFormat = Literal["auto", "console", "json"]
LogLevel = Literal["debug", "info", "warning", "error"]
_REMINDER_S: Final = 60.0


class _WithoutPasswords(structlog.stdlib.ProcessorFormatter):
    """Hides the passwords of URLs, which errors of drivers and clients quote."""

    def format(self, record: logging.LogRecord) -> str:
        return redact_text(super().format(record))


class _Outages(logging.Filter):
    """Shows an outage of Postgres or Redis as two lines, whichever tasks and health checks of this process meet it.

    The first warning that quotes the server's error begins it. The first health check or connection that recovers ends
    it, or a task if none of them fails. Another warning passes after `_REMINDER_S`, so a missed end hides little.
    """

    def __init__(self) -> None:
        super().__init__()
        self._quiet_until_s: dict[str, float] = {}
        self._servers: dict[tuple[str, object], str] = {}

    def filter(self, record: logging.LogRecord) -> bool:
        if not isinstance(event := record.msg, dict):
            return True
        watcher = event.get("check") or event.get("service")
        source = (str(event.get("plugin")), watcher) if watcher else ("", event.get("after") or event.get("event"))
        text = f"{event.get('event')} {event.get('error') or event.get('reason')}"
        if record.levelno == logging.WARNING and (server := server_in(text)):
            self._servers[source] = server
            if monotonic() < self._quiet_until_s.get(server, 0):
                return False
            self._quiet_until_s[server] = monotonic() + _REMINDER_S
            record.msg = event | {"event": f"calls to {server} fail", "noticed_as": event.get("event")}
        elif record.levelno == logging.INFO and (server := self._servers.pop(source, "")):
            is_watched = any(plugin and failing == server for (plugin, _), failing in self._servers.items())
            if (is_watched and not watcher) or self._quiet_until_s.pop(server, None) is None:
                return False
            record.msg = event | {"event": f"calls to {server} work again"}
        return True


def _named(worker: int, _logger: Any, _method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    event["worker"] = worker
    return event


def is_for_people(format: LogFormat, stream: TextIO) -> bool:
    """Whether logs of this format are lines for people on `stream`, and not JSON."""
    return format == "console" or (format == "auto" and stream.isatty())


def configure_logging(
    format: LogFormat = "auto",
    level: LogLevel = "info",
    *,
    stream: TextIO | None = None,
    crash_file: Path | None = None,
    worker: int | None = None,
) -> None:
    """Send all logs to `stream` (standard error by default). "auto" is console on a terminal, JSON elsewhere.

    Unless `level` is debug, a crash is one line and an outage two. Tracebacks go to `crash_file`. Each line names the
    `worker`.
    """
    out = stream or sys.stderr
    console = is_for_people(format, out)
    shared: list[Any] = [
        structlog.contextvars.merge_contextvars,
        structlog.stdlib.add_logger_name,
        structlog.stdlib.add_log_level,
        structlog.processors.TimeStamper(fmt="%H:%M:%S.%f" if console else "iso", utc=not console),
        structlog.processors.StackInfoRenderer(),
    ]
    if worker is not None:
        shared.insert(0, partial(_named, worker))
    structlog.configure(
        processors=[*shared, structlog.stdlib.ProcessorFormatter.wrap_for_formatter],
        wrapper_class=structlog.stdlib.BoundLogger,
        logger_factory=structlog.stdlib.LoggerFactory(),
        cache_logger_on_first_use=True,
    )
    renderer: list[Any]
    if console:
        plain = structlog.dev.plain_traceback
        renderer = [structlog.dev.ConsoleRenderer(colors=wants_colour(out), exception_formatter=plain)]
    else:
        # Without the locals, which hold tokens and bodies.
        traces = structlog.tracebacks.ExceptionDictTransformer(show_locals=False)
        renderer = [structlog.processors.ExceptionRenderer(traces), structlog.processors.JSONRenderer(default=str)]

    def formatter(*processors: Any) -> logging.Formatter:
        without_meta = structlog.stdlib.ProcessorFormatter.remove_processors_meta
        return _WithoutPasswords(foreign_pre_chain=shared, processors=[without_meta, *processors])

    handler = logging.StreamHandler(out)
    handler.setFormatter(formatter(crash_log.summarise if level == "debug" else crash_log.shorten, *renderer))
    if level != "debug":
        handler.addFilter(_Outages())
    root = logging.getLogger()
    root.handlers[:] = [handler]
    if crash_file is not None:
        whole = crash_log.CrashFile(crash_file)
        without_colour = structlog.dev.ConsoleRenderer(colors=False, exception_formatter=structlog.dev.plain_traceback)
        whole.setFormatter(formatter(without_colour))
        root.addHandler(whole)
    root.setLevel(level.upper())
    # Their INFO lines say per request what the access log says better. fontTools writes 70 for each PDF.
    for noisy in ("httpx", "httpcore", "hypercorn.access", "fontTools"):
        logging.getLogger(noisy).setLevel(max(logging.WARNING, root.level))
    # Its DEBUG lines show every header of HTTP/2, keys and cookies included.
    logging.getLogger("hpack").setLevel(max(logging.INFO, root.level))
