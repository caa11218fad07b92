"""Reviews the host's own sections, and the host's keys in the sections of plugins."""

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from host.base.remarks import Remark, without_effect
from host.config.settings import ServerSettings, Settings
from host.http.guards.forwarded import UNIX
from host.loader.inventory import Inventory
from host.path_prefix.app import FORWARDED
from host.review.sign_in import review_sign_in
from host.runtime.external_servers import users_of
from host.runtime.last_postgres import change_of_postgres
from host.services.embedded.directories import has_run

_DEFAULT_PORT: Final = re.compile(r"http://.*:80|https://.*:443")
_NO_TIME: Final = 'with 0, every call fails at once — write a duration such as "5s"'


def review_sections(settings: Settings, inventory: Inventory) -> Iterator[Remark]:
    """The remarks about all of the host's settings but the sign-in's paths."""
    yield from _listener(settings.server)
    yield from _proxies(settings.server)
    yield from _origins(settings.server)
    yield from _limits(settings.server)
    yield from review_sign_in(settings.sign_in, has_plugin=_has_sign_in_plugin(inventory))
    yield from _data_folder(settings.data.dir)
    if settings.data.dir.parts[:1] == ("~",):
        text = f"the data are in {settings.data.dir.absolute()}, not in the home folder — write this path, or move them"
        yield Remark(("data", "dir"), text)
    yield from _postgres(settings, inventory)
    yield from _redis(settings, inventory)
    yield from _enabled_plugins(inventory)
    yield from _disabled_plugins(settings, inventory)
    if settings.admin.token is not None and not settings.admin.token.reveal().isprintable():
        yield Remark(("admin", "token"), "no request can carry it — remove its line break or invisible character")
    if settings.log.level in ("warning", "error"):
        yield from without_effect(settings.log, "access", 'unless log.level is "info" or "debug"', below=("log",))


def knows_groups(settings: Settings, inventory: Inventory) -> bool:
    """Whether anything can tell the host a person's groups."""
    sign_in = settings.sign_in
    return bool(sign_in.issuer or sign_in.groups_header) or _has_sign_in_plugin(inventory)


def _has_sign_in_plugin(inventory: Inventory) -> bool:
    return any("quartet_person" in plugin.hooks for plugin in inventory.ordered)


def _listener(server: ServerSettings) -> Iterator[Remark]:
    below = ("server",)
    if not server.host.startswith("unix:"):
        yield from without_effect(server, "socket_mode", 'unless server.host is "unix:/path"', below=below)
    else:
        yield from _unix_socket(server)
    if server.tls is None:
        reason = "without server.certfile and server.keyfile"
        yield from without_effect(server, "keyfile_password", reason, below=below)
        yield from without_effect(server.limits, "tls_handshake_s", reason, below=(*below, "limits"))


def _unix_socket(server: ServerSettings) -> Iterator[Remark]:
    """None of these refuses: systemd may make the folder only for the start, or hand over a socket of its own."""
    path = Path(server.host.removeprefix("unix:"))
    if not os.path.isdir(path.parent):
        yield Remark(("server", "host"), f"the host cannot start until the folder {path.parent} exists")
    elif os.path.isfile(path) or os.path.isdir(path):
        yield Remark(("server", "host"), f"the host cannot start, because {path} is no socket — choose another path")
    if server.port:
        yield from without_effect(server, "port", "on a unix socket", below=("server",))


def _proxies(server: ServerSettings) -> Iterator[Remark]:
    below = ("server",)
    if server.trusted_proxies:
        if server.host.startswith("unix:") and UNIX not in server.trusted_proxies:
            yield Remark((*below, "trusted_proxies"), 'a proxy on a unix socket has no address — add "unix"')
        return
    reason = "without server.trusted_proxies"
    yield from without_effect(server, "forwarded_header", reason, below=below)
    if server.path_prefix == FORWARDED:
        yield from without_effect(server, "path_prefix", reason, below=below)
    if server.tls is None and server.hsts_max_age is not None:
        yield from without_effect(server, "hsts_max_age", f"{reason} or server.certfile", below=below)


