"""One connection to one Redis server: opened, introduced (AUTH, SELECT, HELLO, PING), and written and read.

The protocol is RESP2: every reply then belongs to a command, nothing is pushed between two replies, and the shapes
are those that redis-py has always returned. RESP3 would add push messages, which Quartet takes from a connection of
their own.
"""

import re
from collections.abc import Awaitable, Callable
from typing import Any, Final, Literal

import hiredis
import trio
from redis.exceptions import NoPermissionError

from host.base.errors import ServiceUnavailable
from host.services.redis import faults
from host.services.redis.calls import ConnectionLost
from host.services.redis.faults import Obstructed
from host.services.redis.replies import NOT_ENOUGH_DATA, ErrorReplies, reply_reader
from host.services.redis.transport import BROKEN, Transport, describe, open_transport
from host.services.redis.url import RedisAddress
from host.services.redis.verbs import pack_words

Mode = Literal["standalone", "cluster", "sentinel"]

_MODES: Final[dict[str, Mode]] = {"cluster": "cluster", "sentinel": "sentinel"}
# Their slots are near the first and the last, so that only a server for all slots has both.
_DISTANT_KEYS: Final = ("quartet:check:{06S}", "quartet:check:{6ZJ}")


class Connection:
    """One introduced connection. `exchange` is for one task at a time; who takes over `transport` uses it no more.

    `address` is the server's, and `mode` is its kind. `watch`, if set, must run while the connection serves: it ends
    the connection when another server becomes the primary. `ended_because` is the reason given to `end`.
    """

    def __init__(self, transport: Transport, address: RedisAddress | None = None) -> None:
        self.transport = transport
        self.address = address or RedisAddress()
        self.server_version = ""
        self.mode: Mode = "standalone"
        self.is_replica = False
        self.watch: Callable[[], Awaitable[None]] | None = None
        self.ended_because = ""
        self.errors = ErrorReplies()
        self._reader = reply_reader(self.errors)

    async def exchange(self, data: bytes, due: int) -> list[Any]:
        """Write `data` and read the `due` replies to it; error replies are returned, not raised.

        Cancelled, or when it raises, the connection is out of step: the caller must close it.

        Raises:
            ConnectionLost, OSError, trio.BrokenResourceError: see `BROKEN`.
        """
        await self.transport.send_all(data)
        return [await self.receive() for _ in range(due)]

    async def ask(self, *commands: tuple[str | bytes | int, ...]) -> list[Any]:
        """`exchange` for commands given as words."""
        return await self.exchange(b"".join([pack_words(command) for command in commands]), len(commands))

    async def receive(self) -> Any:
        """Wait for the next reply."""
        while (reply := self._reader.gets()) is NOT_ENOUGH_DATA:
            data = await self.transport.receive()
            if not data:
                raise ConnectionLost(self.ended_because or "Redis closed the connection")
            self._reader.feed(data)
        return reply

    def end(self, reason: str) -> None:
        """Break the connection from any task. Its user finds it lost, and closes it."""
        self.ended_because = reason
        self.transport.shut_down()

    def close(self) -> None:
        """Close at once. May be called again."""
        self.transport.close()


async def open_server(
    address: RedisAddress, client_name: str, timeout_s: float, *, may_be_proxy: bool = False
) -> Connection:
    """Connect to the first host of `address`, whatever kind of server it is. Cancelled, it leaves nothing open.

    With `may_be_proxy`, a server that calls itself a cluster is "standalone" if it takes keys of several slots at once.

    Raises:
        Obstructed: the server does not speak Redis's protocol, or it lacks the database.
        ServiceUnavailable: nobody there, wrong password, still loading, or no answer within `timeout_s`. The message
            is the reason alone, without the address.
    """
    with trio.move_on_after(timeout_s):
        try:
            connection = Connection(await open_transport(address), address)
            try:
                await _introduce(connection, address, client_name)
                if may_be_proxy and connection.mode == "cluster" and await _takes_any_keys(connection):
                    connection.mode = "standalone"
            except BaseException:
                connection.close()
                raise
            return connection
        except hiredis.ProtocolError:
            raise Obstructed(faults.not_redis(address)) from None
        except UnicodeError as error:
            raise ServiceUnavailable("the host name is malformed") from error
        except BROKEN as error:
            raise ServiceUnavailable(describe(error)) from error
    raise ServiceUnavailable(f"no answer within {timeout_s:g} s")


