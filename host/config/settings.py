"""The sections of config.toml that belong to the host, as frozen, typed models.

Each key's default and description are here. The shipped config.toml and the key table are generated from them.
"""

import re
from collections.abc import Mapping
from ipaddress import ip_address
from os.path import expanduser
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

from host.base.cpu_cores import usable_cores
from host.base.secret import UNGUESSABLE_CHARS, Secret, ServiceUrl
from host.base.units import Duration
from host.base.unusable import unusable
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
    WebAddress,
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
_BACKLOG_MAX: Final = 2**31 - 1
"""listen(2) takes an int."""


class LimitsSettings(Section):
    """`[server.limits]`: limits for each client and for all clients together. A name ends in its unit (_s: seconds)."""

    header_bytes_max: Bytes = Field(
        default=_LIMITS.header_bytes_max,
        description="The size of the request line and headers together, or of trailers; above it the answer is 431.",
    )
    header_count_max: Items = Field(
        default=_LIMITS.header_count_max, description="The number of headers in a request; above it the answer is 431."
    )
    target_bytes_max: Bytes = Field(
        default=_LIMITS.target_bytes_max, description="The length of path and query; above it the answer is 414."
    )
    body_bytes_max: Bytes = Field(
        default=_LIMITS.body_bytes_max,
        description="The size of a request body, unless its route has its own limit; above it the answer is 413.",
    )
    connections_max: Items = Field(
        default=_LIMITS.connections_max, description="Open connections per worker; further ones get 503 and are closed."
    )
    connections_per_peer_max: OptionalItems = Field(
        default=_LIMITS.connections_per_peer_max,
        description='Open connections per address, or "off". Leave it off behind a proxy, where all have one address.',
    )
    header_read_s: Seconds = Field(
        default=_LIMITS.header_read_s,
        description="How long a new connection may take to send its first request's headers.",
    )
    keep_alive_s: Seconds = Field(
        default=_LIMITS.keep_alive_s,
        description="How long a connection may idle between requests, and take for the next one's headers.",
    )
    tls_handshake_s: Seconds = Field(default=_LIMITS.tls_handshake_s, description="How long a TLS handshake may take.")
    request_s: Seconds = Field(
        default=_LIMITS.request_s,
        description="How long a handler may take to begin its answer, unless its route has its own limit; then the "
        "answer is 503.",
    )
    write_stall_s: Seconds = Field(
        default=_LIMITS.write_stall_s, description="How long a client may stop reading before the host disconnects it."
    )
    grace_s: Seconds = Field(
        default=_LIMITS.grace_s,
        description="How long a shutdown waits for answers, streams and sockets to end before it cuts them.",
    )
    backlog_connections: Annotated[Items, Field(le=_BACKLOG_MAX)] = Field(
        default=_LIMITS.backlog_connections, description="Connections that the kernel holds until they are accepted."
    )
    receive_queue_messages: Items = Field(
        default=_LIMITS.receive_queue_messages,
        description="Parts of a body, or WebSocket messages, that wait for an app; then the peer waits.",
    )
    websocket_message_bytes_max: Bytes = Field(
        default=_LIMITS.websocket_message_bytes_max,
        description="The size of a WebSocket message, also decompressed; a larger one closes the socket with 1009.",
    )
    websocket_queue_bytes_max: Bytes = Field(
        default=_LIMITS.websocket_queue_bytes_max,
        description="The size of a WebSocket's send queue, unless its route has its own limit.",
    )
    websocket_ping_s: OptionalSeconds = Field(
        default=_LIMITS.websocket_ping_s, description='How often a WebSocket is pinged, or "off".'
    )
    websocket_pong_s: Seconds = Field(
        default=_LIMITS.websocket_pong_s,
        description="How long a WebSocket's peer may stay silent after a ping before it is cut off.",
    )
    websocket_close_s: Seconds = Field(
        default=_LIMITS.websocket_close_s, description="How long a WebSocket waits for its peer's close frame."
    )
    http2_streams_max: Items = Field(
        default=_LIMITS.http2_streams_max,
        description="Requests and WebSockets at a time on one HTTP/2 connection; further ones wait in the client.",
    )

    def to_limits(self) -> Limits:
        """Convert to the `Limits` record used by the engines and the dispatcher."""
        return Limits(**dict(self))


_RATES: Final = RateLimits()


