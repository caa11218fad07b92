"""Together AI."""

from typing import Any, Final

from plugins.gateway.core.chat_fitting import calls_in, functions_in, refuse_parts
from plugins.gateway.core.descriptions import ChatVariant, Description, InLiteLlm, Rule, Wording
from plugins.gateway.core.dialects.foreign_history import blocks_of
from plugins.gateway.core.model_rules import (
    NEWER_FEATURES,
    NEWER_HINTS,
    OF_ANSWERS,
    OLD_MAX_TOKENS,
    Accepted,
)

_CHAT_TYPE: Final = "together.types.chat.CompletionCreateParams"
_REASONING_GUIDE: Final = "docs.together.ai/docs/inference/chat/reasoning"
_THINKING_OFF: Final = {"reasoning": {"enabled": False}}


def _fit_chat(body: dict[str, Any], left_out: list[str]) -> None:
    refuse_parts(body, "file")
    if isinstance(body.get("stop"), str):
        body["stop"] = [body["stop"]]
    # Its `logprobs` is the number of alternatives.
    alternatives = body.pop("top_logprobs", None)
    if isinstance(body.get("logprobs"), bool) and body.pop("logprobs"):
        body["logprobs"] = alternatives or 1
    elif alternatives:
        left_out.append("top_logprobs")
    left_out += ["tools.strict" for function in functions_in(body) if function.pop("strict", None)]
    for message in body["messages"]:
        for index, call in enumerate(calls_in(message)):
            call["index"] = index
        for part in blocks_of(message):
            if isinstance(image := part.get("image_url"), dict) and image.pop("detail", "auto") != "auto":
                left_out.append("messages.detail")
            if part.get("input_audio", {}).get("format", "wav") != "wav":
                audio = part.pop("input_audio")
                url = f"data:audio/{audio['format']};base64,{audio['data']}"
                part |= {"type": "audio_url", "audio_url": {"url": url}}


DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="https://api.together.xyz/v1",
    key_variable="TOGETHER_API_KEY",
    position=80,
    source=_CHAT_TYPE,
    accepted=Accepted(
        renamed=OLD_MAX_TOKENS,
        dropped=(
            *NEWER_HINTS,
            *("user", "metadata", "prediction", "prompt_cache_key", "service_tier", "parallel_tool_calls"),
            "encoding_format",
        ),
        refused=(*NEWER_FEATURES, "functions", "dimensions"),
        dropped_of_messages=OF_ANSWERS,
        apis=("chat",),
        lacks=frozenset(("files",)),
    ),
    rules=(
        Rule(
            models=r"openai/gpt-oss",
            accepted=Accepted(thinks=True, without_thinking={"reasoning_effort": "low"}),
            source=_REASONING_GUIDE,
        ),
        Rule(
            models=r"deepseek-ai/DeepSeek-V4|zai-org/GLM-5\.2",
            accepted=Accepted(without_thinking=_THINKING_OFF, thinks=True),
            source=_REASONING_GUIDE,
        ),
        Rule(models="", accepted=Accepted(without_thinking=_THINKING_OFF), source=_REASONING_GUIDE),
    ),
    has_own_engine=True,
    chat_variant=ChatVariant(fit=_fit_chat, source=_CHAT_TYPE),
    further_members=("top_k", "reasoning"),
    wordings=(
        Wording(
            meaning="context_length", words=r"`inputs` tokens|must be less than the context length", source="Its 403"
        ),
        Wording(
            meaning="context_length",
            words=r"longer than the model's context length",
            source="Its reported 400, in the words of its engine: sgl-project/sglang#8096",
        ),
    ),
    litellm=InLiteLlm(names=("together_ai",)),
    # The type of the assistant's messages in its SDK
    message_members=("reasoning", "reasoning_content", "index"),
)
