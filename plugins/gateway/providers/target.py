"""One model at one provider: its addresses, its health and its figures."""

import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final
from urllib.parse import quote

import httpx

from host.api import RequestTemplate
from plugins.gateway.core.accepted import BOTH, Accepted
from plugins.gateway.core.breaker import Breaker
from plugins.gateway.core.callers import Caller
from plugins.gateway.core.dialects.relayed import PATHS as MEDIA_PATHS
from plugins.gateway.core.dialects.rerank import PATH as RERANK
from plugins.gateway.core.dialects.table import codec_of
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.histogram import RollingHistogram
from plugins.gateway.core.reading import Codec
from plugins.gateway.core.rests import Rest
from plugins.gateway.core.routing import PeakEwma
from plugins.gateway.core.usage import Price
from plugins.gateway.providers.provider import Provider

if TYPE_CHECKING:
    from plugins.gateway.providers.targets import Route

AZURE_MEDIA_VERSION: Final = "2025-04-01-preview"
"""Images and audio came late to Azure's v1 API. This version has gpt-image and gpt-4o-transcribe."""


@dataclass(slots=True)
class Target:
    """One model at one provider, with its health and its figures. `window` is the published one, in tokens."""

    provider: Provider
    model: str
    breaker: Breaker
    price: Price
    accepted: Accepted | None = None
    window: int | None = None
    latency: PeakEwma = field(default_factory=PeakEwma)
    first_token: RollingHistogram = field(default_factory=RollingHistogram)
    in_flight: int = 0
    requests: int = 0
    failures: int = 0
    last_failure: str = ""
    route: "Route | None" = field(default=None, repr=False, compare=False)
    """The route to this target alone, once a client has asked for it."""
    _templates: dict[tuple[str, int], RequestTemplate] = field(default_factory=dict)
    rests: dict[int, Rest] = field(default_factory=dict)
    """By the index of the provider's account."""
    turn: int = 0
    """Counts the attempts, so that the provider's accounts take turns."""
    lacks_responses_until_s: float = 0.0

    @property
    def name(self) -> str:
        return f"{self.provider.name}/{self.model}"

    @property
    def is_healthy(self) -> bool:
        """Whether nothing is known against it, so that it does not matter who asks."""
        return self.breaker.state == "closed" and not self.rests

    def codec(self, endpoint: str) -> Codec | None:
        """This target's codec for an endpoint, or None if there is none."""
        if self.provider.responses == "chat":
            return codec_of(self.provider.dialect, endpoint, ("chat",))
        return codec_of(self.provider.dialect, endpoint, BOTH if self.accepted is None else self.accepted.apis)

    def wait_ms(self, now_ms: int, caller: Caller | None = None, *, is_last: bool = False) -> int:
        """How long the breaker or the provider's Retry-After keeps a caller out. The arguments are the breaker's."""
        wait_ms = self.breaker.wait_ms(now_ms, caller, is_last=is_last)
        rest = self.shortest_rest(now_ms, caller) if self.rests else None
        return wait_ms if rest is None else max(wait_ms, rest.until_ms - now_ms)

    def shortest_rest(self, now_ms: int, caller: Caller | None) -> Rest | None:
        """The Retry-After that ends first, if one keeps this caller from each of the provider's keys."""
        told = [rest for rest in self.rests.values() if rest.wait_ms(now_ms, caller.tokens if caller else None)]
        return min(told, key=lambda rest: rest.until_ms) if len(told) == len(self.provider.accounts) else None

    def template(self, path: str, account: int = 0) -> RequestTemplate:
        """The requests to a path of it, but for what each of them carries."""
        template = self._templates.get((path, account))
        if template is None:
            url = httpx.URL(self._address_of(path))
            template = RequestTemplate("POST", url, self.provider.auth_headers(account))
            self._templates[path, account] = template
        return template

    def signature(self, path: str, content: bytes) -> tuple[tuple[bytes, bytes], ...]:
        """The signature headers for a request to `path`. Empty unless the target signs each request."""
        signer = self.provider.signer
        return () if signer is None else signer.headers(httpx.URL(self._address_of(path)), content, time.time())

    def _address_of(self, path: str) -> str:
        base = self.provider.address()
        if not base:
            raise ApiError(503, "provider_not_ready", f"{self.provider.name} is not listening yet")
        if path == RERANK and base.endswith("/compatibility/v1"):
            # Cohere ranks at its own API only.
            return f"{base.removesuffix('/compatibility/v1')}/v2{path}"
        if self.provider.dialect == "azure":
            version = self.provider.api_version
            if path.startswith("/responses") or (version == "v1" and path not in MEDIA_PATHS):
                # These find the deployment in the body.
                return f"{base}/openai/v1{path}"
            version = AZURE_MEDIA_VERSION if version == "v1" else version
            return f"{base}/openai/deployments/{quote(self.model, safe='')}{path}?api-version={version}"
        return f"{base}{path}"
