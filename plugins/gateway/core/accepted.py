"""Says what a model accepts at a provider, from the descriptions of the provider and of the model's family.

Unknown models get the request unchanged.
"""

import re
from functools import lru_cache, reduce
from typing import Final

from plugins.gateway.core.descriptions import first_match
from plugins.gateway.core.families import families
from plugins.gateway.core.model_rules import BOTH as BOTH
from plugins.gateway.core.model_rules import Accepted as Accepted
from plugins.gateway.core.model_rules import OpenAiApi as OpenAiApi
from plugins.gateway.core.model_rules import Trait as Trait
from plugins.gateway.core.providers import described

_MAKER: Final = re.compile(r"(.*/)?([a-z-]+\.)*")
"""What providers put before a model's own name: `anthropic/`, `eu.anthropic.`, or an ARN."""


@lru_cache(4096)
def traits_of(model: str, provider: str = "") -> frozenset[Trait]:
    """The traits of a model at the provider of this known name."""
    rules = [rule for family in families() for rule in family.traits]
    rules += described(provider).traits
    return frozenset(rule.trait for rule in rules if re.search(rule.models, model.lower()))


def is_claude(model: str) -> bool:
    return "claude" in traits_of(model)


def accepted_by(provider: str, model: str) -> Accepted | None:
    """The rules of a model at the provider of this known name. None if there are none."""
    description = described(provider)
    own = first_match(description.rules, model)
    family = None
    if not description.has_own_engine:
        name = _MAKER.sub("", model.lower(), count=1)
        family = first_match((rule for each in families() for rule in each.rules), name)
    layers = [family and family.accepted, description.accepted, own and own.accepted]
    if description.chat_variant is not None:
        layers.append(Accepted(variant=provider))
    given = [layer for layer in layers if isinstance(layer, Accepted)]
    return reduce(Accepted.plus, given) if given else None