class RateLimitSettings(Section):
    """`[server.rate_limit]`: how often one client may change something."""

    requests_per_s: OptionalRate = Field(
        default=SITE_LIMIT.per_s,
        description="State-changing requests and new WebSockets per second and client, on average; above it the "
        'answer is 429. A client is an IPv4 address or an IPv6 /64 network. "off" disables this limit and '
        "those of plugins.",
    )
    burst_requests: Items = Field(
        default=SITE_LIMIT.burst, description="How many such requests a client may send at once after a pause."
    )
    clients_max: Items = Field(
        default=_RATES.clients_max,
        description="How many clients the host tracks; above it, the host forgets the one that has been idle longest.",
    )
    open_requests_max: OptionalItems = Field(
        default=None,
        description="How many requests, event streams and WebSockets a client may have open at once in each worker, "
        'or "off". Set it on a public site; 500 is enough for a class behind one address.',
    )

    def to_rates(self) -> RateLimits:
        """Convert to the `RateLimits` record used by the dispatcher."""
        site = None if self.requests_per_s is None else RateLimit(self.requests_per_s, self.burst_requests)
        return RateLimits(site, self.clients_max)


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

    host: Listener = Field(
        default="127.0.0.1",
        description='The address to listen on, "*" for all addresses of this machine (IPv4 and IPv6), or "unix:/path" '
        "for a socket. Except on loopback, administrators need the [admin] token. Sockets that systemd "
        "hands over replace this address.",
    )
    port: Annotated[int, Field(ge=0, le=65535)] = Field(
        default=8000, description="The port to listen on; 0 picks a free port."
    )
    socket_mode: SocketMode | None = Field(
        default=None,
        description='The permissions of a unix socket, such as "0660". Not set by default: the umask of the process '
        "decides.",
    )
    workers: Workers = Field(
        default=1,
        description='How many processes serve the site together: a number, or "auto" for one per core. Plugins share '
        "their state through Postgres and Redis.",
    )
    engine: EngineName = Field(default="native", description='The HTTP server: "native" (fast) or "hypercorn".')
    certfile: FilePath | None = Field(
        default=None,
        description="The certificate chain in PEM; with it and its key, the site is served over TLS. The host uses "
        "renewed files within seconds. Not set by default.",
    )
    keyfile: FilePath | None = Field(
        default=None, description="The private key of the certificate, in PEM. Not set by default."
    )
    keyfile_password: Secret | None = Field(
        default=None, description="The password of the key, when it has one. Not set by default."
    )
    certificates: Annotated[tuple[CertificateSettings, ...], Field(strict=False)] = Field(
        default=(),
        description='Certificates for further names, such as [{ certfile = "/etc/quartet/b.pem", keyfile = '
        '"/etc/quartet/b-key.pem" }]. Clients get the one for the name that they ask for (SNI), and the '
        "first when there is none.",
    )
    allowed_hosts: HostNames = Field(
        default=(),
        description='The host names that the site answers to (Host header), such as ["quartet.example", '
        '"*.quartet.example"]. If empty, a host on loopback accepts only localhost and IP addresses, '
        "which prevents DNS rebinding; any other host accepts every name.",
    )
    cors_origins: Origins = Field(
        default=(),
        description='The origins of other sites whose pages may call the API (CORS), such as ["https://app.example"]; '
        '"*" allows every site.',
    )
    trusted_proxies: Proxies = Field(
        default=(),
        description='The proxies whose forwarding headers the host trusts: addresses, networks such as "10.0.0.0/8", '
        'or "unix" for those on a unix socket.',
    )
    forwarded_header: ForwardedHeader = Field(
        default="x-forwarded",
        description='The headers of these proxies: "x-forwarded" (X-Forwarded-For and X-Forwarded-Proto) or '
        '"forwarded" (RFC 7239). The other kind is ignored, because a client could have sent it.',
    )
    path_prefix: PathPrefix = Field(
        default="",
        description='The path below which a proxy serves the site, such as "/quartet"; the proxy may strip it from '
        'the requests or not. "x-forwarded-prefix" takes it from that header of trusted_proxies. Empty: '
        'the site is at "/".',
    )
    hsts_max_age: OptionalAge = Field(
        default=30 * 86_400.0,
        description='How long browsers use only https for this site after an answer over https (HSTS). "0s" makes '
        'them forget it, and "off" sends no header. The header is never sent for localhost.',
    )
    drain_delay: Duration = Field(
        default=0.0,
        description="How long a stopping host answers 503 on /readyz before it refuses connections. Behind a "
        "balancer, set it to longer than the balancer needs to notice.",
    )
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

    @property
    def fixed_path_prefix(self) -> str:
        """`path_prefix`, or "" if only the proxy knows it."""
        return self.path_prefix if self.path_prefix.startswith("/") else ""

    @model_validator(mode="after")
    def _certificate_has_key(self) -> Self:
        if (self.certfile is None) != (self.keyfile is None):
            raise unusable("certfile and keyfile together", "only one of them")
        if self.certificates and self.certfile is None:
            raise unusable("certfile and keyfile beside certificates, for clients that ask for no name", "nothing")
        return self


