"""What the real Mistral refuses. These rules share nothing with the gateway's description of it."""

import re
from typing import Any, Final

_MEMBERS: Final = re.compile(
    "model|messages|temperature|top_p|max_tokens|min_tokens|stream|stop|random_seed|metadata|response_format|tools"
    "|tool_choice|presence_penalty|frequency_penalty|n|prediction|parallel_tool_calls|prompt_mode|reasoning_effort"
    "|service_tier|safe_prompt|guardrails|prompt_cache_key|input|output_dtype|output_dimension|encoding_format|prompt|suffix"
)
"""All members that Mistral's API has for Chat Completions, Completions and Embeddings."""
_OF_MESSAGES: Final = frozenset(("role", "content", "tool_calls", "tool_call_id", "name", "prefix"))
TEMPERATURE_MAX: Final = 1.5


def refusal(body: dict[str, Any]) -> dict[str, Any] | None:
    """The body of its 422 for this request, or None if it takes the request."""
    unknown: list[list[Any]] = [["body", name] for name in body if _MEMBERS.fullmatch(name) is None]
    for index, message in enumerate(body.get("messages") or ()):
        unknown += [["body", "messages", index, name] for name in message if name not in _OF_MESSAGES]
    if (body.get("temperature") or 0) > TEMPERATURE_MAX:
        unknown.append(["body", "temperature"])
    if unknown:
        detail = [{"type": "extra_forbidden", "loc": at, "msg": "Extra inputs are not permitted"} for at in unknown]
        document = {"object": "error", "message": {"detail": detail}, "type": "invalid_request_error"}
        return document | {"param": None, "code": None}
    return None
