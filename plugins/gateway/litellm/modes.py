"""Stops the import at a deployment that needs an endpoint which the gateway lacks at its provider."""

import re
from typing import Final

from plugins.gateway.core.dialects.table import Kind, codec_of, dialect_of
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.providers import described, wire_format_of
from plugins.gateway.litellm.providers import Model
from plugins.gateway.litellm.secrecy import shown
from plugins.gateway.litellm.source import Table

ENDPOINTS: Final = {
    **dict.fromkeys(("chat", "completion", "responses", "anthropic_messages", "batch"), "chat"),
    "embedding": "embeddings",
    "moderation": "moderations",
    "rerank": "rerank",
    "realtime": "realtime",
    "image_generation": "images/generations",
    "image_edit": "images/edits",
    "audio_speech": "audio/speech",
    "audio_transcription": "audio/transcriptions",
}
"""The gateway's endpoint for each of LiteLLM's modes. It has none for any other mode, such as `ocr`."""


def check_mode(model: Model, given: Table, info: Table) -> bool:
    """Whether the gateway can serve the deployment. If not, this adds a blocking entry.

    Most files name no mode, because LiteLLM knows the models. So the model's name counts too.
    """
    provider = described(model.kind)
    modes = [mode for mode, names in provider.litellm.modes.items() if re.search(names, model.name)]
    if written := info.take("mode", str):
        modes.append(written)
    lacking = next((mode for mode in modes if not is_served(mode, provider.dialect, model.name)), None)
    if lacking is None:
        return True
    reason = f"the gateway lacks this API for the model at {shown(model.prefix)}, so such deployments are left out"
    given.source.findings.block(f"mode.{shown(lacking)}", reason, given.places["model"])
    return False


def is_served(mode: str, kind: Kind, model: str) -> bool:
    """Whether the gateway has the API of one of LiteLLM's modes for this model, which may be a wildcard."""
    endpoint = ENDPOINTS.get(mode)
    if endpoint is None:
        return False
    if endpoint == "realtime":
        return wire_format_of(dialect_of(kind, model)) == "openai"
    if endpoint == "embeddings":
        return _embeds(kind, model)
    return codec_of(dialect_of(kind, model), endpoint) is not None


def _embeds(kind: Kind, model: str) -> bool:
    """A codec may know the form of only some models' requests."""
    codec = codec_of(kind, "embeddings")
    if codec is None or "*" in model:
        return codec is not None
    try:
        codec.request({"model": model, "input": "text"}, b"", model, stream=False)
    except ApiError:
        return False
    return True
