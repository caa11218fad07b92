"""OpenAI's GPT and o models, and its models for sound and pictures."""

import re
from typing import Final

from plugins.gateway.core.descriptions import Family, Rule, TraitRule
from plugins.gateway.core.model_rules import SAMPLING, THREE_EFFORTS, Accepted

REASONERS: Final = r"o\d|gpt-([5-9]|(?!35)\d\d)(?!.*chat)"
"""The models that can reason. Azure writes GPT-3.5 as `gpt-35`."""
CACHE_MARKS: Final = re.compile(r"gpt-(5\.[6-9]|[6-9]|\d\d)")
"""These models take explicit breakpoints for the prompt cache. The others find them (OpenAI, "Prompt caching")."""
MAX_TOKENS_RENAMED: Final = {"max_tokens": "max_completion_tokens"}

_GUIDE: Final = 'OpenAI, "Reasoning models"'


def _always_thinking(efforts: tuple[str, ...]) -> Accepted:
    return Accepted(renamed=MAX_TOKENS_RENAMED, dropped=SAMPLING, efforts=efforts, thinks=True)


def _thinking_on_request(efforts: tuple[str, ...] | None) -> Accepted:
    """From 5.1 on, sampling can be set while the model does not think."""
    return Accepted(renamed=MAX_TOKENS_RENAMED, dropped_thinking=SAMPLING, efforts=efforts, thinks=True)


FAMILY: Final = Family(
    rules=(
        Rule(models=r"o\d", accepted=_always_thinking(efforts=THREE_EFFORTS), source=_GUIDE),
        Rule(
            models=r"gpt-5(?![.\d])(?!.*chat)",
            accepted=_always_thinking(efforts=("minimal", *THREE_EFFORTS)),
            source=_GUIDE,
        ),
        Rule(
            models=r"gpt-5\.1(?!\d|.*chat)",
            accepted=_thinking_on_request(efforts=("none", *THREE_EFFORTS)),
            source=_GUIDE,
        ),
        Rule(
            models=r"gpt-5\.[2-5](?!.*chat)",
            accepted=_thinking_on_request(efforts=("none", *THREE_EFFORTS, "xhigh")),
            source=_GUIDE,
        ),
        Rule(models=REASONERS, accepted=_thinking_on_request(efforts=None), source=_GUIDE),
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
