"""Keeps a provider's changing credentials."""

import math
import re
from abc import ABC, abstractmethod
from collections import deque
from contextlib import suppress
from dataclasses import astuple
from typing import Final

import trio

from host.api import Secret, ServiceUnavailable
from plugins.gateway.config.aws import Signer
from plugins.gateway.core.errors import ApiError, Failure
from plugins.gateway.extension import Credentials, CredentialSource
from plugins.gateway.extension_calls import ExtensionCalls

TIMEOUT_S: Final = 10.0
SECRETS_KEPT: Final = 64


class BaseLease(ABC):
    """One provider's credentials, with the `headers` that belong to them.

    `region` is set if they sign requests. `secrets` has recent ones too, for redaction.
    """

    def __init__(self, region: str = "") -> None:
        self.current = Credentials(valid_s=0)
        self.signer: Signer | None = None
        self.headers: dict[bytes, bytes] = {}
        self.secrets: deque[Secret] = deque(maxlen=SECRETS_KEPT)
        self._region = region
        self._until_s = -math.inf

    def expire(self) -> None:
        """The next request asks for new credentials."""
        self._until_s = -math.inf

    def note_refusal(self) -> None:
        """The provider has not accepted the credentials."""
        self.expire()

    @abstractmethod
    async def renew(self) -> Failure | None:
        """Get new credentials if they are due. A failure means that there are none."""

    def _accept(self, given: Credentials, asked_s: float) -> None:
        valid_s, *values = astuple(given)
        signs = bool(self._region and given.aws_access_key_id and given.aws_secret_access_key)
        if signs + bool(given.api_key) + bool(given.bearer_token) != 1:
            raise ValueError("Credentials need exactly one of api_key, bearer_token and, with aws.region, the AWS keys")
        if not valid_s >= 0 or not all(re.fullmatch(r"[!-~]*", value) for value in values):
            raise ValueError("Credentials need valid_s >= 0, and ASCII values without spaces or line breaks")
        self.secrets.extend(Secret(value) for value in values if value)
        self.current = given
        self.signer = None
        self._until_s = asked_s + valid_s
        if signs:
            token = Secret(given.aws_session_token) if given.aws_session_token else None
            keys = Secret(given.aws_access_key_id), Secret(given.aws_secret_access_key)
            self.signer = Signer(self._region, *keys, token)


class Lease(BaseLease):
    """The credentials that another plugin supplies."""

    def __init__(self, calls: ExtensionCalls[CredentialSource], plugin: str, provider: str, region: str) -> None:
        super().__init__(region)
        self._calls = calls
        self._plugin = plugin
        self._provider = provider
        self._source: CredentialSource | None = None
        self._asking = trio.Lock()

    async def renew(self) -> Failure | None:
        """Get new credentials if they are due. Parallel requests share one call."""
        with suppress(ServiceUnavailable), self._calls.extensions.use(self._plugin) as source:
            if source is not self._source:
                # A reload may have given the plugin another account.
                self._source = source
                self.expire()
        if trio.current_time() < self._until_s:
            return None
        await self._calls.extensions.wait(self._plugin)
        try:
            with self._calls.use(self._plugin, TIMEOUT_S) as source:
                async with self._asking:
                    if (now_s := trio.current_time()) >= self._until_s:
                        self._accept(await source.credentials(self._provider), now_s)
        except ApiError as error:
            return Failure(error, "fallback", True, "credentials")
        return None