class AdminSettings(Section):
    """`[admin]`: who may break and administer things."""

    token: Secret | None = Field(
        default=None,
        description="The token that an administrator sends as `Authorization: Bearer …`, 20 random characters or "
        "more. Not set by default: the first start then makes one in the data folder, and `quartet admin token` "
        "prints it. Several hosts of one site need the same token.",
    )


_Header = Annotated[str, Field(pattern=r"^[A-Za-z0-9-]*$")]
_Paths = Annotated[tuple[Annotated[str, Field(pattern=r"^/[^*?#%{}\s]*$")], ...], Field(strict=False)]
EVERYBODY: Final = "*"
SESSION_AGE_MAX_S: Final = 14 * 86_400.0
_EMAIL: Final = re.compile(r"[^@*,;<>\s]*@[^@*,;<>\s.]+(\.[^@*,;<>\s.]+)*")


def _email(value: str) -> str:
    if not _EMAIL.fullmatch(value):
        raise unusable('an address such as "ada@example.org", or a domain such as "@example.org"')
    return value


def _email_or_everybody(value: str) -> str:
    return value if value == EVERYBODY else _email(value)


def _logout_url(value: str) -> str:
    if value and not re.fullmatch(r"(https?://[^/\s]+|/(?![/\\]))\S*", value):
        raise unusable('a path such as "/oauth2/sign_out", or a URL that begins with https://')
    return value


_Emails = Annotated[tuple[Annotated[str, AfterValidator(_email)], ...], Field(strict=False)]
_AllowedEmails = Annotated[tuple[Annotated[str, AfterValidator(_email_or_everybody)], ...], Field(strict=False)]
_Scopes = Annotated[tuple[Annotated[str, Field(pattern=r"^[!#-\[\]-~]+$")], ...], Field(strict=False)]


def _session_age(age_s: float) -> float:
    if age_s > SESSION_AGE_MAX_S:
        raise unusable("at most 14 days, after which every session ends")
    return age_s


