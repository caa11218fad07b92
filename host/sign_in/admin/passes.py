"""Makes and checks the signed texts that stand for the admin token. A *pass* is the code of a link, or a session."""

import hashlib
import hmac
import secrets
import time
from typing import Final, Literal, NamedTuple

from itsdangerous import BadSignature, Signer

from host.sign_in.paths import ADMIN_SIGN_IN

Kind = Literal["link", "session"]

LINK_S: Final = 10 * 60
SESSION_S: Final = 14 * 86_400
LINK_TERMS: Final = f"works once, within {LINK_S // 60} minutes"


class Pass(NamedTuple):
    """A pass with a valid signature. `ends_at` is a Unix time."""

    id: str
    ends_at: int

    @property
    def has_expired(self) -> bool:
        """Whether its lifetime is over."""
        return self.ends_at <= time.time()


class Passes:
    """The passes of one signing key."""

    def __init__(self, key: str) -> None:
        self._key = key
        self.metrics_token = self._derive("metrics")
        """The token that opens `/metrics`, and nothing else."""
        self.site_id = self._derive("site")[:12]
        """Tells this site's cookie from those of other sites on the same host name."""

    def new_link(self, site_url: str) -> str:
        """An address that signs a browser in. Browsers never send the part after `#`, so no log can get the code."""
        return f"{site_url.rstrip('/')}{ADMIN_SIGN_IN}#{self._sign('link', LINK_S)}"

    def new_session(self) -> str:
        """The value of a session's cookie."""
        return self._sign("session", SESSION_S)

    def read(self, kind: Kind, text: str) -> Pass | None:
        """The pass in a text. None if it is forged, of another kind or of another key, or has expired."""
        try:
            content = self._signer(kind).unsign(text.encode(errors="replace"))
        except BadSignature:
            return None
        pass_id, ends_at = content.decode().split(".")
        found = Pass(pass_id, int(ends_at))
        return None if found.has_expired else found

    def _sign(self, kind: Kind, lifetime_s: int) -> str:
        ends_at = int(time.time()) + lifetime_s
        content = f"{secrets.token_hex(8)}.{ends_at}"
        return self._signer(kind).sign(content).decode()

    def _signer(self, kind: Kind) -> Signer:
        return Signer(self._key, salt=f"quartet admin {kind}", key_derivation="hmac", digest_method=hashlib.sha256)

    def _derive(self, purpose: str) -> str:
        return hmac.digest(self._key.encode(), purpose.encode(), "sha256").hex()
