"""Reviews `prices`, and names the configured models that have no price."""

from collections.abc import Iterator
from datetime import date
from typing import Final

from host.api import Remark
from plugins.gateway.config.prices import PriceRule, PriceSettings, TokenPrices, doubt_about
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.catalog import KNOWN
from plugins.gateway.providers.price_list import REMEDY
from plugins.gateway.providers.tariffs import SPECIAL_TIERS
from plugins.gateway.review.known_models import KnownModels, suggestion

_TIERS: Final = SPECIAL_TIERS | {"default", "standard", "batch"}


def review_prices(settings: Settings, models: KnownModels) -> Iterator[Remark]:
    """The remarks about prices."""
    for name, price in settings.prices.items():
        if "*" in name:
            # `review_wildcards` refuses it.
            continue
        targets = models.priced_by(name)
        if not targets:
            yield Remark(("prices", name), _mismatch(name, settings, models))
        elif not any(models.is_reachable(target) for target in targets):
            yield Remark(("prices", name), "no client can ask for this model: no group has it, nor does direct_models")
        yield from _free_tokens(name, price, targets, models)
        yield from _rules(name, price.when)
        yield from _unusual(("prices", name), price)
    if doubt := doubt_about(settings.simulated.price_per_million):
        yield Remark(("simulated", "price_per_million"), doubt)
    yield from _unpriced(settings, models)


def _mismatch(name: str, settings: Settings, models: KnownModels) -> str:
    if name in settings.models:
        target = settings.models[name].targets[0].model
        return f'it has no effect, because it names a group — give the price to its targets, such as "{target}"'
    provider, slash, _ = name.partition("/")
    is_provider = provider in KNOWN or provider in settings.providers
    if slash and is_provider and provider not in models.targets.providers:
        return f"it has no effect, because {models.targets.absence(name)}"
    return f"it matches no model that the configuration or a price list names{models.suggestion(name)}"


def _free_tokens(name: str, price: PriceSettings, targets: list[str], models: KnownModels) -> Iterator[Remark]:
    if not price.left_to_list:
        return
    unlisted = [target for target in targets if models.targets.listed_tariff(target) is None]
    if unlisted or not targets:
        model = unlisted[0] if unlisted else name
        sides = " and ".join(price.left_to_list)
        text = f"no price list has {model}, so its {sides} tokens would be free"
        yield Remark(("prices", name), f"{text} — set {sides}, to 0 if that is right")


def _rules(name: str, rules: tuple[PriceRule, ...]) -> Iterator[Remark]:
    for index, rule in enumerate(rules):
        key = ("prices", name, "when", index)
        yield from _unusual(key, rule)
        if rule.tier and rule.tier not in _TIERS:
            yield Remark((*key, "tier"), f'the gateway knows no tier "{rule.tier}"{suggestion(rule.tier, _TIERS)}')
        if any(_covers(later, rule) for later in rules[index + 1 :]):
            yield Remark(key, "it has no effect, because a later rule applies to all its requests — move it to the end")


def _unusual(key: tuple[str | int, ...], prices: TokenPrices) -> Iterator[Remark]:
    for name in TokenPrices.model_fields:
        if doubt := doubt_about(getattr(prices, name) or 0):
            yield Remark((*key, name), doubt)


def _covers(wide: PriceRule, narrow: PriceRule) -> bool:
    """Whether `wide` applies whenever `narrow` does."""
    return (
        wide.tier in ("", narrow.tier)
        and wide.hours in ("", narrow.hours)
        and (wide.prompt_above or 0) <= (narrow.prompt_above or 0)
        and (wide.since or date.min) <= (narrow.since or date.min)
    )


def _unpriced(settings: Settings, models: KnownModels) -> Iterator[Remark]:
    targets = models.targets
    # A group cannot have a price. Its targets are named instead.
    models_offered = [offer for offer in targets.offers({}) if offer.name not in targets.groups]
    unpriced = [offer.name for offer in models_offered if not targets.is_priced(offer)]
    unpriced += sorted(targets.unpriced().difference(unpriced))
    if not unpriced:
        return
    teams = {name for name, team in settings.teams.items() if team.has_budget}
    keys = [name for name, key in settings.virtual_keys.items() if key.has_budget or key.team in teams]
    effect = f"keys with a budget ({', '.join(keys)}) are refused" if keys else "the bill leaves out"
    yield Remark(("prices",), f"{effect} models without a price: {', '.join(unpriced)}. {REMEDY}")
