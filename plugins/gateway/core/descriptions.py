"""The records in which a module of `providers` or `families` says all that is particular to it.

A `source` says what a rule rests on: a page of the maker's documentation, a type of its SDK, or an observed answer.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import KW_ONLY, dataclass, field
from importlib import import_module
from pkgutil import iter_modules
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from plugins.gateway.core.dialects.table import Kind
    from plugins.gateway.core.model_rules import Accepted, Trait
    from plugins.gateway.core.provider_errors import Meaning
    from plugins.gateway.core.reading import Codec

LAST: Final = 1000


@dataclass(frozen=True, slots=True, kw_only=True)
class Rule:
    """What the models accept whose names begin with the pattern `models`."""

    models: str
    accepted: "Accepted"
    source: str


@dataclass(frozen=True, slots=True, kw_only=True)
class TraitRule:
    """A trait of the models whose names, in lower case, contain the pattern `models`."""

    models: str
    trait: "Trait"
    source: str


@dataclass(frozen=True, slots=True, kw_only=True)
class OutputLimit:
    """The most tokens that a translated request asks of the models whose names contain the pattern `models`."""

    models: str
    tokens: int
    source: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Wording:
    """A pattern in the code, the type or the message of an error, and what it means."""

    meaning: "Meaning"
    words: str
    source: str


@dataclass(frozen=True, slots=True, kw_only=True)
class HintWording:
    """A pattern in an error that refuses a hint. It sees the message in lower case, without quotes.

    `{hint}` stands for the name of any hint. A wording without it has `hints`.
    """

    words: str
    source: str
    hints: tuple[str, ...] = ()
    beside: tuple[str, ...] = ()
    """Other hints on which the refusal depends, although it does not name them."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ListForm:
    """The members of a model in a provider's list of models."""

    source: str
    lifecycle: str = ""
    deprecated_at: str = ""
    ends_at: str = ""
    window: str = ""
    output_max: str = ""
    """With this, the gateway reads the list before it first asks a model whose limit it does not know."""
    efforts: tuple[str, ...] = ()
    modes: tuple[str, ...] = ()
    """The paths of two tables with `supported` for each effort, and for each type of thinking."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ChatVariant:
    """How a provider's Chat Completions differ from OpenAI's in the structure of messages and tools."""

    fit: Callable[[dict[str, Any], list[str]], None]
    """Changes a request in place, and adds the names of what it leaves out to the list. May raise `ApiError` 400."""
    marks: tuple[str, ...] = ()
    """Strings that make `fit` run on a conversation of plain texts. It runs on every other conversation."""
    source: str


@dataclass(frozen=True, slots=True, kw_only=True)
class UsageForm:
    """The members that a provider adds to OpenAI's `usage`."""

    cached: tuple[str, ...] = ()
    """Its names for the count of cached tokens."""
    seconds: tuple[str, ...] = ()
    """Its names for the seconds of sound in the input."""
    free: tuple[str, ...] = ()
    """Counts that cost nothing more, such as timings and parts of totals."""
    costs: Mapping[str, Callable[[dict[str, Any]], int | None]] = field(default_factory=dict)
    """For a member that reports the cost, the function that reads nano-dollars from the whole `usage`."""
    chunk_member: str = ""
    """The member of a stream's chunks in which it reports the `usage` and an `error`."""
    source: str


@dataclass(frozen=True, slots=True, kw_only=True)
class ModelChoices:
    """The ways in which a request can make a provider call further models."""

    tools: tuple[str, ...] = ()
    """The types of its own tools that call other models."""
    tool_prefixes: tuple[str, ...] = ()
    """How the types of all its own tools begin."""
    plain_plugins: tuple[str, ...] = ()
    """The ids in `plugins` that call no other model. Any other id may."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Address:
    """All that the URL of a request can depend on. `path` is the one in OpenAI's or Anthropic's API."""

    base_url: str
    path: str
    model: str
    api_version: str


@dataclass(frozen=True, slots=True, kw_only=True)
class InLiteLlm:
    """How a configuration of LiteLLM names and reaches a provider."""

    names: tuple[str, ...] = ()
    """Its prefixes there, besides the name that it has here."""
    without_address: tuple[str, ...] = ()
    """The prefixes for which LiteLLM has no default address."""
    means_any_server: bool = False
    """Beside another address, its prefix stands for any server with its API."""
    keeps_prefix: bool = False
    """The imported provider gets LiteLLM's prefix as its name, by which apps with a wildcard go on asking."""
    needs_key: bool = True
    ignores_key: bool = False
    placeholder_key: str = ""
    """What its guide tells users to enter where a client demands a key."""
    organization_header: str = ""
    sends_thinking_budget: bool = True
    needs_v1: bool = False
    """LiteLLM's `api_base` lacks the `/v1` that the gateway needs."""
    surplus_path: str = r"/(chat/completions|messages)$"
    """The pattern of what an `api_base` may have after the gateway's `base_url`."""
    parameters: tuple[str, ...] | None = None
    """The only parameters that take effect here, besides the common ones. None means all."""
    modes: Mapping[str, str] = field(default_factory=dict)
    """For LiteLLM's modes other than chat, a pattern in the names of the provider's models that have this mode."""


