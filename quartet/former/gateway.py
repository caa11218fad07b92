"""The gateway's former names."""

from collections.abc import Sequence
from typing import Final

from host.api import operations_of
from plugins.gateway.admin.routes import AdminRoutes
from plugins.gateway.request_log.routes import RequestLogRoutes
from plugins.gateway.responses import store
from plugins.gateway.telemetry.counters import Telemetry, in_ms

ADMIN_OPERATIONS: Final = operations_of(AdminRoutes)
REQUEST_LOG_OPERATIONS: Final = operations_of(RequestLogRoutes)
FINISH_REASONS: Final = frozenset({"stop", "length", "tool_calls", "content_filter", "function_call"})
PATH: Final = "/v1/realtime"
KEPT_DAYS: Final = 30
"""The default of `stored_responses.kept`."""

is_filtered: Final = property(lambda self: self.stop == "filter")


async def belong_to_others(self: store.ResponseStore, tenant: str, ids: Sequence[str]) -> bool:
    """Whether another tenant owns a response or an item with one of these ids."""
    return any(owner != tenant for owner in (await self.owners.of([*filter(store.is_id, ids)])).values())


def provider_p99_ms(self: Telemetry) -> float | None:
    """The 99th percentile of the last minute's answers that came from a provider."""
    return in_ms(self.durations["miss"].percentiles([0.99], self._now_ms(), self.durations["bypass"])[0])


def is_plain_text(raw: bytes) -> bool:
    """Whether a request surely has no media and no escaped letters. Every part with media names its type."""
    return b'"type"' not in raw and b"\\u" not in raw
