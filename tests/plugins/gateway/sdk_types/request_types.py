"""Judges a request by the types of its provider's SDK, and by the rules that the provider states only in words."""

import json
import re
from collections.abc import Iterator
from functools import cache
from itertools import pairwise
from typing import Any, Required, TypedDict

import botocore.session
from anthropic.types import MessageCountTokensParams, beta, message_create_params
from botocore.validate import ParamValidator
from google.genai import types as google
from groq.types import EmbeddingCreateParams as GroqEmbeddings
from groq.types.chat import CompletionCreateParams as GroqChat
from mistralai.client import models as mistral
from openai.types import EmbeddingCreateParams
from openai.types.chat import CompletionCreateParams
from openai.types.responses import InputTokenCountParams, ResponseCreateParams
from together.types import EmbeddingCreateParams as TogetherEmbeddings
from together.types.chat import CompletionCreateParams as TogetherChat

from plugins.gateway.core.reading import Outgoing
from tests.plugins.gateway.sdk_types.gateway import Target
from tests.plugins.gateway.sdk_types.shapes import problems


class GeminiRequest(TypedDict, total=False):
    """Google's SDK has types for the members of a request, and builds the outer object in code."""

    contents: Required[list[google.Content]]
    systemInstruction: google.Content
    generationConfig: google.GenerationConfig
    tools: list[google.Tool]
    toolConfig: google.ToolConfig
    serviceTier: google.ServiceTier
    safetySettings: list[google.SafetySetting]
    cachedContent: str
    model: str


class GeminiCount(TypedDict):
    generateContentRequest: GeminiRequest


class GeminiText(TypedDict, total=False):
    model: Required[str]
    content: Required[google.Content]
    outputDimensionality: int


class GeminiEmbeddings(TypedDict):
    requests: list[GeminiText]


_OPENAI = {
    "completions": CompletionCreateParams,
    "responses": ResponseCreateParams,
    "input_tokens": InputTokenCountParams,
    "embeddings": EmbeddingCreateParams,
}
TYPES: dict[str, dict[str, Any]] = {
    "openai": _OPENAI,
    "azure": _OPENAI,
    "anthropic": {"messages": message_create_params.MessageCreateParams, "count_tokens": MessageCountTokensParams},
    "groq": {"completions": GroqChat, "embeddings": GroqEmbeddings},
    "mistral": {"completions": mistral.ChatCompletionRequest, "embeddings": mistral.EmbeddingRequest},
    "together": {"completions": TogetherChat, "embeddings": TogetherEmbeddings},
    "gemini": {
        "generateContent": GeminiRequest,
        "streamGenerateContent": GeminiRequest,
        "countTokens": GeminiCount,
        "batchEmbedContents": GeminiEmbeddings,
    },
}
"""The type of a request, by provider and the last word of its path."""
_OPERATIONS = {"converse": "Converse", "converse-stream": "ConverseStream", "count-tokens": "CountTokens"}
_EXCEPTIONS = (
    # Together's SDK uses the type of a call for a named choice. Its guide to function calling shows OpenAI's form.
    (r"together/.*", r"\.tool_choice\.(id|index|function\.arguments): missing"),
    # A provider refuses these hints by name, and the gateway then learns to change them.
    (r".*claude-.*", r"\.(temperature|top_p|top_k): unknown"),
    (r".*", r"\.reasoning_effort: '\w+' is not allowed"),
    # OpenAI's SDK uses the type of an output item here. With `store: false` the encrypted content identifies the item.
    (r"(openai|azure)/.*", r"\.input\[\]\.id: missing"),
    # The providers have accepted these in recorded requests.
    (r"(openai|azure)/.*", r"\.input\[\]\.status: 'None' is not allowed"),
    (r"bedrock/.*nova-pro.*", r".*\.video\.format: 'video/mp4' is not allowed"),
)
"""Where an SDK's type is narrower than its provider's API."""
_GROQ = {
    "openai/gpt-oss-120b": 65_536,
    "qwen/qwen3-32b": 40_960,
    "qwen/qwen3.8-27b": 16_384,
    "llama-3.3-70b-versatile": 32_768,
    "llama3-8b-8192": 8192,
    "compound-beta": 8192,
    "deepseek-r1-distill-llama-70b": 131_072,
    "meta-llama/llama-4-maverick-17b-128e-instruct": 8192,
    "meta-llama/llama-4-scout-17b-16e-instruct": 8192,
}
"""The longest answer of each model, from Groq's list."""


@cache
def bedrock() -> Any:
    """Amazon's model of the service."""
    return botocore.session.get_session().get_service_model("bedrock-runtime")


