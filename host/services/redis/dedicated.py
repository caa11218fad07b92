"""A Redis connection reserved for one task: for blocking commands and WATCH … MULTI … EXEC."""

from typing import Any

import trio

from host.base.errors import OutcomeUnknown, ServiceUnavailable
from host.services.redis.commands import Commands
from host.services.redis.connection import BROKEN, Connection, describe
from host.services.redis.pipeline import Pipeline
from host.services.redis.replies import BECAME_REPLICA
from host.services.redis.verbs import block_s, pack, refuse_out_of_step, shape, verb_of


class Dedicated(Commands):
    """redis-py's commands, one at a time, by one task at a time.

    A command has `timeout_s` for its reply, and one that blocks what it asked the server for on top (`BLPOP key 0`
    waits for ever: put a cancel scope round it). A command cancelled or overdue closes the connection, as its reply
    is still to come; what it pops at the server in that moment is lost, as with every Redis client.
    """

    def __init__(self, connection: Connection, timeout_s: float) -> None:
        self._connection = connection
        self._timeout_s = timeout_s
        self.closed_because = ""
        self._is_busy = False

    def pipeline(self, transaction: bool = True) -> Pipeline:
        """A pipeline over this connection; after `watch`, it raises WatchError when a watched key has changed."""
        return Pipeline(self._execute_packed, transaction=transaction)  # type: ignore[abstract]

    async def execute_command(self, *args: Any, **options: Any) -> Any:
        """Send a command and return its reply in redis-py's shape.

        Raises:
            ServiceUnavailable: the connection was closed before, or the server cannot do it now; nothing was done.
            OutcomeUnknown: sent, and the connection was lost, or the time is up. The connection is closed.
            redis.exceptions.ResponseError: every other error reply.
            HostError: a command after which replies would not match commands any more.
            trio.BusyResourceError: another task is at it.
        """
        verb = verb_of(args[0])
        if verb.is_risky:
            refuse_out_of_step(verb, args)
        timeout_s = self._timeout_s + (block_s(verb, args) or 0.0)
        reply = (await self.exchange(pack(verb, args), 1, timeout_s))[0]
        return shape(verb, reply, options)

    async def _execute_packed(self, data: bytes, due: int) -> list[Any]:
        return await self.exchange(data, due, self._timeout_s)

    async def _require_usable(self) -> None:
        if self._is_busy:
            raise trio.BusyResourceError("another task is using this dedicated Redis connection: open one per task")
        await trio.lowlevel.checkpoint_if_cancelled()
        if self.closed_because:
            raise ServiceUnavailable(f"this dedicated Redis connection is closed: {self.closed_because}")

    async def exchange(self, data: bytes, due: int, timeout_s: float) -> list[Any]:
        """Send `data` and return the `due` replies to it. It raises as `execute_command`, but returns error replies."""
        if self._connection.ended_because:
            self.close(self._connection.ended_because)
        await self._require_usable()
        self._is_busy = True
        try:
            with trio.move_on_after(timeout_s):
                replies = await self._connection.exchange(data, due)
                if self._connection.errors.is_replica:
                    self.close(BECAME_REPLICA)
                return replies
            self.close(f"Redis did not answer within {timeout_s:g} s")
        except BROKEN as error:
            self.close(describe(error))
        except BaseException:
            self.close("a command was cancelled before its reply came")
            raise
        finally:
            self._is_busy = False
        raise OutcomeUnknown(f"the dedicated connection to Redis was lost before the reply came: {self.closed_because}")

    def close(self, reason: str) -> None:
        """Close at once; later commands are refused with `reason`."""
        self.closed_because = self.closed_because or reason
        self._connection.close()
