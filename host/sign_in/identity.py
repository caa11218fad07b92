"""A person as a way of signing in has found them, and the rules that turn an issuer's claims into one."""

import math
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final
from urllib.parse import urlsplit

from host.base.errors import HttpProblem
from host.base.person import Person
from host.config.settings import EVERYBODY, SignInSettings

Claims = Mapping[str, Any]

GOOGLE: Final = "https://accounts.google.com"
_TOO_MANY_GROUPS: Final = (
    "the provider has left the groups out of the token, because there are too many. "
    "The site's administrator can let it send only the groups that are assigned to this application"
)


@dataclass(frozen=True, slots=True)
class Identity:
    """The person of a request.

    Attributes:
        known_at: the Unix time at which the person had these groups. None if the groups may be incomplete.
        left_s: how long the sign-in stays valid without a new check.
        groups_gap: why the person's groups at the provider are unknown, or "".
    """

    person: Person
    known_at: float | None
    left_s: float = math.inf
    groups_gap: str = ""


def identity_in(
    claims: Claims, settings: SignInSettings, known_at: float | None, left_s: float = math.inf, groups_gap: str = ""
) -> Identity:
    """The person of verified claims. `groups_gap` says why the claims lack the groups, if the caller knows that.

    Raises:
        HttpProblem: 403 if `allowed_emails` or `allowed_groups` does not admit the person.
        TypeError, ValueError: the claims describe no person.
    """
    if settings.id_claim == "email" and claims.get("email_verified") in (False, "false"):
        raise ValueError("its e-mail address is not verified")
    person_id = claim_in(claims, settings.id_claim)
    if person_id is None:
        raise ValueError(f"it lacks the claim {settings.id_claim}")
    _check_admission(claims, settings)
    person = Person(person_id, name_in(claims), _groups_in(claims, settings))
    if _has_too_many_groups(claims, settings):
        groups_gap = _TOO_MANY_GROUPS
    identity = Identity(person, None if groups_gap else known_at, left_s, groups_gap)
    check_groups(identity, settings)
    return identity


def check_groups(identity: Identity, settings: SignInSettings) -> None:
    """Raise `HttpProblem` 403 if `allowed_groups` does not admit the person."""
    allowed = settings.allowed_groups
    if not allowed or any(group in allowed for group in identity.person.groups):
        return
    reason = identity.groups_gap or "you are in none of them. Use another account, or ask the site's administrator"
    raise HttpProblem(403, f"this site admits only some groups, and {reason}")


def name_in(claims: Claims) -> Any:
    """The claim that the site shows as the person's name, or ""."""
    return claims.get("name") or claims.get("preferred_username") or claims.get("email") or ""


def is_google(issuer: str) -> bool:
    """Whether every Google account can sign in at this issuer."""
    return issuer.rstrip("/").lower() == GOOGLE


def is_entra(issuer: str) -> bool:
    """Whether this issuer is Microsoft's Entra ID."""
    return urlsplit(issuer).netloc.startswith("login.microsoftonline.")


def covers(entries: Iterable[str], email: str) -> bool:
    """Whether a list of addresses and domains, such as `allowed_emails`, has this address or its domain."""
    domain = "@" + email.rpartition("@")[2]
    return any(_folded(entry) in (_folded(email), _folded(domain)) for entry in entries)


def _check_admission(claims: Claims, settings: SignInSettings) -> None:
    allowed = settings.allowed_emails
    if not allowed or EVERYBODY in allowed or _is_listed(allowed, claims, settings):
        return
    email = claims.get("email")
    if not email:
        raise HttpProblem(403, "this site admits people by their e-mail address, and the provider has sent none")
    if not _verified_email(claims):
        raise HttpProblem(403, f"the provider has not verified the address {email}, so this site does not admit it")
    raise HttpProblem(403, f"this site does not admit {email}. Use another account, or ask the site's administrator")


def _has_too_many_groups(claims: Claims, settings: SignInSettings) -> bool:
    """Entra ID puts a reference or the flag `hasgroups` in the place of more than 200 groups."""
    name = settings.groups_claim
    if claim_in(claims, name) is not None:
        return False
    has_flag = name == "groups" and claims.get("hasgroups") in (True, "true")
    return has_flag or claim_in(claims, f"_claim_names.{name}") is not None


def _groups_in(claims: Claims, settings: SignInSettings) -> tuple[str, ...]:
    claimed = claim_in(claims, settings.groups_claim) or ()
    if isinstance(claimed, str):
        claimed = (claimed,)
    elif isinstance(claimed, Mapping):
        # Zitadel lists each role with the organisations that grant it.
        claimed = [group for group, granted in claimed.items() if granted]
    given = [group for group, entries in settings.email_groups.items() if _is_listed(entries, claims, settings)]
    return (*claimed, *(group for group in given if group not in claimed))


def _is_listed(entries: Iterable[str], claims: Claims, settings: SignInSettings) -> bool:
    email = _verified_email(claims)
    # A private Google account keeps its address after its owner has left the company. Only `hd` shows a managed one.
    if is_google(settings.issuer) and not claims.get("hd"):
        entries = [entry for entry in entries if not entry.startswith("@")]
    return bool(email) and covers(entries, email)


def _verified_email(claims: Claims) -> str:
    email = claims.get("email")
    # Cognito writes the flag as a text.
    is_verified = claims.get("email_verified") is True or claims.get("email_verified") == "true"
    return email if is_verified and isinstance(email, str) and "@" in email else ""


def _folded(email: str) -> bytes:
    """Only ASCII letters change their case. Unicode's rules would turn the Kelvin sign into a k."""
    return email.encode(errors="backslashreplace").lower()


def claim_in(claims: Any, name: str) -> Any:
    """A claim by its whole name, or by a path such as `realm_access.roles`."""
    if not isinstance(claims, Mapping):
        return None
    if name in claims:
        return claims[name]
    first, _, rest = name.partition(".")
    return claim_in(claims.get(first), rest)
