"""Google's Gemini and Gemma models."""

import re
from typing import Final

from plugins.gateway.core.descriptions import Family, OutputLimit, Rule, TraitRule
from plugins.gateway.core.model_rules import Accepted

IGNORING_SAMPLING: Final = Accepted(dropped=("temperature", "top_p", "top_k"), thinks=True)
WITHOUT_PREFILL: Final = re.compile(r"gemini-(?![12]\b|3-|3\.1-|3\.5-flash(?!-lite)|pro-latest)")
"""These models refuse a conversation that ends with their own message."""
SECOND_GENERATION: Final = "gemini-2"
"""These models refuse a JSON format beside tools ("Structured outputs"), and bill searches per prompt ("Pricing")."""
WITHOUT_OWN_PARTS: Final = ("gemini-1", "gemini-2.0", "gemma")
"""These models give no signatures, and take none ("Thought signatures")."""
WITHOUT_SIGNATURES: Final = ("gemini-1", "gemini-2", "gemma")
"""These models demand no signature for a call ("Thought signatures")."""
MATCHES_BY_NAME: Final = (*WITHOUT_SIGNATURES, "gemini-3-", "gemini-3.1-")
"""Later models mostly answer nothing if a result lacks the id of its call ("What's new in Gemini 3.5 Flash")."""
WITH_BUDGET: Final = "gemini-2.5"
"""These models take a thinking budget. All others get a level ("Thinking")."""
THINKING_BUDGET_MAX: Final = 24_576
"""The most that every Gemini 2.5 takes. Claude Code asks for 31,999."""
LEVELS: Final = ("minimal", "low", "medium", "high", "xhigh")
"""The API's `ThinkingLevel`. No level switches thinking off."""
IN_ONE_PART: Final = ("gemini-1", "gemini-2", "gemini-3", "gemma")
"""These models never continue an answer in a further request ("Long decode")."""
PART_TOKENS: Final = 32_768
STREAMED_PART_TOKENS: Final = 65_536
"""The most tokens that the other models make in one request."""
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
        Rule(
            models=r"gemini-(3\.[6-8]\b|3\.5-flash-lite|4-|helium|flash(-lite)?-latest)",
            accepted=IGNORING_SAMPLING,
            source='Google, "What\'s new in Gemini 3.6 Flash"',
        ),
        Rule(
            models=r"gemini-(?!1\b|2\.0|embedding)|gemma-?[4-9]",
            accepted=Accepted(thinks=True),
            source="google.genai.types.ThinkingConfig",
        ),
    ),
    traits=(TraitRule(models=r"gemini-(?![12]\b)", trait="demands_signatures", source='Google, "Thought signatures"'),),
    output_limits=(OutputLimit(models=r"gemini-[23]\b", tokens=65_536, source="Google's page of each model"),),
)


def least_budget(model: str) -> int:
    """The lowest thinking budget of a model in `WITH_BUDGET`. Pro cannot stop thinking."""
    return 128 if "pro" in model else 0
