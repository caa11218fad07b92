"""What other plugins may import from the gateway. Its docstrings are shown in docs/plugins/gateway-classes.md."""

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
    """One text of a request or an answer, in any API."""

    value: str
    """The text. Assign to it to change the text."""
    role: Role
    """What kind of text it is.

    - "system", "user" and "assistant" are prompts, inputs and answers.
    - "tool_call" and "tool_result" are the arguments and results of tools. If they are JSON, each string and each
      number is a separate text, without JSON's escapes. The JSON stays valid whatever you assign. A number that you
      change becomes a string.
    - "reasoning" is a model's reasoning. Some providers sign it, and refuse the next turn if you have changed it.
    - "other" is every other string, such as tool descriptions, metadata, options, and the member names in the JSON of
      tools.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class ModelRequest:
    """A request as one filter sees it."""

    id: str = ""
    """The request's id."""
    endpoint: str = "chat"
    """`chat` for Chat Completions. Otherwise the path after `/v1/`, such as `responses`, `messages` or `embeddings`."""
    key: str = ""
    """The name of the request's key, or ""."""
    team: str = ""
    """The name of the key's team, or ""."""
    texts: tuple[Text, ...] = ()
    """Every `Text` of the request.

    If the request continues a stored response, the texts of the earlier turns come first. If a filter changes one of
    those, the gateway sends the whole conversation to the provider, and leaves out `previous_response_id`.
    """
    body: dict[str, Any] = field(default_factory=dict)
    """The request's JSON, in the API that the client used. You may change it in place.

    Change `body["model"]` to use another model. Do not change `stream`. Do not replace a message by a copy if you also
    change its text through `texts`, because that change reaches only the original message.
    """
    notes: dict[str, Any] = field(default_factory=dict)
    """A dict for your own data. It lasts until the end of the answer, so `request` can leave data there for `answer`.
    """


class Refusal(Exception):
    """A filter raises this to refuse a request or an answer.

    The client gets status 400 with the code `filter_refused` and your message.
    """


class Filter:
    """Reads, changes or refuses requests and answers. Override the methods that you need.

    With several filters, a request passes them in the order of their sections in the configuration. An answer passes
    them in the reverse order.

    **Filters do not see** headers, ids, the error messages of providers, or encrypted reasoning. They also do not see
    content that a provider's own tools fetch without including it in the answer. The gateway stores an uploaded file
    unchanged, and checks it when a request uses it. The demos on the gateway's page run without filters, and reach only
    simulated providers.

    While a filter is missing, down or too slow, or raises an error other than `Refusal`, its keys get 503
    `filter_unavailable`. A stream that has already begun ends with that error. While a filter does not run, the health
    check `filters` marks the gateway as degraded.

    When a reload changes a filter, new requests wait for the changed filter. What happens to a running answer depends
    on the filter's plugin:

    - If the plugin has no tasks and no services, the answer finishes with the old filter object.
    - If it has some and is restarted, the answer continues with the new filter object. So keep the data for one request
      in `request.notes`.
    - If it has some and is removed, the answer continues without that filter. But if the same reload gives the key
      another filter, the answer fails, so that no text passes unfiltered.
    """

    guards: bool = True
    """Set it to False in a filter that need not read everything, such as one that only chooses a model. The gateway
    then lets [what the filter cannot read](docs/plugins/gateway.md#what-a-filter-cannot-read) pass. A failure of the
    filter still gives 503. Since plugin API 1.6.
    """

    async def request(self, request: ModelRequest) -> None:
        """Change the request in place, or raise `Refusal`.

        The gateway calls this once per request, before it chooses a provider, looks in the cache or checks the budget.
        It also calls it for requests that count tokens, and for each line of a batch. Fallbacks, shadow requests and
        the request log all get the filtered request. The key's allowed models and its budget also apply to it.
        """

    async def answer(self, request: ModelRequest, text: Text) -> None:
        """Change one text of the answer in place, or raise `Refusal`. In a stream, it gets the parts that `hold`
        releases.

        The request log stores the filtered answer. The cache and the stored responses keep the provider's original
        answer, and the gateway filters it again each time it delivers it. When a client fetches a stored or background
        response, the request's `texts`, `body` and `notes` are empty.

        The provider bills an answer even if a filter refuses it.
        """

    def hold(self, request: ModelRequest, text: Text) -> int:
        """Return how many characters at the end of a streamed text must wait for the next piece.

        `text` is what has not yet gone to the client. To find a phrase, return the length of the longest ending that
        could be the start of the phrase. The gateway calls `answer` with the part before those characters, and sends
        the result. When the text ends, it calls `answer` with the rest.

        Without your own `hold`, each text waits until it is complete. The arguments of a tool call always wait until
        they are complete. A filter without an `answer` method does not delay streams.
        """
        return len(text.value)


