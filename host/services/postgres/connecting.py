"""Connecting to Postgres on Trio, with names resolved by `trio.socket`. `choosing` decides among several addresses.

libpq connects without blocking (PQconnectPoll), but resolves names in a blocking call and knows no time-out then. So
each address is an attempt of its own, with `hostaddr` set. Source: libpq 17, "Database Connection Control Functions".
"""

import os
import random
import socket
from collections.abc import Callable, Mapping
from functools import cache, partial
from ipaddress import ip_address
from typing import Any, Final, Protocol

import psycopg
import trio
from psycopg import pq
from psycopg.conninfo import make_conninfo

from host.services.postgres.choosing import Attempt, Candidate, Route, Timeline, choose
from host.services.postgres.unavailable import READ_ONLY_PARAMETERS

CONNECT_TIMEOUT_S: Final = 130
"""The longest attempt when the URL has no `connect_timeout`: about what Linux gives a TCP connection."""

CONNECT_TIMEOUT_MIN_S: Final = 2
"""libpq allows no shorter `connect_timeout`."""

# The name of a WAL file begins with its timeline, as eight hexadecimal digits. Every role may call these functions.
_TIMELINE: Final = b"""
    SELECT system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8)
    FROM pg_control_system() WHERE NOT pg_is_in_recovery()
"""

_READING, _WRITING, _DONE = pq.PollingStatus.READING, pq.PollingStatus.WRITING, pq.PollingStatus.OK

Parameters = Mapping[str, str | int | None]


class _Link(Protocol):
    """The object that PQconnectPoll and PQcancelPoll operate on."""

    @property
    def socket(self) -> int: ...

    def get_error_message(self) -> str: ...


async def connect(parameters: Parameters, *, doubted: str | None = None) -> pq.abc.PGconn:
    """Connect to the best address that accepts; `connect_timeout` bounds each attempt. Cancelled, nothing stays open.

    The address that worked last comes first. Without `target_session_attrs`, a server that takes writes is preferred.
    With `doubted`, a result of `address_of`, that address comes first and all others are asked for a newer primary.

    Raises:
        psycopg.OperationalError: no attempt succeeded; the message has them all.
    """
    timeout_s = _timeout(parameters)
    each = await connection_attempts(parameters)
    if len(each) == 1:
        return (await _attempt(each[0], timeout_s, has_rivals=False)).pgconn
    route = route_of(parameters)
    attempts = [Attempt(_address(one), partial(_attempt, one, timeout_s, has_rivals=True)) for one in each]
    prefers_standby = _setting(parameters, "target_session_attrs") == "prefer-standby"
    keeps_order = prefers_standby or _setting(parameters, "load_balance_hosts") == "random"
    first = doubted or (None if keeps_order else route.address)
    attempts.sort(key=lambda attempt: attempt.address != first)
    return await choose(attempts, route, asks_all=doubted is not None or route.address is None)


def route_of(parameters: Parameters) -> Route:
    """What is known about the servers that the parameters name."""
    return Route.of(tuple(_setting(parameters, key) for key in ("host", "hostaddr", "port", "target_session_attrs")))


def address_of(pgconn: pq.abc.PGconn) -> str:
    """Where an open connection leads."""
    return _address({"hostaddr": pgconn.hostaddr.decode(), "host": pgconn.host.decode(), "port": pgconn.port.decode()})


def began_read_only(pgconn: pq.abc.PGconn) -> bool:
    """Whether the server of a new connection says that it takes no writes."""
    return b"on" in map(pgconn.parameter_status, READ_ONLY_PARAMETERS)


async def poll_until_done(link: _Link, poll: Callable[[], int], status: int) -> None:
    """Drive one of libpq's polling functions to its end. Its descriptor may change from one call to the next.

    Raises:
        psycopg.OperationalError: it failed.
    """
    while status != _DONE:
        try:
            if status == _READING:
                await trio.lowlevel.wait_readable(link.socket)
            elif status == _WRITING:
                await trio.lowlevel.wait_writable(link.socket)
            else:
                raise psycopg.OperationalError(link.get_error_message())
        except OSError as error:
            raise psycopg.OperationalError(f"the socket was lost while connecting: {error}") from error
        status = poll()


async def connection_attempts(parameters: Parameters) -> list[Parameters]:
    """The parameters of each attempt, one per address. Addresses and directories of unix sockets need no look-up.

    Raises:
        psycopg.OperationalError: the lists of hosts and ports do not match, or no host could be resolved.
    """
    prefers_standby = _setting(parameters, "target_session_attrs") == "prefer-standby"
    if prefers_standby:
        parameters = {**parameters, "target_session_attrs": "any"}
    attempts: list[Parameters] = []
    failed: psycopg.OperationalError | None = None
    for one in _each_host(parameters):
        try:
            attempts += [{**one, "hostaddr": address} if address else one for address in await _addresses(one)]
        except OSError as error:
            failed = psycopg.OperationalError(f"cannot resolve host {_setting(one, 'host')!r}: {error}")
    if not attempts:
        assert failed is not None
        raise failed
    if _setting(parameters, "load_balance_hosts") == "random":
        random.shuffle(attempts)
    if prefers_standby:
        attempts = [{**attempt, "target_session_attrs": "standby"} for attempt in attempts] + attempts
    return attempts


