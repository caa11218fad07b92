"""vLLM, on the operator's own machine. Its errors have OpenAI's words."""

from typing import Final

from plugins.gateway.core.descriptions import Description, InLiteLlm

DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="http://127.0.0.1:8001/v1",
    key_variable="",
    position=150,
    litellm=InLiteLlm(names=("hosted_vllm",), without_address=("hosted_vllm",), needs_key=False),
)
