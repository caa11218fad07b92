"""Reviews providers, groups and overrides."""

import os
import re
from collections.abc import Iterator, Mapping
from typing import Final

from host.api import Remark, Secret, Surroundings, proxy_of, without_effect
from plugins.gateway.config.connectors import CLOUDS
from plugins.gateway.config.providers import GroupSettings, OverrideSettings, ProviderSettings
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.core.errors import UPGRADE_STEPS
from plugins.gateway.core.usage import nested
from plugins.gateway.review.known_models import KnownModels, suggestion

_HEADER_NAME: Final = re.compile(r"[A-Za-z0-9!#$%&'*+.^_`|~-]+")
"""A token of RFC 9110."""
_STRATEGIES_WITH_WEIGHTS: Final = ("weighted", "canary", "least_busy")


def review_routing(settings: Settings, models: KnownModels, around: Surroundings) -> Iterator[Remark]:
    """The remarks about where requests go, and what is changed in them."""
    proxy = proxy_of(os.environ)
    if proxy is not None and proxy.fault:
        yield Remark((), proxy.fault)
    for name, variable in models.targets.diverted.items():
        if name not in settings.providers:
            yield _on_diverted(name, variable)
    for name, provider in settings.providers.items():
        if provider.enabled:
            yield from _provider(name, provider, models, around)
            yield from _provider_overrides(name, provider, models)
    for name, group in settings.models.items():
        yield from _members(name, group, models)
        yield from _group(name, group, models)
    for pattern in settings.direct_models:
        if pattern != "*" and not models.may_match_target(pattern):
            yield Remark(("direct_models",), f'"{pattern}" matches no known provider/model{models.suggestion(pattern)}')


def review_headers(headers: Mapping[str, Secret], key: tuple[str, ...]) -> Iterator[Remark]:
    """A remark for each header that no request can carry."""
    for name, value in headers.items():
        if not _HEADER_NAME.fullmatch(name):
            # A whole line that was pasted as the name may hold a secret.
            yield Remark(key, "a header's name cannot be sent — write it without spaces and colon")
        else:
            yield from review_header_value(value, (*key, name))


def review_header_value(value: Secret | None, key: tuple[str, ...]) -> Iterator[Remark]:
    """A remark if no header can carry the secret."""
    if value is not None and re.search(r"[\r\n\0]", value.reveal()):
        yield Remark(key, "no request can carry it — remove its line break")


def _on_diverted(name: str, variable: str) -> Remark:
    text = f"{name} is off, because {variable} names another address, and the key beside it may be that server's"
    remedy = f"unset {variable}, or give the provider a section with its api_key ({UPGRADE_STEPS})"
    return Remark(("providers",), f"{text} — {remedy}")


def _provider(name: str, given: ProviderSettings, models: KnownModels, around: Surroundings) -> Iterator[Remark]:
    below = ("providers", name)
    provider = models.targets.providers[name]
    if provider.is_simulated:
        yield Remark(below, "it has no effect, because a simulated provider has this name — choose another name")
        return
    for kind, connector in CLOUDS.items():
        if kind == provider.dialect:
            yield from connector.review_own(given, below, has_key=provider.key is not None)
        else:
            yield from connector.review_foreign(given, below)
    suppliers = around.extensions.get("quartet_gateway_credentials", [])
    if given.credentials and given.credentials not in suppliers:
        text = f'no enabled plugin "{given.credentials}" supplies credentials, so requests to {name} fail'
        yield Remark((*below, "credentials"), text + suggestion(given.credentials, suppliers))
    needs_key = name in KNOWN and KNOWN[name].key_variable and not given.base_url.reveal()
    if needs_key and not (provider.key or provider.signer or provider.supplier or provider.lease or provider.headers):
        yield Remark(below, f'it has no key — set api_key = {{ env = "{KNOWN[name].key_variable}" }}')
    yield from review_header_value(given.api_key, (*below, "api_key"))
    for further_key in given.api_keys:
        yield from review_header_value(further_key, (*below, "api_keys"))
    yield from review_headers(given.headers, (*below, "headers"))
    for header in given.headers:
        if header.lower().encode() in provider.own_header_names():
            is_about_key = header.lower() not in ("content-type", "accept-encoding")
            remedy = "remove either the header or the provider's API keys" if is_about_key else "remove it"
            text = f"the gateway sends this header itself, so the provider gets two and may read either — {remedy}"
            yield Remark((*below, "headers", header), text)


