"""The providers that LiteLLM knows and the gateway has no description of. They speak OpenAI's API."""

from typing import Final

ADDRESSES: Final = {
    "cerebras": "https://api.cerebras.ai/v1",
    "deepinfra": "https://api.deepinfra.com/v1/openai",
    "fireworks_ai": "https://api.fireworks.ai/inference/v1",
    "lm_studio": "http://127.0.0.1:1234/v1",
    "moonshot": "https://api.moonshot.ai/v1",
    "nvidia_nim": "https://integrate.api.nvidia.com/v1",
    "perplexity": "https://api.perplexity.ai",
    "sambanova": "https://api.sambanova.ai/v1",
}
WITHOUT_KEY: Final = ("lm_studio",)
