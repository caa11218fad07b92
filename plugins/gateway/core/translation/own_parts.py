"""Packs the parts of an answer that only their provider understands, such as the record of its own web search.

Each such part travels as the signature of a thought without text, because clients send signatures back unchanged and
in order. A client can also invent one. So only the kinds listed here unpack, and filters read what is inside.
"""

from base64 import b64decode, b64encode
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
    return MARK + b64encode(to_json({part.maker: part.document})).decode()


def unpack(signature: str) -> OwnPart:
    """The inverse of `pack`. Raises `ApiError` 400 for anything that no answer can have had."""
    try:
        written = b64decode(signature.removeprefix(MARK), validate=True)
        [(maker, document)] = from_json(written).items()
        is_known = bool(document) and _is_of(maker, document) and not _names_file(document)
    except ValueError, LookupError, TypeError, AttributeError:
        is_known = False
    if not is_known:
        raise _damaged()
    return OwnPart(maker, document)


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


def _is_of(maker: str, document: dict[str, Any]) -> bool:
    if maker == "google":
        return document.keys() <= {*GEMINI_TOOL_MEMBERS, "thoughtSignature"}
    if maker == "anthropic":
        return document["type"] in CLAUDE_BLOCKS
    if maker == "amazon":
        return is_of_bedrock(document)
    if maker == "openai":
        # An id would name an item that OpenAI stores, perhaps for another key.
        return document["type"] == "web_search_call" and "id" not in document
    return maker == CHAT_MAKER and document.keys() <= set(CHAT_MEMBERS)
