"""The resources the host provides to a plugin for one run, from start to stop."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, NoReturn, TypeVar, cast

from host.base.asgi_types import Scope
from host.base.authorization import REFUSALS, is_authorized
from host.base.errors import HostError, HttpProblem, PluginError
from host.base.extensions import Extensions
from host.base.other_workers import Siblings
from host.base.remarks import SourcesOf

if TYPE_CHECKING:
    import httpx
    import structlog
    import trio

    from host.http.client.transport import TrioTransport
    from host.services.postgres import Postgres
    from host.services.redis import Redis

T = TypeVar("T")
Service = Literal["postgres", "redis", "http"]
"""The name of a service that the host opens for a plugin."""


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
    """`ctx.metrics`: a mapping from the names that `quartet_metrics` has declared to their Prometheus objects."""

    def __init__(self) -> None:
        super().__init__()
        self._readers: list[Callable[[], MetricValues]] = []
        self._totals: dict[str | tuple[str, ...], float] = {}

    def read_at_scrape(self, read: Callable[[], MetricValues]) -> None:
        """Register a function that the host calls at each scrape. Since plugin API 1.3.

        The plugin's hot path then only adds to its own integers. The function returns the current values of gauges and
        the totals of counters. A key that is a tuple holds a metric's name and the values of its labels:

        ```python
        ctx.metrics.read_at_scrape(lambda: {"open": len(calls), ("errors_total", "late"): tally.late})
        ```

        A counter never falls. If you return a lower total, the counter keeps its value, and grows again when your total
        grows. If the function raises an exception, that scrape leaves out the plugin's metrics.
        """
        self._readers.append(read)

    def refresh(self) -> None:
        """Call the registered functions, as a scrape does. A test calls this before it reads a Prometheus object."""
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
    """What the host gives to a plugin. Each start gets a new context, which is valid until the plugin stops.

    `postgres`, `redis` and `http` are the plugin's own, so it cannot break the connections of another plugin. They
    connect at their first use, and reconnect when their server comes back. Using one that is not in
    `PluginInfo.services` raises `PluginError`. For a cache in memory, use `cachetools.LRUCache`, which comes with the
    host.
    """

    name: str
    """The plugin's name."""
    config: Any
    """The plugin's settings, as an object of the model in `PluginInfo.config`. None if the plugin has no model."""
    log: "structlog.stdlib.BoundLogger"
    """A structlog logger, bound to the plugin."""
    metrics: Metrics
    """The plugin's `Metrics`."""
    data_dir: Path
    """An existing folder for this plugin. If the plugin runs in every worker, each worker has its own folder."""
    threads: "trio.CapacityLimiter"
    """The limiter for `trio.to_thread.run_sync`, with `threads_max` threads. Calls without a limiter share another 40
    threads of this plugin, or `threads_max` if that is more.
    """
    draining: "trio.Event"
    """An event that the host sets when the plugin is about to stop. End your long-lived streams then."""
    restart_count: int = 0
    """The number of restarts after failures since the host started."""
    lent: Lent = field(default_factory=Lent)
    authorize: Callable[[Scope], None] = lambda scope: None
    open_host_client: Callable[..., "httpx.AsyncClient"] = _no_host_beside
    """In a command, `open_host_client(**options)` returns an `httpx.AsyncClient` that calls the running host. It uses
    the configured address, and sends the admin token.
    """
    service_of: Callable[[str], AbstractContextManager[Any]] = _no_plugin_beside
    siblings: Siblings = field(default_factory=Siblings)
    """The same plugin in the other workers, as `Siblings`."""
    shared_dir: Path = Path()
    """The plugin's folder that all workers of a host share."""
    extensions_of: Callable[[str], Extensions[Any]] = Extensions
    sources_of: SourcesOf = lambda path: []
    """`sources_of(("keys", "app"))` lists each `Source` in which the operator has given that value or table of the
    plugin's section. Since plugin API 1.8.
    """

    @property
    def postgres(self) -> "Postgres":
        """The plugin's pool of `Postgres` connections."""
        return self.lent.postgres or self._undeclared("postgres")

    @property
    def redis(self) -> "Redis":
        """The plugin's `Redis` client."""
        return self.lent.redis or self._undeclared("redis")

    @property
    def http(self) -> "httpx.AsyncClient":
        """The plugin's HTTP client. It uses the operator's `HTTPS_PROXY` and `NO_PROXY`.

        It follows redirects only if the call says `follow_redirects=True`.
        """
        return self.lent.http or self._undeclared("http")

    def require_admin(self, scope: Scope) -> None:
        """Check that the request comes from an [administrator](docs/operating/security.md#who-is-an-administrator).

        Raises:
            HttpProblem: 401 without a token, 403 with a wrong one, and 429 after too many wrong ones.
        """
        try:
            self.authorize(scope)
        except HttpProblem as refusal:
            scope.get(REFUSALS, []).append(refusal)
            raise

    def is_admin(self, scope: Scope) -> bool:
        """Whether `require_admin` would let the request pass. Since plugin API 1.3."""
        return is_authorized(self.authorize, scope)

    @contextmanager
    def borrow(self, plugin: str, kind: type[T] | Callable[..., T]) -> Iterator[T]:
        """Use [another plugin's service](docs/plugins/extending.md#services) for a block.

        `kind` is the class of the service, as in `with ctx.borrow("rates", Rates) as rates:`. Keep nothing beyond the
        block, because the other plugin may restart. If it is stopped on purpose, as in a reload, running blocks have 5
        s to finish.

        This reaches only plugins in the same process. To borrow from a plugin that runs in one worker, name it in
        `requires`. Your plugin then runs in that worker too.

        Raises:
            ServiceUnavailable: the other plugin is not running, and nothing was done. The message names its state.
            OutcomeUnknown: the other plugin ended during the block, so the host cancelled the block.
            PluginError: the other plugin offers no service, or a service of another class.
        """
        # The annotation has `Callable` only because mypy takes no abstract class for `type[T]`.
        kind = cast("type[T]", kind)
        with self.service_of(plugin) as service:
            if not isinstance(service, kind):
                found = "no service" if service is None else f"a {type(service).__name__}"
                raise PluginError(self.name, "run", f"it borrows a {kind.__name__}, and {plugin!r} offers {found}")
            yield service

    def extensions(self, hook: Callable[..., T]) -> Extensions[T]:
        """The `Extensions` of a hook that this plugin declares. Since plugin API 1.5.

        `hook` is the function that is marked with `@hookspec`.
        """
        return self.extensions_of(hook.__name__)

    def _undeclared(self, service: Service) -> NoReturn:
        raise PluginError(
            self.name, "run", f"it uses {service} undeclared", hint=f'add "{service}" to PluginInfo.services'
        )
