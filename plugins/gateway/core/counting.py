"""How many tokens a request has: as its provider counts them, or else an estimate."""

from collections.abc import Mapping
from typing import Any, Final
from urllib.parse import quote

from pydantic_core import to_json

from plugins.gateway.core.accepted import is_claude
from plugins.gateway.core.dialects.claude_messages import settled_messages
from plugins.gateway.core.dialects.foreign_history import for_claude, for_responses
from plugins.gateway.core.media_tokens import MediaCounter
from plugins.gateway.core.reading import (
    Malformed,
    Outgoing,
    Seed,
    Whole,
    WholeCodec,
    parse_object,
    raise_if_error,
    reading_client_input,
)
from plugins.gateway.core.translation.codec import READERS, written_for
from plugins.gateway.core.translation.conversation import Api, Call, Media, Part, Result, schema_of
from plugins.gateway.core.translation.converse_requests import path_of
from plugins.gateway.core.usage import Usage, estimate_tokens

COUNTED: Final[Mapping[str, str]] = {
    "messages/count_tokens": "messages",
    "responses/input_tokens": "responses",
}
"""The endpoints that count, and those whose requests they count."""
_MEMBERS: Final[Mapping[Api, tuple[str, ...]]] = {
    "messages": ("model", "messages", "system", "tools", "tool_choice", "thinking", "output_config"),
    "responses": (
        *("model", "input", "instructions", "tools", "tool_choice", "parallel_tool_calls", "reasoning", "text"),
        *("truncation", "conversation", "previous_response_id"),
    ),
    "converse": ("messages", "system", "toolConfig", "additionalModelRequestFields"),
}
"""The members allowed in token-counting requests."""
_TOTALS: Final[Mapping[Api, str]] = {
    "messages": "input_tokens",
    "responses": "input_tokens",
    "gemini": "totalTokens",
    "converse": "inputTokens",
}


class CountingCodec(WholeCodec):
    """Has a provider's `api` count the tokens of a request to `endpoint`."""

    def __init__(self, endpoint: str, api: Api, headers: tuple[tuple[bytes, bytes], ...] = ()) -> None:
        self._endpoint = endpoint
        self._api = api
        self._headers = headers

    def request(self, body: dict[str, Any], raw: bytes, model: str, *, stream: bool) -> Outgoing:
        if self._endpoint == self._api:
            own = for_responses(body) if self._api == "responses" else for_claude(body) if is_claude(model) else body
            if self._api == "messages":
                own = settled_messages(own, model, [])
            request = own | {"model": model}
        else:
            _, request = written_for(self._api, READERS[self._endpoint](body), model, stream=False)
        if self._api == "gemini":
            whole = {"generateContentRequest": {"model": f"models/{model}", **request}}
            return Outgoing(f"/models/{quote(model, safe='')}:countTokens", to_json(whole), self._headers)
        request = {name: request[name] for name in _MEMBERS[self._api] if name in request}
        if self._api == "converse":
            return Outgoing(path_of(model, "count-tokens"), to_json({"input": {"converse": request}}), self._headers)
        path = "/messages/count_tokens" if self._api == "messages" else "/responses/input_tokens"
        return Outgoing(path, to_json(request), self._headers)

    def whole(self, content: bytes, seed: Seed) -> Whole:
        """See `Codec`. To count costs nothing."""
        document = parse_object(content)
        raise_if_error(document)
        tokens = document.get(_TOTALS[self._api])
        if not isinstance(tokens, int):
            raise Malformed("there is no count in it")
        return Whole(count_document(self._endpoint, tokens), Usage(), is_final=False)


def count_document(endpoint: str, tokens: int) -> bytes:
    """The answer to a client that has a request to `endpoint` counted."""
    head = {"object": "response.input_tokens"} if endpoint == "responses" else {}
    return to_json(head | {"input_tokens": tokens})


def estimated(endpoint: str, body: dict[str, Any]) -> int:
    """About how many tokens a request to `endpoint` has. Raises `ApiError` 400."""
    with reading_client_input():
        conversation = READERS[endpoint](body)
        media = MediaCounter()
        tokens = sum(_tokens_of(part, media) for turn in conversation.turns for part in turn.parts)
        tools = [tool.name + tool.description + to_json(schema_of(tool)).decode() for tool in conversation.tools]
        return max(1, tokens + estimate_tokens(sum(map(len, tools))))


def _tokens_of(part: Part, media: MediaCounter) -> int:
    if isinstance(part, Media):
        return media.tokens(part.kind, part.data, part.detail)
    if isinstance(part, Result):
        return sum(_tokens_of(inner, media) for inner in part.parts)
    return estimate_tokens(len((part.name + part.arguments if isinstance(part, Call) else part.text).encode()))
