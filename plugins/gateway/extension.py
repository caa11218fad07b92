"""What other plugins may import from the gateway. docs/plugins/gateway.md explains it."""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import Any

__all__ = ["ModelError", "Models"]


class ModelError(Exception):
    """The gateway refused a call, or no provider answered it. `status` and `code` are those of the HTTP API."""

    def __init__(self, message: str, status: int, code: str | None = None) -> None:
        super().__init__(message)
        self.status = status
        self.code = code


class Models(ABC):
    """The gateway's service: `ctx.borrow("gateway", Models)`."""

    @abstractmethod
    async def chat(self, body: Mapping[str, Any], *, key: str = "") -> dict[str, Any]:
        """Send a Chat Completions request without a stream, under the key's limits, budget and filters.

        `key` is the key's secret. It may be empty while the gateway needs no keys. Raises `ModelError`.
        """
