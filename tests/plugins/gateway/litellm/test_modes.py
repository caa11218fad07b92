"""The import stops at a deployment whose API the gateway lacks at its provider, and at no other."""

import pytest

from tests.plugins.gateway.litellm.kit import BEDROCK_CLAUDE, blockers_of, section_of, written

DEPLOYMENTS = [
    # The model, its mode in the file, and the mode that blocks.
    ("gemini/gemini-2.5-flash-image", "", "image_generation"),
    ("gemini/gemini-2.5-flash-image", "chat", "image_generation"),
    ("gemini/imagen-*", "", "image_generation"),
    ("gemini/veo-3.1-generate-001", "", "video_generation"),
    ("gemini/a-new-model", "audio_speech", "audio_speech"),
    ("vertex_ai/gemini-2.5-pro-tts", "", "audio_speech"),
    ("vertex_ai/gemini-live-2.5-flash-native-audio", "", "realtime"),
    ("vertex_ai/gemini-2.5-flash", "audio_transcription", "audio_transcription"),
    ("bedrock/amazon.nova-canvas-v1:0", "", "image_generation"),
    ("bedrock/amazon.nova-2-sonic-v1:0", "", "realtime"),
    ("bedrock/twelvelabs.marengo-embed-3-0-v1:0", "", "embedding"),
    ("bedrock/agent/AGENT/ALIAS", "", "other_route"),
    ("anthropic/claude-sonnet-4-6", "embedding", "embedding"),
    ("azure/mine", "rerank", "rerank"),
    ("azure/mine", "moderation", "moderation"),
    ("openai/sora-2", "", "video_generation"),
    ("mistral/mistral-ocr-latest", "", "ocr"),
    ("gemini/*", "", ""),
    ("gemini/gemini-2.5-flash", "chat", ""),
    ("gemini/gemini-embedding-001", "embedding", ""),
    ("vertex_ai/text-embedding-005", "embedding", ""),
    (BEDROCK_CLAUDE, "completion", ""),
    ("bedrock/converse/amazon.nova-pro-v1:0", "", ""),
    ("bedrock/cohere.embed-v4:0", "", ""),
    ("bedrock/arn:aws:bedrock:us-west-2::foundation-model/amazon.rerank-v1:0", "rerank", ""),
    ("openai/gpt-image-1", "image_generation", ""),
    ("openai/gpt-4o", "batch", ""),
    ("azure/mine", "realtime", ""),
    ("azure/mine", "audio_speech", ""),
    ("groq/whisper-large-v3", "audio_transcription", ""),
    ("openrouter/google/gemini-2.5-flash-image", "", ""),
]


@pytest.mark.parametrize(("model", "mode", "lacking"), DEPLOYMENTS)
def test_a_deployment_blocks_only_if_the_gateway_lacks_its_api(tmp_path, model, mode, lacking):
    path = written(tmp_path, parameters=f"model: '{model}'", info=mode and f"mode: {mode}")
    assert blockers_of(section_of, path) == ([f"mode.{lacking}"] if lacking else [])


def test_a_base_model_shows_what_a_deployment_is(tmp_path):
    path = written(tmp_path, parameters="model: azure/films", info="base_model: azure/sora-2")
    assert blockers_of(section_of, path) == ["mode.video_generation"]


def test_giving_a_mode_up_keeps_its_deployments_that_work(tmp_path):
    path = tmp_path / "c.yaml"
    models = ("gemini/imagen-4.0-generate-001", "openai/gpt-image-1")
    entries = [f"{{model_name: pictures, litellm_params: {{model: {model}}}}}" for model in models]
    path.write_text(f"model_list: [{', '.join(entries)}]")
    section = section_of(path, ["mode.image_generation"])
    assert list(section["providers"]) == ["openai"]
    assert "imagen" not in str(section)
