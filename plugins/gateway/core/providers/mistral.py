"""Mistral. It refuses every member that it does not know (422)."""

import re
from hashlib import sha256
from typing import Any, Final

from plugins.gateway.core.chat_fitting import calls_in, functions_in, lacking
from plugins.gateway.core.descriptions import (
    ChatVariant,
    Description,
    HintWording,
    InLiteLlm,
    UsageForm,
    Wording,
)
from plugins.gateway.core.dialects.foreign_history import blocks_of
from plugins.gateway.core.model_rules import (
    NEWER_FEATURES,
    NEWER_HINTS,
    OF_ANSWERS,
    OLD_MAX_TOKENS,
    REASONING,
    Accepted,
)
from plugins.gateway.core.translation.conversation import media_at, url_of
from plugins.gateway.core.translation.unwritten import ORDER

ID_LENGTH: Final = 9
_ID: Final = re.compile(rf"[a-zA-Z0-9]{{{ID_LENGTH}}}")
"""It refuses every other id of a tool call."""
_AFTER_RESULTS: Final = {"role": "assistant", "content": "OK"}
"""It refuses a user's message directly after a tool's. Agents send that order all the time."""
_CHAT_TYPE: Final = "mistralai.client.models.ChatCompletionRequest"


def _fit_chat(body: dict[str, Any], left_out: list[str]) -> None:
    for function in functions_in(body):
        function.setdefault("parameters", {"type": "object", "properties": {}})
    schema = (body.get("response_format") or {}).get("json_schema") or {}
    if schema.get("strict") is None:
        schema.pop("strict", None)
    kept: list[dict[str, Any]] = []
    for message in body["messages"]:
        _fit_message(message, left_out)
        before = kept[-1].get("role") if kept else None
        if message.get("role") == "system" and before not in (None, "system"):
            # It refuses instructions after an answer and as the last message. Claude Code sends both.
            message["role"] = "user"
            left_out.append("messages.role")
        if message.get("role") == "user" and before == "tool":
            kept.append(_AFTER_RESULTS)
            left_out.append(ORDER)
        if message.get("role") != "assistant" or message.get("content") or calls_in(message):
            kept.append(message)
        else:
            left_out.append("messages.text")
    body["messages"] = kept


def _fit_message(message: dict[str, Any], left_out: list[str]) -> None:
    if message.get("role") == "function":
        raise lacking("a message of the role 'function'", "unsupported_content", "messages")
    if message.get("role") != "tool" and message.pop("name", None):
        left_out.append("messages.name")
    for holder, member in ((message, "tool_call_id"), *((call, "id") for call in calls_in(message))):
        if member in holder and not _ID.fullmatch(holder[member]):
            holder[member] = sha256(holder[member].encode()).hexdigest()[:ID_LENGTH]
            left_out.append("messages.tool_call_id")
    for part in blocks_of(message):
        if isinstance(part.get("input_audio"), dict):
            left_out += ["messages.input_audio.format"] if part["input_audio"].get("format") else []
            part["input_audio"] = part["input_audio"]["data"]
        file = part.pop("file", None)
        if file and file.get("filename"):
            left_out.append("messages.filename")
        if file and file.get("file_id"):
            part["file_id"] = file["file_id"]
        elif file:
            part |= {"type": "document_url", "document_url": url_of(media_at("file", file["file_data"]))}


DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="https://api.mistral.ai/v1",
    key_variable="MISTRAL_API_KEY",
    prefixes=("mistral-", "codestral-", "ministral-"),
    position=70,
    source=_CHAT_TYPE,
    accepted=Accepted(
        renamed=OLD_MAX_TOKENS | {"seed": "random_seed", "dimensions": "output_dimension"},
        dropped=(*NEWER_HINTS, "user"),
        refused=(*NEWER_FEATURES, "logit_bias", "functions", "function_call"),
        dropped_values={"service_tier": ("default", "flex", "scale", "ultrafast")},
        dropped_of_messages=(*OF_ANSWERS, *REASONING, "function_call"),
        thinks=True,
        apis=("chat",),
    ),
    has_own_engine=True,
    chat_variant=ChatVariant(
        fit=_fit_chat,
        # The order of roles matters.
        marks=("assistant",),
        source=f"{_CHAT_TYPE}, and its 400 for ids and for the order of roles",
    ),
    further_members=(),
    wordings=(
        Wording(meaning="not_found", words=r"invalid[_ ]model", source="Its 400"),
        Wording(meaning="unsupported", words=r"extra_forbidden", source="Its 422"),
        Wording(
            meaning="context_length",
            words=r"has \d+ tokens, exceeding max \d+ tokens",
            source="Its reported 400 for a long text to embed",
        ),
    ),
    hint_wordings=(
        HintWording(words=r"{hint}([ =]\w+)? is not (supported|enabled)", source="Its 400 with the code 3051"),
        HintWording(words=r"top_p must be 1 when", hints=("top_p",), beside=("temperature",), source="Its 400"),
        HintWording(words=r"loc: ?[\[(]body, ?{hint}[\])]", source="Its 422, in the form of Pydantic"),
    ),
    usage=UsageForm(
        cached=("num_cached_tokens",),
        free=("request_count",),
        seconds=("prompt_audio_seconds",),
        source="mistralai.client.models.UsageInfo, and recorded answers",
    ),
    otel_name="mistral_ai",
    litellm=InLiteLlm(modes={"ocr": r"-ocr\b"}),
    # mistralai.client.models.AssistantMessage
    message_members=("prefix",),
    request_id_header=b"mistral-correlation-id",
)
