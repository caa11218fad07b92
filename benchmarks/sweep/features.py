"""The names of all routes and commands, from the host's own lists."""

import re
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import Any, Final
from unittest.mock import patch

from host.asgi import Router
from host.commands.dry_run import host_offer, host_routes, offer_of
from host.descriptors import Mount, Page
from tests.host.config.regenerate import BUILT_IN
from tests.manual.generated.tools.parsers import host_commands, plugin_commands

HOST: Final = "host"
"""The name of the part for the host's own features."""
PLACEHOLDER: Final = re.compile(r"\{(\w+)(:path)?\}")
_QUART_PLACEHOLDER: Final = re.compile(r"<(?:(\w+)[^>]*:)?(\w+)>")


@cache
def routes_of(part: str) -> list[str]:
    """Names such as `GET /api/x/{id}`. They include the routes that the API description leaves out."""
    names = set()
    add = Router.add

    def recording(router: Router, method: str, template: str, handler: Any) -> None:
        names.add(f"{method} {template}")
        add(router, method, template, handler)

    with patch.object(Router, "add", recording):
        routes = _offered(part)
    for route in routes:
        names.update(_declared(route))
    return sorted(names)


@cache
def commands_of(part: str) -> list[str]:
    """Names such as `quartet gateway keys list`."""
    commands = host_commands() if part == HOST else plugin_commands()[part]
    return [each.name for command in commands for each in command.with_subcommands() if not each.subcommands]


def route_named(method: str, path: str, names: Iterable[str]) -> str | None:
    """The name of the route that serves a request. A fixed segment wins over a placeholder, as in the router."""
    matching = [name for name in names if _pattern(name).fullmatch(f"{method} {path}")]
    return max(matching, key=lambda name: len(PLACEHOLDER.sub("", name)), default=None)


def _offered(part: str) -> list[Mount | Page]:
    if part == HOST:
        return [*host_offer(), *host_routes(Path())]
    (plugin,) = [each for each in BUILT_IN.loaded if each.name == part]
    _, config = BUILT_IN.configured[part]
    return offer_of(plugin, config).routes


def _declared(route: Mount | Page) -> Iterator[str]:
    if isinstance(route, Page):
        yield f"GET {route.path}"
        return
    yield from (f"{operation.method} {operation.path}" for operation in route.operations)
    url_map = getattr(getattr(route.app, "app", None), "url_map", None)
    for rule in url_map.iter_rules() if url_map is not None else ():
        template = _QUART_PLACEHOLDER.sub(_from_quart, rule.rule)
        for method in rule.methods - {"HEAD", "OPTIONS"}:
            yield f"{method} {route.path}{template}"


def _from_quart(placeholder: re.Match[str]) -> str:
    converter, name = placeholder.groups()
    return f"{{{name}:path}}" if converter == "path" else f"{{{name}}}"


@cache
def _pattern(name: str) -> re.Pattern[str]:
    escaped = name.replace(".", r"\.")
    return re.compile(PLACEHOLDER.sub(lambda placeholder: ".*" if placeholder[2] else "[^/]+", escaped))
