"""Logs each crash as one line. The traceback goes to a file and, at debug level, also to the log."""

import logging
import re
import sys
import traceback
from collections.abc import MutableMapping
from logging.handlers import RotatingFileHandler
from pathlib import Path
from typing import Any, Final

from host.base.crashes import first_line, leaves

FILE_BYTES_MAX: Final = 2**20
"""The file is then renamed to `….1`, and a new one is begun."""


class CrashFile(RotatingFileHandler):
    """Writes the records that have an exception, each with its traceback."""

    def __init__(self, path: Path) -> None:
        super().__init__(path, maxBytes=FILE_BYTES_MAX, backupCount=1, encoding="utf-8", delay=True)
        self.addFilter(lambda record: exception_of(record) is not None)

    def emit(self, record: logging.LogRecord) -> None:
        self._make_file()
        super().emit(record)

    def doRollover(self) -> None:
        super().doRollover()
        self._make_file()

    def _make_file(self) -> None:
        """Create the file readable only by the host's user, since errors may contain visitor input."""
        path = Path(self.baseFilename)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch(mode=0o600)

    def handleError(self, record: logging.LogRecord) -> None:
        """Keep a full disk from interrupting the code that logs."""
        logging.getLogger("quartet.logs").warning("%s cannot be written: %s", self.baseFilename, sys.exc_info()[1])


def reopen_files() -> None:
    """Close the crash file to release it after rotation. The next crash reopens it."""
    for handler in logging.getLogger().handlers:
        if isinstance(handler, CrashFile):
            handler.close()


def exception_of(record: logging.LogRecord) -> BaseException | None:
    """The exception that was logged, through structlog or the standard library."""
    return _exception(record.msg.get("exc_info") if isinstance(record.msg, dict) else record.exc_info)


def shorten(_logger: Any, _method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    """A structlog processor: `error` and `at`, the line of code, instead of a traceback."""
    error = _exception(event.pop("exc_info", None))
    if error is not None:
        leaf = leaves(error)[0]
        event.setdefault("error", first_line(leaf))
        if frames := traceback.extract_tb(leaf.__traceback__):
            own = [frame for frame in frames if not re.search("site-packages|/asyncio/", frame.filename)] or frames
            event.setdefault("at", f"{own[-1].filename}:{own[-1].lineno}")
    return event


def summarise(logger: Any, method: str, event: MutableMapping[str, Any]) -> MutableMapping[str, Any]:
    """Like `shorten`, but the traceback stays."""
    return {**event, **shorten(logger, method, dict(event))}


def _exception(logged: Any) -> BaseException | None:
    """Resolve `exc_info=`: an exception, a triple, or True for the exception being handled."""
    if isinstance(logged, BaseException):
        return logged
    if isinstance(logged, tuple):
        return logged[1] if isinstance(logged[1], BaseException) else None
    return sys.exc_info()[1] if logged else None
