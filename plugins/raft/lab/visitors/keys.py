"""Writes and reads for visitors: a few short keys each, under a prefix of their own, which expire."""

import contextlib
from typing import Any, Final

import trio

from host.api import HttpProblem
from plugins.raft.lab import actions
from plugins.raft.lab.live.clients import VISITORS_PREFIX, LabStore
from plugins.raft.lab.live.operator import Operator
from quartet_raft.core.kv import Operation

KEY_CHARS_MAX: Final = 16
VALUE_CHARS_MAX: Final = 32
OWN_KEYS_MAX: Final = 3
"""A further key replaces the visitor's own oldest one."""
KEYS_MAX: Final = 300
"""For all visitors together; a further key is refused."""
KEPT_S: Final = 600.0


def check_size(action: actions.Propose | actions.Read) -> None:
    """Raise HttpProblem 403 for a key or a value that is too long for a visitor."""
    value = action.value if isinstance(action, actions.Propose) else ""
    if len(action.key) > KEY_CHARS_MAX or len(value) > VALUE_CHARS_MAX:
        limit = f"a visitor's key has at most {KEY_CHARS_MAX} characters and its value {VALUE_CHARS_MAX}"
        raise HttpProblem(403, f"{limit}; more needs the admin token")


class VisitorKeys:
    """Not for concurrent use."""

    def __init__(self, operator: Operator, store: LabStore) -> None:
        self._operator = operator
        self._store = store
        self._written_at_s: dict[str, float] = {}
        """By key, oldest first."""

    @property
    def is_empty(self) -> bool:
        """Whether no key is left to expire."""
        return not self._written_at_s

    async def do(self, visitor: str, action: actions.Propose | actions.Read) -> dict[str, Any]:
        """Write or read the visitor's own key of that name. Raises HttpProblem."""
        prefix = f"{VISITORS_PREFIX}{visitor}/"
        key = prefix + action.key
        if isinstance(action, actions.Propose):
            await self._make_room(prefix, key)
            # It is noted first, because a write whose outcome is unknown may still be committed.
            self._written_at_s.pop(key, None)
            self._written_at_s[key] = trio.current_time()
        return await self._operator.do(action.model_copy(update={"key": key})) | {"key": key}

    async def expire(self) -> None:
        """Delete the keys whose time is over. Without a majority they stay until the next call."""
        oldest_s = trio.current_time() - KEPT_S
        with contextlib.suppress(HttpProblem):
            for key in [key for key, at_s in self._written_at_s.items() if at_s <= oldest_s]:
                await self._delete(key)

    async def _make_room(self, prefix: str, key: str) -> None:
        if key in self._written_at_s:
            return
        own = [known for known in self._written_at_s if known.startswith(prefix)]
        is_full = len(self._written_at_s) >= KEYS_MAX
        if len(own) >= OWN_KEYS_MAX or (own and is_full):
            await self._delete(own[0])
        elif is_full:
            detail = f"visitors have {KEYS_MAX} keys in the lab; try again when some have expired"
            raise HttpProblem(429, detail, headers={"Retry-After": "60"})

    async def _delete(self, key: str) -> None:
        await self._store.write(Operation("delete", key.encode()), None, None)
        del self._written_at_s[key]
