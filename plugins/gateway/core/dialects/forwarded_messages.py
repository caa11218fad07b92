"""Forwards Messages to providers that speak that API beside OpenAI's."""

from typing import Any, Final

from plugins.gateway.core.chat_fitting import lacking
from plugins.gateway.core.dialects.anthropic import MessagesCodec
from plugins.gateway.core.providers import model_choices
from plugins.gateway.core.reading import Outgoing

_OF_ANTHROPIC: Final = ("thread", "container", "mcp_servers", "inference_geo")
"""Other providers would ignore these, and give another answer without a word."""
_ADVISOR: Final = "advisor_"


class ForwardedMessagesCodec(MessagesCodec):
    """Refuses what only Anthropic's own API can do."""

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        for name in _OF_ANTHROPIC:
            if body.get(name) and body[name] != {"type": "create"}:
                raise lacking(name, "unsupported_parameter", name)
        for tool in body.get("tools") or ():
            # These can put further models to work, which a key's list of models and its reservation would miss.
            if str(tool.get("type")).startswith((_ADVISOR, *model_choices().tool_prefixes)):
                raise lacking(f"a tool of type {tool['type']!r}", "unsupported_parameter", "tools")
        return super().request({name: body[name] for name in body if name != "thread"}, raw, model, stream=stream)
