"""What other plugins may import from the gateway. docs/plugins/gateway.md explains it."""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from host.api import Person, PluginContext, hookspec

__all__ = [
    "Charge",
    "CredentialSource",
    "Credentials",
    "Filter",
    "FinishedCall",
    "Hooks",
    "ModelError",
    "ModelRequest",
    "Models",
    "Observer",
    "Refusal",
    "Role",
    "Text",
]

Role = Literal["system", "user", "assistant", "reasoning", "tool_call", "tool_result", "other"]


@dataclass(slots=True)
class Text:
    """One text of a request or an answer, in any API. Assign to `value` to change it."""

    value: str
    role: Role


@dataclass(frozen=True, slots=True, kw_only=True)
class ModelRequest:
    """A request as one filter sees it. `key` and `team` are names, or empty.

    `body` is the JSON of the client's API, and may be changed in place. `notes` lasts until the end of the answer.
    """

    id: str = ""
    endpoint: str = "chat"
    key: str = ""
    team: str = ""
    texts: tuple[Text, ...] = ()
    body: dict[str, Any] = field(default_factory=dict)
    notes: dict[str, Any] = field(default_factory=dict)


class Refusal(Exception):
    """A filter raises this to refuse a request or an answer. The client gets status 400 with the message."""


class Filter:
    """Reads, changes or refuses requests and answers. Override the methods that you need."""

    guards: bool = True
    """False for a filter that only routes or adds. What it cannot read then passes."""

    async def request(self, request: ModelRequest) -> None:
        """Called once per request, before routing and the cache."""

    async def answer(self, request: ModelRequest, text: Text) -> None:
        """Called for each text of an answer. In a stream, it gets the parts that `hold` releases."""

    def hold(self, request: ModelRequest, text: Text) -> int:
        """How many characters at the end of a streamed text must wait for more. By default, all wait for its end."""
        return len(text.value)


@dataclass(frozen=True, slots=True, kw_only=True)
class FinishedCall:
    """A request that has ended. `model` is the requested name, and `target` the provider/model that answered."""

    request_id: str
    endpoint: str
    key: str
    team: str
    model: str
    target: str
    status: int
    error: str
    cache: str
    duration_s: float
    input_tokens: int
    output_tokens: int
    cost_usd: float
    person: Person | None = None
    prompt: tuple[Text, ...] | None = None
    answer: tuple[Text, ...] | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Charge:
    """An amount on a key's bill. A request can have several, also after its end. `cost_usd` None: no price is known."""

    request_id: str
    key: str
    team: str
    target: str
    input_tokens: int
    output_tokens: int
    cost_usd: float | None
    is_estimated: bool
    person: Person | None = None


class Observer:
    """Learns what the gateway has done. No request waits for it. Override the methods that you need."""

    wants_texts: bool = False
    """True fills `prompt` and `answer` of each `FinishedCall`."""

    async def finished(self, call: FinishedCall) -> None:
        """Called once per request."""

    async def charged(self, charge: Charge) -> None:
        """Called for each billed attempt at a provider."""


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class Credentials:
    """An `api_key`, a `bearer_token`, or AWS keys that sign requests. The gateway uses them for `valid_s` seconds."""

    valid_s: float
    api_key: str = ""
    bearer_token: str = ""
    aws_access_key_id: str = ""
    aws_secret_access_key: str = ""
    aws_session_token: str = ""


class CredentialSource(ABC):
    """Supplies the credentials of the providers whose `credentials` setting names this plugin."""

    @abstractmethod
    async def credentials(self, provider: str) -> Credentials:
        """Called when the last credentials have run out, or the provider has rejected them."""


class ModelError(Exception):
    """The gateway refused a call, or no provider answered it. `status` and `code` are those of the HTTP API."""

    def __init__(self, message: str, status: int, code: str | None = None) -> None:
        super().__init__(message)
        self.status = status
        self.code = code


class Models(ABC):
    """The gateway's service: `ctx.borrow("gateway", Models)`."""

    @abstractmethod
    async def chat(self, body: Mapping[str, Any], *, key: str = "") -> dict[str, Any]:
        """Send a Chat Completions request without a stream, under the key's limits, budget and filters.

        `key` is the key's secret. It may be empty while the gateway needs no keys. Raises `ModelError`.
        """


class Hooks:
    """The hooks that a plugin with `extends=("gateway",)` may implement."""

    @staticmethod
    @hookspec
    def quartet_gateway_filter(ctx: PluginContext, state: Any) -> Filter:
        """Return the plugin's filter."""
        raise NotImplementedError

    @staticmethod
    @hookspec
    def quartet_gateway_observer(ctx: PluginContext, state: Any) -> Observer:
        """Return the plugin's observer."""
        raise NotImplementedError

    @staticmethod
    @hookspec
    def quartet_gateway_credentials(ctx: PluginContext, state: Any) -> CredentialSource:
        """Return the plugin's source of credentials."""
        raise NotImplementedError
