"""OpenAI's open models, gpt-oss."""

from typing import Final

from plugins.gateway.core.descriptions import Family, Rule
from plugins.gateway.core.model_rules import Accepted

FAMILY: Final = Family(
    rules=(
        Rule(
            models="gpt-oss",
            accepted=Accepted(thinks=True),
            source="`reasoning_effort` in groq.types.chat.CompletionCreateParams",
        ),
    ),
)
