"""Forwards Messages to providers that speak that API beside OpenAI's: OpenRouter and DeepSeek."""

from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.chat_fitting import lacking
from plugins.gateway.core.dialects.anthropic import MessagesCodec
from plugins.gateway.core.dialects.foreign_history import blocks_of
from plugins.gateway.core.dialects.plain_messages import plain_messages
from plugins.gateway.core.reading import Outgoing

_OF_ANTHROPIC: Final = ("thread", "container", "mcp_servers", "inference_geo")
"""Other providers would ignore these, and give another answer without a word."""
_TOOLS_WITH_MODELS: Final = ("advisor_", "openrouter:")
"""They can put further models to work, which a key's list of models and its reservation would miss."""


class ForwardedMessagesCodec(MessagesCodec):
    """Refuses what only Anthropic's own API can do."""

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        for name in _OF_ANTHROPIC:
            if body.get(name) and body[name] != {"type": "create"}:
                raise lacking(name, "unsupported_parameter", name)
        for tool in body.get("tools") or ():
            if str(tool.get("type")).startswith(_TOOLS_WITH_MODELS):
                raise lacking(f"a tool of type {tool['type']!r}", "unsupported_parameter", "tools")
        return super().request({name: body[name] for name in body if name != "thread"}, raw, model, stream=stream)


class _DeepSeekCodec(ForwardedMessagesCodec):
    """Lets DeepSeek continue another model's conversation. Its own conversations pass unchanged."""

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        left_out: list[str] = []
        body = plain_messages(body, left_out)
        thinks = (body.get("thinking") or {}).get("type") != "disabled"
        if thinks and (body.get("tool_choice") or {}).get("type") in ("any", "tool"):
            left_out.append("thinking")
            body["thinking"], thinks = {"type": "disabled"}, False
        for message in body["messages"]:
            if message["role"] == "system":
                message["role"] = "user"
            elif message["role"] == "assistant":
                given = blocks_of(message) or [{"type": "text", "text": message["content"]}]
                blocks = message["content"] = [each for each in given if each.get("type") != "redacted_thinking"]
                left_out += ["messages.thinking"] if len(blocks) < len(given) else []
                if thinks and body.get("tools") and all(each.get("type") != "thinking" for each in blocks):
                    blocks.insert(0, {"type": "thinking", "thinking": "", "signature": ""})
        outgoing = super().request(body, raw, model, stream=stream)
        outgoing.left_out = tuple(dict.fromkeys((*left_out, *outgoing.left_out)))
        return outgoing


FORWARDED: Final[Mapping[str, MessagesCodec]] = {"openrouter": ForwardedMessagesCodec(), "deepseek": _DeepSeekCodec()}
"""By the provider's known name."""
