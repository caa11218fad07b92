"""The parts that survive a reload of the configuration."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

from host.api import TrioTransport
from plugins.gateway.api.disconnect_watcher import DisconnectWatcher
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.api.file_references import ReadFile
from plugins.gateway.api.response_routes import Responses
from plugins.gateway.api.spans import Spans
from plugins.gateway.cache.semantic import SemanticCache
from plugins.gateway.cache.store import Store
from plugins.gateway.filters.chain import Filters
from plugins.gateway.keys.admission import Admission
from plugins.gateway.keys.limits import LocalLimits
from plugins.gateway.providers.credentials import Lease
from plugins.gateway.providers.lessons import Lessons
from plugins.gateway.request_log.log import RequestLog
from plugins.gateway.simulated.server import SimulatedProvider
from plugins.gateway.telemetry.counters import Telemetry


@dataclass(frozen=True, slots=True)
class SharedState:
    """Shared by all generations. `spans` None: no collector is configured; `semantic` None: no embedder is."""

    transport: TrioTransport
    simulated: Sequence[SimulatedProvider]
    store: Store
    responses: Responses
    admission: Admission
    limits: LocalLimits
    telemetry: Telemetry
    disconnects: DisconnectWatcher
    request_log: RequestLog
    read_file: ReadFile
    semantic: SemanticCache | None = None
    spans: Spans | None = None
    check_body: Callable[[Exchange, dict[str, Any]], None] | None = None
    """Raises `ApiError` to refuse a parsed request before it is routed."""
    filters: Filters | None = None
    lease_of: Callable[[str, str, str], Lease] | None = None
    """Takes a plugin, a provider and a region, and returns the same lease for them in every generation."""
    lessons: Lessons = field(default_factory=Lessons)