def faults_of(target: Target, outgoing: Outgoing, *, has_betas: bool = False) -> list[str]:
    """Each reason why the provider would refuse the request."""
    body, operation = json.loads(outgoing.content), re.split("[/:]", outgoing.path.partition("?")[0])[-1]
    if has_betas:
        found = problems(body, beta.MessageCreateParams)
    elif target.provider != "bedrock":
        shape = TYPES[target.provider].get(operation)
        found = [f"the SDK has no {operation}"] if shape is None else problems(body, shape)
    elif operation in _OPERATIONS:
        found = _of_bedrock(body | {"modelId": target.model}, _OPERATIONS[operation])
    else:
        # InvokeModel takes Anthropic's own request, with the model in the path.
        del body["anthropic_version"]
        found = problems(body | {"model": target.model}, TYPES["anthropic"]["messages"])
    excepted = [fault for models, fault in _EXCEPTIONS if re.fullmatch(models, str(target))]
    found = [line for line in found if not any(re.fullmatch(fault, line) for fault in excepted)]
    return found + list(_in_words(target, operation, body))


def _of_bedrock(body: dict[str, Any], operation: str) -> list[str]:
    shape = bedrock().operation_model(operation).input_shape
    report = ParamValidator().validate(body, shape)
    return report.generate_report().splitlines() or list(_constraints(body, shape, ""))


def _constraints(value: Any, shape: Any, at: str) -> Iterator[str]:
    """The service model also has enumerations, patterns and upper limits, which botocore leaves to the server."""
    if shape.type_name == "structure" and not shape.is_document_type:
        for name, member in value.items():
            yield from _constraints(member, shape.members[name], f"{at}.{name}")
    elif shape.type_name == "list":
        for item in value:
            yield from _constraints(item, shape.member, f"{at}[]")
    elif shape.type_name == "string":
        is_listed = not shape.enum or value in shape.enum
        is_short = len(value) <= shape.metadata.get("max", len(value))
        if not (is_listed and is_short and re.fullmatch(shape.metadata.get("pattern", "(?s).*"), value)):
            yield f"{at}: {value[:60]!r} is not allowed"
    elif shape.type_name in ("integer", "float") and value > shape.metadata.get("max", value):
        yield f"{at}: {value} is too high"


def _in_words(target: Target, operation: str, body: dict[str, Any]) -> Iterator[str]:
    messages = body.get("messages") or []
    if target.provider == "groq" and operation == "completions":
        if target.model not in _GROQ:
            yield "the model is unknown"
            return
        if max(body.get("max_tokens") or 0, body.get("max_completion_tokens") or 0) > _GROQ[target.model]:
            yield "the token limit is above the model's"
        if "include_reasoning" in body and "reasoning_format" in body:
            yield "include_reasoning and reasoning_format exclude each other"
    elif target.provider == "mistral":
        if any(
            not re.fullmatch("[a-zA-Z0-9]{9}", call["id"]) for each in messages for call in each.get("tool_calls") or ()
        ):
            yield "the id of a call is not nine letters or digits"
        if any(one["role"] == "tool" and other["role"] in ("user", "system") for one, other in pairwise(messages)):
            yield "a user's message follows a tool's"
        if any(
            each["role"] == "assistant" and not (each.get("content") or each.get("tool_calls")) for each in messages
        ):
            yield "an assistant's message is empty"
        if messages and messages[-1]["role"] == "system":
            yield "the last message is a system message"
    elif "claude" in target.model:
        yield from _of_claude(body)
    elif operation == "responses":
        for item in body["input"] if isinstance(body["input"], list) else ():
            if item.get("type") == "reasoning" and item.get("encrypted_content") != signature_of("openai"):
                yield "a reasoning item is not OpenAI's own"
        if body.get("max_output_tokens", 16) < 16:
            yield "max_output_tokens is below 16"


def _of_claude(body: dict[str, Any]) -> Iterator[str]:
    for message in body.get("messages") or ():
        for block in message["content"] if isinstance(message["content"], list) else ():
            if block.get("type") == "thinking" and block["signature"] != signature_of("anthropic"):
                yield "a thinking block is not Claude's own"
            if block.get("type") == "tool_use" and not re.fullmatch("[a-zA-Z0-9_-]+", block["id"]):
                yield "the id of a call has other characters than letters, digits, _ and -"
            # Converse has accepted a line break between a document and a cache point.
            is_spacer = block == {"text": "\n"} and any("document" in each for each in message["content"])
            if not block.get("text", "x").strip() and not is_spacer:
                yield "a text block is blank"


def signature_of(provider: str) -> str:
    """The signature that a provider puts on its reasoning in these tests."""
    return f"signedby{provider}".ljust(20, "0")
