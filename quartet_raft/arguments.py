"""Checks the arguments that a program gives the library, and brings their usual forms into one."""

import logging
import math
import os
import ssl
from collections.abc import Mapping
from dataclasses import fields
from pathlib import Path
from typing import Any, Final, TypeAlias

from quartet_raft.core.settings import SECRET_BYTES_MIN, Settings
from quartet_raft.network.directory import Address, parse_address
from quartet_raft.network.options import NodeOptions

AddressLike: TypeAlias = str | tuple[str, int]
BYTES: Final = (bytes, bytearray, memoryview)

_log = logging.getLogger("quartet_raft")

_KINDS: Final[dict[str, tuple[Any, str]]] = {
    "joins": (int | None, "True or False"),
    "insecure": (bool, "True or False"),
    "settings": (Settings, "a quartet_raft.Settings"),
    "snapshot_every": (int | float, "a number"),
    "snapshot_bytes": (int | float, "a number"),
    "timeout_s": (int | float, "a number of seconds"),
    "group": (str, "a str"),
    "http_url": (str, "a str"),
    "secret": (bytes | bytearray | str, "bytes or a str"),
    "tls_server": (ssl.SSLContext | None, "an ssl.SSLContext"),
    "tls_client": (ssl.SSLContext | None, "an ssl.SSLContext"),
}


def expect(name: str, value: object, kind: Any, words: str) -> None:
    """Raise TypeError unless `value` is of this kind. The text leaves the value out, which may be a secret."""
    if not isinstance(value, kind):
        raise TypeError(f"{name} must be {words}, not {type(value).__name__}")


def check_number(name: str, number: int) -> None:
    """Raise TypeError or ValueError unless this can be the number of a node."""
    expect(name, number, int, "an int")
    if not 0 < number < 1 << 31:
        raise ValueError(f"{name} is {number}: node numbers must be from 1 to 2**31 - 1")


def check_timeout(timeout_s: float) -> None:
    """Raise TypeError or ValueError unless this is a time in seconds."""
    expect("timeout_s", timeout_s, (float, int), "a number of seconds or math.inf")
    if math.isnan(timeout_s):
        raise ValueError("timeout_s must be a number of seconds, not nan")


def address_of(name: str, given: object) -> Address:
    """The address in "host:port" or (host, port). Raises TypeError, ValueError."""
    match given:
        case (str(host), int(port)):
            given = str(Address(host, port))
    expect(name, given, str, '"host:port" or (host, port)')
    try:
        return parse_address(str(given).strip())
    except ValueError as error:
        raise ValueError(f"{name}: {error}") from None


def options_of(
    number: int, peers: Mapping[int, AddressLike], data_dir: str | Path, options: dict[str, Any]
) -> NodeOptions:
    """The arguments of `open_replica` as a node's options. Raises TypeError, ValueError."""
    check_number("number", number)
    expect("data_dir", data_dir, str | os.PathLike, "a str or a Path")
    known = [field.name for field in fields(NodeOptions) if field.name not in ("id", "peers", "data_dir")]
    known.append("insecure")
    for name, value in options.items():
        if name not in known:
            hint = f"Write settings=Settings({name}=...)" if name in Settings._fields else f"Known: {', '.join(known)}"
            raise TypeError(f"there is no option {name!r}. {hint}")
        expect(name, value, *_KINDS.get(name, (object, "")))
    for name, wrong, purpose in (
        ("tls_server", ssl.PROTOCOL_TLS_CLIENT, "CLIENT_AUTH"),
        ("tls_client", ssl.PROTOCOL_TLS_SERVER, "SERVER_AUTH"),
    ):
        if options.get(name) and options[name].protocol == wrong:
            raise ValueError(f"{name} is made for the other side: make it with ssl.Purpose.{purpose}")
    if (options.get("tls_server") is None) != (options.get("tls_client") is None):
        raise ValueError("tls_server and tls_client come together: give both or neither")
    for name in ("snapshot_every", "snapshot_bytes"):
        if math.isnan(options.get(name, 0)):
            raise ValueError(f"{name} must be a number, not nan")
    if "timeout_s" in options:
        check_timeout(options["timeout_s"])
    if options.get("listen") not in (None, ""):
        options["listen"] = address_of("listen", options["listen"])
    if isinstance(options.get("secret"), str):
        options["secret"] = options["secret"].encode()
    if "secret" in options:
        _check_secret(options["secret"])
    if "settings" in options:
        options["settings"] = _whole(options["settings"])
    _report_ignored(options)
    is_insecure = options.pop("insecure", False)
    node = NodeOptions(number, _addresses(peers), Path(data_dir), **options)
    if _is_open(node) and not is_insecure:
        raise ValueError(
            f"anybody who reaches {node.peer_port} could act as a node: give a secret of at least {SECRET_BYTES_MIN} "
            "random bytes, or pass insecure=True. A group that has run without such a secret upgrades with that "
            "option: see /-/manual/operating/upgrades#raft-nodes"
        )
    if is_insecure and not _is_open(node):
        _log.warning("insecure is ignored, because strangers cannot act as a node: leave the option out")
    return node


def _is_open(node: NodeOptions) -> bool:
    """Whether other machines reach the peer port, and need neither a strong secret nor a certificate there."""
    needs_certificate = node.tls_server is not None and node.tls_server.verify_mode == ssl.CERT_REQUIRED
    return not node.peer_port.is_loopback and len(node.secret) < SECRET_BYTES_MIN and not needs_certificate


def _report_ignored(options: dict[str, Any]) -> None:
    """These options only get a warning, because a running program may pass them."""
    for name in ("http", "http_url"):
        if options.get(name):
            _log.warning("%s is ignored, because only `quartet raft node` serves HTTP: leave the option out", name)
    if "timeout_s" in options:
        _log.warning("timeout_s is ignored by propose and read: pass it to each call, and leave the option out")
    settings = options.get("settings", Settings())
    for name in ("lease_reads", "clock_drift_permille"):
        if getattr(settings, name) != Settings._field_defaults[name]:
            _log.warning("settings.%s is ignored by read, which always asks a majority: leave the field out", name)


def _check_secret(secret: bytes) -> None:
    """On loopback and with `insecure`, a node runs with an empty or short secret."""
    if not secret:
        _log.warning("the secret is empty and is ignored, so any node can join: give a secret, or leave the option out")
    elif len(secret) < SECRET_BYTES_MIN:
        _log.warning("the secret is easy to guess: use at least %d random bytes", SECRET_BYTES_MIN)


def _addresses(peers: Mapping[int, AddressLike]) -> dict[int, Address]:
    expect("peers", peers, Mapping, 'a dict such as {1: "host:port"}')
    found: dict[int, Address] = {}
    for number, given in peers.items():
        check_number("a key of peers", number)
        address = address_of(f"peers[{number}]", given)
        if address.port and address in found.values():
            raise ValueError(f"peers has {address} twice: each node needs its own address")
        found[number] = address
    return found


def _whole(settings: Settings) -> Settings:
    """The core counts in integers, and people write 1e6."""
    rounded: dict[str, Any] = {}
    for name, value in settings._asdict().items():
        is_switch = isinstance(Settings._field_defaults[name], bool)
        expect(name, value, int | float, "True or False" if is_switch else "a number")
        if isinstance(value, float) and math.isfinite(value):
            rounded[name] = round(value)
        elif isinstance(value, float) and name.endswith("_us"):
            raise ValueError(f"{name} must be finite, not {value}")
    return settings._replace(**rounded)
