"""Names a provider's accounts in the records of issuers. The names survive a renamed provider and reordered keys."""

from hashlib import sha256
from typing import NamedTuple

from host.api import Secret
from plugins.gateway.providers.provider import Provider


class Issuer(NamedTuple):
    """`server` is a digest of the address, and `account` one of the address and the credentials."""

    server: str
    account: str
    model: str

    @property
    def name(self) -> str:
        """The text in a record."""
        return ":".join(self)


def issuer_named(name: str) -> Issuer:
    """The inverse of `Issuer.name`."""
    return Issuer(*name.split(":", 2))


def issuers_at(provider: Provider, model: str) -> tuple[Issuer, ...]:
    """One issuer for each of the provider's accounts, in their order."""
    server = _digest_of(provider.base_url)
    headers = sorted((name, value.reveal()) for name, value in provider.headers)
    shared: list[object] = [server, headers]
    if provider.supplier is not None:
        shared += [provider.supplier, provider.name]
    if provider.signer is not None:
        shared.append(_revealed(provider.signer.access_key_id))
    shared += provider.token_owner
    return tuple(Issuer(server, _digest_of(shared, _revealed(account.key)), model) for account in provider.accounts)


def _revealed(secret: Secret | None) -> str:
    return "" if secret is None else secret.reveal()


def _digest_of(*parts: object) -> str:
    return sha256(ascii(parts).encode()).hexdigest()[:12]
