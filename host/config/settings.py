"""The sections of config.toml that belong to the host, as frozen, typed models. config.toml describes each key.

The defaults are here; config.toml repeats them, and a test keeps the two equal.
"""

import re
from collections.abc import Mapping
from ipaddress import ip_address
from pathlib import Path
from typing import Annotated, Any, Final, Literal, Self

from pydantic import (
    AfterValidator,
    BaseModel,
    ConfigDict,
    Field,
    PrivateAttr,
    TypeAdapter,
    WithJsonSchema,
    model_validator,
)

from host.base.cores import usable_cores
from host.base.secret import Secret, ServiceUrl
from host.base.units import Duration, unusable
from host.config.fields import (
    Bytes,
    Count,
    EngineName,
    FilePath,
    HostNames,
    Items,
    Listener,
    OptionalAge,
    OptionalItems,
    OptionalRate,
    OptionalSeconds,
    Origins,
    PathPrefix,
    Proxies,
    Seconds,
    SocketMode,
    Workers,
)
from host.config.sources import RawConfig
from host.descriptors import RateLimit
from host.http.guards.access_log import AccessMode
from host.http.guards.forwarded import ForwardedHeader
from host.http.guards.rate_limits import SITE_LIMIT, RateLimits
from host.http.server.certificates import TLS
from host.http.server.limits import Limits

PLUGIN_NAME: Final = re.compile(r"[a-z][a-z0-9_]*", re.ASCII)


class Section(BaseModel):
    """Base class of all sections: rejects unknown keys and is immutable once loaded.

    Strict, so that `port = true` is not port 1.
    """

    model_config = ConfigDict(extra="forbid", frozen=True, strict=True)


_LIMITS: Final = Limits()


class LimitsSettings(Section):
    """`[server.limits]`: the sizes, counts and waits of `host.http.server.limits.Limits`, under the same names."""

    header_bytes_max: Bytes = _LIMITS.header_bytes_max
    header_count_max: Items = _LIMITS.header_count_max
    target_bytes_max: Bytes = _LIMITS.target_bytes_max
    body_bytes_max: Bytes = _LIMITS.body_bytes_max
    connections_max: Items = _LIMITS.connections_max
    connections_per_peer_max: OptionalItems = _LIMITS.connections_per_peer_max
    header_read_s: Seconds = _LIMITS.header_read_s
    keep_alive_s: Seconds = _LIMITS.keep_alive_s
    tls_handshake_s: Seconds = _LIMITS.tls_handshake_s
    request_s: Seconds = _LIMITS.request_s
    write_stall_s: Seconds = _LIMITS.write_stall_s
    grace_s: Seconds = _LIMITS.grace_s
    backlog_connections: Items = _LIMITS.backlog_connections
    receive_queue_messages: Items = _LIMITS.receive_queue_messages
    websocket_message_bytes_max: Bytes = _LIMITS.websocket_message_bytes_max
    websocket_queue_bytes_max: Bytes = _LIMITS.websocket_queue_bytes_max
    websocket_ping_s: OptionalSeconds = _LIMITS.websocket_ping_s
    websocket_pong_s: Seconds = _LIMITS.websocket_pong_s
    websocket_close_s: Seconds = _LIMITS.websocket_close_s
    http2_streams_max: Items = _LIMITS.http2_streams_max

    def to_limits(self) -> Limits:
        """Convert to the `Limits` record used by the engines and the dispatcher."""
        return Limits(**dict(self))


_RATES: Final = RateLimits()


class RateLimitSettings(Section):
    """`[server.rate_limit]`: how often one client may change something. None for `requests_per_s` is "off"."""

    requests_per_s: OptionalRate = SITE_LIMIT.per_s
    burst_requests: Items = SITE_LIMIT.burst
    clients_max: Items = _RATES.clients_max
    exempt_loopback: bool = _RATES.exempt_loopback
    open_requests_max: OptionalItems = None

    def to_rates(self) -> RateLimits:
        """Convert to the `RateLimits` record used by the dispatcher."""
        site = None if self.requests_per_s is None else RateLimit(self.requests_per_s, self.burst_requests)
        return RateLimits(site, self.clients_max, self.exempt_loopback)


