"""Google's Gemini and Gemma models."""

import re
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from plugins.gateway.core.descriptions import Family, OutputLimit, Rule, TraitRule
from plugins.gateway.core.model_rules import SAMPLING, THREE_EFFORTS, Accepted

STRICT: Final = r"gemini-(3\.([6-9]|\d\d)|3\.5-flash-lite|[4-9]|\d\d|flash(-lite)?-latest)"
"""The models with the rules of Google's page "What's new in Gemini 3.6 Flash", and the aliases that lead to them."""
WITHOUT_PREFILL: Final = re.compile(STRICT)
"""These models refuse a conversation that ends with their own message."""
SECOND_GENERATION: Final = "gemini-2"
"""These models refuse a JSON format beside tools ("Structured outputs"), and bill searches per prompt ("Pricing")."""
WITHOUT_OWN_PARTS: Final = ("gemini-1", "gemini-2.0", "gemma")
"""These models give no signatures, and take none ("Thought signatures")."""
WITHOUT_SIGNATURES: Final = ("gemini-1", "gemini-2", "gemma")
"""These models demand no signature for a call ("Thought signatures")."""
MATCHES_BY_NAME: Final = (*WITHOUT_SIGNATURES, "gemini-3-", "gemini-3.1-")
"""Later models mostly answer nothing if a result lacks the id of its call ("What's new in Gemini 3.5 Flash")."""
THINKING_BUDGET_MAX: Final = 24_576
"""The most that every Gemini 2.5 takes. Claude Code asks for 31,999."""
_MODELS_KEPT_MAX: Final = 1024


@dataclass(frozen=True, slots=True, kw_only=True)
class Thinking:
    """How the models think whose names begin with the pattern `models`."""

    models: str
    levels: tuple[str, ...] = ()
    """From low to high. A model without levels takes a budget."""
    can_stop: bool = False


_THINKING: Final = (
    Thinking(models=r"gemini-2\.5.*pro"),
    Thinking(models=r"gemini-2\.5", can_stop=True),
    Thinking(models=r"gemini-3\.1-flash(-lite)?-image", levels=("minimal", "high")),
    Thinking(models=r"gemini-3-pro|gemini-([3-9]|\d\d).*-image", levels=("low", "high")),
    Thinking(models=r"gemini-3(\.[156])?-flash", levels=("minimal", *THREE_EFFORTS)),
    # Pro, and Flash from 3.7 on, refuse `minimal`.
    Thinking(models=r"gemini-([3-9]|\d\d)", levels=THREE_EFFORTS),
)
"""The source is Google's page "Thinking". The first match counts."""
LITELLM_MODES: Final = {
    "image_generation": r"-image\b|nano-banana|^imagen-",
    "video_generation": r"^veo-",
    "audio_speech": r"-tts\b",
    "audio_transcription": r"-transcribe\b",
    "realtime": r"-live\b|-native-audio\b|-streaming\b",
    "decisions": r"-decision\b",
}
"""The models that LiteLLM's model_prices_and_context_window.json lists for other APIs than chat."""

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
    traits=(
        TraitRule(models=r"gemini-([3-9]|\d\d)", trait="demands_signatures", source='Google, "Thought signatures"'),
    ),
    output_limits=(OutputLimit(models="gemini-[23]", tokens=65_536, source="Google's page of each model"),),
)


@lru_cache(_MODELS_KEPT_MAX)
def thinking_of(model: str) -> Thinking | None:
    """None if the model is not known to take a thinking configuration."""
    return next((each for each in _THINKING if re.match(each.models, model)), None)
