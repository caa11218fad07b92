"""The paths that the host and its enabled plugins serve, found without starting a plugin."""

import os
import re
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Final

from host.asgi import Router
from host.asgi.admin_routes import reaches
from host.base.errors import PluginError
from host.base.remarks import nearest_name
from host.descriptors import Mount, Page
from host.http.pages.rendering import literal_prefix
from host.loader.inventory import Inventory

RoutesByPlugin = Mapping[str, Sequence[Mount | Page]]

_WEB: Final = Path(__file__).parents[2] / "web"
_ANYTHING: Final = "/{rest:path}"


class SiteMap:
    """`absent` names the plugins whose paths are unknown, because they are off or broken.

    The methods take paths without a slash at the end.
    """

    def __init__(self, routes: Sequence[Mount | Page], absent: Iterable[str]) -> None:
        self.absent = sorted(absent)
        self._pages = [route for route in routes if isinstance(route, Page)]
        self._mounts = [route for route in routes if isinstance(route, Mount)]
        self._templates = {route.path for route in routes}
        for mount in self._mounts:
            self._templates.update(_templates_of(mount))

    def has(self, path: str) -> bool:
        """Whether the site serves something at this path or below it."""
        if any(reaches(template, path) for template in self._templates):
            return True
        if any(_has_file(page, path) for page in self._pages):
            return True
        return any(_has_undeclared_route(mount, path) for mount in self._mounts)

    def is_inside_an_app(self, path: str) -> bool:
        """Whether a mount gets the path's requests. Its app may serve more than it declares."""
        return any(path.startswith(f"{mount.path}/") for mount in self._mounts)

    def respelt(self, path: str) -> str | None:
        """The path of the site that differs from this one only by typing errors."""
        found = ""
        for segment in filter(None, path.split("/")):
            if self.has(f"{found}/{segment}"):
                found += f"/{segment}"
                continue
            known = self._segments_below(found)
            longer = sorted(each for each in known if each.startswith(f"{segment}-"))
            near = longer[0] if longer else nearest_name(segment, known)
            if near is None:
                return None
            found += f"/{near}"
        return found

    def _segments_below(self, path: str) -> set[str]:
        depth = path.count("/") + 1
        below = [template.split("/") for template in self._templates if reaches(template, path)]
        return {segments[depth] for segments in below if len(segments) > depth}


async def map_site(inventory: Inventory, running: RoutesByPlugin) -> SiteMap:
    """Ask the plugins for their routes. The hooks of one that is `running` are not called beside its run."""
    # It imports the drivers of Postgres and Redis, which a host may not need.
    from host.review.offers import collect_offer, host_routes

    routes = host_routes(_WEB)
    absent = {*inventory.disabled, *inventory.errors}
    for plugin in inventory.ordered:
        _, config = inventory.configured[plugin.name]
        if plugin.name in running:
            routes += running[plugin.name]
            # A plugin that has never been up has no routes yet.
            if not running[plugin.name]:
                absent.add(plugin.name)
            continue
        try:
            offer = await collect_offer(plugin, config)
        except PluginError:
            absent.add(plugin.name)
        else:
            routes += offer.routes
    return SiteMap(routes, absent)


def _templates_of(mount: Mount) -> list[str]:
    """An app that does not tell its routes may serve any path below its own."""
    declared = [operation.path for operation in mount.operations]
    of_framework = [mount.path + path for path in _framework_paths(getattr(mount.app, "app", None))]
    return [*declared, *of_framework] or [mount.path + _ANYTHING]


def _framework_paths(app: object) -> list[str]:
    """The routes of a Quart, Starlette or FastAPI app. Each may have further paths below it."""
    url_map = getattr(app, "url_map", None)
    if url_map is not None:
        paths = [re.sub(r"<[^>]*>", "{parameter}", rule.rule) for rule in url_map.iter_rules()]
    else:
        routes = getattr(app, "routes", None)
        paths = [getattr(route, "path", "") for route in routes] if isinstance(routes, list) else []
    return [path.rstrip("/") + _ANYTHING for path in paths if path != "/"]


def _has_file(page: Page, path: str) -> bool:
    prefix = literal_prefix(page.path).rstrip("/") + "/"
    return path.startswith(prefix) and os.path.exists(f"{page.folder}/{path.removeprefix(prefix)}")


def _has_undeclared_route(mount: Mount, path: str) -> bool:
    if not isinstance(mount.app, Router):
        return False
    handler, _, methods = mount.app.match("GET", path)
    return handler is not None or bool(methods)
