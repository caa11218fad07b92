"""The resources the host provides to a plugin for one run, from start to stop."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NoReturn, TypeVar, cast

import trio

from host.base.asgi_types import Scope
from host.base.authorization import REFUSALS, is_authorized
from host.base.errors import HostError, HttpProblem, PluginError
from host.base.extensions import Extensions
from host.base.other_workers import Siblings
from host.base.remarks import SourcesOf

if TYPE_CHECKING:
    import httpx
    import structlog

    from host.http.client.transport import TrioTransport
    from host.services.postgres import Postgres
    from host.services.redis import Redis

T = TypeVar("T")
Service = Literal["postgres", "redis", "http"]


@dataclass(slots=True)
class Lent:
    """The services opened for one run of a plugin; those it did not declare are None."""

    postgres: "Postgres | None" = None
    redis: "Redis | None" = None
    http: "httpx.AsyncClient | None" = None
    http_transport: "TrioTransport | None" = None


MetricValues = Mapping[str, float] | Mapping[tuple[str, ...], float] | Mapping[str | tuple[str, ...], float]
"""Values by the metric's name. For a metric with labels, the key is the name followed by the labels' values."""


class Metrics(dict[str, Any]):
    """The Prometheus objects of one run of a plugin, by the names that `quartet_metrics` declared."""

    def __init__(self) -> None:
        super().__init__()
        self._readers: list[Callable[[], MetricValues]] = []
        self._totals: dict[str | tuple[str, ...], float] = {}

    def read_at_scrape(self, read: Callable[[], MetricValues]) -> None:
        """Call `read` at each scrape for the current values of gauges and the totals of counters.

        The plugin's hot path then only adds to its own integers. If a total falls, its counter stays where it is and
        follows the later increases.
        """
        self._readers.append(read)

    def refresh(self) -> None:
        """Update the metrics from their readers. The host calls this at each scrape."""
        for read in self._readers:
            for key, value in read().items():
                metric = self[key] if isinstance(key, str) else self[key[0]].labels(*key[1:])
                if hasattr(metric, "set"):
                    metric.set(value)
                else:
                    metric.inc(max(0, value - self._totals.get(key, 0)))
                    self._totals[key] = value


def _no_host_beside(**options: Any) -> NoReturn:
    raise HostError("only a command asks the host from outside")


def _no_plugin_beside(name: str) -> NoReturn:
    raise HostError(f"plugin {name!r} cannot be borrowed from here: no other plugin runs in this process")


@dataclass(slots=True)
class PluginContext:
    """A plugin's view of the host. Recreated at each start; nothing in it outlives that run.

    `config` is the validated model of the plugin's section (None when it has none). `metrics` maps the names
    of `quartet_metrics` to their Prometheus objects. `data_dir` exists and belongs to the plugin alone. `threads` is
    its own limiter for `trio.to_thread.run_sync`. `draining` is set when the plugin is about to stop: long-lived
    streams end then by themselves. `restart_count` counts the restarts after failures since the host started.
    `siblings` is the same plugin in the other workers, where it runs in every one; then each has a `data_dir` of its
    own, and `shared_dir` belongs to all of them.
    `open_host_client(**options)` is for commands: an `httpx.AsyncClient` of the host that runs beside them, as its
    administrator. `sources_of(path)` says where the operator has given a value or a table of the plugin's section.
    """

    name: str
    config: Any
    log: "structlog.stdlib.BoundLogger"
    metrics: Metrics
    data_dir: Path
    threads: trio.CapacityLimiter
    draining: trio.Event
    restart_count: int = 0
    lent: Lent = field(default_factory=Lent)
    authorize: Callable[[Scope], None] = lambda scope: None
    open_host_client: Callable[..., "httpx.AsyncClient"] = _no_host_beside
    service_of: Callable[[str], AbstractContextManager[Any]] = _no_plugin_beside
    siblings: Siblings = field(default_factory=Siblings)
    shared_dir: Path = Path()
    extensions_of: Callable[[str], Extensions[Any]] = Extensions
    sources_of: SourcesOf = lambda path: []

    @property
    def postgres(self) -> "Postgres":
        """The plugin's pool of Postgres connections."""
        return self.lent.postgres or self._undeclared("postgres")

    @property
    def redis(self) -> "Redis":
        """The plugin's Redis: redis-py's commands over one auto-pipelining connection."""
        return self.lent.redis or self._undeclared("redis")

    @property
    def http(self) -> "httpx.AsyncClient":
        """The plugin's HTTP client."""
        return self.lent.http or self._undeclared("http")

    def require_admin(self, scope: Scope) -> None:
        """Let an administrator pass: by group, by the admin token or, where none is set, as the user of this machine.

        Raises:
            HttpProblem: 401 without a token, 403 with a wrong one, 429 after too many wrong ones; 403 for everybody
                where others are let in and no token is configured.
        """
        try:
            self.authorize(scope)
        except HttpProblem as refusal:
            scope.get(REFUSALS, []).append(refusal)
            raise

    def is_admin(self, scope: Scope) -> bool:
        """Whether `require_admin` would let the request pass. Everybody else is a visitor."""
        return is_authorized(self.authorize, scope)

    @contextmanager
    def borrow(self, plugin: str, kind: type[T] | Callable[..., T]) -> Iterator[T]:
        """Use the service of another plugin for the block: the object that its `quartet_service` returned.

        `kind` is the class of that object. Ask anew for each use, and keep nothing beyond the block: the plugin may
        have been restarted since. When it ends during the block, the block is cancelled.

        Raises:
            ServiceUnavailable: the plugin is not up, and the message says why; nothing was done.
            OutcomeUnknown: the plugin ended during the block.
            PluginError: it offers no such service.
        """
        # The annotation has `Callable` only because mypy takes no abstract class for `type[T]`.
        kind = cast("type[T]", kind)
        with self.service_of(plugin) as service:
            if not isinstance(service, kind):
                found = "no service" if service is None else f"a {type(service).__name__}"
                raise PluginError(self.name, "run", f"it borrows a {kind.__name__}, and {plugin!r} offers {found}")
            yield service

    def extensions(self, hook: Callable[..., T]) -> Extensions[T]:
        """The implementations of a hook that this plugin declares. `hook` is the function marked `@hookspec`."""
        return self.extensions_of(hook.__name__)

    def _undeclared(self, service: Service) -> NoReturn:
        raise PluginError(
            self.name, "run", f"it uses {service} undeclared", hint=f'add "{service}" to PluginInfo.services'
        )