@dataclass(frozen=True, slots=True, kw_only=True)
class FinishedCall:
    """A request that has ended."""

    request_id: str
    """The request's id."""
    endpoint: str
    """The endpoint that the client called."""
    key: str
    """The name of the request's key, or ""."""
    team: str
    """The name of the key's team, or ""."""
    model: str
    """The model that the client asked for."""
    target: str
    """The provider/model that answered."""
    status: int
    """The HTTP status of the answer."""
    error: str
    """The request's error, as in the request log, or ""."""
    cache: str
    """What the cache did, as in the request log, such as "hit" or "miss"."""
    duration_s: float
    """How long the request took."""
    input_tokens: int
    """The number of input tokens."""
    output_tokens: int
    """The number of output tokens."""
    cost_usd: float
    """The sum of the request's charges, without the charge of a shadow request."""
    person: Person | None = None
    """The signed-in `Person` who sent the request to `/v1`. Otherwise the key's owner without groups, or None."""
    prompt: tuple[Text, ...] | None = None
    """The texts of the request, if the observer has `wants_texts`."""
    answer: tuple[Text, ...] | None = None
    """The texts of the answer, if the observer has `wants_texts`."""
    customer: str = ""
    """The [customer](docs/gateway/spend.md#customers-and-tags) that the request names, or "". Since plugin API 1.9."""
    tags: tuple[str, ...] = ()
    """The request's tags, sorted. Since plugin API 1.9."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Charge:
    """An amount on a key's bill. A request can have several charges, also after its end."""

    request_id: str
    """The request's id."""
    key: str
    """The name of the key, or ""."""
    team: str
    """The name of the key's team, or ""."""
    target: str
    """The provider/model that has billed the attempt."""
    input_tokens: int
    """The number of input tokens."""
    output_tokens: int
    """The number of output tokens."""
    cost_usd: float | None
    """The cost, or None if the model has no price."""
    is_estimated: bool
    """Whether the gateway has estimated the numbers of tokens."""
    person: Person | None = None
    """The key's owner without groups, or None if the key has no owner."""
    customer: str = ""
    """The customer that the request names, or "". This field and the following ones are there since plugin API 1.9."""
    tags: tuple[str, ...] = ()
    """The request's tags, sorted."""
    group: str = ""
    """The group of models that the request asked for, or ""."""
    tier: str = ""
    """The service tier that was billed, such as "priority" or "flex". The standard tier is ""."""
    cache_write_tokens: int = 0
    """How many of the input tokens the provider wrote to its prompt cache."""


class Observer:
    """Gets a record of each finished request and of each cost. Override the methods that you need.

    No request waits for an observer. It gets one record at a time, and has 10 s for each. Up to 10,000 records can wait
    in memory.

    - The observer misses the records that arrive while 10,000 are waiting, and those that arrive while its plugin has
      failed.
    - When the host stops, the observer has 15 s for the waiting records. The log says how many were left.
    - A reload of the configuration loses no record, but the observer may get one record twice.
    """

    wants_texts: bool = False
    """True fills `prompt` and `answer` of each `FinishedCall`. Since plugin API 1.6.

    They hold the texts after filtering, without those of the role "other". The pieces of a streamed text are joined.

    - `prompt` or `answer` is None if that side of the call is a form, is sound, or is larger than 8 MiB. `prompt` is
      also None if a filter refused it.
    - Both are None for a Realtime session, and while 128 MiB of texts are already waiting for observers.
    """

    async def finished(self, call: FinishedCall) -> None:
        """Called when a request with a key or from the administrator has ended, also a refused request.

        The observer gets a request's charges first, and then this record. That also holds for a background response.
        """

    async def charged(self, charge: Charge) -> None:
        """Called for each attempt that a provider bills. So a request with a fallback can have several charges."""


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class Credentials:
    """A provider's credentials. Give an `api_key`, a `bearer_token`, or AWS keys."""

    valid_s: float
    """How long the gateway uses them. Choose a time that is shorter than their real lifetime."""
    api_key: str = ""
    """The gateway sends it in the header that the provider's API uses for keys."""
    bearer_token: str = ""
    """The gateway sends it as `Authorization: Bearer`."""
    aws_access_key_id: str = ""
    """With the secret key, it signs requests to AWS for the provider's `aws.region`."""
    aws_secret_access_key: str = ""
    """The secret of that access key."""
    aws_session_token: str = ""
    """An optional session token for that access key."""


class CredentialSource(ABC):
    """Supplies the credentials of the providers whose `credentials` setting names this plugin."""

    @abstractmethod
    async def credentials(self, provider: str) -> Credentials:
        """Return the credentials for the provider of this name.

        The gateway calls this again when the credentials have run out, when the provider has rejected them, and when
        your plugin has restarted. If it fails or takes more than 10 s, the gateway sends the request to its next
        fallback. Without a fallback, the client gets 503 `credentials_unavailable`.
        """


class ModelError(Exception):
    """The gateway has refused a call of `Models.chat`, or no provider has answered it."""

    def __init__(self, message: str, status: int, code: str | None = None) -> None:
        super().__init__(message)
        self.status = status
        """The status that the HTTP API would give."""
        self.code = code
        """The error code that the HTTP API would give, or None."""


class Models(ABC):
    """The gateway's service, which a plugin gets with `ctx.borrow("gateway", Models)`."""

    @abstractmethod
    async def chat(self, body: Mapping[str, Any], *, key: str = "") -> dict[str, Any]:
        """Send a request in the JSON of the Chat Completions API, and return the answer's JSON. It cannot stream.

        `key` is the secret of one of the gateway's keys, and that key's limits, budget and filters apply. If the
        gateway does not require keys, you can leave `key` empty. The call then counts as an administrator's. Raises
        `ModelError` if the call fails.
        """


class Hooks:
    """The hooks that a plugin with `extends=("gateway",)` may implement."""

    @staticmethod
    @hookspec
    def quartet_gateway_filter(ctx: PluginContext, state: Any) -> Filter:
        """Return the plugin's `Filter`. Like the next two hooks, this needs `extends=("gateway",)`."""
        raise NotImplementedError

    @staticmethod
    @hookspec
    def quartet_gateway_observer(ctx: PluginContext, state: Any) -> Observer:
        """Return the plugin's `Observer`."""
        raise NotImplementedError

    @staticmethod
    @hookspec
    def quartet_gateway_credentials(ctx: PluginContext, state: Any) -> CredentialSource:
        """Return the plugin's `CredentialSource`."""
        raise NotImplementedError
