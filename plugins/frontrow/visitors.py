"""Names visitors in what is stored about them."""

import hashlib
import hmac
from typing import Final

from host.api import PluginContext, Scope, client_in

_NAME_BYTES: Final = 8


class Visitors:
    """A visitor is whoever is no administrator, counted by address. All workers and hosts give one the same name."""

    def __init__(self, ctx: PluginContext, secret: bytes) -> None:
        self.is_admin = ctx.is_admin
        self._secret = secret

    def name(self, scope: Scope) -> str:
        """A keyed digest of the request's address. Empty for an administrator."""
        if self.is_admin(scope):
            return ""
        address = b"frontrow visitor\x00" + client_in(scope).encode()
        return hmac.digest(self._secret, address, hashlib.sha256)[:_NAME_BYTES].hex()
