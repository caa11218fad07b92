"""Collects a plugin's routes, tasks and checks without starting them.

Hooks do no I/O, so all of them can be called on a context whose services are real, and are never reached.
"""

import tempfile
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

import structlog
import trio

from host.base.errors import PluginError
from host.base.plain_commands import PlainCommand
from host.cards import Card
from host.context import Lent, PluginContext
from host.descriptors import Command, HealthCheck, Metric, Mount, Page, Task
from host.http.client.proxies import open_outbound_client
from host.http.event_sockets import event_sockets
from host.http.guards.administrator import AdminGuard
from host.loader.discovery import LoadedPlugin, commands_of
from host.services.metrics import MetricsPage, plugin_metrics
from host.services.postgres import Postgres
from host.services.redis import Redis
from host.site.admin_sign_in import AdminSignIn
from host.site.manual.routes import manual_routes
from host.site.routes import system_routes
from host.site.sign_out import SignOut
from host.site.writing import Writing
from host.workers.whole_host import WholeHost

# Nothing is there: a hook that does I/O against the rules fails at once instead of waiting.
_NO_POSTGRES: Final = "postgresql://quartet@/quartet?host=/nonexistent"
_NO_REDIS: Final = "unix:///nonexistent/redis.sock?db=0"


@dataclass(frozen=True, slots=True)
class Offer:
    """The return values of one plugin's hooks."""

    metrics: list[Metric]
    routes: list[Mount | Page]
    tasks: list[Task]
    checks: list[HealthCheck]
    commands: list[Command | PlainCommand]
    card: Card | None
    service: Any
    extensions: dict[str, Any] = field(default_factory=dict)


def host_routes(web: Path) -> list[Mount | Page]:
    """All that the host mounts for itself, with its pages in `web`. Nothing of it can serve."""
    nothing: Any = None
    routes = system_routes(WholeHost(nothing, MetricsPage()), trio.Event(), web, AdminGuard("none", "none"))
    routes += manual_routes(web, lambda scope: None)
    routes.append(Writing(nothing, web, nothing, nothing).mount())
    routes.append(AdminSignIn(nothing, nothing, nothing).mount())
    return [*routes, SignOut(nothing, None, nothing, nothing, nothing).mount(), event_sockets(nothing)]


async def collect_offer(plugin: LoadedPlugin, config: Any) -> Offer:
    """Call all hooks of a plugin once, in the order of a start. Raises `PluginError` if one of them fails."""
    services = plugin.services(config)
    lent = Lent(
        postgres=Postgres(_NO_POSTGRES, name=plugin.name) if "postgres" in services else None,
        redis=Redis(_NO_REDIS, name=plugin.name) if "redis" in services else None,  # type: ignore[abstract]
        http=open_outbound_client() if "http" in services else None,
    )
    try:
        with tempfile.TemporaryDirectory(prefix="quartet-") as folder:
            return _call_hooks(plugin, config, lent, Path(folder))
    finally:
        if lent.postgres is not None:
            await lent.postgres.aclose()
        if lent.http is not None:
            await lent.http.aclose()


def _call_hooks(plugin: LoadedPlugin, config: Any, lent: Lent, data_dir: Path) -> Offer:
    metrics = _checked(plugin, "quartet_metrics", Metric)
    try:
        _, by_name = plugin_metrics(plugin.name, metrics)
    except ValueError as error:
        raise plugin.error("quartet_metrics", error) from error
    ctx = PluginContext(
        name=plugin.name,
        config=config,
        log=structlog.get_logger(f"plugin.{plugin.name}"),
        metrics=by_name,
        data_dir=data_dir,
        shared_dir=data_dir,
        threads=trio.CapacityLimiter(1),
        draining=trio.Event(),
        lent=lent,
    )
    arguments = {"ctx": ctx, "state": plugin.call("quartet_setup", ctx=ctx)}
    card = plugin.call("quartet_card", **arguments)
    if card is not None and not isinstance(card, Card):
        raise _wrong(plugin, "quartet_card", card, "a Card or None")
    return Offer(
        metrics=metrics,
        routes=_checked(plugin, "quartet_routes", Mount, Page, **arguments),
        tasks=_checked(plugin, "quartet_tasks", Task, **arguments),
        checks=_checked(plugin, "quartet_health", HealthCheck, **arguments),
        commands=commands_of(plugin),
        card=card,
        service=plugin.call("quartet_service", **arguments),
        extensions=plugin.extensions(**arguments),
    )


def _checked(plugin: LoadedPlugin, hook: str, *kinds: type, **arguments: Any) -> list[Any]:
    """The items that a hook returns, each of which must be of one of `kinds`."""
    items: list[Any] = plugin.call(hook, **arguments)
    for item in items:
        if not isinstance(item, kinds):
            raise _wrong(plugin, hook, item, " or ".join(kind.__name__ for kind in kinds))
    return items


def _wrong(plugin: LoadedPlugin, hook: str, item: object, expected: str) -> PluginError:
    return plugin.candidate.error(hook, f"expected {expected}, found {type(item).__name__}")
