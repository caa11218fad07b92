"""How many tokens a request has, and its answer can have, before a provider has counted them."""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from plugins.gateway.core import media_tokens
from plugins.gateway.core.prompt_blocks import Weight, cache_markers, encoded_tokens_max, weigh_prompt
from plugins.gateway.core.translation.namespaces import all_tools
from plugins.gateway.core.usage import estimate_tokens, nested
from plugins.gateway.core.windows import WINDOW_BYTES, contains

NESTING_MAX: Final = 1024
"""As deep as JSON is parsed. Media can stand in a tool's result, and in a document inside that or inside another."""
FORM_HEAD_BYTES: Final = 4096
NUMBER_MAX: Final = 10**9
WEIGHED_BYTES_MAX: Final = 4 * 2**20
"""A longer request counts a token for each byte of text, because weighing it would hold up other requests."""
_LIMITS: Final = {"chat": ("max_tokens", "max_completion_tokens"), "responses": ("max_output_tokens",)}
"""Other endpoints have `max_tokens`. A provider may ignore a limit under another endpoint's name."""
_MEDIA: Final = {
    **dict.fromkeys(("image_url", "input_image", "image", "computer_screenshot"), "image"),
    **dict.fromkeys(("file", "input_file", "document", "document_url", "video_url"), "file"),
    **dict.fromkeys(("input_audio", "audio_url"), "audio"),
}
_COUNT_IN_FORM: Final = re.compile(rb'; name="?n"?\r\n(?:[^\r]{1,200}\r\n){0,4}\r\n(\d{1,9})')
_STATE_AT_PROVIDER: Final = frozenset(
    {
        *("conversation", "thread", "container", "mcp_servers", "web_search_options", "plugins"),
        # The pictures of an edit in JSON: addresses, files, or those of an earlier edit.
        *("images", "previous_request_id"),
    }
)
_CLIENT_TOOLS: Final = ("function", "custom", "namespace", "local_shell", "apply_patch", "bash", "text_editor")
"""Types of tools that the client runs. With any other, the provider adds to the prompt by itself."""

Media = Sequence[Mapping[str, Any]]
"""The result of `media_parts`. A caller that has it passes it on, so that the messages are visited once."""


def estimate_prompt(body: Mapping[str, Any], raw: bytes, media: Media | None = None) -> int:
    """About how many tokens a request to any endpoint has. `raw` is its normal form, or the rest of a form."""
    if isinstance(body.get("lead"), bytes):
        return _form_tokens(body["lead"], raw)
    text_bytes, tokens = len(raw), 0
    if parts := media_parts(body) if media is None else media:
        counter = media_tokens.MediaCounter()
        for part in parts:
            if (encoded := _data_of(part)) is not None:
                text_bytes -= len(encoded)
                inner = part.get("image_url")
                detail = (inner if isinstance(inner, dict) else part).get("detail")
                tokens += counter.tokens(_MEDIA[part["type"]], encoded, detail)
    return tokens + estimate_tokens(max(0, text_bytes))


def weigh_request(body: Mapping[str, Any], raw: bytes, tokens: int, media: Media | None = None) -> Weight:
    """Lower `tokens`, which has one for each byte of a request's text, by reading it. `raw` is its normal form."""
    if len(raw) > WEIGHED_BYTES_MAX or isinstance(body.get("lead"), bytes):
        return Weight(tokens, cache_markers(raw))
    whole = weigh_prompt(raw)
    merged = len(raw) - whole.tokens
    for part in media_parts(body) if media is None else media:
        encoded = (_data_of(part) or "").encode()
        merged -= len(encoded) - encoded_tokens_max(encoded)
    return Weight(tokens - max(0, merged), whole.markers)


def has_unseen_input(body: Mapping[str, Any], media: Media | None = None) -> bool:
    """Whether the provider reads more than the request shows: its state, a file elsewhere, or its tools' finds."""
    if not _STATE_AT_PROVIDER.isdisjoint(body) and any(body.get(name) is not None for name in _STATE_AT_PROVIDER):
        return True
    if isinstance(body.get("prompt"), dict) or ("resumption" in body and nested(body, "resumption", "token")):
        return True
    for tool in all_tools(body):
        kind = str(tool.get("type") or "function")
        if not kind.startswith(_CLIENT_TOOLS) and (kind, tool.get("execution")) != ("tool_search", "client"):
            return True
    parts = media_parts(body) if media is None else media
    return bool(parts) and any(_MEDIA[part["type"]] == "file" and is_elsewhere(part) for part in parts)


