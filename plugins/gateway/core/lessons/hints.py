"""The hints, and their places in the providers' APIs. A lesson changes nothing else."""

import json
from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.tables import Path
from plugins.gateway.core.translation.claude_rules import MODEL_FIELDS
from plugins.gateway.core.usage import nested

Value = str | bool | int | float
EFFORT: Final = "reasoning_effort"
THINKING: Final = "thinking"
THOUGHTS: Final = "include_thoughts"
TOOLS: Final = "tools"
"""No hint. A refusal may hold only beside tools."""
TEXT_CHARS_MAX: Final = 40
"""A longer text is no value of a hint."""
_OF_GEMINI: Final = ("generationConfig", "thinkingConfig")


def _places_of(name: str, camel_case: str) -> tuple[Path, ...]:
    return ((name,), (MODEL_FIELDS, name), ("generationConfig", camel_case), ("inferenceConfig", camel_case))


SAMPLING: Final[Mapping[str, tuple[Path, ...]]] = {
    "temperature": _places_of("temperature", "temperature"),
    "top_p": _places_of("top_p", "topP"),
    "top_k": _places_of("top_k", "topK"),
    "min_p": (("min_p",),),
    "seed": _places_of("seed", "seed"),
    "presence_penalty": _places_of("presence_penalty", "presencePenalty"),
    "frequency_penalty": _places_of("frequency_penalty", "frequencyPenalty"),
    "repetition_penalty": (("repetition_penalty",),),
}
PLACES: Final[Mapping[str, tuple[Path, ...]]] = {
    **SAMPLING,
    "verbosity": (("verbosity",), ("text", "verbosity")),
    EFFORT: (
        (EFFORT,),
        ("reasoning", "effort"),
        ("output_config", "effort"),
        ("outputConfig", "effort"),
        (MODEL_FIELDS, EFFORT),
        (MODEL_FIELDS, "output_config", "effort"),
        (MODEL_FIELDS, "reasoningConfig", "maxReasoningEffort"),
        (*_OF_GEMINI, "thinkingLevel"),
    ),
    THINKING: ((THINKING, "type"), (MODEL_FIELDS, THINKING, "type"), (*_OF_GEMINI, "thinkingBudget")),
    THOUGHTS: ((*_OF_GEMINI, "includeThoughts"),),
}
HINT_AT: Final = {place: hint for hint, places in PLACES.items() for place in places}


class Hints:
    """The hints of one request to a provider."""

    def __init__(self, request: Mapping[str, Any]) -> None:
        found = {place: nested(request, *place) for place in HINT_AT if place[0] in request}
        self.values: dict[Path, Value] = {place: value for place, value in found.items() if _is_value(value)}
        self.texts = {place: json.dumps(value) for place, value in self.values.items()}
        """The values as JSON. Providers tell `1`, `1.0` and `true` apart, and Python's `==` does not."""
        self._request = request

    def fact(self, name: str) -> str | None:
        """What a lesson compares of a hint, of `TOOLS`, or of another member. None if the request lacks it."""
        request = self._request
        if name in PLACES:
            return next((self.texts[place] for place in self.places_of(name)), None)
        if name == TOOLS:
            if not request.get("tools") and not nested(request, "toolConfig", "tools"):
                return None
            return "forced" if _forces_tool(request) else "offered"
        value = request.get(name)
        if value is None:
            return None
        return json.dumps(value) if _is_value(value) else "given"

    def places_of(self, hint: str) -> list[Path]:
        """Where the request has this hint."""
        return [place for place in PLACES[hint] if place in self.values]


def _is_value(value: Any) -> bool:
    return len(value) <= TEXT_CHARS_MAX if isinstance(value, str) else isinstance(value, int | float)


def _forces_tool(request: Mapping[str, Any]) -> bool:
    choice = request.get("tool_choice")
    if choice is not None:
        return (nested(choice, "type") or choice) not in ("auto", "none")
    config = request.get("toolConfig")
    is_forced_in_converse = any(nested(config, "toolChoice", name) is not None for name in ("any", "tool"))
    return is_forced_in_converse or nested(config, "functionCallingConfig", "mode") == "ANY"
