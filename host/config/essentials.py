"""Reads the few keys that small commands need, without pydantic, whose import would take longer than such a command.

The records have the names and defaults of `Settings`. This module reports no mistakes. It accepts only plainly right
values, and leaves everything else to `loading`.
"""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final, Literal, NamedTuple

from host.base.secret import Secret, resolve_secret
from host.config.sources import ENV_SOURCE, SET_SOURCE, RawConfig, expanded_path, read_sources

OTHER_SECTIONS: Final = frozenset({"sign_in", "postgres", "redis", "site", "overview", "plugins"})
OTHER_KEYS: Final = {
    "server": "socket_mode workers engine keyfile keyfile_password certificates allowed_hosts cors_origins "
    "trusted_proxies forwarded_header hsts_max_age drain_delay limits rate_limit",
    "log": "access",
}
"""What these commands do not read. Any further name may be a misspelt key that they do read."""
_TEXTS: Final = {
    "host": r"\*|unix:[!-~]{1,100}|[\w-]{1,63}(\.[\w-]{1,63})*|::1?",
    "path_prefix": r"(/\w[\w-]*)*|x-forwarded-prefix",
    "format": "auto|console|json",
    "level": "debug|info|warning|error",
}


class Server(NamedTuple):
    host: str = "127.0.0.1"
    port: int = 8000
    certfile: Path | None = None
    path_prefix: str = ""


class Admin(NamedTuple):
    token: Secret | None = None


class Data(NamedTuple):
    dir: Path = Path("data")


class Log(NamedTuple):
    format: Literal["auto", "console", "json"] = "auto"
    level: Literal["debug", "info", "warning", "error"] = "info"


class Essentials(NamedTuple):
    server: Server
    admin: Admin
    data: Data
    log: Log


RECORDS: Final[Mapping[str, Any]] = {"server": Server, "admin": Admin, "data": Data, "log": Log}


def read_essentials(path: Path | None, env: Mapping[str, str], sets: Sequence[str] = ()) -> Essentials | None:
    """None means that the whole configuration must be checked. Raises `ConfigError` for a file that is not TOML."""
    raw = read_sources(path, env, sets)
    if raw.problems or not raw.data.keys() <= {*RECORDS, *OTHER_SECTIONS} or _sets_other_keys(raw):
        return None
    try:
        return Essentials(*[record(**_section(raw, name, env)) for name, record in RECORDS.items()])
    except ValueError:
        return None


def _sets_other_keys(raw: RawConfig) -> bool:
    read = {(name, key) for name, record in RECORDS.items() for key in record._fields}
    return any(given.source == SET_SOURCE and given.keys[:2] not in read for given in raw.given)


def _section(raw: RawConfig, name: str, env: Mapping[str, str]) -> dict[str, Any]:
    table = raw.data.get(name, {})
    if not isinstance(table, dict):
        raise ValueError(name)
    others = OTHER_KEYS.get(name, "").split()
    if not table.keys() <= {*RECORDS[name]._fields, *others}:
        raise ValueError(name)
    return {key: _value(key, table[key], raw.source((name, key)), env) for key in table if key not in others}


def _value(key: str, value: object, source: str, env: Mapping[str, str]) -> object:
    match key, value:
        case "port", int(port) if type(port) is int and 0 <= port <= 65535:
            return port
        case "certfile" | "dir", str(path) if path and path.isprintable():
            return expanded_path(path)
        case "token", dict(reference):
            return Secret(resolve_secret(reference, {"env": env}))
        case "token", _ if source.upper() == f"{ENV_SOURCE}QUARTET__ADMIN__TOKEN".upper():
            return Secret(resolve_secret({"env": source.removeprefix(ENV_SOURCE)}, {"env": env}))
        case _, str(text) if key in _TEXTS and re.fullmatch(_TEXTS[key], text, re.ASCII):
            return text
    raise ValueError(key)
