"""Keeps the order of a provider's turn in Chat Completions, whose message has only one text and a list of calls.

A turn with a provider's own parts lists all its signed thoughts with their places, in `extra_content.quartet.turn`.
The last call has that member, or the message if there is no call. The list is complete in itself, because some clients
merge the pieces of a streamed call and others keep only the last.
"""

from collections import defaultdict, deque
from dataclasses import dataclass, replace
from typing import Any, Final

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.translation.conversation import Call, Part, Text, Thought, pack_signature, unpack_signature
from plugins.gateway.core.usage import nested

MEMBER: Final = "quartet"
ENTRIES_MAX: Final = 1000
"""Each entry may split the text. A turn with 100 searches has about 300."""


@dataclass(frozen=True, slots=True)
class PlacedThought:
    """A signed thought, after so many letters of the text and so many calls."""

    thought: Thought
    letters: int
    calls: int


def order_of(thoughts: list[PlacedThought], letters: int) -> dict[str, Any]:
    """The members for `extra_content`, or none if the turn has no own part. `letters` is the length of the text."""
    if all(placed.thought.own is None for placed in thoughts):
        return {}
    return {MEMBER: {"turn": [_entry(placed, letters) for placed in thoughts]}}


def _entry(placed: PlacedThought, letters: int) -> dict[str, Any]:
    entry: dict[str, Any] = {"signature": pack_signature(placed.thought)}
    if placed.thought.text:
        entry["thinking"] = placed.thought.text
    # Without a place, a thought follows the whole text, even if a filter has made that longer.
    if placed.calls:
        entry["after_calls"] = placed.calls
    elif placed.letters < letters:
        entry["after_letters"] = placed.letters
    return entry


def order_in(message: dict[str, Any]) -> list[dict[str, Any]]:
    """The list that a client has sent back with the assistant's message, or an empty one. Raises `ApiError` 400."""
    for holder in (message, *(message.get("tool_calls") or ())):
        if entries := nested(holder, "extra_content", MEMBER, "turn"):
            if len(entries) > ENTRIES_MAX:
                complaint = f"extra_content.{MEMBER}.turn has more than {ENTRIES_MAX} entries. Leave it out."
                raise ApiError(400, "invalid_value", complaint, param="messages")
            return list(entries)
    return []


def in_order(entries: list[dict[str, Any]], content: list[Part], calls: list[Call]) -> list[Part]:
    """The parts of a message, with the listed thoughts in their places."""
    made: list[Part] = []
    rest = deque(content)
    taken = 0
    after_calls: defaultdict[int, list[Thought]] = defaultdict(list)
    for entry in entries:
        thought = unpack_signature(entry["signature"], entry.get("thinking") or "", "")
        if entry.get("after_letters") is None:
            after_calls[min(entry.get("after_calls") or 0, len(calls))].append(thought)
            continue
        made += _take(rest, entry["after_letters"] - taken)
        taken = entry["after_letters"]
        made.append(thought)
    made += [*rest, *after_calls[0]]
    for count, call in enumerate(calls, 1):
        made += [call, *after_calls[count]]
    return made


def _take(rest: deque[Part], letters: int) -> list[Part]:
    """Remove so many letters from the start of the content, and return their parts."""
    taken: list[Part] = []
    while rest and letters > 0:
        part = rest.popleft()
        if isinstance(part, Text):
            if len(part.text) > letters:
                rest.appendleft(replace(part, text=part.text[letters:]))
                part = replace(part, text=part.text[:letters], cache=None)
            letters -= len(part.text)
        taken.append(part)
    return taken
