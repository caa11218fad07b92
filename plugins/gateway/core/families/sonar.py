"""Perplexity's Sonar models."""

from typing import Final

from plugins.gateway.core.descriptions import Family, TraitRule

FAMILY: Final = Family(
    traits=(TraitRule(models=r"(^|/)sonar", trait="has_own_tools", source="Their answers cite a web search"),),
)