def _provider_overrides(name: str, provider: ProviderSettings, models: KnownModels) -> Iterator[Remark]:
    for pattern, overrides in provider.overrides.items():
        key = ("providers", name, "overrides", pattern)
        yield from _overrides(overrides, key)
        prefix = f"{name}/"
        if pattern.startswith(prefix) and not any(model.startswith(prefix) for model in models.of(name)):
            yield Remark(key, f'it matches no model — leave the provider out: "{pattern.removeprefix(prefix)}"')
        elif not models.may_offer(name, pattern):
            text = f"it matches no model of {name} that the configuration or a price list names"
            yield Remark(key, text + models.suggestion(pattern, name))


def _overrides(overrides: OverrideSettings, key: tuple[str | int, ...]) -> Iterator[Remark]:
    compiled = overrides.compiled()
    for parameter in compiled.defaults:
        # Two tables are merged.
        if parameter in compiled.forced and not isinstance(compiled.forced[parameter], dict):
            yield Remark((*key, "default"), f"{parameter} has no effect here, because `set` has it too")
    thinking = compiled.defaults.get("thinking")
    is_decided = nested(thinking, "budget_tokens") or nested(thinking, "type") == "disabled"
    if is_decided and "reasoning_effort" in compiled.defaults:
        yield Remark((*key, "default"), "reasoning_effort has no effect here, because the default `thinking` decides")
    for parameter in sorted(compiled.removed):
        if parameter in compiled.forced and not isinstance(compiled.forced[parameter], dict):
            yield Remark((*key, "remove"), f"{parameter} has no effect here, because `set` has it too")


def _group(name: str, group: GroupSettings, models: KnownModels) -> Iterator[Remark]:
    below = ("models", name)
    yield from _overrides(group.overrides, (*below, "overrides"))
    if len(group.targets) == 1:
        yield from without_effect(group, "hedge", "with only one target", below=below)
    if group.shadow and (reason := models.targets.absence(group.shadow)):
        yield Remark((*below, "shadow"), f"the group {name} lacks its target {group.shadow}: {reason}")


def _members(name: str, group: GroupSettings, models: KnownModels) -> Iterator[Remark]:
    last_entries = {target.model: target for target in group.targets}
    for index, target in enumerate(group.targets):
        below = ("models", name, "targets", index)
        yield from _overrides(target.overrides, (*below, "overrides"))
        if reason := models.targets.absence(target.model):
            yield Remark((*below, "model"), f"the group {name} lacks its target {target.model}: {reason}")
        is_marked_as_fallback = target.weight == 0 and index > 0
        if group.strategy not in _STRATEGIES_WITH_WEIGHTS and not is_marked_as_fallback:
            reason = f'with the strategy "{group.strategy}" — set strategy = "weighted"'
            yield from without_effect(target, "weight", reason, below=below)
        if target.allowed_as and not models.may_be_asked_for(target.allowed_as):
            text = f'"{target.allowed_as}" is no known model or group{models.suggestion(target.allowed_as)}'
            yield Remark((*below, "allowed_as"), text)
        for setting in ("overrides", "timeout", "stream_timeout"):
            if getattr(target, setting) != getattr(last_entries[target.model], setting):
                yield Remark(
                    (*below, setting), f"the group has {target.model} twice, and the last entry's value counts"
                )
