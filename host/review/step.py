"""Collects all remarks about a configuration, as lines for people."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial

import structlog

from host.base.crashes import crash_in
from host.base.errors import ConfigError
from host.base.remarks import Remark, Surroundings
from host.base.truth_values import read_as_numbers
from host.config.errors import invisible_in_values, place
from host.config.settings import Settings
from host.config.sources import RawConfig
from host.loader.discovery import LoadedPlugin
from host.loader.inventory import Inventory
from host.path_prefix.app import FORWARDED
from host.review.private_paths import review_paths
from host.review.retentions import doubtful_retentions
from host.review.sections import knows_groups, review_sections
from host.review.site_map import RoutesByPlugin
from host.review.variables import misspelt_variables
from host.services.migrations import ignored_files

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.host")


@dataclass(slots=True)
class Review:
    """The host does not use a configuration with `refusals`. `crashes` name the plugins whose own review raised."""

    refusals: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    crashes: list[str] = field(default_factory=list)

    def add(self, remarks: Iterable[Remark], raw: RawConfig, section: tuple[str, ...] = ()) -> None:
        """Add a line for each remark, with the place where its setting was given."""
        for remark in remarks:
            lines = self.refusals if remark.refuses else self.notes
            lines.append(f"{place((*section, *remark.key), raw)}: {remark.text}")


async def review(settings: Settings, inventory: Inventory, running: RoutesByPlugin | None = None) -> Review:
    """Review a configuration whose values are valid. `running` has the plugins that run in this process."""
    found = Review(notes=[*settings.raw.notes, *invisible_in_values(settings.raw), *misspelt_variables(settings)])
    found.add(review_sections(settings, inventory), settings.raw)
    found.add(await review_paths(settings, inventory, running or {}), settings.raw, ("sign_in",))
    for plugin in inventory.ordered:
        _, config = inventory.configured[plugin.name]
        written = settings.plugins.get(plugin.name)
        found.add(read_as_numbers(written, config), settings.raw, ("plugins", plugin.name))
        found.add(doubtful_retentions(written, config), settings.raw, ("plugins", plugin.name))
        if plugin.info.migrations is not None:
            found.notes += [f"plugins.{plugin.name}: {line}" for line in ignored_files(plugin.info.migrations)]
        if plugin.info.review is not None:
            with _noting_crash(found, plugin, "review"):
                remarks = plugin.info.review(config, _surroundings(plugin.name, settings, inventory))
                found.add(remarks, settings.raw, ("plugins", plugin.name))
        if plugin.info.notes_of is not None:
            with _noting_crash(found, plugin, "notes_of"):
                found.notes += [f"plugins.{plugin.name}: {note}" for note in plugin.info.notes_of(config)]
    return found


async def enforce_review(settings: Settings, inventory: Inventory, running: RoutesByPlugin | None = None) -> None:
    """For a start or a reload: raise `ConfigError` with the review's refusals, or else log its notes."""
    found = await review(settings, inventory, running)
    if found.refusals:
        raise ConfigError(found.refusals)
    for note in (*found.notes, *found.crashes):
        log.warning("check the configuration", note=note)


def _surroundings(name: str, settings: Settings, inventory: Inventory) -> Surroundings:
    extensions: dict[str, list[str]] = {}
    for plugin in inventory.ordered:
        for hook in plugin.extension_hooks:
            extensions.setdefault(hook, []).append(plugin.name)
    prefix = settings.server.path_prefix
    return Surroundings(
        shared_dir=settings.data.dir / name,
        written=frozenset(settings.plugins.get(name, ())),
        workers=settings.server.worker_count,
        knows_groups=knows_groups(settings, inventory),
        path_prefix="" if prefix == FORWARDED else prefix,
        websocket_message_bytes_max=settings.server.limits.websocket_message_bytes_max,
        extensions=extensions,
        sources_of=partial(settings.raw.sources_of, ("plugins", name)),
    )


@contextmanager
def _noting_crash(found: Review, plugin: LoadedPlugin, phase: str) -> Iterator[None]:
    try:
        yield
    except BaseException as error:
        crash, _ = crash_in(error)
        if crash is None:
            raise
        found.crashes.append(str(plugin.error(phase, error)))
