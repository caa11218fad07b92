"""The settings of providers and of model groups."""

from typing import Annotated, Final, Literal, Self

from pydantic import BeforeValidator, Field, JsonValue, model_validator

from host.api import Duration, Secret
from plugins.gateway.config.aws import AwsSettings
from plugins.gateway.config.google import GoogleSettings
from plugins.gateway.config.part import Part
from plugins.gateway.config.secret_values import BaseUrl, Header, UrlSecret
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.descriptions import Description
from plugins.gateway.core.dialects.table import Kind
from plugins.gateway.core.needs import Need
from plugins.gateway.core.overrides import Overrides, common_name
from plugins.gateway.core.routing import Strategy

ModelName = Annotated[str, Field(min_length=1, max_length=256)]

API_KEYS_MAX: Final = 64
NOT_OVERRIDDEN: Final = frozenset({"model", "stream", "messages", "input", "prompt", "background"})


class OverrideSettings(Part):
    """Changes to the parameters of a model's requests."""

    set: dict[str, JsonValue] = Field(default={}, description="Values that replace the client's.")
    default: dict[str, JsonValue] = Field(default={}, description="Values for parameters that the client left out.")
    remove: tuple[str, ...] = Field(default=(), description="Parameters that the provider does not get.")

    @model_validator(mode="after")
    def _can_be_applied(self) -> Self:
        if fixed := NOT_OVERRIDDEN.intersection([*self.set, *self.default, *self.remove]):
            raise ValueError(f"{min(fixed)} cannot be overridden")
        for name, value in (*self.set.items(), *self.default.items()):
            if common_name(name) in ("max_tokens", "n") and (type(value) is not int or value < 1):
                raise ValueError(f"{name} must be a whole number above 0")
        return self

    def compiled(self) -> Overrides:
        """The overrides, with one name for the output limit."""
        forced, defaults = (
            {common_name(name): value for name, value in each.items()} for each in (self.set, self.default)
        )
        return Overrides(forced, defaults, frozenset(map(common_name, self.remove)))


class ProviderSettings(Part):
    """One provider. A known provider needs only the settings that differ from its defaults."""

    kind: Kind | None = Field(default=None, description="The API that it speaks.")
    base_url: BaseUrl = Field(
        default=UrlSecret(""),
        description="The address including /v1, as text or a secret. Bedrock and Vertex AI default to their region's.",
    )
    api_key: Secret | None = Field(default=None, description="Its key; known providers have theirs in the environment.")
    models: tuple[ModelName, ...] = Field(default=(), description="Models that need no provider prefix.")
    api_version: str = Field(default="v1", description='For Azure OpenAI: "v1", or a dated API version.')
    aws: AwsSettings = Field(default=AwsSettings(), description="The region and credentials, for Amazon Bedrock.")
    headers: dict[str, Header] = Field(default={}, description="Sent with every request; each is text or a secret.")
    enabled: bool = Field(default=True, description="Whether the gateway uses this provider.")
    api_keys: tuple[Secret, ...] = Field(
        default=(), max_length=API_KEYS_MAX, description="Several keys, which take turns. They follow `api_key`."
    )
    overrides: dict[ModelName, OverrideSettings] = Field(
        default={}, description="By model name, with * as a wildcard. A later entry wins."
    )
    responses: Literal["auto", "stateful", "stateless", "chat"] = Field(
        default="auto",
        description="How it serves Responses: it stores them, it does not, or it has Chat Completions only.",
    )
    credentials: str = Field(default="", description="The plugin that supplies its changing credentials.")
    cache_markers: Literal["", "5m", "1h"] = Field(default="", description="How long Claude caches unmarked prompts.")
    like: str = Field(
        default="",
        pattern=f"^({'|'.join(KNOWN)})?$",
        description="The known provider whose API, prices and rules it has, such as ollama.",
    )
    deployments: dict[ModelName, ModelName] = Field(
        default={}, description="For each model with a name of its own, the published model that it is."
    )
    google: GoogleSettings = Field(default=GoogleSettings(), description="The project and credentials, for Vertex AI.")

    @model_validator(mode="after")
    def _has_one_source_of_credentials(self) -> Self:
        if self.credentials and (self.first_key or self.aws.access_key_id):
            raise ValueError("a provider has either credentials from a plugin, or keys of its own")
        has_aws_key = self.aws.access_key_id or self.aws.secret_access_key
        if self.aws.use_credential_chain and (self.credentials or self.first_key or has_aws_key):
            raise ValueError("a provider with aws.use_credential_chain has no other credentials; remove one of them")
        return self

    @property
    def first_key(self) -> Secret | None:
        return self.api_key or next(iter(self.api_keys), None)

    def known_by(self, name: str) -> Description | None:
        """The catalog's entry for the provider that has this name.

        One with a `shared_name` and an address is the operator's own, unless another setting says otherwise.
        """
        known = KNOWN.get(name)
        if known is None or not known.shared_name:
            return known
        declared = self.kind or self.like
        if declared:
            return known if declared == name else None
        return known if self.google.is_given or not self.base_url else None

    def dialect_as(self, name: str) -> Kind:
        """The dialect of the provider that has this name."""
        known = KNOWN[self.like] if self.like else self.known_by(name)
        return self.kind or (known.dialect if known else "openai")


class TargetSettings(Part):
    """One model of one provider, as a member of a group."""

    model: Annotated[str, Field(pattern=r"^[^/\s]+/\S+$")] = Field(description="The target, as provider/model.")
    weight: float = Field(
        default=1.0,
        ge=0,
        description='Its share of the requests, relative to the other targets, with the strategies "weighted" and '
        '"canary".',
    )
    context: int | None = Field(default=None, gt=0, description="Its context window, in tokens.")
    lacks: frozenset[Need] = Field(default=frozenset(), description="Requests that need these skip the target.")
    allowed_as: str = Field(default="", description="A model's name. Keys that may not use it skip this target.")
    timeout: Duration = Field(default=0.0, ge=0, description='Its own `clocks.attempt`, unless this is "0s".')
    stream_timeout: Duration = Field(default=0.0, ge=0, description="The same for streams; by default `timeout`.")
    overrides: OverrideSettings = OverrideSettings()


def _to_target(value: object) -> object:
    return {"model": value} if isinstance(value, str) else value


def _to_group(value: object) -> object:
    if isinstance(value, str):
        value = [value]
    return {"targets": value} if isinstance(value, list) else value


Target = Annotated[TargetSettings, BeforeValidator(_to_target)]


class GroupSettings(Part):
    """A name that clients may ask for, and the targets behind it in their order."""

    targets: Annotated[tuple[Target, ...], Field(min_length=1, max_length=32)] = Field(
        description="The targets, each as provider/model or as a table."
    )
    strategy: Strategy = Field(default="priority", description="How the gateway orders the targets for a request.")
    hedge: bool = Field(default=False, description="Ask a second target when the first is slow to begin.")
    shadow: str = Field(default="", description="A target that gets a copy of each request, its answers thrown away.")
    cache: bool = Field(default=True, description="Whether answers for this name may be cached.")
    overrides: OverrideSettings = OverrideSettings()


Group = Annotated[GroupSettings, BeforeValidator(_to_group)]
