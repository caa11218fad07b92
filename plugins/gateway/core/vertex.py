"""The models, addresses and regional prices of Google's Vertex AI."""

import re
from dataclasses import dataclass
from decimal import Decimal
from typing import Final
from urllib.parse import quote

from plugins.gateway.core.errors import ApiError

GLOBAL: Final = "global"
_MULTI_REGIONS: Final = ("us", "eu")
_SERVED: Final = ("gemini-", "claude-", "text-embedding-", "text-multilingual-embedding-")
UNSERVED: Final = (
    "at Vertex AI, the gateway serves only Gemini, Claude and Google's text embeddings, "
    "under ids such as gemini-3.5-flash or claude-sonnet-5-5"
)
_REGIONAL_FACTOR: Final = Decimal("1.1")
_ONE_PRICE: Final = re.compile(r"claude-(3|[a-z]+-4(-[01])?(@|-20|$))|gemini-[12]\.|-preview|embedding")
"""Claude before 4.5, Gemini before 3, previews and embeddings cost the same at every address."""


@dataclass(frozen=True, slots=True)
class Place:
    """Where requests run. An API key needs no project, which Google calls express mode."""

    project: str
    location: str

    @property
    def origin(self) -> str:
        if self.location == GLOBAL:
            return "https://aiplatform.googleapis.com"
        if self.location in _MULTI_REGIONS:
            return f"https://aiplatform.{self.location}.rep.googleapis.com"
        return f"https://{self.location}-aiplatform.googleapis.com"

    def path_to_google(self, model: str, method: str) -> str:
        return f"/v1beta1{self._parent}/publishers/google/models/{quote(model, safe='@')}:{method}"

    def path_to_anthropic(self, model: str, method: str) -> str:
        """Raises `ApiError` 400 in express mode."""
        if not self.project:
            message = "Vertex AI serves Claude only in a project. Give the provider a service account instead of a key."
            raise ApiError(400, "unsupported_model", message, param="model")
        return f"/v1{self._parent}/publishers/anthropic/models/{quote(model, safe='@')}:{method}"

    def price_factor(self, model: str) -> Decimal:
        """What a token costs here, relative to the global address, whose prices the lists have."""
        if self.location == GLOBAL or _ONE_PRICE.search(model):
            return Decimal(1)
        return _REGIONAL_FACTOR

    @property
    def _parent(self) -> str:
        if not self.project:
            return ""
        return f"/projects/{quote(self.project, safe=':')}/locations/{self.location}"


def is_served(model: str) -> bool:
    """Other publishers' models have other APIs."""
    return model.startswith(_SERVED)


def check_served(model: str) -> None:
    """Raise `ApiError` 400 for a model of another publisher."""
    if not is_served(model):
        raise ApiError(400, "unsupported_model", f"{model[:200]!r} is not supported: {UNSERVED}.", param="model")
