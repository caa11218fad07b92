"""Runs a plugin's `Command` with the plugin's settings and services. It imports only the services in use."""

from argparse import Namespace
from collections.abc import Awaitable, Callable
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import structlog
import trio

from host.base.crashes import unwrap_single_error
from host.base.data_dir import ensure_directory, ensure_private_directory
from host.commands import Exit
from host.commands.options import settings_from
from host.commands.running_host import open_host_client
from host.commands.terminal import Terminal
from host.config.settings import Settings
from host.context import PluginContext
from host.descriptors import Command
from host.loader.discovery import LoadedPlugin
from host.loader.inventory import take_valid_inventory
from host.runtime.plugin_run import RunSettings
from host.runtime.plugin_services import Lender
from host.services.logs import configure_logging
from host.services.metrics import plugin_metrics

if TYPE_CHECKING:
    from host.services.postgres import Postgres


def run(name: str, command: Command, arguments: Namespace, terminal: Terminal) -> int:
    """Load the plugin, check the configuration, and run the command. Raises as `of_plugin.run` does."""
    settings, problems = settings_from(arguments)
    inventory = take_valid_inventory(settings, problems, only=[name])
    plugin = next((each for each in inventory.loaded if each.name == name), None)
    if plugin is None:
        raise inventory.errors[name]
    configure_logging(settings.log.format, settings.log.level, crash_file=settings.data.dir / "crashes.log")
    _, config = inventory.configured[name]
    with unwrap_single_error():
        code = trio.run(_run_command, settings, plugin, config, command, arguments, terminal)
    # The system keeps only the lowest byte of an exit code, which would turn 256 into a success.
    is_lost = isinstance(code, int) and code != 0 and code % 256 == 0
    return Exit.FAILURE if is_lost else code


async def _run_command(
    settings: Settings, plugin: LoadedPlugin, config: Any, command: Command, arguments: Namespace, terminal: Terminal
) -> int:
    """Run one command in a context like that of a running plugin; its services close when it returns."""
    services = plugin.services(config)
    if command.services is not None:
        services &= command.services
    if "postgres" in services:
        from host.commands.postgres_choice import check_choice_of_postgres

        check_choice_of_postgres(settings, terminal)
    data_dir = ensure_directory(settings.data.dir.absolute())
    async with AsyncExitStack() as stack:
        nursery = await stack.enter_async_context(trio.open_nursery())
        stack.callback(nursery.cancel_scope.cancel, "the command has ended")
        urls = {"postgres": settings.postgres.url.reveal(), "redis": settings.redis.url.reveal()}
        if "postgres" in services and settings.postgres.url.is_embedded:
            urls["postgres"] = await _embedded_postgres(nursery, settings, plugin, terminal)
        if "redis" in services and settings.redis.url.is_embedded:
            from host.services.embedded import run_embedded_redis

            urls["redis"] = await _embedded(nursery, run_embedded_redis, data_dir)
        lender = Lender.configured(settings, urls.__getitem__)
        lent = await stack.enter_async_context(lender.lend(plugin, RunSettings(services=services)))
        if lent.postgres is not None and plugin.info.migrations is not None:
            await _migrate(lent.postgres, settings, plugin, plugin.info.migrations)
        folder = ensure_private_directory(data_dir / plugin.name)
        ctx = PluginContext(
            name=plugin.name,
            config=config,
            log=structlog.get_logger(f"plugin.{plugin.name}"),
            metrics=plugin_metrics(plugin.name, plugin.call("quartet_metrics"))[1],
            data_dir=folder,
            shared_dir=folder,
            threads=trio.CapacityLimiter(RunSettings().threads_max),
            draining=trio.Event(),
            lent=lent,
            open_host_client=partial(open_host_client, settings),
        )
        return await command.run(ctx, arguments)
    raise AssertionError("the command was cancelled from within")


async def _embedded_postgres(
    nursery: trio.Nursery, settings: Settings, plugin: LoadedPlugin, terminal: Terminal
) -> str:
    from host.runtime.upgrade_dump import dump_before_command
    from host.services.embedded import run_embedded_postgres
    from host.services.embedded.cluster import has_database

    data_dir = settings.data.dir.absolute()
    is_new = not has_database(data_dir)
    # The host upgrades old data: that may take minutes, and this may be a matter of a moment.
    url = await _embedded(nursery, partial(run_embedded_postgres, upgrades=False), data_dir)
    if is_new:
        terminal.note(f"Using a new database, because there was none in {data_dir}")
    await dump_before_command(url, settings, plugin)
    return url


async def _migrate(postgres: "Postgres", settings: Settings, plugin: LoadedPlugin, migrations: Path) -> None:
    from host.services.lasting_facts import apply_lasting_facts
    from host.services.migrations import migrate
    from host.services.old_hosts import WATCH_S

    watch_s = 0 if settings.postgres.url.is_embedded else WATCH_S
    await migrate(postgres, plugin.name, migrations, plugin.info.breaking_migrations, watch_s)
    await apply_lasting_facts(postgres, plugin.name, plugin.info.lasting_facts)


async def _embedded(nursery: trio.Nursery, run_server: Callable[..., Awaitable[None]], data_dir: Path) -> str:
    """The URL of an embedded server: that of the host which runs on this folder, else of one for the command alone."""
    from host.services.embedded import Endpoint, TakenByAnotherHost

    try:
        endpoint: Endpoint = await nursery.start(run_server, data_dir)
    except TakenByAnotherHost as taken:
        if not taken.url:
            raise
        return taken.url
    return endpoint.url
