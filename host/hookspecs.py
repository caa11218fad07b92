"""The hooks of a plugin. All are synchronous, optional but `quartet_info`, and called for one plugin at a time.

Name only the arguments you need. Within one start of a plugin they are called in the order of this file: `info` once
at load; then, at each start or restart, `metrics`, `setup`, `routes`, `tasks`, `health`, `card`, `service`, `person`,
`belongings`, and the hooks of the plugins that it extends;
`reconfigure` at a reload; `commands` only for the command line. An exception is attributed to the plugin and the hook,
and fails that plugin alone.
"""

from collections.abc import Awaitable, Callable, Iterable
from typing import TYPE_CHECKING, Any

import pluggy

from host.asgi import Request
from host.base.belongings import Belongings
from host.base.person import Person
from host.cards import Card
from host.descriptors import Command, HealthCheck, Metric, Mount, Page, PluginInfo, Task

if TYPE_CHECKING:
    from host.context import PluginContext

PersonFinder = Callable[[Request], Awaitable[Person | None]]

hookspec = pluggy.HookspecMarker("quartet")
hookimpl = pluggy.HookimplMarker("quartet")
"""Marks a function as one of the plugin's hooks.

Hooks are synchronous and do no I/O. They return objects such as `Mount` and `Task`, which hold your async functions.
The host refuses to load a plugin with a hook that is misspelt, asynchronous or not marked.
"""


@hookspec(firstresult=True)
def quartet_info() -> PluginInfo:
    """Return the plugin's description, requirements and configuration model. The host calls it once, at the load."""
    raise NotImplementedError


@hookspec
def quartet_metrics() -> Iterable[Metric]:
    """Return the plugin's metrics. The host calls this hook first at each start."""
    return ()


@hookspec(firstresult=True)
def quartet_setup(ctx: "PluginContext") -> Any:
    """Build whatever the plugin's routes and tasks share. The hooks below get the result as `state`.

    The host calls it at each start with a new context, so a restarted plugin begins with nothing left over.
    """


@hookspec
def quartet_routes(ctx: "PluginContext", state: Any) -> Iterable[Mount | Page]:
    """Return the ASGI apps and the web pages that the plugin serves."""
    return ()


@hookspec
def quartet_tasks(ctx: "PluginContext", state: Any) -> Iterable[Task]:
    """Return the plugin's background tasks. The host starts them in this order, and stops them in the reverse."""
    return ()


@hookspec
def quartet_health(ctx: "PluginContext", state: Any) -> Iterable[HealthCheck]:
    """Return the plugin's health checks."""
    return ()


@hookspec(firstresult=True)
def quartet_card(ctx: "PluginContext", state: Any) -> Card | None:
    """Return the plugin's card for the host's home page, or None."""


@hookspec(firstresult=True)
def quartet_service(ctx: "PluginContext", state: Any) -> Any:
    """Return an object whose methods [other plugins may call](docs/plugins/extending.md#services), or None."""


@hookspec(firstresult=True)
def quartet_person(ctx: "PluginContext", state: Any) -> PersonFinder:
    """Return an async function that [says who has sent a request](docs/operating/sign-in.md#in-a-plugin).

    That function returns a `Person` or None. It must not read the request's body.

    Since plugin API 1.6.
    """
    raise NotImplementedError


@hookspec(firstresult=True)
def quartet_belongings(ctx: "PluginContext", state: Any) -> Belongings:
    """Return a `Belongings`, which lists and ends what the plugin keeps for people. Since plugin API 1.7."""
    raise NotImplementedError


@hookspec(firstresult=True)
def quartet_reconfigure(ctx: "PluginContext", state: Any, config: Any) -> bool:
    """Apply the new configuration `config` while the plugin runs, and return True.

    The host calls it at each reload that changes the plugin's section of the configuration. If the hook returns False,
    raises an exception or is missing, the host restarts the plugin instead. It also restarts the plugin if the reload
    changes the plugin's services or the host's own keys in that section.

    `ctx.config` is the old configuration during the call, and the new one after the hook has returned True.
    """
    return False


@hookspec
def quartet_commands() -> Iterable[Command]:
    """Return the subcommands of `quartet NAME-OF-PLUGIN`. Only the command line calls this hook."""
    return ()
