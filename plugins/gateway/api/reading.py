"""The steps of a request's admission that read its whole body. For a large request, they run in a thread."""

from dataclasses import dataclass
from typing import Any

from plugins.gateway.api.canary import place_of_caller
from plugins.gateway.api.exchange import Exchange
from plugins.gateway.api.forms import read_form
from plugins.gateway.api.parsed_request import (
    Controls,
    ParsedRequest,
    parse_json,
    parse_request,
)
from plugins.gateway.config.settings import Settings
from plugins.gateway.core.estimate import Media, may_have_media, media_parts
from plugins.gateway.core.operators_objects import operators_objects_in
from plugins.gateway.core.provider_state import may_name_file, touches_state
from plugins.gateway.keys.admission import Key
from plugins.gateway.providers.targets import Route
from plugins.gateway.responses.guard import require_grants


@dataclass(slots=True)
class Read:
    """What a request's conversation says. `names_objects`: it uses the operator's objects at a provider."""

    parsed: ParsedRequest
    media: Media
    sticky: float
    names_objects: bool
    touches_state: bool


def body_of(exchange: Exchange) -> tuple[dict[str, Any], bytes, bool]:
    """The body, its normal form or the rest of its form, and whether it may name a file."""
    if exchange.is_form:
        named_route = exchange.headers.get(b"x-quartet-route", b"").decode("latin-1")
        body, raw = read_form(exchange.raw, exchange.headers[b"content-type"], named_route)
        return body, raw, "file_ids" in body
    body, raw = parse_json(exchange.raw)
    return body, raw, may_name_file(raw)


def read_conversation(
    exchange: Exchange, key: Key, route: Route, body: dict[str, Any], raw: bytes, controls: Controls, settings: Settings
) -> Read:
    """Raises `ApiError` 400 if it names an object of the operator that the key may not use."""
    media = media_parts(body) if exchange.is_form or may_have_media(raw) else ()
    objects = None if key.is_open or route.is_simulated else operators_objects_in(body, media)
    if objects:
        require_grants(objects, key.may_name)
    cache = None if controls.no_store else settings.cache
    sticky = place_of_caller(exchange, body) if route.strategy == "canary" else 0.0
    parsed = parse_request(
        exchange.endpoint,
        key.tenant,
        exchange.model,
        route,
        body,
        exchange.headers,
        cache,
        wants_repeats=controls.wants_repeats,
        sticky=sticky,
        media=media,
    )
    return Read(parsed, media, sticky, bool(objects), touches_state(exchange.endpoint, body))
