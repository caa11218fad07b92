"""The settings of `[plugins.gateway]` and their defaults."""

import os
from fnmatch import fnmatchcase
from typing import Annotated, Any, Final, Literal, Self

from pydantic import Field, model_validator

from host.api import Duration, Secret, Size
from plugins.gateway.config.part import Part as Part
from plugins.gateway.config.providers import BedrockAccess as BedrockAccess
from plugins.gateway.config.providers import Group as Group
from plugins.gateway.config.providers import GroupSettings as GroupSettings
from plugins.gateway.config.providers import ModelName as ModelName
from plugins.gateway.config.providers import ProviderSettings as ProviderSettings
from plugins.gateway.config.providers import Target as Target
from plugins.gateway.config.providers import TargetSettings as TargetSettings
from plugins.gateway.config.providers import access_to_bedrock as access_to_bedrock
from plugins.gateway.config.providers import known_environment as known_environment
from plugins.gateway.config.resilience import BreakerSettings as BreakerSettings
from plugins.gateway.config.resilience import ClockSettings as ClockSettings
from plugins.gateway.config.resilience import HedgeSettings as HedgeSettings
from plugins.gateway.config.resilience import RetrySettings as RetrySettings
from plugins.gateway.config.secret_values import Header, Url, UrlSecret
from plugins.gateway.config.stored_responses import StoredResponsesSettings
from plugins.gateway.core.catalog import KNOWN