class CertificateSettings(Section):
    """`[[server.certificates]]`: one more certificate, for names that the first is not for."""

    certfile: FilePath = Field(description="The certificate chain in PEM.")
    keyfile: FilePath = Field(description="The private key of the certificate, in PEM.")
    keyfile_password: Secret | None = Field(None, description="The password of the key, when it has one.")

    @property
    def tls(self) -> TLS:
        """The TLS settings as the record used by the engines."""
        return TLS(self.certfile, self.keyfile, self.keyfile_password.reveal() if self.keyfile_password else None)


class ServerSettings(Section):
    """`[server]`: where the site listens and who may talk to it."""

    host: Listener = "127.0.0.1"
    port: Annotated[int, Field(ge=0, le=65535)] = 8000
    socket_mode: SocketMode | None = None
    workers: Workers = 1
    engine: EngineName = "native"
    certfile: FilePath | None = None
    keyfile: FilePath | None = None
    keyfile_password: Secret | None = None
    certificates: Annotated[tuple[CertificateSettings, ...], Field(strict=False)] = ()
    allowed_hosts: HostNames = ()
    cors_origins: Origins = ()
    trusted_proxies: Proxies = ()
    forwarded_header: ForwardedHeader = "x-forwarded"
    path_prefix: PathPrefix = ""
    hsts_max_age: OptionalAge = 30 * 86_400.0
    drain_delay: Duration = 0.0
    limits: LimitsSettings = LimitsSettings()
    rate_limit: RateLimitSettings = RateLimitSettings()

    @property
    def tls(self) -> TLS | None:
        """The certificates, when there are any."""
        if self.certfile is None or self.keyfile is None:
            return None
        password = self.keyfile_password.reveal() if self.keyfile_password else None
        return TLS(self.certfile, self.keyfile, password, tuple(other.tls for other in self.certificates))

    @property
    def worker_count(self) -> int:
        """The number of processes; "auto" is one for each core that this process may use."""
        if self.workers != "auto":
            return self.workers
        return usable_cores()

    @property
    def is_loopback(self) -> bool:
        """Whether only this machine can reach the listener."""
        if self.host == "localhost" or self.host.startswith("unix:"):
            return True
        try:
            return ip_address(self.host).is_loopback
        except ValueError:
            return False

    @model_validator(mode="after")
    def _certificate_has_key(self) -> Self:
        if (self.certfile is None) != (self.keyfile is None):
            raise unusable("certfile and keyfile together", "only one of them")
        if self.certificates and self.certfile is None:
            raise unusable("certfile and keyfile beside certificates, for clients that ask for no name", "nothing")
        return self


class AdminSettings(Section):
    """`[admin]`: who may break and administer things."""

    token: Secret | None = None


def _scheme(*schemes: str) -> AfterValidator:
    """Build a validator for the scheme of any address other than "embedded"."""

    def check(url: ServiceUrl) -> ServiceUrl:
        scheme = url.reveal().partition("://")[0]
        if not url.is_embedded and scheme not in schemes:
            wanted = " or ".join(f"{scheme}://" for scheme in schemes)
            raise unusable(f'"embedded" or a URL that begins with {wanted}', f"{scheme}://…")
        return url

    return AfterValidator(check)


def _postgres_url(url: ServiceUrl) -> ServiceUrl:
    if not url.reveal().startswith(("postgresql://", "postgres://")):
        raise unusable("a URL that begins with postgresql:// or postgres://", "another text, not shown")
    return url


# Its schema does not offer "embedded".
_PostgresUrl = Annotated[
    ServiceUrl, AfterValidator(_postgres_url), WithJsonSchema(TypeAdapter(str | Secret).json_schema())
]


class PostgresSettings(Section):
    """`[postgres]`: the database provided to plugins, and the per-plugin limits."""

    url: Annotated[ServiceUrl, _scheme("postgresql", "postgres")] = ServiceUrl("embedded")
    session_url: _PostgresUrl | None = None
    connections_max: Count = 10
    acquire_timeout: Duration = 5.0
    response_timeout: Duration = 30.0

    def reveal_session_url(self) -> str | None:
        """The address for sessions, None if `url` serves them. An embedded database has no second address."""
        return None if self.session_url is None or self.url.is_embedded else str(self.session_url.reveal())


class RedisSettings(Section):
    """`[redis]`: the Redis server provided to plugins."""

    url: Annotated[ServiceUrl, _scheme("redis", "rediss", "unix", "redis+sentinel", "rediss+sentinel")] = ServiceUrl(
        "embedded"
    )
    timeout: Duration = 5.0


