"""The login on the client port: users, their tokens, and the limit on wrong passwords.

A token is a user's name and an expiry time, signed with that user's password, the group's id and its secret. No node
stores tokens, so every node with the same users accepts them, also after a restart. A new password ends them.
A node also accepts a token past its expiry while the token stays in use there.
"""

import hashlib
import hmac
import time
from base64 import b64decode
from collections.abc import Callable, Mapping
from typing import Final
from zlib import crc32

from cachetools import LRUCache

from host.api import ClientLimiter, HttpProblem, RateLimit, Scope

TOKEN_TTL_S: Final = 3600
GUESSES: Final = RateLimit(per_s=1 / 5, burst=10)
"""For each address and user: ten wrong passwords at once, then one every five seconds."""
TOKENS_IN_USE_MAX: Final = 50_000
NAME_BUCKETS: Final = 256
"""Guesses count under a hash of the name. Invented names then neither fill the count nor show which users exist."""


class Login:
    """Decides who may use a node. `users` has the password of each name; `secret` is the group's, or empty."""

    def __init__(
        self,
        users: Mapping[bytes, bytes],
        group: str,
        secret: bytes,
        token_ttl_s: int = TOKEN_TTL_S,
        now_s: Callable[[], float] = time.time,
    ) -> None:
        self._group = group.encode()
        self._secret = secret
        self._keys = {name: self._key_of(name, password) for name, password in users.items()}
        self._token_ttl_s = token_ttl_s
        self._now_s = now_s
        self._guesses = ClientLimiter(GUESSES)
        self._extended_until_s: LRUCache[bytes, float] = LRUCache(TOKENS_IN_USE_MAX)

    def authenticate(self, scope: Scope, name: bytes, password: bytes) -> bytes:
        """A new token. Raises HttpProblem: 401 for a wrong password, 429 after too many."""
        self._check_password(scope, name, password)
        claim = b"%b.%d" % (name.hex().encode(), int(self._now_s()) + self._token_ttl_s)
        return b"%b.%b" % (claim, _sign(self._keys[name], claim))

    def admit(self, scope: Scope) -> None:
        """Admit a request with a token, HTTP Basic or the group's secret. Raises HttpProblem: 401, 429."""
        if not (given := _credential(scope)):
            raise _refusal("no-login", "this needs a login: send a token, a user's password or the group's secret")
        scheme, _, rest = given.partition(b" ")
        if scheme.lower() == b"basic":
            try:
                name, _, password = b64decode(rest).partition(b":")
            except ValueError:
                name = password = b""
            self._check_password(scope, name, password)
            return
        token = _token_in(given)
        if not (self._secret and hmac.compare_digest(token, self._secret)) and not self._is_valid(scope, token):
            raise _refusal("invalid-token", "the token is wrong or has expired: log in again")

    def _check_password(self, scope: Scope, name: bytes, password: bytes) -> None:
        bucket = crc32(name) % NAME_BUCKETS
        self._guesses.check(scope, bucket)
        if not hmac.compare_digest(self._key_of(name, password), self._keys.get(name, b"")):
            self._guesses.count(scope, bucket)
            raise _refusal("wrong-password", "wrong user name or password")

    def _is_valid(self, scope: Scope, token: bytes) -> bool:
        claim, _, signature = token.rpartition(b".")
        name, _, expiry_s = claim.partition(b".")
        now_s = self._now_s()
        try:
            key = self._keys[bytes.fromhex(name.decode())]
            if int(expiry_s) <= now_s and self._extended_until_s.get(token, 0) <= now_s:
                return False
        except KeyError, ValueError:
            return False
        # Without a secret, a stranger can sign a token with a guessed password. Such tokens count as guesses.
        if not self._secret:
            self._guesses.check(scope, key)
        is_right = hmac.compare_digest(signature, _sign(key, claim))
        if is_right:
            self._extended_until_s[token] = now_s + self._token_ttl_s
        elif not self._secret:
            self._guesses.count(scope, key)
        return is_right

    def _key_of(self, name: bytes, password: bytes) -> bytes:
        return hmac.digest(self._secret, b"%b:%d:%b:%b" % (self._group, len(name), name, password), "sha256")


def knows_secret(scope: Scope, secret: bytes) -> bool:
    """Whether a request has the group's secret as its token."""
    return hmac.compare_digest(_token_in(_credential(scope)), secret)


def _token_in(credential: bytes) -> bytes:
    """etcd's clients send a token without a scheme, which Werkzeug's parser does not take."""
    scheme, _, rest = credential.partition(b" ")
    return rest if scheme.lower() == b"bearer" else credential


def _credential(scope: Scope) -> bytes:
    given = next((value for name, value in scope["headers"] if name == b"authorization"), b"")
    # etcd's gRPC clients name the header differently.
    return given or next((value for name, value in scope["headers"] if name == b"token"), b"")


def _sign(key: bytes, claim: bytes) -> bytes:
    return hashlib.blake2b(claim, key=key, digest_size=20).hexdigest().encode()


def _refusal(kind: str, detail: str) -> HttpProblem:
    return HttpProblem(401, detail, type=kind, headers={"WWW-Authenticate": 'Basic realm="raft", charset="UTF-8"'})