Name = Annotated[str, Field(pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$")]
ToolServerName = Annotated[str, Field(pattern=r"^[A-Za-z0-9-]{1,32}$")]
"""Ends at the first underscore of a tool's name."""
RequireKeys = Literal["auto"] | bool
LIMIT_MAX: Final = 10**18
"""The highest limit of a key or a team, in requests, tokens or US dollars. Sums with it fit into floats."""


class PriceSettings(Part):
    """US dollars for a million tokens."""

    input: float = Field(default=0.0, ge=0)
    output: float = Field(default=0.0, ge=0)
    cached: float | None = Field(default=None, ge=0)


class LimitedSettings(Part):
    """The limits of a key or team: allowed models and tools, rate, and budget."""

    models: tuple[str, ...] = Field(
        default=(), description="Allowed model names, with * as a wildcard. Empty allows all."
    )
    tools: tuple[str, ...] = Field(
        default=(), description="Tools of `tool_servers` that it may call, such as github_*. Empty allows all."
    )
    requests_per_minute: int | None = Field(default=None, gt=0, le=LIMIT_MAX)
    tokens_per_minute: int | None = Field(default=None, gt=0, le=LIMIT_MAX)
    parallel_requests_max: int | None = Field(default=None, gt=0, le=LIMIT_MAX)
    budget_usd: float | None = Field(default=None, ge=0, le=LIMIT_MAX)
    budget_period: Literal["day", "month", "total"] = "month"


class TeamSettings(LimitedSettings):
    """A team. Its limits apply to all of its keys together."""


class KeySettings(LimitedSettings):
    """A virtual key. What it uses counts for its team, too."""

    key: Secret
    team: str = Field(default="", description="The team that it belongs to.")
    expires: str = Field(default="", description="A date, 2027-01-31, after which it is refused.")


class LimitsSettings(Part):
    """The limits of keys, with `use_redis` those of all hosts together."""

    without_redis: Literal["open", "closed"] = Field(
        default="open", description="open: by the host's own counts; closed: refuse."
    )
    redis_timeout: Duration = Field(default=0.25, gt=0, le=10)
    wait: Duration = Field(default=5.0, ge=0, le=600)


class SimulatedSettings(Part):
    """The simulated providers: real servers on loopback with the real wire formats, and invented answers."""

    enabled: Literal["auto", "on", "off"] = Field(default="auto", description="auto: when no real provider is there.")
    first_token: Duration = Field(default=0.04, le=60, description="Until the first token.")
    token_interval: Duration = Field(default=0.008, le=60, description="Between two tokens.")
    price_per_million: float = Field(
        default=1.0, ge=0, description="A pretended price in USD, so that savings can be watched."
    )


class SemanticSettings(Part):
    """The semantic cache. It needs an embedder from another package."""

    embedder: str = Field(default="", description="The entry point of quartet.gateway.embedders; none: off.")
    threshold: float = Field(default=0.95, gt=0, le=1, description="The least cosine of two questions.")
    timeout: Duration = Field(default=0.5, gt=0, le=60)
    entries_max: int = Field(default=10_000, ge=1, le=1_000_000)


class CacheSettings(Part):
    """The exact-match cache."""

    enabled: bool = True
    ttl: Duration = Field(default=3600.0, gt=0)
    bytes_max: Size = Field(default=64 * 2**20, ge=2**20)
    entry_bytes_max: Size = Field(default=4 * 2**20, ge=1024)
    sampled: bool = False
    temperature_max: float = Field(default=2.0, ge=0, description="Hotter requests are not cached.")
    single_flight: bool = True
    semantic: SemanticSettings = SemanticSettings()


class ToolServerSettings(Part):
    """An MCP server: `url`, or a `command` that the gateway runs."""

    url: Url = Field(default=UrlSecret(""), description="Text or a secret, for Streamable HTTP.")
    headers: dict[str, Header] = Field(default={}, description="Sent with every request; each is text or a secret.")
    command: tuple[str, ...] = Field(default=(), description="A program and its arguments, for stdio.")
    env: dict[str, Header] = Field(default={}, description="Variables for the program; each is text or a secret.")
    tools: tuple[str, ...] = Field(default=(), description="Tools that are offered, such as read_*. Empty allows all.")
    timeout: Duration = Field(default=120.0, gt=0, description="How long a call may take.")

    @model_validator(mode="after")
    def _has_one_address(self) -> Self:
        if bool(self.url.reveal()) == bool(self.command):
            raise ValueError("a tool server has either a url or a command")
        return self

    def offers(self, tool: str) -> bool:
        """Whether one of its tools is offered."""
        return not self.tools or any(fnmatchcase(tool, pattern) for pattern in self.tools)


class RequestLogSettings(Part):
    """The log of requests."""

    enabled: bool = True
    kept: Duration = Field(default=7 * 86_400.0, gt=0)
    bodies: bool = False
    body_bytes_max: Size = Field(default=64 * 1024, ge=1)
    entries_max: int = Field(default=5_000, ge=1, le=1_000_000)


class BatchSettings(Part):
    """Files and batches."""

    concurrency: int = Field(default=8, ge=1, le=1000)
    requests_max: int = Field(default=50_000, ge=1)
    file_bytes_max: Size = Field(default=100 * 2**20, ge=1024)
    files_bytes_max: Size = Field(default=512 * 2**20, ge=1024)
    kept: Duration = Field(default=30 * 86_400.0, gt=0)


class TracesSettings(Part):
    """OpenTelemetry: a span for each request, without prompt or answer, to a collector that speaks OTLP over HTTP."""

    endpoint: Url = Field(default=UrlSecret(""), description="http://127.0.0.1:4318/v1/traces; none: no spans.")
    headers: dict[str, Header] = Field(default={}, description="Sent to the collector, for one its key.")
    service_name: str = "quartet-gateway"
    ratio: float = Field(default=1.0, ge=0, le=1, description="Of the requests whose clients did not decide it.")


class Settings(Part):
    """All settings of the gateway."""

    providers: dict[Name, ProviderSettings] = {}
    providers_from_environment: bool = True
    demo: bool = True
    models: dict[ModelName, Group] = {}
    virtual_keys: dict[Name, KeySettings] = {}
    teams: dict[Name, TeamSettings] = {}
    require_keys: RequireKeys = "auto"
    prices: dict[ModelName, PriceSettings] = {}
    body_bytes_max: Size = Field(default=32 * 2**20, ge=1024)
    upstream_connections_max: int = Field(default=2000, ge=1, le=60_000)
    use_postgres: bool = True
    use_redis: bool = False
    limits: LimitsSettings = LimitsSettings()
    simulated: SimulatedSettings = SimulatedSettings()
    clocks: ClockSettings = ClockSettings()
    retries: RetrySettings = RetrySettings()
    breaker: BreakerSettings = BreakerSettings()
    hedge: HedgeSettings = HedgeSettings()
    cache: CacheSettings = CacheSettings()
    request_log: RequestLogSettings = RequestLogSettings()
    tool_servers: dict[ToolServerName, ToolServerSettings] = {}
    batches: BatchSettings = BatchSettings()
    stored_responses: StoredResponsesSettings = StoredResponsesSettings()
    traces: TracesSettings = TracesSettings()

    @property
    def has_demo(self) -> bool:
        """Whether the proofs and the page's buttons work. They need simulated providers."""
        return self.demo and self.simulated.enabled != "off"

    @model_validator(mode="before")
    @classmethod
    def _redis_alone_stays_alone(cls, given: Any) -> Any:
        """Hosts that were told to share a Redis may each have a Postgres of their own, which would split budgets."""
        is_shared = isinstance(given, dict) and given.get("use_redis") in (True, "true")
        return {"use_postgres": False} | given if is_shared else given

    @model_validator(mode="after")
    def _providers_are_complete(self) -> Self:
        environment = os.environ if self.providers_from_environment else {}
        for name, provider in self.providers.items():
            if provider.dialect_as(name) == "bedrock":
                if provider.enabled and not access_to_bedrock(provider, environment).is_complete:
                    raise ValueError(
                        f"providers.{name} needs aws.region and, as api_key or as aws.access_key_id and "
                        "aws.secret_access_key, its credentials; missing values are read from AWS_REGION, "
                        "AWS_BEARER_TOKEN_BEDROCK, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
                    )
            elif name not in KNOWN and not provider.base_url:
                raise ValueError(f"providers.{name} needs a base_url, because it is not a known provider")
        return self