def _origins(server: ServerSettings) -> Iterator[Remark]:
    key = ("server", "cors_origins")
    for origin in server.cors_origins:
        if origin != "*" and "*" in origin:
            yield Remark(key, f'"{origin}" matches no site, because an origin has no wildcard — list each site')
        elif _DEFAULT_PORT.fullmatch(origin):
            yield Remark(key, f'"{origin}" matches no site, because browsers leave this port out — remove the port')


def _limits(server: ServerSettings) -> Iterator[Remark]:
    limits = server.limits
    below = ("server", "limits")
    if limits.websocket_ping_s is None:
        yield from without_effect(limits, "websocket_pong_s", 'while websocket_ping_s is "off"', below=below)
    if (limits.connections_per_peer_max or 0) > limits.connections_max:
        yield from without_effect(limits, "connections_per_peer_max", "above connections_max", below=below)
    if limits.target_bytes_max > limits.header_bytes_max:
        yield from without_effect(limits, "target_bytes_max", "above header_bytes_max", below=below)
    if server.engine == "hypercorn":
        yield from without_effect(limits, "websocket_queue_bytes_max websocket_close_s", "on hypercorn", below=below)

    rates = server.rate_limit
    below = ("server", "rate_limit")
    if rates.requests_per_s is None:
        reason = 'while requests_per_s is "off"'
        yield from without_effect(rates, "burst_requests clients_max", reason, below=below)


def _data_folder(path: Path) -> Iterator[Remark]:
    for folder in (path, *path.parents):
        if os.path.isfile(folder):
            text = f"the folder {path} cannot be made: a file is in its place"
            yield Remark(("data", "dir"), f"{text} — set data.dir to a folder that you may write to", refuses=True)


def _postgres(settings: Settings, inventory: Inventory) -> Iterator[Remark]:
    postgres = settings.postgres
    below = ("postgres",)
    if not users_of("postgres", inventory):
        yield from without_effect(postgres, "*", "while no enabled plugin uses Postgres", below=below)
        return
    for name in ("acquire_timeout", "response_timeout"):
        if getattr(postgres, name) == 0:
            yield Remark((*below, name), _NO_TIME, refuses=True)
    if change := change_of_postgres(settings):
        yield change
    if postgres.url.is_embedded:
        yield from without_effect(postgres, "session_url", 'while postgres.url is "embedded"', below=below)
    elif os.access(settings.data.dir, os.X_OK) and has_run(settings.data.dir, "postgres"):
        text = f"the embedded database of {settings.data.dir} is out of use"
        remedy = (
            "unless you have copied it already, run `quartet dump FILE --set postgres.url=embedded` and "
            "`quartet restore FILE`. Then move postgres and postgres.lock out of the data folder"
        )
        yield Remark((*below, "url"), f"{text} — {remedy}")


def _redis(settings: Settings, inventory: Inventory) -> Iterator[Remark]:
    if not users_of("redis", inventory):
        yield from without_effect(settings.redis, "*", "while no enabled plugin uses Redis", below=("redis",))
    elif settings.redis.timeout == 0:
        yield Remark(("redis", "timeout"), _NO_TIME, refuses=True)


def _enabled_plugins(inventory: Inventory) -> Iterator[Remark]:
    for plugin in inventory.ordered:
        own, config = inventory.configured[plugin.name]
        below = ("plugins", plugin.name)
        if own.on_failure != "restart":
            reason = 'unless on_failure is "restart"'
            yield from without_effect(own, "restart_intensity restart_window", reason, below=below)
        if "postgres" not in plugin.services(config):
            yield from without_effect(own, "postgres_connections_max", "while the plugin uses no Postgres", below=below)
        for owner in sorted(inventory.disabled.keys() & plugin.info.extends):
            yield Remark(below, f"it extends {owner}, which is not enabled")


def _disabled_plugins(settings: Settings, inventory: Inventory) -> Iterator[Remark]:
    for name in sorted(inventory.disabled.keys() & settings.plugins.keys()):
        section = settings.plugins[name]
        if "enabled" not in section:
            yield Remark(("plugins", name), "an installed plugin runs only with enabled = true — add that line")
        elif section.get("required") is True:
            yield Remark(("plugins", name, "required"), "it has no effect with enabled = false")
