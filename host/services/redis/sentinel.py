"""Finds the primary through Redis Sentinel and follows a failover (Redis documentation, "Sentinel client spec").

Every new connection asks the Sentinels in turn and verifies the role of the server that they name. The spec relies on
the Sentinels to disconnect the old primary's clients. They cannot do that while it is frozen, and after it thaws it
takes writes for several seconds. So one task also polls every Sentinel, and ends all connections to a former primary.
Polling needs no right to channels and misses no event.

A Sentinel that was cut off may name a former primary. Each failover has a higher configuration epoch, which tells the
newer answer from the older.
"""

from contextlib import closing, suppress
from dataclasses import dataclass
from functools import partial
from typing import Final
from weakref import WeakKeyDictionary

import trio
from redis.exceptions import NoPermissionError

from host.base.errors import ServiceUnavailable
from host.services.redis import faults
from host.services.redis.faults import Obstructed
from host.services.redis.rights import sentinel_rights_missing
from host.services.redis.server import Connection, fields_of, open_server
from host.services.redis.transport import BROKEN, describe
from host.services.redis.turns import ask_in_turn
from host.services.redis.url import RedisAddress

POLL_INTERVAL_S: Final = 0.25
# The poll replaces its connection to a Sentinel that is silent for this time.
POLL_TIMEOUT_S: Final = 2.0
# The poll leaves a Sentinel alone for this time after a failure.
POLL_RETRY_S: Final = 1.0
_PASSWORD_HINT: Final = " — add ?sentinel_password= to [redis] url, and check that its hosts are Sentinels"

_known: Final = trio.lowlevel.RunVar[dict[RedisAddress, "Sentinels"]]("sentinels")


@dataclass(frozen=True, slots=True)
class _Answer:
    """The primary that one Sentinel names. `epoch` is 0 if the Sentinel does not tell it."""

    sentinel: RedisAddress
    primary: RedisAddress
    epoch: int


