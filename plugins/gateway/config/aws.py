"""A provider's table `aws`, and botocore's signatures. botocore is an extra, so nothing here imports it early."""

import logging
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from typing import Final

import httpx
from pydantic import Field

from host.api import Secret
from plugins.gateway.config.part import Part

NEEDS_BOTOCORE: Final = "Bedrock needs AWS's library: pip install 'quartet-host[bedrock]'"
_REGION_VARIABLES: Final = ("AWS_REGION", "AWS_DEFAULT_REGION")


def has_botocore() -> bool:
    """Whether the extra `bedrock` is installed."""
    return find_spec("botocore") is not None


@cache
def load_botocore() -> None:
    """Call this before you sign. The first call is slow, so a start makes it in a thread."""
    import_module("botocore.auth")
    # Its DEBUG lines show session tokens, and whole answers with secret keys.
    logging.getLogger("botocore").setLevel(max(logging.WARNING, logging.getLogger().level))


@dataclass(frozen=True, slots=True)
class Signer:
    """Signs for one account in one region. `session_token` belongs to credentials that are temporary."""

    region: str
    access_key_id: Secret
    secret_access_key: Secret
    session_token: Secret | None = None

    @property
    def secrets(self) -> list[Secret]:
        """All values that must stay secret."""
        held = (self.access_key_id, self.secret_access_key, self.session_token)
        return [secret for secret in held if secret is not None]

    def headers(self, url: httpx.URL, content: bytes) -> tuple[tuple[bytes, bytes], ...]:
        """The headers by which a POST of `content` to `url` is known to come from the account, for some minutes."""
        load_botocore()
        from botocore.auth import SigV4Auth
        from botocore.awsrequest import AWSRequest
        from botocore.credentials import Credentials

        token = self.session_token.reveal() if self.session_token is not None else None
        credentials = Credentials(self.access_key_id.reveal(), self.secret_access_key.reveal(), token)
        request = AWSRequest("POST", str(url), data=content)
        SigV4Auth(credentials, "bedrock", self.region).add_auth(request)
        return tuple(
            (name.lower().encode(), value.encode("latin-1", "replace")) for name, value in request.headers.items()
        )


class AwsSettings(Part):
    """The region, and the credentials that requests are signed with when no key is given; else the environment's."""

    region: str = Field(default="", pattern=r"^[a-z0-9-]*$", description="Else that of AWS_REGION.")
    access_key_id: Secret | None = Field(default=None, description="Defaults to the environment, like the next two.")
    secret_access_key: Secret | None = Field(default=None, description="What signs.")
    session_token: Secret | None = Field(default=None, description="Of temporary credentials.")
    use_credential_chain: bool = Field(
        default=False,
        description="Whether to get the credentials from AWS's own chain: variables, profiles in ~/.aws, and the role "
        "of the container or the machine.",
    )

    def completed(self, environment: Mapping[str, str]) -> "AwsSettings":
        """These, and of the environment what they do not say: credentials come from one place, all of them."""
        region = self.region or next((environment[name] for name in _REGION_VARIABLES if environment.get(name)), "")
        given = self
        if self.access_key_id is None and self.secret_access_key is None:
            given = AwsSettings(
                access_key_id=secret_of(environment, "AWS_ACCESS_KEY_ID"),
                secret_access_key=secret_of(environment, "AWS_SECRET_ACCESS_KEY"),
                session_token=secret_of(environment, "AWS_SESSION_TOKEN"),
            )
        return given.model_copy(update={"region": region})

    def signer(self) -> Signer | None:
        """A signer for these credentials, or None if they are incomplete."""
        if not self.region or self.access_key_id is None or self.secret_access_key is None:
            return None
        return Signer(self.region, self.access_key_id, self.secret_access_key, self.session_token)


def secret_of(environment: Mapping[str, str], variable: str) -> Secret | None:
    """The value of a variable that is set, and not to nothing."""
    value = environment.get(variable)
    return Secret(value, reference={"env": variable}) if value else None
