"""The settings of `[plugins.gateway]` and their defaults."""

import os
from fnmatch import fnmatchcase
from typing import Annotated, Final, Literal, Self

from pydantic import Field, field_validator, model_validator

from host.api import Duration, Retention, Secret, Size, refuse_truth_value
from plugins.gateway.config.connectors import connector_of
from plugins.gateway.config.connectors import known_environment as known_environment
from plugins.gateway.config.customer_exceptions import UNLIMITED, CustomerExceptions, Period
from plugins.gateway.config.filters import FilterSettings
from plugins.gateway.config.part import Part
from plugins.gateway.config.prices import PriceSettings, PriceUpdateSettings
from plugins.gateway.config.providers import Group, ModelName
from plugins.gateway.config.providers import GroupSettings as GroupSettings
from plugins.gateway.config.providers import ProviderSettings as ProviderSettings
from plugins.gateway.config.secret_values import Header, SecretUrl, Url, UrlSecret

Name = Annotated[str, Field(pattern=r"^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$")]
ToolServerName = Annotated[str, Field(pattern=r"^[A-Za-z0-9-]{1,32}$")]
"""Ends at the first underscore of a tool's name."""
RequireKeys = Literal["auto"] | bool
LIMIT_MAX: Final = 10**18
"""The highest limit of a key or a team, in requests, tokens or US dollars. Sums with it fit into floats."""
THINKING_S: Final = 300.0
GRANTS: Final = ("tools", "provider_objects")
"""The lists of a key or a team that allow nothing while they are empty."""
BUDGETS: Final = {
    "budget_usd": "budget_period",
    "customer_budget_usd": "customer_budget_period",
    "member_budget_usd": "member_budget_period",
}
"""The settings with the amount of a budget, and those with its period."""
NUMBER_LIMITS: Final = ("requests_per_minute", "tokens_per_minute", "parallel_requests_max", *BUDGETS)


class ClockSettings(Part):
    """How long each phase of an upstream call may take."""

    connect: Duration = Field(default=5.0, gt=0, description="The timeout for connecting to a provider.")
    first_token: Duration = Field(
        default=60.0,
        gt=0,
        description="After this silence before the first token, the gateway asks the next target beside the silent "
        "one. A stream ends after six times this silence.",
    )
    thinking: Duration = Field(
        default=THINKING_S,
        gt=0,
        description="The silence allowed to models that think, and for images and audio, before and after the first "
        "token. While this is at its default, the gateway asks the next target after at most five times "
        "`first_token`.",
    )
    between_chunks: Duration = Field(default=60.0, gt=0, description="The longest silence after the first token.")
    keepalive: Duration = Field(
        default=3.0,
        ge=0,
        description='A silent stream gets a comment this often, so that no proxy closes it. "0s" sends none.',
    )
    attempt: Duration = Field(
        default=0.0,
        ge=0,
        description="Ends an attempt after this silence, with or without a stream, and only then asks the next target. "
        'It replaces `first_token`, `thinking` and `between_chunks`, unless it is "0s".',
    )
    total: Duration = Field(
        default=600.0, gt=0, description="The timeout for the whole request, including all attempts."
    )


class RetrySettings(Part):
    """How often and how fast to try again."""

    rounds: int = Field(
        default=3,
        ge=1,
        le=10,
        description="How many times the gateway goes through the targets of a name. The first round has no delays.",
    )
    attempts_max: int = Field(default=6, ge=1, le=32, description="The most attempts per request.")
    backoff: Duration = Field(
        default=0.25, gt=0, description="The longest random wait before the second round. It doubles with each round."
    )
    backoff_max: Duration = Field(default=8.0, gt=0, description="The longest wait between two rounds.")
    patience: Duration = Field(
        default=2.0, ge=0, description="How long a request may wait for a target that is paused."
    )
    budget_ratio: float = Field(
        default=0.2,
        ge=0,
        le=1,
        description="The share of the traffic that may retry the same target. Fallback to another does not count.",
    )
    budget_reserve: int = Field(default=100, ge=1, description="How many unused retries the budget can save up.")


class BreakerSettings(Part):
    """When a circuit breaker opens, and for how long."""

    failures: int = Field(
        default=5,
        ge=1,
        description="The breaker opens after this many failures in a row. The gateway then skips the target.",
    )
    window: int = Field(
        default=20, ge=2, le=1000, description="The breaker also opens when half of this many recent calls have failed."
    )
    pause: Duration = Field(
        default=1.0, gt=0, description="How long the breaker stays open. The pause doubles after each failed probe."
    )
    pause_max: Duration = Field(default=30.0, gt=0, description="The longest pause.")