class SignInSettings(Section):
    """`[sign_in]`: how the host learns who is asking, and where it must know."""

    private_paths: _Paths = Field(
        default=(),
        description='The paths that need a person; ["/"] is the whole site, and [] keeps it public. '
        "A site with a sign-in must set this key.",
    )
    public_paths: _Paths = Field(default=(), description="Exceptions below private_paths.")
    admin_groups: Annotated[tuple[str, ...], Field(strict=False)] = Field(
        default=(), description="The groups whose people are administrators."
    )
    login_url: str = Field(default="", description="The link for a refused visitor; {next} is the way back.")
    logout_url: Annotated[str, AfterValidator(_logout_url)] = Field(
        default="", description="The address that ends the sign-in of a proxy or a plugin. Sign out leads there."
    )
    issuer: WebAddress = Field(default="", description="The OpenID Connect provider's address: the `iss` of its JWTs.")
    client_id: str = Field(
        default="", description="The host's client at the issuer. With it, the host signs people in."
    )
    client_secret: Secret | None = Field(default=None, description="That client's secret. Not set by default.")
    scopes: _Scopes = Field(
        default=(), description="The scopes that the host asks for. Without the key, it chooses them for the provider."
    )
    allowed_emails: _AllowedEmails = Field(
        default=(),
        description='Admits only people whose token has one of these verified addresses or domains ("@example.org"). '
        '["*"] admits everybody.',
    )
    allowed_groups: Annotated[tuple[str, ...], Field(strict=False)] = Field(
        default=(), description="Admits only people in one of these groups. With allowed_emails, a person needs both."
    )
    email_groups: dict[str, _Emails] = Field(
        default={},
        description='Further groups by verified address or domain, such as { admins = ["ada@example.org"] }.',
    )
    unrenewable_session_max_age: Annotated[Seconds, AfterValidator(_session_age)] = Field(
        default=600.0,
        description="How long a session lasts if the provider gives no refresh token. "
        "For so long, a person whom you have disabled there stays signed in.",
    )
    same_people_as: str = Field(
        default="", description="A former issuer whose ids mean the same people at today's issuer, who get their data."
    )
    audience: str = Field(default="", description="The `aud` of the JWTs that proxies and programs send.")
    keys_url: WebAddress = Field(default="", description="The address of the issuer's keys, if it has no discovery.")
    token_header: _Header = Field(default="", description="A header with the JWT, which is read before Authorization.")
    id_claim: str = Field(default="sub", description="The claim with the person's lasting id.")
    groups_claim: str = Field(default="groups", description='The claim with the groups, such as "realm_access.roles".')
    proxy_secret: Secret | None = Field(
        default=None, description="What a proxy sends in X-Proxy-Secret, so that its headers count. Not set by default."
    )
    id_header: _Header = Field(default="", description="The proxy's header with the person's lasting id.")
    name_header: _Header = Field(default="", description="The proxy's header with the name.")
    groups_header: _Header = Field(default="", description="The proxy's header with the groups, between commas.")
    websocket_max_age: Seconds = Field(
        default=900.0, description="When a person's WebSocket is closed, so that it must pass the sign-in again."
    )

    @property
    def is_on(self) -> bool:
        """Whether the site expects people to sign in."""
        return bool(self.issuer or self.id_header or self.private_paths or self.admin_groups)

    @model_validator(mode="after")
    def _is_complete(self) -> Self:
        has_client = bool(self.client_id) or self.client_secret is not None
        if has_client and not (self.issuer and self.client_id and self.client_secret):
            raise ValueError("the host's own sign-in needs issuer, client_id and client_secret")
        if self.scopes and "openid" not in self.scopes:
            raise ValueError('scopes must contain "openid"')
        if self.issuer and not (has_client or self.audience):
            raise ValueError("tokens need both issuer and audience; to sign people in, add client_id and client_secret")
        if (self.audience or self.keys_url or self.token_header) and not self.issuer:
            raise ValueError("tokens need both issuer and audience")
        if self.token_header and not self.audience:
            raise ValueError("tokens need both issuer and audience")
        has_secret = self.proxy_secret is not None and len(self.proxy_secret.reveal()) >= UNGUESSABLE_CHARS
        uses_proxy = self.proxy_secret or self.id_header or self.name_header or self.groups_header
        if uses_proxy and not (self.id_header and has_secret):
            raise ValueError(f"a proxy needs id_header, and a proxy_secret of {UNGUESSABLE_CHARS} characters or more")
        return self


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

    url: Annotated[ServiceUrl, _scheme("postgresql", "postgres")] = Field(
        default=ServiceUrl("embedded"),
        description='"embedded" starts a private server under [data] dir; or the URL of a server, '
        "postgresql://user:password@host/database. Use a secret reference to keep the password out of "
        "this file.",
    )
    session_url: _PostgresUrl | None = Field(
        default=None,
        description="A direct or session-mode address of the same database, for when `url` leads through a "
        "transaction pooler. `quartet dump`, `restore` and `psql` use it, and so do plugins that need a "
        "session, such as for LISTEN. Not set by default.",
    )
    connections_max: Count = Field(
        default=10,
        description="The most connections per plugin; a plugin's `postgres_connections_max` overrides it.",
    )
    acquire_timeout: Duration = Field(
        default=5.0,
        description='How long a plugin\'s request waits for a free connection before it fails as "unavailable".',
    )
    response_timeout: Duration = Field(
        default=30.0, description="How long a plugin waits for the answer to one statement, which is then cancelled."
    )

    def reveal_session_url(self) -> str | None:
        """The address for sessions, None if `url` serves them. An embedded database has no second address."""
        return None if self.session_url is None or self.url.is_embedded else str(self.session_url.reveal())


class RedisSettings(Section):
    """`[redis]`: the Redis server provided to plugins."""

    url: Annotated[ServiceUrl, _scheme("redis", "rediss", "unix", "redis+sentinel", "rediss+sentinel")] = Field(
        default=ServiceUrl("embedded"),
        description='"embedded" starts a private server under [data] dir; or the URL of a server, '
        "redis://user:password@host:6379/0 (rediss:// for TLS, unix:///path for a socket). A cluster is "
        "redis://node1:6379,node2:6379, and Sentinels are "
        "redis+sentinel://user:password@sentinel1:26379,sentinel2:26379/NAME?sentinel_password=PASSWORD.",
    )
    timeout: Duration = Field(
        default=5.0, description="How long a command waits for its reply before the connection counts as lost."
    )


class DataSettings(Section):
    """`[data]`: where the host and its plugins keep files."""

    dir: FilePath = Field(
        default=Path("data"),
        description="The folder for the embedded servers' data and the plugins' files; the host creates it.",
    )


