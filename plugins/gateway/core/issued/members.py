"""The further members that providers add to the assistant's messages in Chat Completions, such as `reasoning`.

Clients send them back. One provider needs its own, and the next refuses every member that it does not know.
"""

from collections.abc import Collection
from typing import Any, Final

import orjson

from plugins.gateway.core.issued.values import objects_in
from plugins.gateway.core.model_rules import CACHE_MARKERS, OF_ANSWERS, REASONING
from plugins.gateway.core.reading import Outgoing
from plugins.gateway.core.translation.gemini_contents import NO_SIGNATURE
from plugins.gateway.core.usage import nested

CHAT_PATH: Final = "/chat/completions"
OF_GATEWAY: Final = frozenset(("reasoning_content", "annotations", "refusal"))
"""The members of an answer that the gateway has translated."""
FROM_ANSWERS: Final = frozenset((*OF_ANSWERS, *REASONING, "thinking_blocks", "function_call")).difference(CACHE_MARKERS)
"""The members that come from an answer, even if the gateway has not seen that answer."""
_OF_CONVERSATION: Final = ("refusal", "audio", "function_call")
"""These say what the assistant did, unless they are null."""


def is_further(name: str, value: Any) -> bool:
    """Whether the conversation is complete without this member, which is none of the usual ones."""
    return value is None or name not in _OF_CONVERSATION


def remove_members(outgoing: Outgoing, names: Collection[str], reasoning_member: str = "") -> None:
    """Remove members from a written request, in place. Thoughts move to `reasoning_member` instead, if there is one."""
    if not any(orjson.dumps(name) in outgoing.content for name in names):
        return
    body = orjson.loads(outgoing.content)
    left_out = list(outgoing.left_out)
    for message in objects_in(body["messages"]):
        if message.get("role") != "assistant":
            continue
        for holder in (message, *objects_in(message.get("tool_calls"))):
            lost = [name for name in holder if name in names and is_further(name, holder[name])]
            for name in lost:
                value = holder.pop(name)
                if name in REASONING and reasoning_member:
                    holder.setdefault(reasoning_member, value)
                elif value and name != "index":
                    left_out.append(f"messages.{name}")
    outgoing.content = orjson.dumps(body)
    outgoing.left_out = tuple(dict.fromkeys(left_out))


def sign_calls(outgoing: Outgoing) -> None:
    """Give the first call of each turn the placeholder for a signature, unless it has one. It works in place."""
    if b'"tool_calls"' not in outgoing.content:
        return
    body = orjson.loads(outgoing.content)
    for message in objects_in(body["messages"]):
        for call in objects_in(message.get("tool_calls"))[:1]:
            if not nested(call, "extra_content", "google"):
                call["extra_content"] = {"google": {"thought_signature": NO_SIGNATURE}}
    outgoing.content = orjson.dumps(body)