class DataSettings(Section):
    """`[data]`: where the host and its plugins keep files."""

    dir: FilePath = Path("data")


class OverviewSettings(Section):
    """`[overview]`: the first page of the site."""

    prove_at_start: bool = True


class LogSettings(Section):
    """`[log]`: how much is logged, and in which form."""

    format: Literal["auto", "console", "json"] = "auto"
    level: Literal["debug", "info", "warning", "error"] = "info"
    access: AccessMode = "off"


class PluginSettings(Section):
    """The keys of every `[plugins.NAME]` that belong to the host; a plugin's own model may not declare them.

    `enabled` and `required` None mean: built-in plugins are, others are not. `postgres_connections_max` None means that
    of `[postgres]`.
    """

    enabled: bool | None = None
    required: bool | None = None
    on_failure: Literal["restart", "stop", "exit"] = "restart"
    restart_intensity: Annotated[int, Field(ge=0, le=1000)] = 5
    restart_window: Duration = 60.0
    threads_max: Annotated[int, Field(ge=1, le=1000)] = 8
    postgres_connections_max: Count | None = None


class Settings(Section):
    """The whole configuration of the host. `plugins` holds the raw sections of plugins, which their models check.

    `path` is the file that was read, None when there was none. The raw sections are left out of `repr` and dumps,
    because they may hold, unchecked, what a plugin's model calls a secret.
    """

    server: ServerSettings = ServerSettings()
    admin: AdminSettings = AdminSettings()
    postgres: PostgresSettings = PostgresSettings()
    redis: RedisSettings = RedisSettings()
    data: DataSettings = DataSettings()
    overview: OverviewSettings = OverviewSettings()
    log: LogSettings = LogSettings()
    plugins: Annotated[Mapping[str, Any], Field(exclude=True, repr=False)] = {}
    path: Annotated[Path | None, Field(exclude=True)] = None

    _raw: RawConfig = PrivateAttr(default_factory=lambda: RawConfig(None))
    _env: Mapping[str, str] = PrivateAttr(default_factory=dict)
    _fingerprints: Mapping[str, str] = PrivateAttr(default_factory=dict)

    @property
    def raw(self) -> RawConfig:
        """The merged data behind these settings and where each value was given."""
        return self._raw

    @property
    def env(self) -> Mapping[str, str]:
        """The environment that references to secrets are looked up in."""
        return self._env

    @property
    def fingerprints(self) -> Mapping[str, str]:
        """A digest of each plugin's section, with the content of the secret files that it refers to."""
        return self._fingerprints

    @property
    def trusts_machine(self) -> bool:
        """Whether this machine's user administers the host without a token: nothing in here says that others are let
        in."""
        server = self.server
        invites = server.trusted_proxies or server.allowed_hosts or server.host.startswith("unix:")
        return self.admin.token is None and not invites

    def is_enabled(self, name: str, *, built_in: bool) -> bool:
        """Whether the plugin is to be imported and run: as its section says, else whether it is a built-in."""
        return self._flag(name, "enabled", default=built_in)

    def is_required(self, name: str, *, built_in: bool) -> bool:
        """Whether the host is ready only while the plugin is up: as its section says, else whether it is a built-in."""
        return self._flag(name, "required", default=built_in)

    def _flag(self, name: str, key: str, *, default: bool) -> bool:
        section = self.plugins.get(name)
        value = section.get(key) if isinstance(section, Mapping) else None
        return value if isinstance(value, bool) else default


SECTIONS: Final[Mapping[str, type[Section]]] = {
    "server": ServerSettings,
    "admin": AdminSettings,
    "postgres": PostgresSettings,
    "redis": RedisSettings,
    "data": DataSettings,
    "overview": OverviewSettings,
    "log": LogSettings,
}
RESERVED_KEYS: Final = frozenset(PluginSettings.model_fields)
YIELDING_KEYS: Final = frozenset({"required"})
"""Came after the first release: a plugin whose own model declares one of them keeps it."""


def reserved_in(model: type[BaseModel]) -> frozenset[str]:
    """The keys of a plugin's model, by name or alias, that the host has, too."""
    return RESERVED_KEYS & {alias for name, info in model.model_fields.items() for alias in (name, info.alias) if alias}
