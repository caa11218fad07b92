"""OpenAI's GPT and o models, and its models for sound and pictures."""

import re
from typing import Final

from plugins.gateway.core.descriptions import Family, Rule, TraitRule
from plugins.gateway.core.model_rules import Accepted

REASONERS: Final = r"o\d|gpt-([5-9]|(?!35)\d\d)(?!.*chat)"
"""The models that can reason. Azure writes GPT-3.5 as `gpt-35`."""
CACHE_MARKS: Final = re.compile(r"gpt-(5\.[6-9]|[6-9]|\d\d)")
"""These models take explicit breakpoints for the prompt cache. The others find them (OpenAI, "Prompt caching")."""
NO_CHAT_TOOLS: Final = re.compile(r"gpt-(5\.[4-9]|[6-9]|1\d)")
"""While these models reason, they take tools only in Responses. So they must not be confined to Chat Completions."""
MAX_TOKENS_RENAMED: Final = {"max_tokens": "max_completion_tokens"}

FAMILY: Final = Family(
    rules=(
        Rule(
            models=REASONERS,
            accepted=Accepted(renamed=MAX_TOKENS_RENAMED, thinks=True),
            source='OpenAI, "Reasoning models"',
        ),
    ),
    traits=(
        TraitRule(models="gpt-4o-mini", trait="costly_pictures", source="OpenAI's published token counts of pictures"),
        TraitRule(
            models="audio", trait="hears_answers", source="openai.types.chat.ChatCompletionAssistantMessageParam"
        ),
        TraitRule(models="-search-", trait="has_own_tools", source="openai.types.ChatModel"),
        TraitRule(models="-search-", trait="uncounted_searches", source="openai.types.CompletionUsage"),
        TraitRule(
            models="whisper|dall-e",
            trait="never_streams",
            source="`stream` in openai.types.audio.TranscriptionCreateParams and openai.types.ImageGenerateParams",
        ),
    ),
)