class HedgeSettings(Part):
    """Hedging sends a second request when the first token is late. Each group switches it on."""

    after: Duration = Field(
        default=0.0,
        ge=0,
        description="For names with hedge = true: how long to wait for the first token before also asking a second "
        'target. "0s" uses the target\'s recent 95th percentile.',
    )
    after_min: Duration = Field(default=0.05, ge=0, description="The shortest wait before a second request.")
    budget_ratio: float = Field(
        default=0.05, ge=0, le=1, description="The share of the traffic that may get a second request."
    )


class StandbySettings(Part):
    """The check of whether each target of a group could take the group's requests."""

    enabled: bool = Field(
        default=True, description="Whether to translate a sample of requests for each target, without sending them."
    )
    share_min: float = Field(
        default=0.9,
        ge=0,
        le=1,
        description="The gateway is degraded, but still ready, while a target could take less than this share.",
    )


class LimitedSettings(Part):
    """The limits of a key or team: allowed models and tools, rate, and budget."""

    models: tuple[str, ...] = Field(
        default=(), description="Allowed model names, with * as a wildcard. Empty allows all."
    )
    tools: tuple[str, ...] = Field(
        default=(),
        description="Tools of `tool_servers` that it may call, such as github_*. Empty grants none, but a key then has "
        "its team's.",
    )
    provider_objects: tuple[str, ...] = Field(
        default=(),
        description="What it may use of your own objects at providers, such as vs_abc123 or gs://bucket/*. Empty "
        "grants none, but a key then has its team's.",
    )
    requests_per_minute: int | None = Field(
        default=None, gt=0, le=LIMIT_MAX, description="The most requests per minute."
    )
    tokens_per_minute: int | None = Field(default=None, gt=0, le=LIMIT_MAX, description="The most tokens per minute.")
    parallel_requests_max: int | None = Field(
        default=None, gt=0, le=LIMIT_MAX, description="The most calls to providers in progress at one time."
    )
    budget_usd: float | None = Field(
        default=None, ge=0, le=LIMIT_MAX, description="The most that may be spent in one budget period."
    )
    budget_period: Period = Field(
        default="month", description="The budget applies per day, week (from Monday) or month in UTC, or in total."
    )

    _numbers = field_validator(*NUMBER_LIMITS, mode="before", check_fields=False)(refuse_truth_value)

    @property
    def has_budget(self) -> bool:
        """Whether it, its members or some of its customers have a budget."""
        exceptions = getattr(self, "customer_exceptions", {}).values()
        has_amount = any(getattr(self, amount, None) is not None for amount in BUDGETS)
        return has_amount or any(each != UNLIMITED for each in exceptions)


_Group = Annotated[str, Field(min_length=1, max_length=255, pattern=r"^[^\x00]*$")]


class TeamSettings(LimitedSettings):
    """A team. Its limits apply to all of its keys together."""

    member_groups: tuple[_Group, ...] = Field(default=(), description="The sign-in groups whose people are members.")
    lead_groups: tuple[_Group, ...] = Field(default=(), description="The groups whose people manage all of its keys.")
    member_budget_usd: float | None = Field(
        default=None, ge=0, le=LIMIT_MAX, description="The most that each member may spend with all of their keys."
    )
    member_budget_period: Period = Field(default="month", description="The period of each member's budget.")


class KeyBudgetSettings(LimitedSettings):
    """The limits of a key, with the budgets of its customers."""

    customer_budget_usd: float | None = Field(
        default=None,
        ge=0,
        le=LIMIT_MAX,
        description="The most that each customer may spend. The requests that name no customer count as one customer.",
    )
    customer_budget_period: Period = Field(default="month", description="The period of each customer's budget.")
    customer_exceptions: CustomerExceptions = Field(
        default={},
        description='Other budgets for single customers, by name: US dollars, dollars with a period such as "5/day", '
        'or "unlimited". The name "" stands for the requests that name no customer.',
    )


class KeySettings(KeyBudgetSettings):
    """A virtual key. What it uses counts for its team, too."""

    key: Secret = Field(description="The key that clients send.")
    team: str = Field(default="", description="The team that it belongs to.")
    expires: str = Field(default="", description="A date, 2027-01-31, after which it is refused.")
    paused: bool = Field(default=False, description="Refuse its requests for now. Its running batches wait.")


class LimitsSettings(Part):
    """The limits of keys, with `use_redis` those of all hosts together."""

    without_redis: Literal["open", "closed"] = Field(
        default="open",
        description='What to do while Redis is unavailable. "open": each host counts for itself. "closed": keys with '
        "rate limits get 503.",
    )
    redis_timeout: Duration = Field(
        default=0.25, gt=0, le=10, description="How long Redis may take to answer for a request."
    )
    wait: Duration = Field(
        default=3600.0,
        ge=0,
        description="The longest that a request waits for others of its key to end, when they have reserved its budget "
        "or its parallel requests. The wait ends earlier when the client leaves.",
    )