async def _attempt(parameters: Parameters, timeout_s: int, *, has_rivals: bool) -> Candidate:
    with trio.move_on_after(timeout_s):
        pgconn = await _connect_once(make_conninfo("", **dict(parameters)))
        try:
            timeline = await _ask_timeline(pgconn) if has_rivals else None
        except BaseException:
            pgconn.finish()
            raise
        has_target = parameters.get("target_session_attrs") or os.environ.get("PGTARGETSESSIONATTRS")
        return Candidate(pgconn, not has_target and began_read_only(pgconn), timeline)
    raise psycopg.errors.ConnectionTimeout(f"no connection to {_address(parameters)} within {timeout_s} s")


async def _ask_timeline(pgconn: pq.abc.PGconn) -> Timeline | None:
    """The timeline of a primary. A server that refuses the question is usable all the same."""
    timeline = None
    pgconn.send_query(_TIMELINE)
    while True:
        while pgconn.is_busy():
            await trio.lowlevel.wait_readable(pgconn.socket)
            pgconn.consume_input()
        if (result := pgconn.get_result()) is None:
            return timeline
        if result.ntuples:
            timeline = Timeline(int(result.get_value(0, 0) or b"0"), int(result.get_value(0, 1) or b"0", 16))


def _address(parameters: Parameters) -> str:
    host = _setting(parameters, "hostaddr") or _setting(parameters, "host") or "the default host"
    return f"{host} port {_setting(parameters, 'port') or 5432}"


async def _connect_once(conninfo: str) -> pq.abc.PGconn:
    pgconn = pq.PGconn.connect_start(conninfo.encode())
    try:
        if pgconn.status == pq.ConnStatus.BAD:
            raise psycopg.OperationalError(pgconn.get_error_message())
        # libpq says to begin as if PQconnectPoll had returned PGRES_POLLING_WRITING.
        await poll_until_done(pgconn, pgconn.connect_poll, _WRITING)
    except BaseException:
        pgconn.finish()
        raise
    pgconn.nonblocking = 1
    return pgconn


def _each_host(parameters: Parameters) -> list[Parameters]:
    """The parameters for each host of the lists in `host`, `hostaddr` and `port`."""
    lists = {key: str(_setting(parameters, key) or "").split(",") for key in ("host", "hostaddr", "port")}
    count = max(len(lists["host"]), len(lists["hostaddr"]))
    if count == 1 and len(lists["port"]) == 1:
        return [parameters]
    for key, values in lists.items():
        if values == [""] or (key == "port" and len(values) == 1):
            lists[key] = values * count
        elif len(values) != count:
            raise psycopg.OperationalError(f"the URL has {count} hosts, and {len(values)} values of {key}")
    return [{**parameters, **{key: values[n] for key, values in lists.items()}} for n in range(count)]


async def _addresses(parameters: Parameters) -> list[str]:
    """The addresses to try; an empty string when libpq needs no look-up."""
    host = _setting(parameters, "host")
    if not host or host.startswith(("/", "@")) or _setting(parameters, "hostaddr"):
        return [""]
    try:
        return [str(ip_address(host))]
    except ValueError:
        port = _setting(parameters, "port") or "5432"
        found = await trio.socket.getaddrinfo(host, port, proto=socket.IPPROTO_TCP, type=socket.SOCK_STREAM)
        return [str(address[0]) for *_, address in found]


def _setting(parameters: Parameters, name: str) -> str | None:
    """A connection parameter as libpq finds it: given, from the environment, or its default."""
    # An older libpq does not know them all.
    variable, default = _defaults().get(name, ("", ""))
    return str(parameters.get(name) or os.environ.get(variable) or default) or None


@cache
def _defaults() -> dict[str, tuple[str, str]]:
    """The variable of the environment and the default of each connection parameter."""
    return {
        option.keyword.decode(): ((option.envvar or b"").decode(), (option.compiled or b"").decode())
        for option in pq.Conninfo.get_defaults()
    }


def _timeout(parameters: Parameters) -> int:
    value: Any = _setting(parameters, "connect_timeout")
    try:
        seconds = int(value or 0)
    except ValueError:
        raise psycopg.ProgrammingError(f"connect_timeout must be a whole number of seconds, not {value!r}") from None
    return max(seconds, CONNECT_TIMEOUT_MIN_S) if seconds > 0 else CONNECT_TIMEOUT_S
