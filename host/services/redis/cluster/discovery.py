"""Opens connections to the nodes of a cluster, and finds the cluster when no link to it works."""

import ssl
from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from typing import Final

import trio

from host.base.errors import ServiceUnavailable
from host.services.redis.cluster.keys import KeyFinder
from host.services.redis.cluster.topology import QUESTIONS, Topology, read_topology
from host.services.redis.connection import BROKEN, Connection, describe, open_connection
from host.services.redis.link import LinkSettings
from host.services.redis.turns import ask_in_turn
from host.services.redis.url import RedisAddress
from host.services.redis.verbs import pack_words

_COMMAND: Final = pack_words(("COMMAND",))


class NoCluster(Exception):
    """The cluster is gone, and the URL leads to a single server now. Never leaves the Redis service."""


class _SingleServer(ServiceUnavailable):
    """A node's address leads to a server that would take any key."""


class Discovery:
    """The way into the cluster that `address` names. It teaches `keys` the commands of the first node that answers."""

    def __init__(self, address: RedisAddress, settings: LinkSettings, keys: KeyFinder) -> None:
        self._seeds = address.each_host()
        self._settings = settings
        self._keys = keys

    async def connect(self, address: RedisAddress) -> Connection:
        """Open a connection to one node.

        Nodes often announce IP addresses, while their certificate has the name in the URL. So a certificate may have
        the announced name or the name of a seed.

        Raises:
            ServiceUnavailable: as `open_connection`, or the server is not in cluster mode.
        """
        name, timeout_s = self._settings.client_name, self._settings.connect_timeout_s
        others = list(dict.fromkeys(seed.host for seed in self._seeds if seed.host != address.host))
        while True:
            try:
                connection = await open_connection(address, name, timeout_s, is_node=True)
                break
            except ServiceUnavailable as error:
                if not others or not _is_certificate_refused(error):
                    raise
                address = replace(address, tls_name=others.pop(0))
        if connection.mode != "cluster":
            connection.close()
            raise _SingleServer(f"the server at {address.hosts_text} is not in cluster mode")
        return connection

    async def find(self, known: Sequence[RedisAddress]) -> Topology:
        """Ask the seeds and the `known` nodes. A node that finds the cluster in order is preferred.

        Raises:
            ServiceUnavailable: no node has answered.
            NoCluster: no node has answered, and the URL's only host is a single server.
        """
        doubtful: list[Topology] = []
        single_servers: list[RedisAddress] = []

        async def ask(address: RedisAddress) -> Topology:
            try:
                with closing(await self.connect(address)) as connection:
                    topology = await self._ask(address, connection)
            except _SingleServer:
                single_servers.append(address)
                raise
            if topology.is_down or topology.ranges == ():
                doubtful.append(topology)
                raise ServiceUnavailable("it says that the cluster is down")
            return topology

        try:
            return await ask_in_turn(list(dict.fromkeys([*self._seeds, *known])), ask)
        except ServiceUnavailable:
            if doubtful:
                return max(doubtful, key=lambda topology: topology.slots_served)
            if len(self._seeds) == 1 and self._seeds[0] in single_servers:
                raise NoCluster from None
            raise

    async def _ask(self, address: RedisAddress, connection: Connection) -> Topology:
        questions = QUESTIONS if self._keys.has_learned else (*QUESTIONS, _COMMAND)
        with trio.move_on_after(self._settings.timeout_s):
            try:
                info, slots, own_id, *commands = await connection.exchange(b"".join(questions), len(questions))
            except BROKEN as error:
                raise ServiceUnavailable(describe(error)) from error
            topology = read_topology(address, info, slots, own_id)
            if commands:
                self._keys.learn(commands[0])
            return topology
        raise ServiceUnavailable(f"no answer within {self._settings.timeout_s:g} s")


def _is_certificate_refused(error: BaseException | None) -> bool:
    while error is not None and not isinstance(error, ssl.SSLCertVerificationError):
        error = error.__cause__
    return error is not None
