"""The table of the APIs that have issued values."""

from collections.abc import Iterator, Mapping
from typing import Any, Final, Protocol

from plugins.gateway.core.issued import chat, messages, responses
from plugins.gateway.core.issued.values import Carried, Removal


class Places(Protocol):
    """The module of one API. `request` is the client's request for the answer."""

    def may_issue(self, data: bytes, request: Mapping[str, Any]) -> bool: ...
    def issued_in(self, document: dict[str, Any], request: Mapping[str, Any]) -> Iterator[str]: ...
    def carried_by(self, body: Mapping[str, Any]) -> Carried: ...
    def remove(self, body: dict[str, Any], removal: Removal) -> dict[str, Any]: ...


PLACES: Final[Mapping[str, Places]] = {
    "chat": chat,
    "messages": messages,
    "messages/count_tokens": messages,
    "responses": responses,
    "responses/compact": responses,
    "responses/input_tokens": responses,
}
"""By endpoint."""
