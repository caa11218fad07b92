"""Runs other plugins' code under a time limit, and turns each of its failures into an error for the client."""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from typing import Generic, TypeVar

import structlog
import trio

from host.api import Extensions, ServiceUnavailable, crash_in, first_error
from plugins.gateway.core.errors import ApiError
from plugins.gateway.extension import Refusal

T = TypeVar("T")

log: structlog.stdlib.BoundLogger = structlog.get_logger("plugin.gateway")


class ExtensionCalls(Generic[T]):
    """The calls of one hook's extensions. `kind` begins the errors' codes. `failures` counts by plugin."""

    def __init__(self, kind: str, extensions: Extensions[T]) -> None:
        self.kind = kind
        self.extensions = extensions
        self.failures: Counter[str] = Counter()
        self._declared: dict[tuple[str, str], bool] = {}

    def declares(self, plugin: str, flag: str) -> bool:
        """An attribute of the extension. During a restart, it is the last known value. True if it is unknown."""
        try:
            with self.extensions.use(plugin) as extension:
                self._declared[plugin, flag] = getattr(extension, flag) is not False
        except ServiceUnavailable:
            if not self.extensions.is_coming(plugin):
                return True
        return self._declared.get((plugin, flag), True)

    @contextmanager
    def use(self, plugin: str, timeout_s: float, kept: T | None = None) -> Iterator[T]:
        """Lend an extension, or `kept`. Raises `ApiError`: 400 for a filter's refusal, 503 for any other failure."""
        is_up = False
        try:
            lent = self.extensions.use(plugin) if kept is None else nullcontext(kept)
            with trio.move_on_after(timeout_s) as limit, lent as extension:
                is_up = True
                yield extension
        except BaseException as error:
            crash, passing = crash_in(error)
            if passing is not None:
                raise passing from None
            if self.kind == "filter" and isinstance(refusal := first_error(error), Refusal):
                raise ApiError(400, "filter_refused", str(refusal) or f"The filter {plugin} refused this.") from None
            raise self._failure(plugin, "failed" if is_up else "is not running", crash if is_up else None) from None
        # An extension that swallows its cancellation has not finished its work either.
        if limit.cancel_called:
            raise self._failure(plugin, f"took longer than {timeout_s:g} s", None)

    def _failure(self, plugin: str, reason: str, crash: BaseException | None) -> ApiError:
        self.failures[plugin] += 1
        log.warning("an extension failed", extension=plugin, hook=self.kind, reason=reason, exc_info=crash)
        message = f"The gateway's {self.kind} plugin {plugin!r} {reason}. Try again, or tell the administrator."
        return ApiError(503, f"{self.kind}_unavailable", message, retry_after_s=1.0)
