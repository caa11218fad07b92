"""Anthropic's Messages at Bedrock: to Claude as they are, by InvokeModel; to other models translated, by Converse.

The streams of InvokeModel carry the very events of Messages, each as base64 in an event "chunk".
"""

import re
from base64 import b64decode
from typing import Any, Final

from plugins.gateway.core.dialects.anthropic import MessagesCodec, MessagesReader
from plugins.gateway.core.dialects.bedrock_errors import raise_if_exception
from plugins.gateway.core.dialects.claude_messages import settled_messages
from plugins.gateway.core.dialects.foreign_history import for_claude
from plugins.gateway.core.dialects.plain_messages import for_older_claude, plain_messages
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import Outgoing, Reader, Seed, Whole, parse_object
from plugins.gateway.core.tables import without_names
from plugins.gateway.core.translation.codec import TranslatingCodec
from plugins.gateway.core.translation.conversation import unsupported
from plugins.gateway.core.translation.converse_requests import is_claude, path_of

VERSION: Final = "bedrock-2023-05-31"
_ELSEWHERE: Final = ("model", "stream")
"""The members that Bedrock takes from the URL path."""
_OF_BETAS: Final = ("context_management", "thread")
"""Clients send these with a beta header. Bedrock takes no such header, and refuses them without the beta."""
_EDITS_CONTEXT: Final = re.compile(r"context-management-|compact-")


class MessagesOverBedrockCodec:
    """Messages to whichever model. A profile whose ARN does not name Claude is taken for another's."""

    streams = True

    def __init__(self) -> None:
        self._claude = MessagesCodec()
        self._others = TranslatingCodec("messages", "converse")

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        if not is_claude(model):
            return self._others.request(body, raw, model, stream=stream)
        if (body.get("thread") or {}).get("previous_message_id"):
            raise unsupported("thread", "converse")
        left_out: list[str] = []
        own = for_older_claude(body, model, left_out)
        if not own.get("anthropic_beta"):
            left_out += [name for name in own if name in _OF_BETAS]
            own = without_names(plain_messages(own, left_out, model), _OF_BETAS)
        elif "context_management" in own and not _EDITS_CONTEXT.search(str(own["anthropic_beta"])):
            left_out.append("context_management")
            own = without_names(own, ("context_management",))
        if any(str(tool.get("type")).startswith("web_search_") for tool in own.get("tools") or ()):
            raise unsupported("tools.web_search", "converse")
        own = for_claude(own, left_out)
        own = settled_messages(own, model, left_out, is_at_bedrock=True)
        kept = {name: value for name, value in own.items() if name not in _ELSEWHERE}
        operation = "invoke-with-response-stream" if stream else "invoke"
        content = normal_form({"anthropic_version": VERSION, **kept})
        return Outgoing(path_of(model, operation), content, left_out=tuple(dict.fromkeys(left_out)))

    def whole(self, content: bytes, seed: Seed) -> Whole:
        return (self._claude if is_claude(seed.model) else self._others).whole(content, seed)

    def reader(self, seed: Seed) -> Reader:
        return InvokedMessagesReader() if is_claude(seed.model) else self._others.reader(seed)


class InvokedMessagesReader(MessagesReader):
    """Reads the events of a message out of those of InvokeModelWithResponseStream."""

    def feed(self, name: str, data: bytes) -> list[bytes]:
        if self.is_done:
            return []
        raise_if_exception(name, data)
        return super().feed("", b64decode(parse_object(data)["bytes"])) if name == "chunk" else []
