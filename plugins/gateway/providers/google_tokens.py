"""Gets one access token with Google's library. Its import and its calls block, so they belong in a thread."""

import json
import os
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from typing import Any, Final
from urllib.parse import urlsplit

from host.api import Secret, proxy_of
from plugins.gateway.providers.fetched_lease import NoToken

NEEDS_EXTRA: Final = "it needs an API key, or Google's library: pip install 'quartet-host[vertex]'"
_SCOPES: Final = ("https://www.googleapis.com/auth/cloud-platform",)
_SILENCE_S_MAX: Final = 10.0
_USUAL_LIFETIME_S: Final = 3600.0
_OAUTH_ERRORS: Final = ("invalid_grant", "invalid_client", "invalid_scope", "unauthorized_client", "access_denied")


@dataclass(frozen=True, slots=True)
class Token:
    """`project` is that of the credentials, and `quota_project` the one that a person's requests count against."""

    value: str = field(repr=False)
    lifetime_s: float
    project: str
    quota_project: str


def fetch_token(service_account: Secret | None) -> Token:
    """A token for a service account, or else for the application default credentials. Raises `NoToken`."""
    try:
        from google.auth import exceptions
        from google.auth.transport.requests import Request

        from plugins.gateway.providers.requests_session import open_session
    except ImportError:
        raise NoToken(NEEDS_EXTRA) from None
    try:
        with open_session() as session:
            session.trust_env = False
            session.verify = os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR") or True
            request: Any = partial(_send, Request(session))
            # The library adds the metadata server's certificate to this session.
            request.session = session
            return _refreshed(service_account, request)
    except exceptions.DefaultCredentialsError:
        advice = "set google.service_account, or check GOOGLE_APPLICATION_CREDENTIALS"
        raise NoToken(f"Google's library found no usable default credentials; {advice}") from None
    except exceptions.TransportError:
        raise NoToken("Google's token service cannot be reached; check the network and the proxy") from None
    except (exceptions.RefreshError, exceptions.OAuthError) as error:
        code = next((f" ({code})" for code in _OAUTH_ERRORS if code in str(error)), "")
        raise NoToken(f"Google issued no token{code}; check the credentials and this machine's clock") from None


def _refreshed(service_account: Secret | None, request: Any) -> Token:
    import google.auth
    from google.oauth2.service_account import Credentials

    credentials: Any
    if service_account is None:
        credentials, project = google.auth.default(_SCOPES, request)
    else:
        key = json.loads(service_account.reveal())
        credentials = Credentials.from_service_account_info(key, scopes=_SCOPES)  # type: ignore[no-untyped-call]
        project = credentials.project_id
    credentials.refresh(request)
    lifetime_s = _USUAL_LIFETIME_S
    if credentials.expiry is not None:
        lifetime_s = (credentials.expiry.replace(tzinfo=UTC) - datetime.now(UTC)).total_seconds()
    quota_project = credentials.quota_project_id or ""
    return Token(credentials.token, lifetime_s, project or quota_project, quota_project)


def _send(request: Callable[..., Any], url: str, *arguments: Any, **options: Any) -> Any:
    """Send a request of the library by the rules for providers. So the metadata server never meets a proxy."""
    options["timeout"] = min(options.get("timeout") or _SILENCE_S_MAX, _SILENCE_S_MAX)
    address = urlsplit(url)
    proxy = proxy_of(os.environ)
    if proxy and address.scheme == "https" and not proxy.is_direct(address.hostname or "", address.port or 443):
        if proxy.fault:
            raise NoToken(proxy.fault)
        options["proxies"] = {"https": proxy.url}
    return request(url, *arguments, **options)
