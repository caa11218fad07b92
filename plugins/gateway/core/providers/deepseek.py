"""DeepSeek. It speaks Anthropic's Messages beside OpenAI's API."""

from typing import Any, Final

from plugins.gateway.core.chat_fitting import calls_in
from plugins.gateway.core.descriptions import (
    Address,
    ChatVariant,
    Description,
    HintWording,
    InLiteLlm,
    Rule,
    UsageForm,
    Wording,
)
from plugins.gateway.core.dialects.foreign_history import blocks_of
from plugins.gateway.core.dialects.forwarded_messages import ForwardedMessagesCodec
from plugins.gateway.core.dialects.plain_messages import plain_messages
from plugins.gateway.core.model_rules import OLD_MAX_TOKENS, Accepted
from plugins.gateway.core.reading import Outgoing


def _fit_chat(body: dict[str, Any], left_out: list[str]) -> None:
    """While it thinks, it refuses a forced call, and beside tools every earlier answer without its thoughts."""
    thinks = (body.get("thinking") or {}).get("type") != "disabled"
    if thinks and body.get("tool_choice") not in (None, "auto", "none"):
        left_out += [name for name in ("reasoning_effort", "thinking") if body.pop(name, None)] or ["thinking"]
        body["thinking"] = {"type": "disabled"}
    for message in body["messages"]:
        if calls_in(message) or (body.get("tools") and message.get("role") == "assistant"):
            message.setdefault("reasoning_content", "")


class _MessagesCodec(ForwardedMessagesCodec):
    """Lets DeepSeek continue another model's conversation. Its own conversations pass unchanged."""

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        left_out: list[str] = []
        body = plain_messages(body, left_out)
        thinks = (body.get("thinking") or {}).get("type") != "disabled"
        if thinks and (body.get("tool_choice") or {}).get("type") in ("any", "tool"):
            left_out.append("thinking")
            body["thinking"] = {"type": "disabled"}
            thinks = False
        for message in body["messages"]:
            if message["role"] == "system":
                message["role"] = "user"
                left_out.append("messages.role")
            elif message["role"] == "assistant":
                given = blocks_of(message) or [{"type": "text", "text": message["content"]}]
                blocks = message["content"] = [each for each in given if each.get("type") != "redacted_thinking"]
                left_out += ["messages.thinking"] if len(blocks) < len(given) else []
                if thinks and body.get("tools") and all(each.get("type") != "thinking" for each in blocks):
                    blocks.insert(0, {"type": "thinking", "thinking": "", "signature": ""})
        outgoing = super().request(body, raw, model, stream=stream)
        outgoing.left_out = tuple(dict.fromkeys((*left_out, *outgoing.left_out)))
        return outgoing


def _url_of(address: Address) -> str | None:
    if address.path != "/messages":
        return None
    origin = address.base_url.removesuffix("/v1").removesuffix("/beta")
    return f"{origin}/anthropic/v1/messages"


DESCRIPTION: Final = Description(
    dialect="openai",
    base_url="https://api.deepseek.com/v1",
    key_variable="DEEPSEEK_API_KEY",
    prefixes=("deepseek-",),
    position=90,
    source='DeepSeek, "Create chat completion" and "Thinking mode"',
    url_of=_url_of,
    accepted=Accepted(
        renamed=OLD_MAX_TOKENS,
        without_thinking={"thinking": {"type": "disabled"}},
        reasoning_member="reasoning_content",
        thinks=True,
        apis=("chat",),
        # Its JSON has no schema.
        lacks=frozenset(("audio", "files", "structured_output")),
    ),
    rules=(
        Rule(
            models=r"deepseek-(chat|reasoner|v4-pro)",
            accepted=Accepted(lacks=frozenset(("images",))),
            source='DeepSeek, "Vision"',
        ),
    ),
    has_own_engine=True,
    chat_variant=ChatVariant(fit=_fit_chat, source='DeepSeek, "Thinking mode"'),
    further_members=("thinking",),
    messages_codec=_MessagesCodec(),
    wordings=(
        Wording(meaning="quota", words=r"insufficient[ _](balance|funds)", source="Its 402"),
        Wording(meaning="not_found", words=r"model not exist", source="Its 400"),
    ),
    hint_wordings=(HintWording(words=r"{hint}: unknown variant", source="Its 400, in the form of Serde"),),
    usage=UsageForm(cached=("prompt_cache_hit_tokens",), free=("prompt_cache_miss_tokens",), source="Recorded answers"),
    false_signature=r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$",
    litellm=InLiteLlm(sends_thinking_budget=False),
    # DeepSeek, "Create chat completion". `reasoning_member` renames the second.
    message_members=("reasoning_content", "reasoning", "prefix"),
    request_id_header=b"x-ds-trace-id",
)
