"""Packs Redis commands, parses replies as redis-py does, and refuses commands that would disturb other callers."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final

import hiredis
import redis
from redis.client import EMPTY_RESPONSE, NEVER_DECODE
from redis.exceptions import DataError, ResponseError

from host.base.errors import HostError

# One command in RESP; TypeError for what is no str, bytes, memoryview, int or float. The stub of hiredis knows less.
pack_words: Callable[[tuple[Any, ...]], bytes] = hiredis.pack_command

Packable = str | bytes | int | float | bytearray | memoryview
# Options of redis-py's that are for its own connection and cache, none of them for the shape of a reply.
_OWN_OPTIONS: Final = ("keys", NEVER_DECODE, EMPTY_RESPONSE)
_VERBS_MAX: Final = 1024

_BLOCKING: Final = frozenset(
    {"BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP", "WAIT", "WAITAOF"}
)
_SESSION: Final = frozenset(
    {"MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH", "SELECT", "AUTH", "RESET", "QUIT", "ASKING"}
    | {"CLIENT TRACKING", "CLIENT CACHING", "CLIENT NO-TOUCH", "SCRIPT DEBUG"}
)
# These change how many replies come, or in which protocol: no connection of commands survives them.
_OUT_OF_STEP: Final = frozenset(
    {"SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE"}
    | {"MONITOR", "SYNC", "PSYNC", "HELLO", "HIMPORT", "CLIENT REPLY"}
)
_WITH_SUBCOMMAND: Final = frozenset({"CLIENT", "SCRIPT", "HIMPORT"})
_STREAM_READS: Final = frozenset({"XREAD", "XREADGROUP"})


@dataclass(frozen=True, slots=True)
class Verb:
    """Command metadata. `words` holds a multi-word name; `is_risky` means it needs further checks."""

    name: str
    words: tuple[bytes, ...]
    callback: Callable[..., Any] | None
    is_risky: bool


# A command's verb, its arguments with the name first, and its bytes.
Packed = tuple[Verb, tuple[Any, ...], bytes]

# A client that is never connected: only it hands out the functions that shape replies.
_CALLBACKS: Final[dict[str, Callable[..., Any]]] = dict(redis.Redis(protocol=2).response_callbacks)
_VERBS: Final[dict[Any, Verb]] = {}


def verb_of(name: str | bytes) -> Verb:
    """The command called `name`, perhaps of several words ("CLIENT LIST"). Remembered for the next time."""
    if (known := _VERBS.get(name)) is not None:
        return known
    words = (name.encode() if isinstance(name, str) else bytes(name)).split()
    if not words:
        raise DataError("a Redis command needs a name")
    upper = b" ".join(words).upper().decode(errors="replace")
    first = upper.split()[0]
    risky = _BLOCKING | _SESSION | _OUT_OF_STEP | _WITH_SUBCOMMAND | _STREAM_READS
    verb = Verb(upper, tuple(words) if len(words) > 1 else (), _CALLBACKS.get(upper), first in risky)
    if len(_VERBS) < _VERBS_MAX:
        _VERBS[name] = verb
    return verb


def pack(verb: Verb, args: tuple[Any, ...]) -> bytes:
    """The command in RESP, to be written as it is.

    Raises:
        redis.exceptions.DataError: an argument that is no string, bytes or number (None and bool are not).
    """
    command = (*verb.words, *args[1:]) if verb.words else args
    try:
        return pack_words(command)
    except TypeError:
        for arg in command:
            if isinstance(arg, bool) or not isinstance(arg, Packable):
                raise DataError(
                    f"{verb.name} got an argument of type {type(arg).__name__}: turn it into bytes, str, int or float"
                ) from None
        return pack_words(tuple(bytes(a) if isinstance(a, bytearray | memoryview) else a for a in command))


def shape(verb: Verb, reply: Any, options: dict[str, Any]) -> Any:
    """`reply` in redis-py's shape, or raised when it is an error.

    Raises:
        ServiceUnavailable: the server cannot do it now, and has done nothing.
        redis.exceptions.ResponseError: every other error reply.
    """
    if isinstance(reply, Exception):
        if EMPTY_RESPONSE in options and isinstance(reply, ResponseError):
            return options[EMPTY_RESPONSE]
        raise reply
    if (callback := verb.callback) is None:
        return reply
    if not options:
        return callback(reply)
    return callback(reply, **{name: value for name, value in options.items() if name not in _OWN_OPTIONS})


def refuse_on_shared(verb: Verb, args: Sequence[Any]) -> None:
    """Keep a command off the shared connection that would hold it up, or change it, for everybody.

    Raises:
        HostError: it would; the message names the way that works.
    """
    refuse_out_of_step(verb, args)
    if verb.name in _BLOCKING or block_s(verb, args) is not None:
        raise HostError(
            f"{verb.name} blocks the connection that all share: use `async with redis.dedicated() as connection`"
        )
    if names_of(verb, args) & _SESSION:
        raise HostError(
            f"{verb.name} changes the connection that all share: use `redis.pipeline()` for MULTI and EXEC, "
            "`redis.dedicated()` for anything else"
        )


def refuse_out_of_step(verb: Verb, args: Sequence[Any]) -> None:
    """Keep a command off every connection of commands that would unsettle which reply is whose.

    Raises:
        HostError: it would; the message names the way that works.
    """
    if names_of(verb, args) & _OUT_OF_STEP:
        raise HostError(f"{verb.name} does not answer with one reply: use `redis.pubsub()`, or a client of your own")


def names_of(verb: Verb, args: Sequence[Any]) -> set[str]:
    """The command's name with and without its subcommand, written "CLIENT REPLY" or "CLIENT", "REPLY"."""
    words = [*verb.name.split(), *(_upper(arg) for arg in args[1:2])]
    return {words[0], " ".join(words[:2])}


def block_s(verb: Verb, args: Sequence[Any]) -> float | None:
    """For how many seconds the command may wait at the server; infinity for 0, None when it does not wait at all.

    Arguments that Redis will refuse count as no wait: the error reply comes at once.
    """
    name = verb.name
    try:
        if name in _STREAM_READS:
            options = [_upper(arg) for arg in args[1:]]
            if "STREAMS" in options:
                options = options[: options.index("STREAMS")]
            if "BLOCK" not in options:
                return None
            seconds = float(options[options.index("BLOCK") + 1]) / 1000
        elif name in ("WAIT", "WAITAOF"):
            seconds = float(_upper(args[-1])) / 1000
        elif name in ("BLMPOP", "BZMPOP"):
            seconds = float(_upper(args[1]))
        elif name in _BLOCKING:
            seconds = float(_upper(args[-1]))
        else:
            return None
    except ValueError, IndexError:
        return 0.0
    return seconds if seconds > 0 else float("inf")


def _upper(arg: Any) -> str:
    if isinstance(arg, bytes | bytearray | memoryview):
        return bytes(arg).decode(errors="replace").upper()
    return str(arg).upper()
