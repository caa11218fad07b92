"""A second gateway, made of the same classes, that can reach only simulated providers.

It has its own connections, cache, breakers, retry budget and keys, all in memory. It has no Postgres, Redis, metrics or
traces. So nothing that happens in it needs to be filtered out of the real gateway's records.
"""

import time
from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Final, NoReturn

import trio

from host.api import HttpProblem, PoolLimits, Scope, TrioTransport
from plugins.gateway.api.disconnect_watcher import DisconnectWatcher
from plugins.gateway.api.generation import generation
from plugins.gateway.api.response_routes import Responses
from plugins.gateway.api.shared_state import SharedState
from plugins.gateway.cache.store import Store
from plugins.gateway.clock import now_ms
from plugins.gateway.config.aws import has_botocore
from plugins.gateway.config.settings import RequestLogSettings, Settings, SimulatedSettings
from plugins.gateway.core.dialects.table import Dialect
from plugins.gateway.core.usage import Usage
from plugins.gateway.keys.admission import Admission
from plugins.gateway.keys.limits import LocalLimits
from plugins.gateway.keys.manager import KeyManager
from plugins.gateway.request_log.log import RequestLog
from plugins.gateway.responses.store import ResponseStore
from plugins.gateway.simulated.server import SimulatedProvider
from plugins.gateway.telemetry.counters import Record, Telemetry
from plugins.gateway.workers import Workers

SIMULATED: Final[tuple[tuple[str, Dialect], ...]] = (
    ("simulated", "openai"),
    ("simulated-b", "anthropic"),
    ("simulated-c", "gemini"),
    # Only the extra `bedrock` can read Bedrock's streams.
    ("simulated-d", "bedrock" if has_botocore() else "openai"),
    # The proof breaks these, so that no fault button changes its result.
    ("proof-primary", "openai"),
    ("proof-backup", "anthropic"),
)
CONNECTIONS_MAX: Final = 1000
IDLE_MAX: Final = 16
SWEEP_S: Final = 5.0
"""How often idle connections are closed."""


class _DemoTelemetry(Telemetry):
    """Also counts in `total`, which outlives the sandbox."""

    def __init__(self, total: Telemetry) -> None:
        super().__init__({}, now_ms)
        self._total = total

    def finished(self, record: Record) -> None:
        super().finished(record)
        self._total.finished(record)

    def saved(self, usage: Usage, cost_nano_usd: int) -> None:
        super().saved(usage, cost_nano_usd)
        self._total.saved(usage, cost_nano_usd)


class Sandbox:
    """`run` must run, and so must the `providers`. `parts` replace members of its `SharedState`.

    `total` counts the requests of all demos together.
    """

    def __init__(
        self,
        settings: Settings,
        providers: Sequence[SimulatedProvider],
        draining: trio.Event,
        total: Telemetry | None = None,
        **parts: Any,
    ) -> None:
        self._providers = providers
        admission, limits = Admission({}, refuse_everybody, None), LocalLimits()
        telemetry = Telemetry({}, now_ms) if total is None else _DemoTelemetry(total)
        self.keys = KeyManager(admission, limits, None, Workers())
        self.keys.budgets.wait_s = settings.limits.wait
        telemetry.bill = self.keys.bill
        pool = PoolLimits(
            connections_max=CONNECTIONS_MAX, connections_per_origin_max=CONNECTIONS_MAX, idle_max=IDLE_MAX
        )
        own = SharedState(
            TrioTransport(limits=pool, connect=self._connect),
            providers,
            Store(settings.cache, None, frozenset(provider.name for provider in providers)),
            Responses(ResponseStore(None), settings.clocks.total, Workers()),
            admission,
            limits,
            telemetry,
            DisconnectWatcher(draining),
            RequestLog(RequestLogSettings(enabled=False), None),
            _read_no_file,
        )
        self.shared = replace(own, **parts)
        self.current = generation(settings, self.shared)

    def configure(self, settings: Settings) -> None:
        """New requests go by these settings."""
        self.shared.store.configure(settings.cache)
        self.current = generation(settings, self.shared, self.current)

    async def run(self, *, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Serve until cancelled, and then close all connections."""
        transport = self.shared.transport
        try:
            async with trio.open_nursery() as nursery:
                await nursery.start(self.keys.run)
                nursery.start_soon(self.shared.disconnects.run)
                self.current.api.delivery.nursery = nursery
                task_status.started()
                while True:
                    await trio.sleep(SWEEP_S)
                    transport.close_expired()
        finally:
            await transport.aclose()

    async def _connect(self, scheme: str, host: str, port: int) -> trio.SocketStream:
        if not any(f"{provider.base_url}/".startswith(f"{scheme}://{host}:{port}/") for provider in self._providers):
            raise OSError("a demo reaches only its simulated providers")
        return await trio.open_tcp_stream(host, port)


def demo_settings(**given: Any) -> Settings:
    """The defaults, without real providers. The operator's models, prices and limits do not change a demo."""
    return Settings.model_validate({"providers_from_environment": False} | given)


def simulated_providers(pace: SimulatedSettings) -> dict[str, SimulatedProvider]:
    """Providers by name. They do not listen yet."""
    return {
        name: SimulatedProvider(
            name, dialect, first_token_s=pace.first_token, token_interval_s=pace.token_interval, now_unix_s=time.time
        )
        for name, dialect in SIMULATED
    }


def refuse_everybody(scope: Scope) -> NoReturn:
    """A sandbox has no administrator."""
    raise HttpProblem(403, "a demo has no administrator")


async def _read_no_file(tenant: str, file_id: str) -> None:
    return None
