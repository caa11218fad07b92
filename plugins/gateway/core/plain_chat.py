"""Recognises a conversation of Chat Completions that has only the usual members, without a step for each message."""

from itertools import chain, repeat
from typing import Any, Final

OF_MESSAGES: Final = frozenset(("role", "content", "name", "tool_calls", "tool_call_id"))
OF_CALLS: Final = frozenset(("id", "type", "function", "custom"))
USUAL: Final = OF_MESSAGES | OF_CALLS


def has_only_usual_members(messages: list[Any]) -> bool:
    """Whether that holds for all messages and their calls. It is false for a conversation of the wrong shape."""
    try:
        lists = filter(None, map(dict.get, messages, repeat("tool_calls")))
        return set().union(*messages, *chain.from_iterable(lists)) <= USUAL
    except TypeError:
        return False
