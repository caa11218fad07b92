"""Finds the SQL that depends on a session, which a transaction pooler does not give its clients.

Only the text is read, with the bodies of DO blocks. What a stored function or dynamic SQL does stays unseen.
Source of the lexical rules: PostgreSQL 17, section 4.1, "Lexical Structure".
"""

import re
from collections.abc import Iterator
from enum import IntEnum
from functools import lru_cache
from typing import Final, NamedTuple

import psycopg

from host.base.errors import HostError
from host.services.postgres.queries import CACHED_QUERY_CHARACTERS_MAX, Statement

SESSION_URL_REMEDY: Final = "set [postgres] session_url to a direct or session-mode address of the same database"


class Span(IntEnum):
    """For how long a statement must keep its server connection."""

    TRANSACTION = 1
    """It reads what an earlier statement has left, which is there within one transaction."""
    LOAN = 2
    """It leaves something, which may end when the borrower gives the connection back."""
    SESSION = 3
    """It works only between transactions."""


class Need(NamedTuple):
    """What needs a session, for how long, and what works without one."""

    what: str
    span: Span
    instead: str = ""


class SessionNeeded(HostError, psycopg.NotSupportedError):
    """A statement needs a session, and the connection leads through a transaction pooler. It was not sent."""

    @classmethod
    def of(cls, need: Need) -> "SessionNeeded":
        """The error that names the remedies."""
        instead = f"{need.instead}, or " if need.instead else ""
        return cls(
            f"{need.what} needs a session, and Postgres is behind a transaction pooler: "
            f"{instead}use connection() and {SESSION_URL_REMEDY}"
        )


LISTEN: Final = Need("LISTEN", Span.SESSION)
_LOCK: Final = Need("a session's advisory lock", Span.SESSION, "take pg_advisory_xact_lock in a transaction")
_SET: Final = Need("SET", Span.LOAN, "use SET LOCAL in a transaction")
_SET_CONFIG: Final = Need("set_config(…, false)", Span.LOAN, "use set_config(…, true) in a transaction")
_TEMPORARY: Final = Need("a temporary object", Span.LOAN, "create a table with ON COMMIT DROP in a transaction")
HELD_CURSOR: Final = Need("a cursor WITH HOLD", Span.LOAN, "read the cursor within its transaction")
_SEQUENCE: Final = Need("currval() or lastval()", Span.TRANSACTION, "use RETURNING or a transaction")

_COMMANDS: Final = {
    b"listen": LISTEN,
    b"unlisten": Need("UNLISTEN", Span.SESSION),
    b"set": _SET,
    b"reset": Need("RESET", Span.LOAN, "use SET LOCAL … TO DEFAULT in a transaction"),
    b"prepare": Need("PREPARE", Span.LOAN, "send the statement itself"),
    b"deallocate": Need("DEALLOCATE", Span.LOAN),
    b"discard": Need("DISCARD", Span.LOAN),
    b"load": Need("LOAD", Span.LOAN),
}
_WITHIN_TRANSACTION: Final = frozenset(
    {(b"set", b"local"), (b"set", b"transaction"), (b"set", b"constraints"), (b"prepare", b"transaction")}
)
_AFTER_COMMAND: Final = re.compile(rb"(?!(end|when|else|is|and|or|in|not|like)$)[\w\x80-\xff]|\*$")
_LOCK_FUNCTION: Final = re.compile(rb"pg_(try_)?advisory_(un)?lock(_shared|_all)?")
_CREATES_TEMPORARY: Final = re.compile(
    rb"create (or replace )?(global |local )?temp(orary)? |create (or replace )?\w+ (if not exists )?pg_temp \. "
    rb"|(select|with) .*(?<!insert )(?<!merge )into (global |local )?temp(orary)? (?!from |where )\w"
)
# Most statements have none of these, and need no closer look.
_SUSPECT: Final = re.compile(
    rb"listen|set|prepare|deallocate|discard|load|hold|temp|advisory_(un)?lock|currval|lastval"
)
_TOKEN: Final = re.compile(
    rb"""--[^\n\r]*+ | /\*
    | e'(?:[^'\\]++|\\.|'')*+'? | '(?:[^']++|'')*+'? | "(?:[^"]++|"")*+"?
    | (?P<quote>\$(?:[a-z_\x80-\xff][\w\x80-\xff]*+)?\$) | \$\d++ | [\w\x80-\xff][\w$\x80-\xff]*+ | \S""",
    re.VERBOSE | re.DOTALL,
)
_COMMENT_MARK: Final = re.compile(rb"/\*|\*/")
# In PL/pgSQL a statement also begins after these.
_BLOCK_WORDS: Final = frozenset({b";", b"begin", b"then", b"else", b"loop"})
_TRUE: Final = frozenset({b"true", b"t", b"on", b"yes", b"1", b"\x01"})


