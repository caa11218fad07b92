"""Turns a provider's settings into an address and credentials. A cloud with settings of its own has a subclass."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from host.api import Remark, Secret
from plugins.gateway.config.aws import Signer
from plugins.gateway.config.providers import ProviderSettings
from plugins.gateway.core.catalog import KNOWN


@dataclass(frozen=True, slots=True)
class Access:
    """Where a provider is asked, and by what right: with a key, or else signed."""

    base_url: str = field(repr=False)
    key: Secret | None
    signer: Signer | None = None
    region: str = ""
    """The region for which a plugin's or the chain's credentials sign."""
    uses_aws_chain: bool = False
    details: object = None
    """What only the cloud's own code reads."""

    @property
    def is_complete(self) -> bool:
        return bool(self.base_url) and (self.key is not None or self.signer is not None or self.uses_aws_chain)


@dataclass(frozen=True, slots=True, kw_only=True)
class Entries:
    """What an administrator has entered to add a provider."""

    name: str
    kind: str
    base_url: str
    key_variable: str
    region: str
    place: Mapping[str, str]
    """The `project` and the `location`, as far as they are given."""


class Connector:
    """The connector of a provider that needs an address and at most a key."""

    def access(self, name: str, given: ProviderSettings, key: Secret | None, environment: Mapping[str, str]) -> Access:
        """The access of the provider with this name. `key` is the one in its known variable."""
        known = given.known_by(name)
        usual_url = known.base_url if known else ""
        return Access(given.base_url.reveal() or usual_url, given.first_key or key)

    def check(self, name: str, given: ProviderSettings, environment: Mapping[str, str]) -> None:
        """Raise `ValueError` if the settings are incomplete or contradict each other."""
        if given.known_by(name) is None and not given.base_url:
            raise ValueError(f"providers.{name} needs a base_url, because it is not a known provider")

    def is_in_environment(self, key: Secret | None, environment: Mapping[str, str]) -> bool:
        """Whether the environment alone configures the known provider. `key` is the one in its variable."""
        return key is not None

    def lines(self, entries: Entries) -> list[str]:
        """The lines of `config.toml` with its own settings. Raises `ValueError` if the entries do not suffice."""
        known = KNOWN.get(entries.name)
        if not entries.base_url and (known is None or known.dialect != entries.kind):
            raise ValueError(f"{entries.name} needs an address, such as http://10.0.0.5:8000/v1")
        refuse_place(entries)
        return []

    def review_own(self, given: ProviderSettings, below: tuple[str, ...], *, has_key: bool) -> Iterator[Remark]:
        """The remarks about its own settings at a provider of its kind."""
        return iter(())

    def review_foreign(self, given: ProviderSettings, below: tuple[str, ...]) -> Iterator[Remark]:
        """The remarks about its own settings at a provider of another kind."""
        return iter(())


def refuse_place(entries: Entries) -> None:
    """Raise `ValueError` if the entries have a project or a location."""
    if entries.place:
        raise ValueError("this provider has no project and no location: remove them")
