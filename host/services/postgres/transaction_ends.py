"""Finds the statements of an SQL script that end the transaction which the script runs in.

Sources: PostgreSQL 17, "SQL Commands": COMMIT, END, ROLLBACK, ABORT, PREPARE TRANSACTION and CREATE FUNCTION.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import pairwise
from typing import Final

from host.services.postgres.session_needs import tokens

_ENDING: Final = frozenset({b"commit", b"end", b"rollback", b"abort"})


@dataclass(slots=True)
class TransactionUse:
    """Whether a script ends its transaction, and whether a transaction is open after its last statement."""

    ends_it: bool = False
    leaves_one_open: bool = True


def transaction_use(script: bytes) -> TransactionUse:
    """What a script that begins inside a transaction does with that transaction."""
    use = TransactionUse()
    for words in _statements(script):
        if words[0] in (b"begin", b"start"):
            use.leaves_one_open = True
        elif _ends_transaction(words):
            use.ends_it = True
            use.leaves_one_open = words[-2:] == [b"and", b"chain"]
    return use


def _ends_transaction(words: list[bytes]) -> bool:
    if words[0] == b"prepare":
        return words[1:2] == [b"transaction"] and len(words) == 3
    # ROLLBACK TO returns to a savepoint.
    return words[0] in _ENDING and b"to" not in words


def _statements(script: bytes) -> Iterator[list[bytes]]:
    """The words of each statement. A function's body between BEGIN ATOMIC and END is part of its statement."""
    words: list[bytes] = []
    for token in tokens(script.lower()):
        if token != b";" or _is_in_body(words):
            words.append(token)
        elif words:
            yield words
            words = []
    if words:
        yield words


def _is_in_body(words: list[bytes]) -> bool:
    if words[:1] != [b"create"] or (b"begin", b"atomic") not in pairwise(words):
        return False
    return words[-2:] not in ([b";", b"end"], [b"atomic", b"end"])
