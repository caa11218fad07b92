"""Keeps the access token of a provider at Vertex AI, and renews it shortly before it runs out."""

from typing import Final

from plugins.gateway.config.google import PROJECT
from plugins.gateway.config.vertex import VertexAccess
from plugins.gateway.extension import Credentials
from plugins.gateway.providers.fetched_lease import FetchedLease, NoToken
from plugins.gateway.providers.google_tokens import Token, fetch_token

_RENEWED_EARLY_S: Final = 200.0
"""The metadata server repeats its token until a few minutes before the end."""
_USED_SHARE: Final = 0.99
"""Of a token's lifetime. The rest is for the way to the provider."""


class GoogleLease(FetchedLease[Token]):
    """`project` is that of the credentials, once there is a token."""

    issuer = "Google"

    def __init__(self, provider: str, access: VertexAccess) -> None:
        super().__init__(provider)
        self.project = ""
        self._access = access

    def note_refusal(self) -> None:
        """A new token brings no missing permission. After a 401, `upstream.vertex` expires the token that it used."""

    def _fetch(self) -> Token:
        return fetch_token(self._access.service_account)

    def _keep(self, token: Token, now_s: float) -> float:
        if not self._access.place.project and not PROJECT.fullmatch(token.project):
            raise NoToken("the credentials name no project; set google.project")
        if token.quota_project and not PROJECT.fullmatch(token.quota_project):
            raise NoToken("the credentials' quota project is no project's id")
        valid_s = token.lifetime_s * _USED_SHARE
        self._accept(Credentials(valid_s=valid_s, bearer_token=token.value), now_s)
        self.project = token.project
        self.headers = {b"x-goog-user-project": token.quota_project.encode()} if token.quota_project else {}
        return max(valid_s - _RENEWED_EARLY_S, valid_s / 2)
