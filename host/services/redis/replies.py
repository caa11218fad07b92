"""Error replies as exceptions; those that mean "not now" are `ServiceUnavailable`.

"Not now": the command was right, had no effect, and can work later. The server says so by the first word of its reply
("OOM command not allowed when used memory > 'maxmemory'"). The word is further inside where a transaction is given up
for it, and where a script of a Redis before 7 met it.
"""

import re
from collections.abc import Callable
from typing import Any, Final

import hiredis
from redis.connection import DefaultParser
from redis.crc import REDIS_CLUSTER_HASH_SLOTS
from redis.exceptions import ConnectionError as RedisConnectionError
from redis.exceptions import ResponseError

from host.base.errors import OutcomeUnknown, ServiceUnavailable
from host.services.redis.counters import Counters
from host.services.redis.faults import PublishRefused

NOT_ENOUGH_DATA: Final = object()
BECAME_REPLICA: Final = "the server is a replica now, and takes no writes"

_NOT_NOW: Final = re.compile(
    r"(?:EXECABORT Transaction discarded because of: "
    r"|(?:ERR Error running script \(call to \w+\): @user_script:\d+: )?@user_script: \d+: -)?"
    r"(OOM|READONLY|MISCONF|LOADING|CLUSTERDOWN|MASTERDOWN|NOREPLICAS|BUSY|TRYAGAIN|UNBLOCKED force unblock) "
)
# The first is the answer to writes, the second to commands that block when their server stops being the primary.
_REPLICA: Final = ("READONLY", "UNBLOCKED force unblock")
# A cluster node's own words, in full: a script may return an error with the same first word after it has written.
_TRY_AGAIN: Final = re.compile(r"TRYAGAIN Multiple keys request during rehashing of slot$|UNBLOCKED force unblock ")
_CLUSTER_DOWN: Final = re.compile(
    r"CLUSTERDOWN (?:The cluster is down(?: and only accepts read commands)?|Hash slot not served)$"
)
_REDIRECTION: Final = re.compile(r"(?:MOVED|ASK) (\d{1,5}) \S*:\d{1,5}$")
# Not inside a script, which may have written before.
_PUBLISH_REFUSED: Final = re.compile(
    r"NOPERM (?:No|this user has no|User \S+ has no) permissions to "
    r"(?:access (?:a channel|one of the channels|the '.*' channel)|run the 'publish' command)(?!.* script: )"
)
_SCRIPT_INTERRUPTED: Final = re.compile(
    r"ERR .*(?:[Aa]ttempted to access a non local key|multiple keys command during slot rehashing)"
)

_parse_error: Final[Callable[[str], Exception]] = DefaultParser.parse_error


class TryAgain(ServiceUnavailable):
    """The command had no effect, and a cluster can take it in a moment: its slot is moving, or has a new primary."""


class ClusterDown(TryAgain):
    """The command had no effect, because a slot of the cluster has no primary."""


class ScriptInterrupted(OutcomeUnknown, ResponseError):
    """A cluster node stopped a script at a key that it does not have. The script's earlier writes stay."""


class ErrorReplies:
    """Makes the exceptions for the error replies of one connection, and remembers what they say of the server.

    `is_replica`: the server takes no writes, because another one is the primary now. The connection should be replaced:
    its address may lead to the new primary.
    """

    __slots__ = ("_counters", "is_replica")

    def __init__(self, counters: Counters | None = None) -> None:
        self._counters = counters or Counters()
        self.is_replica = False

    def __call__(self, text: str) -> Exception:
        """The exception for an error reply: `ServiceUnavailable`, or redis-py's for every other error."""
        if text.startswith(("MOVED", "ASK")) and not _is_redirection(text):
            return ResponseError(text)
        if _PUBLISH_REFUSED.match(text):
            return PublishRefused(f"Redis refuses to publish: {text}")
        if _SCRIPT_INTERRUPTED.match(text):
            return ScriptInterrupted(f"a script was stopped: it uses a key outside KEYS, or its slot is moving: {text}")
        error = _parse_error(text)
        not_now = _NOT_NOW.match(text)
        # Of redis-py's, these are no fault of the command either: too many clients, or a password that is refused.
        if not_now is None and not isinstance(error, RedisConnectionError):
            return error
        self._counters.refusals_total += 1
        self.is_replica = self.is_replica or (not_now is not None and not_now[1] in _REPLICA)
        kind = ClusterDown if _CLUSTER_DOWN.match(text) else TryAgain if _TRY_AGAIN.match(text) else ServiceUnavailable
        return kind(f"Redis refuses commands: {text}")


def reply_reader(errors: ErrorReplies) -> Any:
    """A parser of RESP whose `gets()` returns `NOT_ENOUGH_DATA` when there is no whole reply."""
    return hiredis.Reader(replyError=errors, notEnoughData=NOT_ENOUGH_DATA)


def _is_redirection(text: str) -> bool:
    """Whether it is a node's MOVED or ASK. A script's error may begin like one, and redis-py cannot parse that."""
    found = _REDIRECTION.match(text)
    return found is not None and int(found[1]) < REDIS_CLUSTER_HASH_SLOTS
