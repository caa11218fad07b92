"""Logs an outage once when it starts and once when it ends."""

import structlog


class OutageLog:
    """Logs one task's repeated failures as a single outage."""

    def __init__(self, log: "structlog.stdlib.BoundLogger", text: str) -> None:
        self._log = log
        self._text = text
        self._has_failed = False

    def failed(self, error: Exception) -> None:
        """The service does not serve now."""
        if not self._has_failed:
            self._log.warning(self._text, error=str(error))
        self._has_failed = True

    def recovered(self) -> None:
        """The work was done."""
        if self._has_failed:
            self._log.info("it goes on", after=self._text)
        self._has_failed = False
