"""Names what a conversation has and the request for a provider's API lacks, for `Outgoing.left_out`.

Writers and a model's rules use the names of Chat Completions. `in_words_of_client` turns them into the client's.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Final

from plugins.gateway.core.translation.conversation import (
    Api,
    Call,
    Conversation,
    Media,
    Part,
    Reasoning,
    Result,
    Text,
    Thought,
    Turn,
)

ORDER: Final = "messages.order"
"""The gateway has moved a message, or has inserted one."""
_USUAL_TTL: Final = (None, "5m")
_OF_OPENAI: Final = ("chat", "responses")


def in_words_of_client(left_out: Iterable[str], names: Mapping[str, str]) -> Iterator[str]:
    """`names` has the client's word for a whole name, or for its first member."""
    for name in left_out:
        first, dot, rest = name.partition(".")
        yield names.get(name) or f"{names.get(first, first)}{dot}{rest}"


def lost_parts(given: list[Part], kept: list[Part]) -> Iterator[str]:
    """The names for the texts and thoughts of a turn that are not among the kept parts."""
    places = set(map(id, kept))
    thoughts = "".join(part.text for part in kept if isinstance(part, Thought))
    for part in given:
        if id(part) in places:
            continue
        if isinstance(part, Text):
            yield "messages.text"
        elif isinstance(part, Thought) and part.signature:
            yield "messages.extra_content"
        elif isinstance(part, Thought) and part.text != thoughts:
            # In Chat Completions, the signed thoughts repeat this text.
            yield "messages.reasoning_content"


def changed_ids(turns: list[Turn], written: Callable[[str], str]) -> list[str]:
    """The name for the ids of calls, if one of them is written in other letters."""
    ids = [part.id for turn in turns for part in turn.parts if type(part) is Call]
    return ["messages.tool_call_id" for each in ids if written(each) != each]


def changed_reasoning(asked: Reasoning, effort: str) -> list[str]:
    """The names for a model that gets this effort, and no budget."""
    lost = ["thinking.budget_tokens"] if asked.budget else []
    return [*lost, "reasoning_effort"] if asked.effort not in ("", effort) else lost


def lost_cache_markers(conversation: Conversation) -> list[str]:
    """For OpenAI's models with breakpoints. These have no lifetime, and stand only in the parts that are no answer."""
    lost = ["cache_control" for tool in conversation.tools if tool.cache is not None]
    for turn in conversation.turns:
        for part in turn.parts:
            if isinstance(part, Thought) or part.cache is None:
                continue
            if turn.role == "assistant" or isinstance(part, Result):
                lost.append("cache_control")
            elif part.cache.get("ttl") not in _USUAL_TTL:
                lost.append("cache_control.ttl")
    return lost


def lost_hints(api: Api, conversation: Conversation) -> list[str]:
    """The names of the nested hints for which this API has no place."""
    lost: list[str] = []
    for turn in conversation.turns:
        for part in turn.parts:
            if type(part) is Media:
                lost += _of_media(api, part)
            elif type(part) is Result:
                lost += _of_result(api, part)
    if conversation.reasoning is not None:
        if api in _OF_OPENAI and conversation.reasoning.budget:
            lost.append("thinking.budget_tokens")
        if api == "chat" and conversation.reasoning.is_shown and "summary" in conversation.names:
            lost.append("summary")
    for tool in conversation.tools:
        # The model reads the grammar in a description, but nothing enforces it.
        if tool.kind == "custom" and api != "responses" and "definition" in tool.options:
            lost.append("tools.format")
        elif tool.kind == "web_search" and tool.cache is not None:
            lost.append("cache_control")
    if not conversation.tools and conversation.tool_choice and conversation.tool_choice.mode == "required":
        lost.append("tool_choice")
    if api in ("messages", "gemini") and (form := conversation.format):
        lost += ["response_format.name"] if form.name else []
        lost += ["response_format.description"] if form.description else []
    return lost


def _of_result(api: Api, result: Result) -> list[str]:
    lost: list[str] = []
    for part in result.parts:
        if isinstance(part, Media):
            lost += _of_media(api, part)
        elif api in ("messages", "converse") and not part.text.strip():
            lost.append("messages.text")
        if part.cache is None:
            continue
        # A result of Chat Completions has the marker of its part.
        if result.cache is None and api != "responses":
            lost.append("cache_control")
        elif api == "responses" and part.cache.get("ttl") not in _USUAL_TTL:
            lost.append("cache_control.ttl")
    return lost


def _of_media(api: Api, media: Media) -> Iterator[str]:
    if media.detail not in ("", "auto") and api not in _OF_OPENAI:
        yield "image.detail"
    if media.is_cited and api not in ("messages", "converse"):
        yield "document.citations"
    is_nameless = api == "gemini" or (api in _OF_OPENAI and media.file_id) or (api == "responses" and media.url)
    if media.name and is_nameless:
        yield "messages.filename"