class Sentinels:
    """The Sentinels of one URL, and the connections to their primary. All clients of one event loop share it."""

    def __init__(self, address: RedisAddress) -> None:
        assert address.primary_name is not None
        self._address = address
        self._name = address.primary_name
        self._order = list(address.each_host())
        self._current: _Answer | None = None
        self._last_named: dict[RedisAddress, RedisAddress] = {}
        self._connections: WeakKeyDictionary[Connection, RedisAddress] = WeakKeyDictionary()
        self._polling = trio.Lock()

    @classmethod
    def of(cls, address: RedisAddress) -> "Sentinels":
        """The shared instance for `address`."""
        _known.set(known := _known.get({}))
        if address not in known:
            known[address] = cls(address)
        return known[address]

    async def open_primary(self, client_name: str, timeout_s: float) -> Connection:
        """Connect to the current primary. The Sentinels and the primary each have `timeout_s`.

        Raises:
            ServiceUnavailable: no Sentinel names a primary, or that server cannot be used or is no primary.
        """
        answer = await self._find(client_name, timeout_s)
        named = f"the Sentinels name {answer.primary.hosts_text} as the primary"
        try:
            connection = await open_server(answer.primary, client_name, timeout_s)
        except Obstructed:
            raise
        except ServiceUnavailable as error:
            self._distrust(answer)
            raise ServiceUnavailable(f"{named}: {error}") from None
        if connection.is_replica or connection.mode != "standalone":
            connection.close()
            self._distrust(answer)
            raise ServiceUnavailable(f"{named}, but it has another role")
        if self._current is not None and self._current.primary != answer.primary:
            connection.close()
            raise ServiceUnavailable("the primary changed while the connection was opened")
        self._connections[connection] = answer.primary
        connection.watch = partial(self._watch, client_name)
        return connection

    async def _find(self, client_name: str, timeout_s: float) -> _Answer:
        outdated: list[_Answer] = []

        async def ask(sentinel: RedisAddress) -> _Answer:
            with closing(await self._open(sentinel, client_name, timeout_s)) as connection:
                answer = await self._ask(sentinel, connection, timeout_s)
            if self._is_outdated(answer):
                outdated.append(answer)
                raise ServiceUnavailable("it names a former primary")
            return answer

        try:
            answer = await ask_in_turn(tuple(self._order), ask)
        except ServiceUnavailable as error:
            if len(outdated) == len(self._order) and not self._polling.locked():
                # Sentinels that were set up anew count their epochs from 0.
                answer = max(outdated, key=lambda answer: answer.epoch)
            elif self._current is not None and (outdated or self._polling.locked()):
                # The known primary stays in use while a connection to it works, or only older news contradicts it.
                return self._current
            elif isinstance(error, Obstructed):
                raise
            else:
                hint = _PASSWORD_HINT if "Authentication required" in str(error) else ""
                raise ServiceUnavailable(f"no Sentinel names the primary ({error}){hint}") from None
        self._adopt(answer)
        self._last_named[answer.sentinel] = answer.primary
        return answer

    def _is_outdated(self, answer: _Answer) -> bool:
        """Whether the known primary outranks another one that `answer` names. At a tie it must be in use for that."""
        known = self._current
        if known is None or answer.primary == known.primary or self._is_news(answer, known):
            return False
        return answer.epoch < known.epoch or self._polling.locked()

    def _is_news(self, answer: _Answer, known: _Answer) -> bool:
        """Whether an answer that names another primary is newer than the known one.

        Where the epochs do not tell, it is newer if this Sentinel named the known primary before.
        """
        has_changed = self._last_named.get(answer.sentinel) == known.primary
        return answer.epoch > known.epoch or (has_changed and answer.epoch in (0, known.epoch))

    def _adopt(self, answer: _Answer) -> None:
        """Take the answer as the truth, ask its Sentinel first from now on, and leave every other server."""
        known = self._current
        if known is None or known.primary != answer.primary or known.epoch <= answer.epoch:
            self._current = answer
        self._order.sort(key=lambda sentinel: sentinel != answer.sentinel)
        for connection, server in list(self._connections.items()):
            if server != answer.primary:
                del self._connections[connection]
                connection.end(f"the Sentinels name {answer.primary.hosts_text} as the new primary")

    def _distrust(self, answer: _Answer) -> None:
        """The named server is of no use, so the next attempt starts with another Sentinel."""
        self._order.sort(key=lambda sentinel: sentinel == answer.sentinel)

    async def _watch(self, client_name: str) -> None:
        """Poll every Sentinel until cancelled. Of several callers one polls, and the others wait to take over."""
        async with self._polling, trio.open_nursery() as nursery:
            for sentinel in self._order:
                nursery.start_soon(self._poll, sentinel, client_name)

    async def _poll(self, sentinel: RedisAddress, client_name: str) -> None:
        while True:
            with suppress(ServiceUnavailable), closing(await self._open(sentinel, client_name, POLL_TIMEOUT_S)) as link:
                while True:
                    answer, known = await self._ask(sentinel, link, POLL_TIMEOUT_S), self._current
                    assert known is not None, "only a connection to a known primary has a watch"
                    if answer.epoch > known.epoch or (answer.primary != known.primary and self._is_news(answer, known)):
                        self._adopt(answer)
                    self._last_named[sentinel] = answer.primary
                    await trio.sleep(POLL_INTERVAL_S)
            await trio.sleep(POLL_RETRY_S)

    async def _open(self, sentinel: RedisAddress, client_name: str, timeout_s: float) -> Connection:
        connection = await open_server(sentinel, client_name, timeout_s)
        if connection.mode != "sentinel":
            connection.close()
            raise Obstructed(faults.data_server_in_sentinel_url(sentinel))
        return connection

    async def _ask(self, sentinel: RedisAddress, connection: Connection, timeout_s: float) -> _Answer:
        try:
            with trio.fail_after(timeout_s):
                # During a failover only the second command has the new address. It comes last, so that the address
                # is never older than the epoch.
                state, named = await connection.ask(
                    ("SENTINEL", "MASTER", self._name), ("SENTINEL", "GET-MASTER-ADDR-BY-NAME", self._name)
                )
                if named is None:
                    raise Obstructed(faults.unknown_primary(self._name, await monitored_names(connection)))
        except trio.TooSlowError:
            raise ServiceUnavailable(f"no answer within {timeout_s:g} s") from None
        except BROKEN as error:
            raise ServiceUnavailable(describe(error)) from None
        match named:
            case [bytes(host), bytes(port)] if port.isdigit():
                epoch = fields_of(state).get("config-epoch", "")
                primary = self._address.at(host.decode(errors="replace"), int(port))
                return _Answer(sentinel, primary, int(epoch) if epoch.isdecimal() else 0)
            case NoPermissionError():
                raise Obstructed(sentinel_rights_missing(sentinel.username))
        raise ServiceUnavailable(f"its answer is no address: {named}")


async def monitored_names(sentinel: Connection) -> list[str]:
    """The names of the primaries that a Sentinel monitors; empty if it does not tell. Raises one of `BROKEN`."""
    (primaries,) = await sentinel.ask(("SENTINEL", "MASTERS"))
    return sorted(fields_of(one).get("name", "") for one in primaries) if isinstance(primaries, list) else []
