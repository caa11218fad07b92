"""Packs the parts of an answer that only their provider understands, such as the record of its own web search.

Each such part travels as the signature of a thought without text, because clients send signatures back unchanged and
in order. A client can also invent one. So only the kinds listed here unpack, and filters read what is inside.
"""

from base64 import b64decode, b64encode
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from pydantic_core import from_json, to_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.provider_state import files_in

MARK: Final = "quartet-part:"
GEMINI_TOOL_MEMBERS: Final = ("toolCall", "toolResponse")
CLAUDE_BLOCKS: Final = ("server_tool_use", "web_search_tool_result")
CHAT_MEMBERS: Final = ("reasoning_details", "extra_content")
CHAT_MAKER: Final = "chat"
"""Stands for every provider of Chat Completions. Their members name the model's maker themselves."""


@dataclass(frozen=True, slots=True)
class OwnPart:
    """`document` is the part in the format of its maker's API."""

    maker: str
    document: dict[str, Any]


def pack(part: OwnPart) -> str:
    """The signature that holds a part."""
    return signature_with(to_json({part.maker: part.document}).decode())


def unpack(signature: str) -> OwnPart:
    """The inverse of `pack`. Raises `ApiError` 400 for anything that no answer can have had."""
    try:
        [(maker, document)] = from_json(json_in(signature)).items()
        is_known = bool(document) and _KINDS[maker](document) and not _names_file(document)
    except (ValueError, LookupError, TypeError, AttributeError):
        is_known = False
    if not is_known:
        raise _damaged()
    return OwnPart(maker, document)


def signature_with(written: str) -> str:
    """The signature that holds this JSON."""
    return MARK + b64encode(written.encode()).decode()


def json_in(signature: str) -> str:
    """The inverse of `signature_with`. Raises `ApiError` 400."""
    try:
        return b64decode(signature.removeprefix(MARK), validate=True).decode()
    except ValueError:
        raise _damaged() from None


def _names_file(document: dict[str, Any]) -> bool:
    """Whether a block of Anthropic or an item of OpenAI names a file. The check of its owner would not see it."""
    return "type" in document and bool(files_in(document))


def _damaged() -> ApiError:
    message = f"A signature that begins with {MARK!r} is damaged. Send it back unchanged, or leave it out."
    return ApiError(400, "invalid_encrypted_content", message, param="messages")


def is_of_bedrock(block: dict[str, Any]) -> bool:
    """Whether a block of Converse is a call that Bedrock ran itself, or a result without pictures or files."""
    if not all(block.values()):
        return False
    if block.keys() == {"toolUse"}:
        return bool(block["toolUse"].get("type") == "server_tool_use")
    if block.keys() == {"toolResult"}:
        return all(each.keys() <= {"text", "json"} for each in block["toolResult"].get("content") or ())
    return False


_KINDS: Final[Mapping[str, Callable[[dict[str, Any]], bool]]] = {
    "google": lambda part: part.keys() <= {*GEMINI_TOOL_MEMBERS, "thoughtSignature"},
    "anthropic": lambda block: block["type"] in CLAUDE_BLOCKS,
    "amazon": is_of_bedrock,
    # An id would name an item that OpenAI stores, perhaps for another key.
    "openai": lambda item: item["type"] == "web_search_call" and "id" not in item,
    CHAT_MAKER: lambda members: members.keys() <= set(CHAT_MEMBERS),
}
