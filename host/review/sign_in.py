"""Reviews who `[sign_in]` lets in, and which of its keys have no effect."""

from collections.abc import Iterator
from ipaddress import ip_address
from typing import Final
from urllib.parse import urlsplit

from host.base.remarks import Remark, without_effect
from host.config.settings import EVERYBODY, SignInSettings
from host.sign_in.identity import covers, is_google

_SECTION: Final = ("sign_in",)
_GOOGLES_DOMAINS: Final = ("@gmail.com", "@googlemail.com")


def review_sign_in(settings: SignInSettings, *, has_plugin: bool) -> Iterator[Remark]:
    """`has_plugin` means that a plugin can name a request's person."""
    yield from _idle_keys(settings, has_plugin=has_plugin)
    has_sign_in = settings.issuer or settings.id_header or has_plugin
    is_chosen = "private_paths" in settings.model_fields_set
    if has_sign_in and not is_chosen:
        text = 'a sign-in needs this key: write ["/"] to keep strangers out of the whole site, or [] to keep it public'
        yield _remark("private_paths", f"{text}. See /-/manual/operating/upgrades#the-host", refuses=True)
    if (settings.token_header or settings.id_header) and not settings.logout_url:
        text = "without it, Sign out cannot end the proxy's sign-in, and a computer's next user stays signed in"
        yield _remark("logout_url", f'{text} — set it to the proxy\'s address, such as "/oauth2/sign_out"')
    if settings.client_id and _is_unencrypted(settings.issuer):
        yield _remark("issuer", "the client's secret and all tokens cross the network unencrypted — use https://")
    if is_chosen and not settings.private_paths:
        yield from _lists_of_public_site(settings)
    if settings.issuer:
        yield from _emails(settings)
    if is_google(settings.issuer):
        yield from _google(settings)


def _idle_keys(settings: SignInSettings, *, has_plugin: bool) -> Iterator[Remark]:
    if not settings.issuer:
        keys = "id_claim groups_claim allowed_emails email_groups same_people_as"
        yield from without_effect(settings, keys, "without sign_in.issuer", below=_SECTION)
    if not settings.client_id:
        keys = "scopes unrenewable_session_max_age"
        yield from without_effect(settings, keys, "without sign_in.client_id", below=_SECTION)
    if not settings.private_paths:
        yield from without_effect(settings, "login_url", "without sign_in.private_paths", below=_SECTION)
    if not (settings.issuer or settings.groups_header or has_plugin):
        reason = "without sign_in.issuer or sign_in.groups_header"
        yield from without_effect(settings, "admin_groups", reason, below=_SECTION)
        if settings.allowed_groups:
            yield _remark("allowed_groups", f"nobody has a group {reason}, so nobody is admitted")
    if settings.issuer or settings.id_header or has_plugin:
        return
    reason = "without sign_in.issuer or sign_in.id_header"
    yield from without_effect(settings, "websocket_max_age logout_url", reason, below=_SECTION)
    if settings.private_paths:
        yield _remark("private_paths", f"nobody can sign in {reason}, so only admin.token opens these paths")


def _lists_of_public_site(settings: SignInSettings) -> Iterator[Remark]:
    text = 'it limits who can sign in, but strangers can still use the site — set sign_in.private_paths, such as ["/"]'
    if settings.issuer and settings.allowed_emails and EVERYBODY not in settings.allowed_emails:
        yield _remark("allowed_emails", text)
    if settings.allowed_groups:
        yield _remark("allowed_groups", text)


def _emails(settings: SignInSettings) -> Iterator[Remark]:
    allowed = settings.allowed_emails
    if EVERYBODY in allowed and len(allowed) > 1:
        text = '"*" admits everybody, so the other entries limit nothing — remove "*" or the others'
        yield _remark("allowed_emails", text, refuses=True)
    if not allowed or EVERYBODY in allowed:
        return
    if settings.id_header:
        yield _remark("allowed_emails", "it has no effect on the people whom the proxy names in sign_in.id_header")
    for group, entries in settings.email_groups.items():
        for entry in entries:
            if not covers(allowed, entry) and not any(covers([entry], each) for each in allowed):
                text = f'"{entry}" has no effect, because sign_in.allowed_emails does not admit it'
                yield Remark((*_SECTION, "email_groups", group), text)


def _google(settings: SignInSettings) -> Iterator[Remark]:
    # Behind a proxy, the proxy may limit the accounts. But programs reach the host past it.
    if settings.private_paths and not (settings.allowed_emails or settings.allowed_groups):
        text = "without it, every Google account in the world may use the private paths"
        remedy = 'list addresses or domains, such as ["@example.org"], or write ["*"] to admit everybody'
        yield _remark("allowed_emails", f"{text} — {remedy}", refuses=bool(settings.client_id))
    lists = {("allowed_emails",): settings.allowed_emails}
    lists_of_groups = {("email_groups", group): entries for group, entries in settings.email_groups.items()}
    for key, entries in (*lists.items(), *lists_of_groups.items()):
        if any(entry.lower() in _GOOGLES_DOMAINS for entry in entries):
            text = "anybody can get an address at Google's own domain — list the addresses one by one"
            yield Remark((*_SECTION, *key), text, refuses=True)
    for name, groups in (("admin_groups", settings.admin_groups), ("allowed_groups", settings.allowed_groups)):
        for group in groups:
            if group not in settings.email_groups and not settings.groups_header:
                yield _remark(name, f'Google sends no groups, so "{group}" is empty — fill it in email_groups')


def _is_unencrypted(url: str) -> bool:
    parts = urlsplit(url)
    name = parts.hostname or ""
    if parts.scheme != "http" or name == "localhost" or name.endswith(".localhost"):
        return False
    try:
        return not ip_address(name).is_loopback
    except ValueError:
        return True


def _remark(key: str, text: str, *, refuses: bool = False) -> Remark:
    return Remark((*_SECTION, key), text, refuses=refuses)
