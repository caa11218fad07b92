"""Prints Pydantic AI's profile of each model that it knows, as JSON. It runs in an environment of its own."""

import json

from pydantic_ai.models import known_model_names
from pydantic_ai.profiles import anthropic, google, grok, openai

PROFILES = {
    "anthropic": anthropic.anthropic_model_profile,
    "google": google.google_model_profile,
    "openai": openai.openai_model_profile,
    "xai": grok.grok_model_profile,
}
UNLISTED = (
    *(f"anthropic:claude-{name}" for name in ("opus-4-5", "opus-4-6", "opus-4-7", "opus-5", "sonnet-4-5", "sonnet-5")),
    *(f"anthropic:claude-{name}" for name in ("fable-5", "fable-5-1", "mythos-5-2")),
    *(f"google:gemini-{name}" for name in ("2.5-flash", "2.5-pro", "3-flash-preview", "3.5-flash", "3.6-flash")),
    "google:gemma-4-31b-it",
    *(f"openai:{name}" for name in ("gpt-5", "gpt-5.4-mini", "gpt-5.5", "o3")),
)
"""Models that its profiles describe, although its list of names lacks them."""

found = {}
for name in (*known_model_names(), *UNLISTED):
    provider, _, model = name.partition(":")
    if provider in PROFILES:
        found.setdefault(provider, {})[model] = PROFILES[provider](model)
print(json.dumps(found, default=lambda value: sorted(map(str, value)) if isinstance(value, frozenset) else None))
