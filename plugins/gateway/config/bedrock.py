"""Reads the settings of a provider of the kind `bedrock`."""

import re
from collections.abc import Iterator, Mapping
from typing import Final

from host.api import Remark, Secret, without_effect
from plugins.gateway.config.access import Access, Connector, Entries, refuse_place
from plugins.gateway.config.aws import secret_of
from plugins.gateway.config.providers import ProviderSettings
from plugins.gateway.core.providers.bedrock import DESCRIPTION

_REGION: Final = re.compile(r"[a-z0-9-]{1,32}")


def access_to_bedrock(given: ProviderSettings, environment: Mapping[str, str]) -> Access:
    """A Bedrock provider's access settings, with missing values taken from the environment."""
    aws = given.aws.completed(environment)
    base_url = given.base_url.reveal() or (DESCRIPTION.base_url.format(region=aws.region) if aws.region else "")
    if given.aws.use_credential_chain:
        return Access(base_url, None, region=aws.region, uses_aws_chain=bool(aws.region))
    has_own_credentials = given.aws.access_key_id is not None
    key = given.first_key or (None if has_own_credentials else secret_of(environment, DESCRIPTION.key_variable))
    return Access(base_url, key, None if key else aws.signer(), aws.region)


class BedrockConnector(Connector):
    """Bedrock has the table `aws`. It needs a region, and may have credentials instead of a key."""

    def access(self, name: str, given: ProviderSettings, key: Secret | None, environment: Mapping[str, str]) -> Access:
        return access_to_bedrock(given, environment)

    def check(self, name: str, given: ProviderSettings, environment: Mapping[str, str]) -> None:
        access = access_to_bedrock(given, environment)
        if given.enabled and not (access.base_url if given.credentials else access.is_complete):
            raise ValueError(
                f"providers.{name} needs aws.region and, as api_key or as aws.access_key_id and "
                "aws.secret_access_key, its credentials; missing values are read from AWS_REGION, "
                "AWS_BEARER_TOKEN_BEDROCK, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For a role or a profile, "
                "set aws.use_credential_chain = true"
            )

    def is_in_environment(self, key: Secret | None, environment: Mapping[str, str]) -> bool:
        return access_to_bedrock(ProviderSettings(), environment).is_complete

    def lines(self, entries: Entries) -> list[str]:
        if not _REGION.fullmatch(entries.region):
            raise ValueError("Bedrock needs a region, such as us-east-1")
        if not entries.key_variable:
            raise ValueError("Bedrock needs the name of the variable that holds its key")
        refuse_place(entries)
        return [f'aws = {{ region = "{entries.region}" }}']

    def review_own(self, given: ProviderSettings, below: tuple[str, ...], *, has_key: bool) -> Iterator[Remark]:
        if has_key:
            signing = "access_key_id secret_access_key session_token"
            yield from without_effect(given.aws, signing, "beside an API key", below=(*below, "aws"))
        elif given.aws.access_key_id is None:
            yield from without_effect(given.aws, "session_token", "without aws.access_key_id", below=(*below, "aws"))

    def review_foreign(self, given: ProviderSettings, below: tuple[str, ...]) -> Iterator[Remark]:
        yield from without_effect(given.aws, "*", 'unless kind is "bedrock"', below=(*below, "aws"))
