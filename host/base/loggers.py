"""Loggers that import structlog at their first line, for the modules that small commands and `serve` load."""

import logging
import sys
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, cast

if TYPE_CHECKING:
    import structlog

_lock = threading.RLock()
_waiting: list[Callable[[], None]] = []


class _Logger:
    def __init__(self, name: str) -> None:
        self._name = name
        self._logger: Any = None

    def __getattr__(self, method: str) -> Any:
        if self._logger is None:
            _configure()
            import structlog

            self._logger = structlog.get_logger(self._name)
        return getattr(self._logger, method)


class _FirstLine(logging.Handler):
    """Stands in for the configured handlers."""

    def handle(self, record: logging.LogRecord) -> bool:
        _configure()
        logging.getLogger(record.name).handle(record)
        return True


def get_logger(name: str) -> "structlog.stdlib.BoundLogger":
    """Like `structlog.get_logger`."""
    return cast("structlog.stdlib.BoundLogger", _Logger(name))


def configure_at_first_line(configure: Callable[[], None]) -> None:
    """Call `configure` when one of these loggers is first used, or when a library warns."""
    _waiting[:] = [configure]
    logging.getLogger().handlers = [_FirstLine()]


def _configure() -> None:
    with _lock:
        if _waiting:
            # Another thread's line must wait here, and the caller may be iterating over the old list.
            root = logging.getLogger()
            root.handlers = list(root.handlers)
            _import_structlog()
            _waiting.pop()()


def _import_structlog() -> None:
    """structlog imports the library Rich if it is installed. That triples its time, and our logs do not use Rich."""
    modules: dict[str, Any] = sys.modules
    if "rich" not in modules:
        modules["rich"] = None
        try:
            import structlog  # noqa: F401
        finally:
            del modules["rich"]
