"""Passwords of accounts, as salted scrypt digests. A hash takes some 50 ms and 16 MiB, so few are made at one time."""

import hashlib
import hmac
import secrets
from typing import Any, Final

import trio

from host.api import HttpProblem

LENGTH_MIN: Final = 10
LENGTH_MAX: Final = 200
HASHES_WAITING_MAX: Final = 50
"""More are answered 503."""

_SCRYPT: Final[dict[str, Any]] = {"n": 2**14, "r": 8, "p": 1, "maxmem": 2**26}
_SALT_BYTES: Final = 16


class PasswordHasher:
    """Hashes and compares in threads, two at a time."""

    def __init__(self) -> None:
        self._threads = trio.CapacityLimiter(2)
        self._nobodys = secrets.token_bytes(_SALT_BYTES + 64)

    async def hash(self, password: str) -> bytes:
        """Hash a password for storage. Raises `HttpProblem` 503 if too many requests are waiting."""
        return await self._run(secrets.token_bytes(_SALT_BYTES), password)

    async def matches(self, password: str, kept: bytes | None) -> bool:
        """Whether the password matches the hash. Takes equally long if `kept` is None (unknown user)."""
        known = kept or self._nobodys
        return hmac.compare_digest(await self._run(known[:_SALT_BYTES], password), known)

    async def _run(self, salt: bytes, password: str) -> bytes:
        if self._threads.statistics().tasks_waiting >= HASHES_WAITING_MAX:
            raise HttpProblem(503, "too many passwords are being checked", headers={"Retry-After": "1"})
        return await trio.to_thread.run_sync(_digest, salt, password, limiter=self._threads)


def _digest(salt: bytes, password: str) -> bytes:
    return salt + hashlib.scrypt(password.encode(), salt=salt, **_SCRYPT)
