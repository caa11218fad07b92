"""Embeddings in the encoding that was asked for, whatever an upstream sent.

OpenAI's API has two: lists of numbers, and base64 of 32-bit floats, little end first. Clients that asked for the one
read nonsense in the other.
"""

import struct
from base64 import b64decode, b64encode
from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.reading import Malformed

TRANSLATED: Final = ("model", "input", "dimensions", "encoding_format")
"""The parameters that every translation of a request for embeddings reads."""
_ENCODINGS: Final = ("float", "base64")


def encode_embeddings(data: list[Any], encoding: str) -> bool:
    """Bring the embeddings of an answer into this encoding, in place. Whether anything changed."""
    wanted = str if encoding == "base64" else list
    others = [item for item in data if not isinstance(item["embedding"], wanted)]
    for item in others:
        item["embedding"] = _packed(item["embedding"]) if wanted is str else _unpacked(item["embedding"])
    return bool(others)


def check_result_count(results: list[Any], request: Mapping[str, Any] | None) -> None:
    """Raise `Malformed` if there are fewer results than texts. A client would match them with the wrong texts."""
    given = None if request is None else request.get("input")
    if not isinstance(given, list) or len(results) >= len(given):
        return
    # A list of numbers is one text as its tokens, and a list of objects may be the parts of one input.
    if isinstance(given[0], str | list):
        raise Malformed(f"it has {len(results)} results for {len(given)} inputs")


def _packed(numbers: list[float]) -> str:
    try:
        return b64encode(struct.pack(f"<{len(numbers)}f", *numbers)).decode()
    except struct.error as error:
        raise ValueError("an embedding is not a list of numbers") from error


def _unpacked(text: str) -> list[float]:
    data = b64decode(text, validate=True)
    return list(struct.unpack(f"<{len(data) // 4}f", data))


def texts_to_embed(body: dict[str, Any], provider: str) -> list[str]:
    """The input of a request for embeddings, for a provider that has another API than OpenAI's.

    Raises:
        ApiError: 400, it is not text, or another form is asked for.
    """
    texts = body.get("input")
    texts = [texts] if isinstance(texts, str) else texts
    is_text = isinstance(texts, list) and bool(texts) and all(isinstance(text, str) for text in texts)
    for name, is_good in (("input", is_text), ("encoding_format", body.get("encoding_format", "float") in _ENCODINGS)):
        if not is_good:
            message = f"{name} has no equivalent in the API of {provider}"
            raise ApiError(400, "unsupported_parameter", message, param=name)
    assert texts is not None
    return texts
