"""Opens a connection to the data server that a URL means: its only host, a node of its cluster, or its primary."""

import random
from contextlib import closing, suppress
from functools import partial
from typing import Final

import trio

from host.base.errors import ServiceUnavailable
from host.base.restart_policy import backoff_s
from host.services.redis import faults
from host.services.redis.faults import Obstructed
from host.services.redis.replies import BECAME_REPLICA
from host.services.redis.sentinel import Sentinels, monitored_names
from host.services.redis.server import Connection as Connection
from host.services.redis.server import open_server
from host.services.redis.transport import BROKEN as BROKEN
from host.services.redis.transport import describe as describe
from host.services.redis.turns import ask_in_turn
from host.services.redis.url import RedisAddress

# Delays before reconnecting: doubled from the first to the longest, then for ever; the jitter keeps hosts apart.
BACKOFF_FIRST_S: Final = 0.05
BACKOFF_MAX_S: Final = 2.0


def reconnect_delay_s(failures: int) -> float:
    """How long to wait after that many failures in a row (from 1)."""
    return backoff_s(failures, random.random(), BACKOFF_MAX_S, BACKOFF_FIRST_S)


async def open_connection(
    address: RedisAddress, client_name: str, timeout_s: float, *, primary_only: bool = False, is_node: bool = False
) -> Connection:
    """Connect and introduce ourselves. Each server has `timeout_s` to answer. Cancelled, it leaves nothing open.

    With Sentinels, the connection leads to the current primary, and ends when they name another. Of several other
    hosts, it leads to the first node of a cluster that answers. A proxy that calls itself a cluster and takes any keys
    together counts as a single server. `is_node` saves that question for an address that a cluster has named.

    Raises:
        Obstructed: the URL does not fit the servers. It is a `ServiceUnavailable` with the cause and the remedy.
        ServiceUnavailable: nobody there, wrong password, still loading, or no answer in time; with `primary_only`
            also a replica.
    """
    prefix = f"Redis at {address} cannot be used: "
    open_host = partial(_open_host, address, client_name, timeout_s, primary_only, is_node)
    try:
        if address.primary_name is not None:
            return await Sentinels.of(address).open_primary(client_name, timeout_s)
        if address.more_hosts:
            return await ask_in_turn(address.each_host(), open_host, Connection.close)
        return await open_host(address)
    except Obstructed as error:
        raise Obstructed(error.obstacle, prefix) from None
    except ServiceUnavailable as error:
        raise ServiceUnavailable(f"{prefix}{error}") from error.__cause__


async def _open_host(
    address: RedisAddress, client_name: str, timeout_s: float, primary_only: bool, is_node: bool, server: RedisAddress
) -> Connection:
    connection = await open_server(server, client_name, timeout_s, may_be_proxy=not (is_node or address.more_hosts))
    if connection.mode == "sentinel":
        names: list[str] = []
        with closing(connection), suppress(*BROKEN), trio.move_on_after(timeout_s):
            names = await monitored_names(connection)
        raise Obstructed(faults.sentinel_in_plain_url(address, names))
    if address.more_hosts and connection.mode != "cluster":
        connection.close()
        raise Obstructed(faults.several_hosts_without_cluster(server))
    if primary_only and connection.is_replica:
        connection.close()
        raise ServiceUnavailable(BECAME_REPLICA)
    return connection
