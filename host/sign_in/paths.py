"""Decides which paths need a person."""

from collections.abc import Iterable
from typing import Final

CHECKS: Final = ("/livez", "/readyz", "/healthz")
SIGN_IN: Final = "/-/sign-in"
SIGN_OUT: Final = "/-/sign-out"
ADMIN_SIGN_IN: Final = "/-/admin/sign-in"
METRICS: Final = "/metrics"
"""It asks for a token of its own, whatever the lists say."""
# A stream below /-/live is checked under its own path.
_PUBLIC: Final = (*CHECKS, "/assets", "/-/live", "/-/person", SIGN_IN, SIGN_OUT, ADMIN_SIGN_IN)


class PrivatePaths:
    """The longest entry at or above a path decides. An entry that both lists have is private."""

    def __init__(self, private: Iterable[str], public: Iterable[str]) -> None:
        self._is_private = {path.rstrip("/") + "/": False for path in (*_PUBLIC, *public)}
        self._is_private |= {path.rstrip("/") + "/": True for path in private}

    def needs_person(self, path: str) -> bool:
        nearest = max(filter(f"{path}/".startswith, self._is_private), key=len, default="")
        return self._is_private.get(nearest, False)