def session_need(statement: Statement) -> Need | None:
    """What in the statement needs a session for longest, None if nothing does."""
    text = statement.text
    needs, switches = (_read_cached if len(text) <= CACHED_QUERY_CHARACTERS_MAX else _read)(text)
    values = statement.values or ()
    if any(number > len(values) or bytes(values[number - 1] or b"") not in _TRUE for number in switches):
        needs = (*needs, _SET_CONFIG)
    return max(needs, key=lambda need: need.span) if needs else None


def _read(text: bytes) -> tuple[tuple[Need, ...], tuple[int, ...]]:
    """The needs of a text, and the numbers of the parameters that say whether a `set_config` is local."""
    text = text.lower()
    if not _SUSPECT.search(text):
        return (), ()
    needs: list[Need] = []
    switches: list[int] = []
    for words in _statements(text, frozenset({b";"})):
        if (need := _need_of_command(words)) is not None:
            needs.append(need)
        for index, word in enumerate(words[:-1]):
            if words[index + 1] != b"(":
                continue
            if _LOCK_FUNCTION.fullmatch(word):
                needs.append(_LOCK)
            elif word in (b"currval", b"lastval") and b"nextval" not in text and b"insert" not in text:
                needs.append(_SEQUENCE)
            elif word == b"set_config":
                is_local = _last_argument(words, index + 2)
                if re.fullmatch(rb"\$[1-9]\d{0,4}", is_local):
                    switches.append(int(is_local[1:]))
                elif is_local.strip(b"'") not in _TRUE:
                    needs.append(_SET_CONFIG)
    return tuple(needs), tuple(switches)


_read_cached = lru_cache(1000)(_read)


def _need_of_command(words: list[bytes]) -> Need | None:
    if len(words) < 2:
        return None
    first, second = words[:2]
    if first in _COMMANDS:
        # A variable or a column in a DO block may have the name of a command.
        is_command = second.endswith(b"'") if first == b"load" else _AFTER_COMMAND.match(second) is not None
        return _COMMANDS[first] if is_command and (first, second) not in _WITHIN_TRANSACTION else None
    plain = b" ".join(b"''" if word.endswith(b"'") else word for word in words) + b" "
    if first == b"declare" and b" cursor with hold for " in plain:
        return HELD_CURSOR
    if _CREATES_TEMPORARY.match(plain) and b" on commit drop " not in plain:
        return _TEMPORARY
    return None


def _last_argument(words: list[bytes], start: int) -> bytes:
    """The last argument of the call whose arguments begin at `start`, without spaces and without a cast."""
    depth = 0
    last: list[bytes] = []
    for index in range(start, len(words)):
        word = words[index]
        depth += (word in (b"(", b"[")) - (word in (b")", b"]"))
        if depth < 0:
            break
        if word == b"," and depth == 0:
            last.clear()
        else:
            last.append(word)
    return re.sub(rb"::bool(ean)?$", b"", b"".join(last))


def _statements(text: bytes, separators: frozenset[bytes]) -> Iterator[list[bytes]]:
    """The words of each statement, and of each statement in the body of an outermost DO."""
    words: list[bytes] = []
    for token in tokens(text):
        if token in separators:
            yield words
            # The declarations of PL/pgSQL go on until BEGIN, and each begins with the name of a variable.
            is_declaring = separators is _BLOCK_WORDS and words[:1] == [b"declare"] and token != b"begin"
            words = words[:1] if is_declaring else []
        elif words[:1] == [b"do"] and token.endswith(b"'") and separators is not _BLOCK_WORDS:
            yield from _statements(token.removeprefix(b"e")[1:-1].replace(b"''", b"'"), _BLOCK_WORDS)
        else:
            words.append(token)
    yield words


def tokens(text: bytes) -> Iterator[bytes]:
    """Words, signs and strings, without comments. Every string has single quotes, and every quoted name is `_`."""
    position = 0
    while (found := _TOKEN.search(text, position)) is not None:
        token, position = found[0], found.end()
        if token == b"/*":
            position = _end_of_comment(text, position)
        elif found["quote"]:
            end = text.find(token, position)
            end = len(text) if end < 0 else end
            yield b"'" + text[position:end].replace(b"'", b"''") + b"'"
            position = end + len(token)
        elif token.startswith(b'"'):
            # psycopg's `sql.Identifier` quotes the system's names, too.
            yield token.strip(b'"') if re.fullmatch(rb'"(pg_\w+|set_config)"', token) else b"_"
        elif not token.startswith(b"--"):
            yield token


def _end_of_comment(text: bytes, position: int) -> int:
    depth = 1
    for mark in _COMMENT_MARK.finditer(text, position):
        depth += 1 if mark[0] == b"/*" else -1
        if depth == 0:
            return mark.end()
    return len(text)
