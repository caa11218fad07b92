"""Gets a Bedrock provider's credentials from AWS's own chain, which knows roles and profiles."""

import os
from typing import Any, Final

from plugins.gateway.config.aws import NEEDS_BOTOCORE, load_botocore
from plugins.gateway.core.errors import ApiError, Failure
from plugins.gateway.extension import Credentials
from plugins.gateway.providers.credentials import BaseLease
from plugins.gateway.providers.fetched_lease import FetchedLease, NoToken

_VALID_S: Final = 300.0
"""botocore does not reveal when credentials end. It only says whether they last so long."""
_NEARLY_EXPIRED_VALID_S: Final = 5.0
_RENEWED_AFTER_SHARE: Final = 0.2
_SILENCE_S_MAX: Final = 10.0


class ChainLease(FetchedLease[Credentials]):
    """Most renewals only read what botocore has cached."""

    issuer = "AWS"

    def __init__(self, provider: str, region: str) -> None:
        super().__init__(provider, region)
        self._found: Any = None

    def note_refusal(self) -> None:
        """The next renewal searches the chain again, because a file may have new keys."""
        self._found = None

    def _fetch(self) -> Credentials:
        load_botocore()
        from botocore.credentials import RefreshableCredentials
        from botocore.exceptions import BotoCoreError, ClientError

        try:
            found = self._found = self._found or _search_chain(self._region)
            if found is None:
                raise NoToken("AWS's chain has no credentials; set AWS_PROFILE, or give this machine a role")
            keys = found.get_frozen_credentials()
        except (BotoCoreError, ClientError) as error:
            self._found = None
            code = error.response.get("Error", {}).get("Code") if isinstance(error, ClientError) else None
            advice = "check the profile or the role, the network and the proxy"
            raise NoToken(f"AWS's chain failed ({code or type(error).__name__}); {advice}") from None
        ends_soon = isinstance(found, RefreshableCredentials) and found.refresh_needed(_VALID_S)
        return Credentials(
            valid_s=_NEARLY_EXPIRED_VALID_S if ends_soon else _VALID_S,
            aws_access_key_id=keys.access_key,
            aws_secret_access_key=keys.secret_key,
            aws_session_token=keys.token or "",
        )

    def _keep(self, fetched: Credentials, now_s: float) -> float:
        self._accept(fetched, now_s)
        return fetched.valid_s * _RENEWED_AFTER_SHARE


class WithoutBotocore(BaseLease):
    """Fails each request to a Bedrock provider that only the environment has switched on. The review refuses others."""

    def __init__(self, provider: str) -> None:
        super().__init__()
        self._provider = provider

    async def renew(self) -> Failure:
        error = ApiError(503, "credentials_unavailable", f"{self._provider} cannot be asked: {NEEDS_BOTOCORE}")
        return Failure(error, "fallback", True, "credentials")


def _search_chain(region: str) -> Any:
    from botocore.config import Config
    from botocore.session import Session

    session = Session()
    # These settings are for the calls that assume a role.
    session.set_config_variable("region", region)
    authorities = session.get_config_variable("ca_bundle") or os.environ.get("SSL_CERT_FILE")
    session.set_config_variable("ca_bundle", authorities or None)
    limits = Config(connect_timeout=_SILENCE_S_MAX, read_timeout=_SILENCE_S_MAX, retries={"total_max_attempts": 2})
    session.set_default_client_config(limits)
    return session.get_credentials()