@dataclass(frozen=True, slots=True)
class Description:
    """One provider. Its name is that of its module.

    Any provider may be a proxy with this one behind it. So `model_choices` and the fields about answers apply to all.
    """

    dialect: "Kind"
    base_url: str
    """Empty if each customer has an address of their own. The user supplies any `{region}`."""
    key_variable: str
    """Empty for a server on the operator's machine, which is on once the configuration names it."""
    prefixes: tuple[str, ...] = ()
    """How the names of its own models begin. Clients may ask for these without `provider/`."""
    other_variable: str = ""
    """Another variable that may hold the key."""
    _: KW_ONLY
    position: int = LAST
    """Its place in lists, and among the providers whose `prefixes` match a name. Equal ones go by their names."""

    # How to reach it.
    address_variables: tuple[str, ...] = ()
    """The variables in which SDKs read its address, besides `NAME_BASE_URL` and `NAME_API_BASE`."""
    key_header: bytes = b""
    """Without one, it takes its key as a bearer token."""
    wire_format: str = ""
    """The API that its `dialect` stands for, if that has another name."""
    url_of: Callable[[Address], str | None] | None = None
    """Gives the URL of a request, or None if the path simply follows the base."""
    base_url_ending: str = ""
    """`url_of` also applies to a provider of another name whose address ends with this."""
    is_known_by_address: bool = True
    """A provider of another name at its host has its rules."""
    shared_name: bool = False
    """Operators gave this name to their own servers before the gateway knew it."""
    has_default_credentials: bool = False
    """A section in the configuration is enough to use it, without a key."""
    key_check_path: str = ""
    """A path whose GET costs nothing and needs a valid key. The provider test asks for it."""
    token_advice: str = ""
    """What the provider test says if it refuses the token that the gateway has fetched."""
    realtime_path: str = "/realtime"
    namespaced_models: tuple[str, ...] = ()
    """Models whose own names look like `provider/model`."""
    default_tag: str = ""
    """It lists a model with this ending, and serves it without."""

    # What it accepts.
    accepted: "Accepted | None" = None
    """What holds for all its models."""
    rules: tuple[Rule, ...] = ()
    """The first rule that matches a model adds to `accepted`. Both add to the rules of the model's family."""
    source: str = ""
    """The source of `accepted`, and of the other fields that name none."""
    has_own_engine: bool = False
    """It runs every model on an engine of its own, so the rules of families do not apply."""
    traits: tuple[TraitRule, ...] = ()
    chat_variant: ChatVariant | None = None
    further_members: tuple[str, ...] | None = None
    """The members of other APIs that it takes in OpenAI's. None means that it may take any."""
    message_members: tuple[str, ...] = ()
    """The further members of the assistant's messages that it takes, also if another provider wrote them."""
    signs_calls: bool = False
    """It supplies the signatures that a model demands, in the form of that model's maker."""
    serves_unknown_models: bool = False
    """`further_members` holds only for the models that have rules."""
    messages_codec: "Codec | None" = None
    """Forwards Messages, if it speaks that API beside OpenAI's."""
    model_choices: ModelChoices = ModelChoices()
    stores_responses: bool = False
    has_all_of_responses: bool = False
    """Its Responses compact a conversation, and take tools in input items."""

    # What it answers.
    request_id_header: bytes = b"x-request-id"
    """The header with its own id of a request, which its support asks for."""
    wordings: tuple[Wording, ...] = ()
    hint_wordings: tuple[HintWording, ...] = ()
    """How its message names a refused hint. An error whose `param` is the hint needs none."""
    model_list: ListForm | None = None
    transient_statuses: tuple[int, ...] = ()
    """Its own statuses below 500 after which the same request may succeed."""
    capacity_statuses: tuple[int, ...] = ()
    """The statuses which say that only what this request chose, such as a service tier, has no capacity."""
    capacity_words: str = ""
    """The words which say the same with status 503."""
    usage: UsageForm | None = None
    false_signature: str = ""
    """A pattern for the beginning of what it puts in the place of a signature. Other providers would refuse that."""

    # What others call it.
    otel_name: str = ""
    """Its `gen_ai.provider.name` in OpenTelemetry's conventions, if that differs from its name."""
    price_list_name: str = ""
    """Its id in the package `genai-prices`, if that differs from its name."""
    litellm: InLiteLlm = InLiteLlm()


@dataclass(frozen=True, slots=True, kw_only=True)
class Family:
    """What a family of models demands wherever it is served."""

    rules: tuple[Rule, ...] = ()
    """The first rule that matches counts. It sees a model's own name in lower case, without a provider's prefix."""
    traits: tuple[TraitRule, ...] = ()
    output_limits: tuple[OutputLimit, ...] = ()


def first_match(rules: Iterable[Rule], model: str) -> Rule | None:
    """The first rule for this model."""
    return next((rule for rule in rules if re.match(rule.models, model)), None)


def records_in(package: str, variable: str) -> dict[str, Any]:
    """The value of this variable in each module of a package, by the module's name in alphabetical order."""
    names = sorted(module.name for module in iter_modules(import_module(package).__path__))
    return {name: getattr(import_module(f"{package}.{name}"), variable) for name in names}
