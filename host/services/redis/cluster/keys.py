"""Finds the keys among the arguments of a command.

The server's COMMAND gives the keys that have fixed positions, also for commands that are newer than this code. The
tables here give those that move with the arguments, which Redis 6 does not describe. For a user who may not run
COMMAND, the tables give the rest, too. A wrong guess costs a redirection, for the server checks every command.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final

from host.services.redis.verbs import Verb

# The first key, the last key (negative: from the end) and the step, as COMMAND has them. A first key of 0 means none.
_Positions = tuple[int, int, int]

_WITHOUT_COMMAND: Final[dict[str, _Positions]] = {
    name: positions
    for positions, names in {
        (0, 0, 0): "ACL AUTH BGREWRITEAOF BGSAVE CLIENT CLUSTER COMMAND CONFIG DBSIZE DEBUG DISCARD ECHO EXEC FLUSHALL "
        "FLUSHDB FUNCTION INFO KEYS LASTSAVE LATENCY LOLWUT MEMORY MODULE MULTI PING PUBLISH PUBSUB RANDOMKEY ROLE "
        "SAVE SCAN SCRIPT SELECT SLOWLOG TIME UNWATCH WAIT WAITAOF",
        (1, -1, 1): "DEL EXISTS MGET PFCOUNT PFMERGE SDIFF SDIFFSTORE SINTER SINTERSTORE SUNION SUNIONSTORE TOUCH "
        "UNLINK WATCH",
        (1, -1, 2): "MSET MSETNX",
        (1, -2, 1): "BLPOP BRPOP BZPOPMAX BZPOPMIN",
        (1, 2, 1): "BLMOVE BRPOPLPUSH COPY GEOSEARCHSTORE LCS LMOVE RENAME RENAMENX RPOPLPUSH SMOVE ZRANGESTORE",
        (2, 2, 1): "OBJECT XGROUP XINFO",
        (2, -1, 1): "BITOP",
    }.items()
    for name in names.split()
}
# Where the number of keys stands. The keys follow it.
_COUNT_AT: Final = {
    name: place
    for place, names in {
        1: "LMPOP MSETEX SINTERCARD ZDIFF ZINTER ZINTERCARD ZMPOP ZUNION",
        2: "BLMPOP BZMPOP EVAL EVAL_RO EVALSHA EVALSHA_RO FCALL FCALL_RO ZDIFFSTORE ZINTERSTORE ZUNIONSTORE",
    }.items()
    for name in names.split()
}
# Where the options begin, of which STORE and STOREDIST name a second key.
_STORE_FROM: Final = {"SORT": 2, "GEORADIUS": 6, "GEORADIUSBYMEMBER": 5}
# Where the options begin, which end with STREAMS.
_STREAMS_FROM: Final = {"XREAD": 1, "XREADGROUP": 4}
_WITH_SUBCOMMAND: Final = frozenset({"CONFIG", "FUNCTION", "MEMORY", "PUBSUB", "SCRIPT"})


class KeyFinder:
    """Knows the key positions of one cluster's commands."""

    def __init__(self) -> None:
        self.has_learned = False
        self._positions = {**_WITHOUT_COMMAND, "MEMORY USAGE": (2, 2, 1)}
        self._with_subcommand = set(_WITH_SUBCOMMAND)

    def learn(self, reply: object) -> None:
        """Take the positions from the reply to COMMAND. An error reply leaves the tables in force."""
        self.has_learned = True
        for entry in reply if isinstance(reply, list) else ():
            with suppress(TypeError, ValueError, AttributeError):
                name, _arity, _flags, first, last, step, *more = entry
                name = name.decode().upper().replace("|", " ")
                self._positions[name] = (int(first), int(last), max(int(step), 1))
                if subcommands := more[3:] and more[3]:
                    self._with_subcommand.add(name)
                    self.learn(subcommands)

    def name_of(self, verb: Verb, words: Sequence[Any]) -> str:
        """The command's name in capitals, with its subcommand if it has one that matters here."""
        name = verb.name.partition(" ")[0] if verb.words else verb.name
        if name in self._with_subcommand and len(words) > 1:
            return f"{name} {as_bytes(words[1]).decode(errors='replace').upper()}"
        return name

    def keys_of(self, name: str, words: Sequence[Any]) -> list[bytes]:
        """The keys of a command, in its order. A malformed command may get none: every node refuses it."""
        try:
            return [as_bytes(key) for key in self._find(name, words)]
        except ValueError, IndexError:
            return []

    def _find(self, name: str, words: Sequence[Any]) -> Sequence[Any]:
        if (place := _COUNT_AT.get(name)) is not None:
            step = 2 if name == "MSETEX" else 1
            keys = words[place + 1 : place + 1 + max(int(as_bytes(words[place])), 0) * step : step]
            return [words[1], *keys] if name.endswith("STORE") else keys
        if (place := _STREAMS_FROM.get(name)) is not None:
            streams = words[_capitals(words).index(b"STREAMS", place) + 1 :]
            return streams[: len(streams) // 2]
        if (place := _STORE_FROM.get(name)) is not None:
            options = list(enumerate(_capitals(words)))[place:-1]
            return [words[1], *[words[at + 1] for at, option in options if option in (b"STORE", b"STOREDIST")][-1:]]
        if name == "MIGRATE":
            return [words[3]] if words[3] else words[_capitals(words).index(b"KEYS", 6) + 1 :]
        positions = self._positions
        first, last, step = positions.get(name) or positions.get(name.partition(" ")[0]) or (1, 1, 1)
        return words[first : (last + 1) or None : step] if first else ()


def as_bytes(word: Any) -> bytes:
    """An argument as the server receives it."""
    if isinstance(word, str):
        return word.encode()
    return repr(word).encode() if isinstance(word, int | float) else bytes(word)


def _capitals(words: Sequence[Any]) -> list[bytes]:
    return [as_bytes(word).upper() for word in words]