def is_elsewhere(part: Mapping[str, Any]) -> bool:
    """Whether one of `media_parts` only names its content, by an address or an id."""
    return _data_of(part) == ""


def advisors_in(body: Mapping[str, Any]) -> list[dict[str, Any]]:
    """The tools with which Claude consults another model."""
    tools = body.get("tools")
    if not isinstance(tools, list):
        return []
    named = [tool for tool in tools if type(tool) is dict and "model" in tool]
    return [tool for tool in named if str(tool.get("type")).startswith("advisor")]


def may_compact(body: Mapping[str, Any]) -> bool:
    """Whether the provider may summarise the conversation before it answers."""
    given = body.get("context_management")
    edits = given.get("edits") if isinstance(given, dict) else given
    return isinstance(edits, list) and any(str(nested(edit, "type")).startswith("compact") for edit in edits)


def output_limit(endpoint: str, body: Mapping[str, Any]) -> int | None:
    """The most tokens that the request allows one answer, or None if it sets no limit."""
    most = 0
    for name in _LIMITS.get(endpoint.partition("/")[0], ("max_tokens",)):
        if name in body:
            most = max(most, _number(body[name]))
    return most or None


def answer_count(body: Mapping[str, Any], raw: bytes = b"") -> int:
    """How many answers the request asks for. `raw` is the rest of a form."""
    if isinstance(body.get("lead"), bytes):
        return max([1, *(int(count) for part in (body["lead"], raw) for count in _COUNT_IN_FORM.findall(part))])
    count = max(_number(body.get("n")), _number(body.get("best_of")), 1) if "n" in body or "best_of" in body else 1
    prompts = body.get("prompt")
    return count * len(prompts) if isinstance(prompts, list) and prompts and not isinstance(prompts[0], int) else count


def may_have_media(raw: bytes) -> bool:
    """Whether a request in normal form may have `media_parts`. Each has a type, which a plain text lacks."""
    return b'"type"' in raw if len(raw) <= WINDOW_BYTES else contains(raw, b'"type"')


def media_parts(body: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    """The pictures, files and recordings in a request of any of the three APIs."""
    found: list[Mapping[str, Any]] = []
    # A provider may ignore a member of another API, so no member may hide another.
    level: list[Any] = []
    for name in ("messages", "input"):
        if isinstance(items := body.get(name), list):
            level += items
    for _ in range(NESTING_MAX):
        if not level:
            break
        below: list[Any] = []
        for item in level:
            if type(item) is not dict:
                continue
            if "type" in item and type(kind := item["type"]) is str and kind in _MEDIA:
                found.append(item)
                if kind == "document" and type(source := item.get("source")) is dict and "content" in source:
                    below.append({"content": source["content"]})
            if "content" in item and type(inner := item["content"]) is not str:
                below += inner if type(inner) is list else (inner,)
            if "output" in item and type(inner := item["output"]) is not str:
                below += inner if type(inner) is list else (inner,)
        level = below
    return found


def _data_of(part: Mapping[str, Any]) -> str | None:
    """A part's base64, "" if it names something elsewhere, or None if it is plain text."""
    inner = part.get("source") or part.get(part["type"]) or part.get("image_url") or part
    holder = inner if isinstance(inner, dict) else {"url": inner}
    if holder.get("type") in ("text", "content"):
        return None
    encoded = holder.get("data") or holder.get("file_data")
    text = encoded or holder.get("url")
    if not isinstance(text, str):
        return ""
    if text[:5].lower() == "data:":
        return text.partition(",")[2]
    # `file_data` may hold a URL, which Gemini fetches. Base64 has no colon.
    return text if encoded and ":" not in text else ""


def _form_tokens(lead: bytes, rest: bytes) -> int:
    """A form has pictures to edit, or a recording."""
    pictures = sum(part.count(b'; name="image') + part.count(b'; name="mask') for part in (lead, rest))
    if pictures:
        return pictures * media_tokens.PICTURE_TOKENS_MAX
    return media_tokens.sound_tokens(lead[:FORM_HEAD_BYTES] + rest[:FORM_HEAD_BYTES], len(lead) + len(rest))


def _number(value: Any) -> int:
    if isinstance(value, str) and value.isdecimal() and len(value) < 10:
        return int(value)
    return int(min(value, NUMBER_MAX)) if isinstance(value, int | float) and value > 0 else 0
