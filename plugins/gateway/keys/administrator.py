"""Recognises the administrator among requests whose `Authorization` header may hold any text.

A client that cannot do without a key sends the same placeholder with each request. The host counts every wrong token as
a guess, but a repetition tells its sender nothing new. So each text is shown to the host until it was found wrong once.
"""

import hashlib
from collections.abc import Callable
from typing import Final

from cachetools import LRUCache

from host.api import HttpProblem, Scope

WRONG_TOKENS_MAX: Final = 4096
"""The oldest is forgotten beyond this, and counts as a guess again."""
_WITH_TOKEN: Final = (b"authorization", b"x-admin-token")


class Administrator:
    """`authorize` is the host's check, whose token stays the same while the host runs."""

    def __init__(self, authorize: Callable[[Scope], None]) -> None:
        self._authorize = authorize
        self._wrong: LRUCache[bytes, None] = LRUCache(WRONG_TOKENS_MAX)

    def has_sent(self, scope: Scope) -> bool:
        """Whether this is the administrator's request."""
        if self._wrong and _digest(scope) in self._wrong:
            # A browser's session or a person's groups still count.
            scope = {**scope, "headers": [pair for pair in scope["headers"] if pair[0] not in _WITH_TOKEN]}
        try:
            self._authorize(scope)
        except HttpProblem as problem:
            # Only this refusal says that the text was compared. After a 429 it may be the right one.
            if problem.status == 403 and "WWW-Authenticate" in problem.headers:
                self._wrong[_digest(scope)] = None
            return False
        return True


def _digest(scope: Scope) -> bytes:
    headers = dict(scope["headers"])
    shown = [headers.get(name) for name in _WITH_TOKEN]
    return hashlib.sha256(repr(shown).encode()).digest()
