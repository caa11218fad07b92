"""A provider's address, credentials and headers."""

from base64 import b64encode
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from decimal import Decimal
from hashlib import sha256
from typing import Final, Literal, NamedTuple

import httpx
from cachetools import TTLCache

from host.api import Secret
from plugins.gateway.config.access import Access
from plugins.gateway.config.aws import Signer, has_botocore
from plugins.gateway.config.connectors import connector_of
from plugins.gateway.config.settings import ProviderSettings
from plugins.gateway.config.vertex import VertexAccess
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.descriptions import Description
from plugins.gateway.core.dialects.anthropic import VERSION
from plugins.gateway.core.dialects.table import Kind
from plugins.gateway.core.errors import Failure, failure_of_status
from plugins.gateway.core.providers import described
from plugins.gateway.core.redaction import redacted, secrets_in_url, without_parts_of
from plugins.gateway.providers.aws_lease import ChainLease, WithoutBotocore
from plugins.gateway.providers.credentials import BaseLease
from plugins.gateway.providers.google_lease import GoogleLease
from plugins.gateway.simulated.server import SimulatedProvider

USER_AGENT: Final = b"quartet-gateway"
_REASON_CHARS_MAX: Final = 500
_REFUSED_BETAS_MAX: Final = 1024
_REFUSED_BETA_S: Final = 3600.0


class Account(NamedTuple):
    """One of a provider's keys. `name` identifies it in stored state, whatever the order of the keys."""

    name: str
    key: Secret | None


@dataclass(slots=True)
class Provider:
    """One upstream service. `known_as` is whose rules hold there. The address of a simulated one is known once it
    listens. `key` is that of the first of its `accounts`."""

    name: str
    dialect: Kind
    base_url: str
    key: Secret | None = None
    headers: tuple[tuple[bytes, Secret], ...] = ()
    models: tuple[str, ...] = ()
    prefixes: tuple[str, ...] = ()
    api_version: str = ""
    signer: Signer | None = None
    simulated: SimulatedProvider | None = None
    known_as: str = ""
    responses: str = "auto"
    accounts: tuple[Account, ...] = ()
    supplier: tuple[str, str] | None = None
    """The plugin that supplies its credentials, and the AWS region that they sign for."""
    lease: BaseLease | None = field(default=None, compare=False)
    deployments: Mapping[str, str] = field(default_factory=dict)
    cache_markers: Literal["", "5m", "1h"] = ""
    vertex: VertexAccess | None = None
    chain_region: str = ""
    """The region that it signs for, if its credentials come from AWS's chain."""
    refused_betas: TTLCache[str, bool] = field(
        default_factory=lambda: TTLCache(_REFUSED_BETAS_MAX, _REFUSED_BETA_S), compare=False, repr=False
    )
    """The betas of Claude that Vertex AI has recently refused."""
    described: Description = field(init=False, compare=False, repr=False)
    """The description of `known_as`."""
    entrance: Description = field(init=False, compare=False, repr=False)
    """The description that says how a request reaches it: that of its address, of `known_as` or of its dialect."""

    def __post_init__(self) -> None:
        self.described = described(self.known_as)
        self.entrance = _entrance_of(self)
        self.accounts = self.accounts or (Account(self.name, self.key),)

    @property
    def is_simulated(self) -> bool:
        return self.simulated is not None

    @property
    def meaning(self) -> str:
        """All that decides where a request goes and what it says, for cache keys. It has secrets, so only hash it.

        The credentials are no part of it, so the cache outlives a new API key.
        """
        headers = sorted((name, value.reveal()) for name, value in self.headers)
        region = self.signer.region if self.signer is not None else self.chain_region
        place = self.vertex.place if self.vertex is not None else None
        server = (self.dialect, self.base_url, self.api_version, headers, region, place, self.supplier)
        return repr((*server, self.known_as, self.responses, self.cache_markers))

    @property
    def keeping(self) -> Literal["stateful", "stateless", "unknown"]:
        """Whether the provider stores responses."""
        if self.responses != "auto":
            return "stateful" if self.responses == "stateful" else "stateless"
        if self.is_simulated:
            return "stateless"
        if not self.known_as:
            return "unknown"
        return "stateful" if self.described.stores_responses else "stateless"

    @property
    def may_store(self) -> bool:
        """Whether the provider may store responses, whatever the configuration says about using that."""
        is_possible = self.described.stores_responses or not self.known_as or self.responses == "stateful"
        return is_possible and not self.is_simulated

    @property
    def may_have_all_of_responses(self) -> bool:
        """Whether its Responses may compact a conversation, and take tools in input items."""
        return self.described.has_all_of_responses or not self.known_as

    @property
    def token_owner(self) -> tuple[object, ...]:
        """Where and as whom it asks with tokens that it fetches itself. This has secrets, so only hash it."""
        if self.chain_region:
            return "AWS's chain", self.chain_region
        if self.vertex is None:
            return ()
        account = self.vertex.service_account
        return self.vertex.place, account.reveal() if account is not None else ""

    def price_factor(self, model: str) -> Decimal:
        """What a token of this model costs here, relative to the price lists."""
        return Decimal(1) if self.vertex is None else self.vertex.place.price_factor(model)

    def address(self) -> str:
        """The base of its URLs, without a slash at the end."""
        return self.simulated.base_url if self.simulated is not None else self.base_url

    def without_secrets(self, text: str) -> str:
        """Redact the secrets sent to the provider from text that it returned."""
        return redacted(text, self._secrets())

    def _secrets(self) -> list[str]:
        held = [value for _, value in self.headers] + [key for _, key in self.accounts if key is not None]
        if self.signer is not None:
            held += self.signer.secrets
        if self.lease is not None:
            held += self.lease.secrets
        return [*(secret.reveal() for secret in held), *secrets_in_url(self.base_url)]

    def failure(
        self, status: int, code: str | None, message: str, kind: str, param: str | None, wait_s: float | None = None
    ) -> Failure:
        """Classify an error that the provider has reported. The failure has none of the provider's secrets."""
        clean = self.without_secrets
        failure = failure_of_status(
            self.name,
            status,
            code=code and clean(code),
            message=clean(message) or f"{self.name} answered {status}",
            kind=clean(kind),
            param=param and clean(param),
            retry_after_s=wait_s,
        )
        if failure.cause != "auth":
            return replace(failure, status=status)
        if self.lease is not None:
            self.lease.note_refusal()
        said = clean(": ".join(filter(None, (code, message))))
        reason = without_parts_of(" ".join(said.split()), self._secrets())
        return replace(failure, status=status, reason=reason[:_REASON_CHARS_MAX])

    async def renew_credentials(self) -> Failure | None:
        """Call this before `auth_headers`. A failure means that the provider cannot be asked."""
        return None if self.lease is None else await self.lease.renew()

    def own_header_names(self) -> set[bytes]:
        """The headers that the gateway sends even if `headers` has them too."""
        names = {b"content-type", b"accept-encoding"}
        if self.key is not None:
            names.add(self.entrance.key_header or b"authorization")
        return names

    def auth_headers(self, account: int = 0) -> list[tuple[bytes, bytes]]:
        """The headers for a request to this provider, including the key of the account with this index."""
        made = [
            (b"content-type", b"application/json"),
            # What comes compressed would have to be unpacked before it can be relayed as it arrives.
            (b"accept-encoding", b"identity"),
            *((name, value.reveal().encode()) for name, value in self.headers),
        ]
        defaults = [(b"user-agent", USER_AGENT), *([VERSION] if self.dialect == "anthropic" else [])]
        made += [pair for pair in defaults if pair[0] not in dict(self.headers)]
        key = self.accounts[account].key
        if self.lease is not None:
            made += [pair for pair in self.lease.headers.items() if pair[0] not in dict(self.headers)]
            supplied = self.lease.current
            key = Secret(supplied.api_key) if supplied.api_key else None
            if supplied.bearer_token:
                made.append((b"authorization", f"Bearer {supplied.bearer_token}".encode()))
        if key is not None:
            value = key.reveal().encode("latin-1", "replace")
            header = self.entrance.key_header
            made.append((header, value) if header else (b"authorization", b"Bearer " + value))
        return made


