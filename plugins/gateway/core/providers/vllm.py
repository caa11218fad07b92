"""vLLM, on the operator's own machine. Most of its errors have OpenAI's words."""

from typing import Final

from plugins.gateway.core.descriptions import Description, InLiteLlm, Wording

DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="http://127.0.0.1:8001/v1",
    key_variable="",
    position=150,
    wordings=(
        Wording(
            meaning="context_length",
            words=r"longer than the maximum model length|model's context length is only",
            source="Its reported 400",
        ),
    ),
    litellm=InLiteLlm(names=("hosted_vllm",), without_address=("hosted_vllm",), needs_key=False),
    # vllm/entrypoints/chat_utils.py
    message_members=("reasoning", "reasoning_content"),
)
