"""Requests to Bedrock, judged by Amazon's own shapes."""

import functools
import json
from typing import Any

import botocore.session
from botocore.validate import ParamValidator

from plugins.gateway.core.dialects.table import codec_of
from plugins.gateway.core.reading import Codec, make_request

CLAUDE = "eu.anthropic.claude-sonnet-4-6"
LLAMA = "meta.llama3-1-8b-instruct-v1:0"
HI: Any = [{"role": "user", "content": "hi"}]
LOOK: Any = {"type": "function", "function": {"name": "look", "parameters": {"type": "object"}, "strict": True}}
USE: Any = {"toolUse": {"toolUseId": "call_1", "name": "look", "input": {"at": "sky"}}}


@functools.cache
def service() -> Any:
    return botocore.session.get_session().get_service_model("bedrock-runtime")


def accepted(request: dict[str, Any], model: str) -> None:
    """Whether Amazon's own client would send it: no member that it does not know, none missing, one of each union."""
    for operation in ("Converse", "ConverseStream"):
        shape = service().operation_model(operation).input_shape
        report = ParamValidator().validate({"modelId": model, **request}, shape)
        assert not report.has_errors(), report.generate_report()


def request_of_chat(body: dict[str, Any], model: str) -> dict[str, Any]:
    made: dict[str, Any] = json.loads(make_request(codec(), body, b"", model, stream=False).content)
    return made


def chat(**body: Any) -> dict[str, Any]:
    return {"messages": HI, **body}


THOUGHT = {"reasoningText": {"text": "hm", "signature": "sig"}}


def codec(endpoint: str = "chat") -> Codec:
    found = codec_of("bedrock", endpoint)
    assert found is not None
    return found
