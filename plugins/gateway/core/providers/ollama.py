"""Ollama, on the operator's own machine."""

from typing import Final

from plugins.gateway.core.descriptions import Description, HintWording, InLiteLlm, Wording
from plugins.gateway.core.model_rules import OLD_MAX_TOKENS, Accepted

DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="http://127.0.0.1:11434/v1",
    key_variable="",
    position=140,
    source="Ollama 0.24, which ignores `max_completion_tokens`",
    default_tag=":latest",
    # Its own Responses call a cut answer completed.
    accepted=Accepted(apis=("chat",), renamed=OLD_MAX_TOKENS),
    has_own_engine=True,
    further_members=("reasoning",),
    wordings=(
        Wording(
            meaning="context_length", words=r"exceeds the context length", source="Its 400 for a long text to embed"
        ),
        Wording(meaning="unsupported", words=r"missing data required for image", source="Its 500"),
        Wording(
            meaning="context_length",
            words=r"prompt too long|exceeded (max )?context length|exceeds maximum context",
            source="Its reported 400 and 500",
        ),
        Wording(
            meaning="context_length", words=r"longer than the context length", source="Its 400: ollama/ollama#18399"
        ),
    ),
    hint_wordings=(
        HintWording(
            words=r"does not support thinking|invalid (think|reasoning) value",
            hints=("reasoning_effort",),
            source="Its 400",
        ),
    ),
    litellm=InLiteLlm(
        names=("ollama_chat",),
        needs_key=False,
        placeholder_key="ollama",
        needs_v1=True,
        # LiteLLM uses Ollama's own API. Its OpenAI API, which the gateway uses, ignores other parameters.
        parameters=("seed", "stop", "frequency_penalty", "presence_penalty", "response_format", "dimensions"),
    ),
    # The type `Message` in openai/openai.go
    message_members=("reasoning",),
)