class SimulatedSettings(Part):
    """The simulated providers: real servers on loopback with the real wire formats, and invented answers."""

    enabled: Literal["auto", "on", "off"] = Field(
        default="auto",
        description='Simulated providers are servers on loopback that invent their answers: "on", "off", or "auto", '
        "which offers them while there is no real provider.",
    )
    first_token: Duration = Field(default=0.04, le=60, description="The delay before the first token.")
    token_interval: Duration = Field(default=0.008, le=60, description="The delay between two tokens.")
    price_per_million: float = Field(
        default=1.0,
        ge=0,
        description="A made-up price in US dollars per million tokens, so that the page can show savings.",
    )


class SemanticSettings(Part):
    """The semantic cache. It needs an embedder from another package."""

    embedder: str = Field(
        default="",
        description="The embedder that compares questions: the name of an entry point in the group "
        'quartet.gateway.embedders. "" turns the semantic cache off.',
    )
    threshold: float = Field(
        default=0.95, gt=0, le=1, description="The lowest cosine similarity at which two questions count as the same."
    )
    timeout: Duration = Field(
        default=0.5, gt=0, le=60, description="How long an embedding may take. After that the request counts as a miss."
    )
    entries_max: int = Field(default=10_000, ge=1, le=1_000_000, description="How many questions are remembered.")


class CacheSettings(Part):
    """The exact-match cache."""

    enabled: bool = Field(default=True, description="Whether equal requests are answered from memory.")
    ttl: Duration = Field(default=3600.0, gt=0, description="How long an answer is kept.")
    bytes_max: Size = Field(
        default=64 * 2**20, ge=2**20, description="The size of the cache in memory; the least recently used go first."
    )
    entry_bytes_max: Size = Field(default=4 * 2**20, ge=1024, description="The largest answer that is kept.")
    sampled: bool = Field(
        default=False,
        description="Whether to cache randomly sampled answers, too. Otherwise the cache takes only embeddings and "
        "requests with temperature 0, a seed, or a Cache-Control header that asks for it.",
    )
    temperature_max: float = Field(default=2.0, ge=0, description="Requests of a higher temperature are never cached.")
    single_flight: bool = Field(
        default=True, description="Whether identical requests in progress share one upstream call."
    )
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

    enabled: bool = Field(
        default=True,
        description="Whether to log the key, model, duration and cost of each request. Administrators search the log "
        "at /gateway/requests.",
    )
    kept: Retention = Field(default=7 * 86_400.0, gt=0, description="How long entries are kept.")
    bodies: bool = Field(
        default=False, description="Whether prompts and answers are kept with them, for all administrators to read."
    )
    body_bytes_max: Size = Field(
        default=64 * 1024, ge=1, description="How much of each prompt and each answer is kept."
    )
    entries_max: int = Field(
        default=5_000, ge=1, le=1_000_000, description="How many requests are kept without use_postgres, in memory."
    )


class BatchSettings(Part):
    """Files and batches."""

    concurrency: int = Field(default=8, ge=1, le=1000, description="How many requests of batches run at the same time.")
    requests_max: int = Field(default=50_000, ge=1, description="The most requests per batch.")
    file_bytes_max: Size = Field(default=100 * 2**20, ge=1024, description="The largest file.")
    files_bytes_max: Size = Field(
        default=512 * 2**20,
        ge=1024,
        description="The size of all files together. Further uploads are refused. Without use_postgres, files are in "
        "the data folder until the gateway stops.",
    )
    kept: Retention = Field(default=30 * 86_400.0, gt=0, description="How long files and finished batches are kept.")


class StoredResponsesSettings(Part):
    """The responses that clients can fetch and continue."""

    kept: Retention = Field(
        default=30 * 86_400.0,
        gt=0,
        description="How long the gateway stores a response, from the last turn that continues it.",
    )
    unknown_ids: Literal["refuse", "pass"] = Field(
        default="refuse",
        description="Whether a key may continue a response that was made outside the gateway, and whose owner is "
        'unknown: "refuse" or "pass".',
    )


class TracesSettings(Part):
    """OpenTelemetry: a span for each request, without prompt or answer, to a collector that speaks OTLP over HTTP."""

    endpoint: Url = Field(
        default=UrlSecret(""),
        description='Where OpenTelemetry spans go, without prompts and answers: "http://127.0.0.1:4318/v1/traces". '
        "Needs `pip install 'quartet-host[otel]'`; \"\" makes none.",
    )
    headers: dict[str, Header] = Field(
        default={}, description='Sent to the collector: { authorization = { env = "OTLP_KEY" } }.'
    )
    service_name: str = Field(default="quartet-gateway", description="The service name in the spans.")
    ratio: float = Field(
        default=1.0,
        ge=0,
        le=1,
        description="The share of requests that get a span, unless the client's traceparent decides.",
    )