def provider_of(name: str, given: ProviderSettings, key: Secret | None, environment: Mapping[str, str]) -> Provider:
    """The provider of this name as it is configured, `key` being the environment's."""
    known = given.known_by(name)
    if known is None and name in KNOWN:
        # The operator's own provider only shares the name.
        key = None
    dialect = given.dialect_as(name)
    access = connector_of(dialect).access(name, given, key, environment)
    vertex = access.details if isinstance(access.details, VertexAccess) else None
    supplier = None
    if given.credentials:
        supplier = given.credentials, access.region
        access = replace(access, key=None, signer=None)
    headers = {name.lower().encode(): value for name, value in given.headers.items()}
    url = httpx.URL(access.base_url)
    if url.username and access.key is None and supplier is None:
        shown = b64encode(f"{url.username}:{url.password}".encode()).decode()
        headers.setdefault(b"authorization", Secret(f"Basic {shown}"))
    return Provider(
        name=name,
        dialect=dialect,
        base_url=access.base_url.rstrip("/"),
        key=access.key,
        headers=tuple(headers.items()),
        models=given.models,
        prefixes=known.prefixes if known else (),
        api_version=given.api_version,
        signer=access.signer,
        known_as=given.like or _known_as(name if known else "", dialect, url.host),
        responses=given.responses,
        accounts=_accounts(name, given),
        supplier=supplier,
        deployments=given.deployments,
        cache_markers=given.cache_markers,
        vertex=vertex,
        chain_region=access.region if access.uses_aws_chain else "",
        lease=_lease_of(name, dialect, access),
    )


def _lease_of(name: str, dialect: Kind, access: Access) -> BaseLease | None:
    if dialect == "bedrock" and not has_botocore():
        return WithoutBotocore(name)
    if access.uses_aws_chain:
        return ChainLease(name, access.region)
    if isinstance(access.details, VertexAccess) and access.details.needs_token:
        return GoogleLease(name, access.details)
    return None


def _entrance_of(provider: Provider) -> Description:
    by_ending = [each for each in KNOWN.values() if each.base_url_ending]
    candidates = [each for each in by_ending if provider.base_url.endswith(each.base_url_ending)]
    candidates += [provider.described, described(provider.dialect)]
    return next(each for each in candidates if each.dialect == provider.dialect)


def _accounts(name: str, given: ProviderSettings) -> tuple[Account, ...]:
    first = [Account(name, given.api_key)] if given.api_key else []
    further = [Account(f"{name}#{sha256(key.reveal().encode()).hexdigest()[:8]}", key) for key in given.api_keys]
    return (*first, *further)


def _known_as(name: str, dialect: Kind, host: str) -> str:
    """Many speak OpenAI's dialect, each with rules of its own: its name tells which they are, or its address."""
    if dialect != "openai" or name in KNOWN:
        return dialect if dialect != "openai" else name
    hosted = {known: each for known, each in KNOWN.items() if each.key_variable and each.is_known_by_address}
    return next((known for known, each in hosted.items() if host in each.base_url.split("/")), "")
