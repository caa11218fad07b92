"""One recorded request to a provider, with its answer."""

import re
from dataclasses import dataclass
from functools import cached_property
from urllib.parse import unquote

from tests.plugins.gateway.real_answers.assembling import Json, assembled

_APIS = {
    "/chat/completions": "chat",
    "/responses": "responses",
    "/messages": "messages",
    "/converse": "converse",
    "Content": "gemini",
}
_PROVIDERS = {
    "converse": "bedrock",
    "messages": "anthropic",
    "gemini": "gemini",
    "api.openai.com": "openai",
    "api.groq.com": "groq",
    "api.mistral.ai": "mistral",
    "api.deepseek.com": "deepseek",
    "openrouter.ai": "openrouter",
}
"""By the API, or else by the host."""


@dataclass
class Recording:
    """One request and its answer. `provider` is the gateway's name for who answered, or "other"."""

    conversation: str
    turn: int
    provider: str
    path: str
    request: Json
    status: int
    content_type: str
    content: bytes

    @property
    def name(self) -> str:
        return f"{self.conversation}#{self.turn}"

    @property
    def api(self) -> str:
        return api_of(self.path)

    @property
    def model(self) -> str:
        return self.request.get("model") or unquote(re.search(r"/models?/(.+)[:/][\w-]+", self.path)[1])

    @property
    def is_stream(self) -> bool:
        return not self.content.lstrip().startswith(b"{")

    @cached_property
    def answer(self) -> Json:
        return assembled(self.api, self.content)

    def follows(self, other: "Recording") -> bool:
        """Whether this is the next turn of the other's conversation."""
        return self.conversation == other.conversation and self.turn == other.turn + 1


def api_of(path: str) -> str:
    return next((api for word, api in _APIS.items() if word in path), "")


def provider_of(host: str, path: str) -> str:
    if "/publishers/" in path:
        return "vertex"
    return _PROVIDERS.get(api_of(path)) or _PROVIDERS.get(host, "other")
