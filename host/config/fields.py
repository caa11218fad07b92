"""Types for the host's keys in config.toml. Each describes its expected value with an example."""

import os
import re
from ipaddress import ip_address, ip_network
from pathlib import Path
from typing import Annotated, Any, Final, Literal, TypeVar

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Field,
    SerializerFunctionWrapHandler,
    WithJsonSchema,
    WrapSerializer,
)

from host.base.units import Duration, Size
from host.base.unusable import unusable
from host.config.sources import expanded_path
from host.http.guards.forwarded import UNIX
from host.http.server.engine import ENGINES
from host.path_prefix.app import FORWARDED
from host.path_prefix.links import is_prefix

UNIX_PATH_BYTES_MAX: Final = 107
"""The kernel's limit for the path of a unix socket (unix(7))."""


def _encoded(path: str) -> bytes:
    try:
        return os.fsencode(path)
    except UnicodeEncodeError as error:
        raise unusable(f"a path in this locale's encoding, {error.encoding} (or set PYTHONUTF8=1)") from None


def _to_path(value: object) -> Path:
    if isinstance(value, Path):
        return value
    if isinstance(value, str) and value and "\0" not in value:
        _encoded(value)
        return expanded_path(value)
    raise unusable("a path")


FilePath = Annotated[Path, BeforeValidator(_to_path)]
Count = Annotated[int, Field(ge=1, le=1_000_000)]


def _off_to_none(value: object) -> object:
    return None if value == "off" else value


def _none_to_off(value: object, handler: SerializerFunctionWrapHandler) -> Any:
    return "off" if value is None else handler(value)


def _engine(value: object) -> object:
    if value not in ENGINES:
        raise unusable(" or ".join(f'"{name}"' for name in sorted(ENGINES)))
    return value


def _host_name(value: str) -> str:
    if not re.fullmatch(r"(\*\.)?[A-Za-z0-9._-]+|\[?[0-9A-Fa-f:.]+\]?", value):
        raise unusable('a host name without scheme and port, such as "quartet.example" or "*.quartet.example"')
    return value


def _listener(value: str) -> str:
    """Validate the syntax of a listen address for `host.http.server.engine.bind`."""
    expected = 'an address or a name of this machine without the port, "*" for all addresses, or "unix:/path"'
    if value.startswith("unix:"):
        if not 0 < len(_encoded(value.removeprefix("unix:"))) <= UNIX_PATH_BYTES_MAX:
            raise unusable(f'"unix:" and a path of {UNIX_PATH_BYTES_MAX} bytes or fewer')
    elif not re.fullmatch(r"[^\s:/@*\[\]]+|\*", value):
        try:
            ip_address(value)
        except ValueError:
            raise unusable(expected) from None
    else:
        try:
            # As the resolver does, which refuses an empty or overlong part of a name.
            value.encode("idna")
        except UnicodeError:
            raise unusable(expected) from None
    return value


def _socket_mode(value: object) -> object:
    if not isinstance(value, str) or not re.fullmatch(r"0?[0-7]{3}", value):
        raise unusable('permissions as text, such as "0660"')
    return value


def _origin(value: str) -> str:
    if not re.fullmatch(r"\*|https?://[^/\s?#@]+", value):
        raise unusable('an origin such as "https://app.example", or "*"')
    return value


def _web_address(value: str) -> str:
    if value and not re.fullmatch(r"https?://[^/\s?#@]+([/?#]\S*)?", value):
        raise unusable('an address without a password, such as "https://code.example/ada/quartet"')
    return value


def _workers(value: object) -> object:
    if value != "auto" and (not isinstance(value, int) or isinstance(value, bool) or not 1 <= value <= 256):
        raise unusable('a number from 1 to 256, or "auto" for one for each core')
    return value


def _path_prefix(value: str) -> str:
    if value and value != FORWARDED and not is_prefix(value):
        raise unusable(f'a path such as "/quartet", without a slash at its end, or "{FORWARDED}"')
    return value


def _proxy(value: str) -> str:
    try:
        return value if value == UNIX else str(ip_network(value))
    except ValueError:
        raise unusable('an address, a network such as "10.0.0.0/8", or "unix"') from None


Workers = Annotated[Annotated[int, Field(ge=1, le=256)] | Literal["auto"], BeforeValidator(_workers)]
Listener = Annotated[str, Field(min_length=1), AfterValidator(_listener)]
SocketMode = Annotated[str, BeforeValidator(_socket_mode)]
PathPrefix = Annotated[str, AfterValidator(_path_prefix)]
WebAddress = Annotated[str, AfterValidator(_web_address)]
Items = Annotated[int, Field(ge=1)]
Bytes = Annotated[Size, Field(gt=0)]
Seconds = Annotated[Duration, Field(gt=0)]
# Tuples, so that a frozen model is frozen to its leaves; not strict, since TOML has arrays only.
HostNames = Annotated[tuple[Annotated[str, AfterValidator(_host_name)], ...], Field(strict=False)]
Origins = Annotated[tuple[Annotated[str, AfterValidator(_origin)], ...], Field(strict=False)]
Proxies = Annotated[tuple[Annotated[str, AfterValidator(_proxy)], ...], Field(strict=False)]
EngineName = Annotated[str, BeforeValidator(_engine), WithJsonSchema({"enum": sorted(ENGINES)})]
# TOML has no null, so a limit that is not to be is "off".
_Limit = TypeVar("_Limit")
_OrOff = Annotated[
    _Limit | None, BeforeValidator(_off_to_none), WrapSerializer(_none_to_off, return_type=Any, when_used="json")
]
OptionalItems = _OrOff[Items]
OptionalRate = _OrOff[Annotated[float, Field(gt=0, le=1_000_000)]]
OptionalAge = _OrOff[Duration]
OptionalSeconds = _OrOff[Seconds]
