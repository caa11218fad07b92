"""Finds what would fail when a plugin starts or first serves, from what its hooks return. Nothing is started.

Each function returns one line for each problem.
"""

import warnings
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

from host.application import WEB
from host.base.errors import HostError
from host.commands.dry_run import Offer, host_routes, offer_of
from host.config.settings import Settings
from host.descriptors import Mount, Page
from host.http.mounts import MountTable
from host.http.pages.rendering import Pages
from host.http.server.limits import Limits
from host.loader.discovery import LoadedPlugin
from host.loader.inventory import Inventory
from host.runtime.served_folders import refuse_private_folders
from host.services.migrations import read_migrations, refuse_transaction_end
from host.site.writing import page_of, refuse_taken_slug, taken_slugs


def route_problems(name: str, offer: Offer, enabled: Inventory) -> Iterator[str]:
    """Mount the routes beside those of the host and of the `enabled` plugins, and look each operation up."""
    pages = Pages(WEB)
    table = MountTable(Limits(), pages)
    table.mount("host", host_routes(WEB))
    for other in enabled.ordered:
        if other.name != name and other.name in enabled.configured:
            # The other plugin's own check reports its faults.
            with suppress(HostError), warnings.catch_warnings(action="ignore"):
                table.mount(other.name, offer_of(other, enabled.configured[other.name][1]).routes)
    try:
        table.mount(name, offer.routes)
        for page in (route for route in offer.routes if isinstance(route, Page)):
            pages.check_templates(page)
    except HostError as error:
        yield str(error)
        return
    mounts = {route.path: route for route in offer.routes if isinstance(route, Mount)}
    yield from not_callable(list(mounts.values()), "app", "path")
    yield from (str(shadow) for shadow in table.shadows() if name in (shadow.plugin, shadow.other))
    for operation in (operation for mount in mounts.values() for operation in mount.operations):
        entry = table.find(operation.path)
        assert entry is not None, "the host's overview is at /"
        if entry.path not in mounts:
            owner = "a page" if entry.owner.name == name else entry.owner.name
            yield (
                f"{operation.method} {operation.path} is never reached, because {owner} has {entry.path} — "
                "choose another path, or mount the app at a longer one"
            )


def article_problems(plugin: LoadedPlugin, enabled: Inventory, settings: Settings) -> Iterator[str]:
    """Check the address, the folder and the template of each article."""
    taken = taken_slugs([other for other in enabled.ordered if other.name != plugin.name], WEB)
    for article in plugin.info.articles:
        try:
            refuse_taken_slug(article, taken)
            refuse_private_folders([page_of(article)], settings)
            Pages(WEB).check_templates(page_of(article))
        except HostError as error:
            yield str(error)


def migration_problems(plugin: LoadedPlugin) -> Iterator[str]:
    """Read the files of the migrations. Only a database can judge their SQL, as in `quartet doctor`."""
    info = plugin.info
    if info.migrations is None:
        return
    if "postgres" not in info.services and info.services_of is None:
        yield 'it has migrations, but no database — add "postgres" to PluginInfo.services'
    try:
        for file in read_migrations(info.migrations):
            refuse_transaction_end(plugin.name, file)
    except HostError as error:
        yield str(error)


def not_callable(items: list[Any], field: str, label: str = "name") -> Iterator[str]:
    """The descriptors whose `field` is no function. The usual mistake is `run()` for `run`."""
    for item in items:
        if not callable(found := getattr(item, field)):
            yield f"{getattr(item, label)}: {field} must be a function, found {type(found).__name__}"
