"""The rules for the passwords of accounts. The host's hasher stores them as salted scrypt digests."""

from typing import Final

LENGTH_MIN: Final = 10
LENGTH_MAX: Final = 200
HASHES_WAITING_MAX: Final = 50
"""Further sign-ins are answered 503."""
