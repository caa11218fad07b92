"""xAI's Grok models."""

from typing import Final

from plugins.gateway.core.descriptions import Family, Rule
from plugins.gateway.core.model_rules import Accepted

FAMILY: Final = Family(rules=(Rule(models=r"grok-(?!2\b)", accepted=Accepted(thinks=True), source='xAI, "Reasoning"'),))