class SiteSettings(Section):
    """`[site]`: who made the site, for the pages' footer, and whether the site has the manual."""

    author: Annotated[str, Field(max_length=100), AfterValidator(str.strip)] = Field(
        default="", description="The author's name, for the pages' footer."
    )
    author_url: WebAddress = Field(default="", description="The address that the author's name links to.")
    repository: WebAddress = Field(default="", description='The address of the footer\'s link "Source code".')
    manual: bool = Field(
        default=True, description="Whether the host serves the manual at /-/manual, with a link in the pages' header."
    )

    @model_validator(mode="after")
    def _link_has_a_name(self) -> Self:
        if self.author_url and not self.author:
            raise ValueError("author_url needs author, which is the text of its link")
        return self


class OverviewSettings(Section):
    """`[overview]`: the first page of the site."""

    prove_at_start: bool = Field(
        default=True,
        description="Run each system's proof once after the start, so that the first page shows measured results. The "
        "proofs take a few seconds and count in the metrics. They use no real event, board or provider.",
    )


class LogSettings(Section):
    """`[log]`: how much is logged, and in which form."""

    format: Literal["auto", "console", "json"] = Field(
        default="auto",
        description='"console" for people, "json" for machines; "auto" is console on a terminal and JSON elsewhere, '
        'except for "Ready on …", which scripts wait for.',
    )
    level: Literal["debug", "info", "warning", "error"] = Field(
        default="info", description='The lowest level that is logged: "debug", "info", "warning" or "error".'
    )
    access: AccessMode = Field(
        default="off",
        description='A line for each request: "off", "sampled" (one in a hundred, and every 5xx answer) or "full".',
    )


class PluginSettings(Section):
    """The keys of every `[plugins.NAME]` that belong to the host; a plugin's own model may not declare them."""

    enabled: bool | None = Field(
        default=None,
        description="Whether the plugin runs. Without the key, built-in plugins and those with a `file` run, and "
        "installed ones do not.",
    )
    file: FilePath | None = Field(default=None, description="The Python file of a plugin that is not installed.")
    required: bool | None = Field(
        default=None,
        description="Whether the host is ready only while the plugin is up. While a required plugin is down, /readyz "
        "answers 503, so a balancer avoids the host and a rolling upgrade stops. `check-config`, and with "
        "it the systemd unit, fails if a required plugin cannot be loaded. Without the key, only "
        "built-in plugins are required. Set it for each installed plugin that your site needs.",
    )
    on_failure: Literal["restart", "stop", "exit"] = Field(
        default="restart",
        description='What the host does when the plugin fails: "restart" it with back-off, "stop" it alone, or "exit".',
    )
    restart_intensity: Annotated[int, Field(ge=0, le=1000)] = Field(
        default=5,
        description="How many failures within `restart_window` the host restarts. After one more it gives up.",
    )
    restart_window: Duration = Field(default=60.0, description="How long a failure counts.")
    threads_max: Annotated[int, Field(ge=1, le=1000)] = Field(
        default=8, description="How many threads the plugin may use at a time."
    )
    postgres_connections_max: Count | None = Field(
        default=None,
        description="How many connections to Postgres the plugin may hold. Without the key, `connections_max` of "
        "[postgres] applies.",
    )


class Settings(Section):
    """The whole configuration of the host. `plugins` holds the raw sections of plugins, which their models check.

    `path` is the file that was read, None when there was none. The raw sections are left out of `repr` and dumps,
    because they may hold, unchecked, what a plugin's model calls a secret.
    """

    server: ServerSettings = ServerSettings()
    admin: AdminSettings = AdminSettings()
    sign_in: SignInSettings = SignInSettings()
    postgres: PostgresSettings = PostgresSettings()
    redis: RedisSettings = RedisSettings()
    data: DataSettings = DataSettings()
    site: SiteSettings = SiteSettings()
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
    def plugin_files(self) -> dict[str, Path]:
        """The `file` of each section that has one."""
        files = {name: section.get("file") for name, section in self.plugins.items() if isinstance(section, Mapping)}
        return {name: Path(expanduser(file)).absolute() for name, file in files.items() if isinstance(file, str)}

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
    "sign_in": SignInSettings,
    "postgres": PostgresSettings,
    "redis": RedisSettings,
    "data": DataSettings,
    "site": SiteSettings,
    "overview": OverviewSettings,
    "log": LogSettings,
}
RESERVED_KEYS: Final = frozenset(PluginSettings.model_fields)


def reserved_in(model: type[BaseModel]) -> frozenset[str]:
    """The keys of a plugin's model, by name or alias, that the host has, too."""
    return RESERVED_KEYS & {alias for name, info in model.model_fields.items() for alias in (name, info.alias) if alias}
