"""Salted scrypt hashes of passwords (RFC 7914).

A stored hash is 16 bytes of salt followed by 64 bytes of digest. It does not record the cost parameters, so a change
of these would make every stored password wrong. One hash takes 30 to 50 ms and 16 MiB.
"""

import hashlib
import hmac
import secrets
import unicodedata
from collections.abc import Callable
from typing import Final, TypeVar

import trio

from host.base.errors import HttpProblem

T = TypeVar("T")

_SALT_BYTES: Final = 16
_DIGEST_BYTES: Final = 64


def hash_password(password: str) -> bytes:
    """Hash a password for storage. This blocks, so async code uses a `PasswordHasher`."""
    return _salted(secrets.token_bytes(_SALT_BYTES), password)


def is_password(password: str, kept: bytes) -> bool:
    """Whether `kept` is a hash of the password. This blocks, so async code uses a `PasswordHasher`."""
    salt = kept[:_SALT_BYTES]
    return any(hmac.compare_digest(_salted(salt, spelling), kept) for spelling in password_spellings(password))


def password_spellings(password: str) -> list[str]:
    """The one to three forms of a password that a check tries. Each form costs one hash. Since plugin API 1.7.

    Devices send "ü" as one character or as two, and a stored hash is of the form that was sent. So the forms are the
    password as given, with composed accents, and with decomposed accents.
    """
    composed = unicodedata.normalize("NFC", password)
    decomposed = unicodedata.normalize("NFD", password)
    return list(dict.fromkeys([password, composed, decomposed]))


class PasswordHasher:
    """Makes and checks salted scrypt hashes in `at_once` threads. Any number of tasks may use it. Since plugin API 1.3.

    One hash takes 30 to 50 ms and 16 MiB, and has 80 bytes. While `waiting_max` calls wait for a thread, further calls
    raise `HttpProblem` 503 with Retry-After.
    """

    def __init__(self, at_once: int = 2, waiting_max: int = 50) -> None:
        self._threads = trio.CapacityLimiter(at_once)
        self._waiting_max = waiting_max

    async def hash(self, password: str) -> bytes:
        """Hash a password for storage."""
        return await self._in_thread(hash_password, password)

    async def matches(self, password: str, kept: bytes | None) -> bool:
        """Whether `kept` is a hash of the password.

        Pass None for an unknown user. That takes as long, and gives False.
        """
        return await self._in_thread(is_password, password, kept or secrets.token_bytes(_SALT_BYTES + _DIGEST_BYTES))

    async def _in_thread(self, function: Callable[..., T], *arguments: object) -> T:
        if self._threads.statistics().tasks_waiting >= self._waiting_max:
            raise HttpProblem(503, "too many passwords are being checked", headers={"Retry-After": "1"})
        return await trio.to_thread.run_sync(function, *arguments, limiter=self._threads)


def _salted(salt: bytes, password: str) -> bytes:
    return salt + hashlib.scrypt(password.encode(), salt=salt, n=2**14, r=8, p=1, maxmem=2**26, dklen=_DIGEST_BYTES)
