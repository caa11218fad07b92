"""Recognises the caller of a request, so that the strategy `canary` keeps each caller on one target."""

from typing import Any

from host.api import person_of
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.core.cache_key import cache_key
from plugins.gateway.core.usage import nested
from plugins.gateway.keys.admission import shown_key


def place_of_caller(exchange: Exchange, body: dict[str, Any]) -> float:
    """A number from 0 to 1 that is the same for all requests of one caller, in every API and on every host."""
    user = body.get("user") or body.get("safety_identifier")
    if exchange.endpoint.startswith("messages"):
        user = user or nested(body, "metadata", "user_id")
    caller = str(user or _credentials(exchange) or exchange.scope.get("client"))
    return int.from_bytes(cache_key(tenant="", endpoint="", route=caller, body={})[:4]) / 2**32


def _credentials(exchange: Exchange) -> str | bytes | None:
    if person_of(exchange.scope):
        # A person's token changes every few minutes.
        return exchange.key
    # The lines of a batch and other plugins' requests have a key but no headers.
    return shown_key(exchange.headers) or exchange.key