class Settings(Part):
    """All settings of the gateway."""

    providers: dict[Name, ProviderSettings] = Field(
        default={},
        description="Providers by name. Known providers (openai, anthropic, gemini, …) need only their "
        "key. See /-/manual/gateway/providers.",
    )
    providers_from_environment: bool = Field(
        default=True,
        description="Whether a known provider is on when its key is in the environment (OPENAI_API_KEY, "
        "ANTHROPIC_API_KEY, …).",
    )
    demo: bool = Field(
        default=True,
        description="Whether visitors get the proofs, the fault buttons and a demo gateway of their own. These never "
        "touch real work.",
    )
    models: dict[ModelName, Group] = Field(
        default={},
        description="Names that clients may ask for, each with a list of targets that the gateway tries in order. A "
        "table instead of the list sets strategy, weights, hedging or a shadow copy. "
        "See /-/manual/gateway/routing#groups-of-models.",
    )
    direct_models: tuple[str, ...] = Field(
        default=("*",),
        description="The targets that clients may ask for beside `models`, as provider/model with * as a wildcard.",
    )
    litellm_requests: bool = Field(
        default=False,
        description="Whether to read LiteLLM's own members of a request. See /-/manual/gateway/litellm.",
    )
    virtual_keys: dict[Name, KeySettings] = Field(
        default={},
        description="Virtual keys by name. A key with a budget may only use models that have a price.",
    )
    teams: dict[Name, TeamSettings] = Field(
        default={},
        description="Teams by name. A key joins one with `team`, and all keys of a team share its limits and budget.",
    )
    require_keys: RequireKeys = Field(
        default="auto",
        description='Whether every request needs a key: true, false (the administrator needs none), or "auto", which '
        "is true from the first key on, also when that key is revoked.",
    )
    prices: dict[ModelName, PriceSettings] = Field(
        default={},
        description="Overrides of the published prices, in US dollars per million tokens, by model or provider/model.",
    )
    free_counts: tuple[str, ...] = Field(
        default=(), description="Counts in a provider's usage that the gateway does not know, and that cost nothing."
    )
    price_updates: PriceUpdateSettings = PriceUpdateSettings()
    alert_webhook: SecretUrl | None = Field(
        default=None,
        description="The address that gets the alerts about budgets and failing providers, such as an incoming "
        "webhook of Slack. See /-/manual/gateway/alerts.",
    )
    body_bytes_max: Size = Field(
        default=32 * 2**20, ge=1024, description="The largest request, including its images and documents."
    )
    upstream_connections_max: int = Field(
        default=2000, ge=1, le=60_000, description="The most connections to all providers together."
    )
    use_postgres: bool = Field(
        default=True,
        description="Whether to store keys, teams, usage, responses, files, batches and the request log in "
        "[postgres]. Without it a restart deletes them. Hosts that share keys and budgets must share that "
        "server. If you set this key to true, the gateway does not start while Postgres is away.",
    )
    use_redis: bool = Field(
        default=False,
        description="Whether to share the cache and the rate limits of keys with other hosts through [redis]. "
        "With several workers, the default is true.",
    )
    limits: LimitsSettings = LimitsSettings()
    simulated: SimulatedSettings = SimulatedSettings()
    clocks: ClockSettings = ClockSettings()
    retries: RetrySettings = RetrySettings()
    breaker: BreakerSettings = BreakerSettings()
    hedge: HedgeSettings = HedgeSettings()
    standbys: StandbySettings = StandbySettings()
    cache: CacheSettings = CacheSettings()
    request_log: RequestLogSettings = RequestLogSettings()
    tool_servers: dict[ToolServerName, ToolServerSettings] = Field(
        default={},
        description="MCP servers by name, whose tools are offered together at /mcp. Needs "
        "`pip install 'quartet-host[mcp]'`. See /-/manual/gateway/mcp.",
    )
    batches: BatchSettings = BatchSettings()
    stored_responses: StoredResponsesSettings = StoredResponsesSettings()
    traces: TracesSettings = TracesSettings()
    filters: dict[Name, FilterSettings] = Field(
        default={},
        description="Required filters, by the name of their plugin. While one is missing or fails, the keys that it "
        "guards are refused. See /-/manual/plugins/gateway#filter-requests-and-answers.",
    )

    @property
    def has_demo(self) -> bool:
        """Whether the proofs and the page's buttons work. They need simulated providers."""
        return self.demo and self.simulated.enabled != "off"

    @model_validator(mode="after")
    def _providers_are_complete(self) -> Self:
        environment = os.environ if self.providers_from_environment else {}
        for name, provider in self.providers.items():
            connector_of(provider.dialect_as(name)).check(name, provider, environment)
        return self
