"""The names of Amazon's models in the paths of requests."""

import pytest

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import make_request
from tests.plugins.gateway.core.bedrock_kit import LLAMA, chat, codec

ARN = "arn:aws:bedrock:eu-central-1:123456789012:inference-profile/eu.anthropic.claude-v1:0"


@pytest.mark.parametrize(
    ("model", "stream", "path"),
    [
        (LLAMA, False, "/model/meta.llama3-1-8b-instruct-v1%3A0/converse"),
        (
            ARN,
            True,
            "/model/arn%3Aaws%3Abedrock%3Aeu-central-1%3A123456789012%3Ainference-profile%2Feu.anthropic.claude-v1%3A0"
            "/converse-stream",
        ),
    ],
)
def test_models_are_named_in_the_path(model: str, stream: bool, path: str) -> None:
    assert make_request(codec(), chat(), b"", model, stream=stream).path == path


@pytest.mark.parametrize("model", ["..", ".", "", "../x", "a b", "a?b", "a\r\nb", "a#", "x" * 2049])
def test_what_is_no_id_goes_nowhere(model: str) -> None:
    with pytest.raises(ApiError) as raised:
        make_request(codec(), chat(), b"", model, stream=False)
    assert raised.value.status == 404
