"""Translated requests and accumulated streams."""

import json
from typing import Any

from openai.lib.streaming.chat import ChatCompletionStreamState
from openai.types.chat import ChatCompletionChunk

from plugins.gateway.core.reading import make_request
from plugins.gateway.core.translation.codec import TranslatingCodec
from plugins.gateway.core.translation.conversation import Api


def accumulate(frames: list[bytes]) -> Any:
    """What openai-python's own accumulator makes of the frames."""
    state: Any = ChatCompletionStreamState()
    for data in frames:
        state.handle_chunk(ChatCompletionChunk.model_validate_json(data[6:]))
    return state.get_final_completion()


SCHEMA = {"type": "object", "properties": {"place": {"type": "string"}}}
MODELS: dict[Api, str] = {
    "chat": "any",
    "responses": "any",
    "messages": "claude-opus-5",
    "gemini": "gemini-2.5-flash",
    "converse": "us.anthropic.claude-opus-5-v1:0",
}


def sent(endpoint: str, api: Api, body: dict[str, Any], model: str = "") -> dict[str, Any]:
    """What a provider of this API gets of a client's request."""
    codec = TranslatingCodec(endpoint, api)
    made: dict[str, Any] = json.loads(make_request(codec, body, b"", model or MODELS[api], stream=False).content)
    return made
