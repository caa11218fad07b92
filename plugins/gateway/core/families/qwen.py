"""Alibaba's Qwen models."""

from typing import Final

from plugins.gateway.core.descriptions import Family, TraitRule

FAMILY: Final = Family(
    traits=(TraitRule(models="qwen", trait="one_system_message", source="The models' chat templates"),),
)
