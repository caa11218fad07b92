"""Google's Gemini and Gemma models."""

from typing import Final

from plugins.gateway.core.descriptions import Family, Rule
from plugins.gateway.core.model_rules import SAMPLING, Accepted

STRICT: Final = r"gemini-(3\.([6-9]|\d\d)|3\.5-flash-lite|[4-9]|\d\d|flash(-lite)?-latest)"
"""The models with the rules of Google's page "What's new in Gemini 3.6 Flash", and the aliases that lead to them."""

FAMILY: Final = Family(
    rules=(
        # These ignore the sampling, and refuse the penalties.
        Rule(
            models=STRICT,
            accepted=Accepted(dropped=(*SAMPLING, "top_k"), thinks=True),
            source='Google, "What\'s new in Gemini 3.6 Flash"',
        ),
        Rule(models=r"gemini-(2\.5|3)", accepted=Accepted(thinks=True), source="google.genai.types.ThinkingConfig"),
    ),
)