def fields_of(reply: object) -> dict[str, str]:
    """The text fields of a reply of INFO, or of a reply that lists names and values in turn. Empty for an error."""
    if isinstance(reply, bytes):
        return dict(re.findall(r"^(\w+):(.*?)\r?$", reply.decode(errors="replace"), re.MULTILINE))
    pairs = zip(reply[::2], reply[1::2], strict=False) if isinstance(reply, list) else ()
    return {
        name.decode(errors="replace"): value.decode(errors="replace")
        for name, value in pairs
        if isinstance(name, bytes) and isinstance(value, bytes)
    }


async def _introduce(connection: Connection, address: RedisAddress, client_name: str) -> None:
    commands: dict[str, tuple[str | int, ...]] = {}
    if address.password is not None:
        commands["AUTH"] = (*([address.username] if address.username else []), address.password)
    if address.db:
        commands["SELECT"] = (address.db,)
    # No ACL can deny HELLO, so the user needs no right to CLIENT, INFO or ROLE.
    commands |= {"HELLO": (2, "SETNAME", client_name), "PING": ()}
    answers = await connection.ask(*[(verb, *words) for verb, words in commands.items()])
    replies = dict(zip(commands, answers, strict=True))
    hello = fields_of(replies["HELLO"])
    # A Sentinel that needs no password is told from a data server even if it was given one.
    if isinstance(refusal := replies.get("AUTH"), Exception) and hello.get("mode") != "sentinel":
        # A server that does not know AUTH quotes the arguments.
        raise ServiceUnavailable(str(refusal).partition(", with args")[0])
    # An account without the right to PING is alive all the same; one that must log in first, or a server that
    # loads, is not.
    if isinstance(pong := replies["PING"], Exception) and not isinstance(pong, NoPermissionError):
        raise ServiceUnavailable(str(pong))
    if not isinstance(pong, Exception) and pong != b"PONG":
        raise Obstructed(faults.not_redis(address))
    if hello:
        connection.server_version = hello.get("version", "")
        connection.mode = _MODES.get(hello.get("mode", ""), "standalone")
        connection.is_replica = hello.get("role") == "replica"
    else:
        await _introduce_without_hello(connection, client_name)
    # A Sentinel has no databases. The caller has more to say about a Sentinel than that.
    if isinstance(refusal := replies.get("SELECT"), Exception) and connection.mode != "sentinel":
        if isinstance(refusal, ServiceUnavailable):
            raise refusal
        raise Obstructed(faults.no_database(address, refusal, is_cluster=connection.mode == "cluster"))


async def _takes_any_keys(connection: Connection) -> bool:
    """A node answers CROSSSLOT. A proxy before a cluster, or a server that only imitates one, counts the keys."""
    return isinstance((await connection.ask(("EXISTS", *_DISTANT_KEYS)))[0], int)


async def _introduce_without_hello(connection: Connection, client_name: str) -> None:
    """Servers and proxies that refuse HELLO serve everything else. Each of these commands may be denied, too."""
    _, info, role, slots, exists = await connection.ask(
        ("CLIENT", "SETNAME", client_name), ("INFO",), ("ROLE",), ("CLUSTER", "SLOTS"), ("EXISTS", "quartet:check")
    )
    fields = fields_of(info)
    role_name = role[0] if isinstance(role, list) and role else fields.get("role", "").encode()
    connection.server_version = fields.get("valkey_version") or fields.get("redis_version", "")
    connection.is_replica = role_name == b"slave"
    if mode := fields.get("server_mode") or fields.get("redis_mode"):
        connection.mode = _MODES.get(mode, "standalone")
    elif isinstance(slots, list):
        connection.mode = "cluster"
    elif role_name == b"sentinel" or "unknown command" in str(exists):
        connection.mode = "sentinel"
