"""Recognises the caller of a request, so that the strategy `canary` keeps each caller on one target."""

from typing import Any

from plugins.gateway.api.exchange import Exchange
from plugins.gateway.api.response_routes import VISITORS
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
    # A key's secret changes with a rotation, and a person's token every few minutes.
    if exchange.key not in ("", VISITORS):
        return exchange.key
    return shown_key(exchange.headers) or exchange.key
