"""Parses a request: its endpoint, body, model, cache key and Cache-Control header."""

import math
import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Final

import orjson
from pydantic_core import from_json
from werkzeug.http import parse_cache_control_header

from plugins.gateway.config.settings import CacheSettings
from plugins.gateway.core.cache_key import cache_key
from plugins.gateway.core.cacheability import has_unseen_part
from plugins.gateway.core.counting import COUNTED
from plugins.gateway.core.dialects.relayed import PATHS
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.estimate import Media
from plugins.gateway.core.list_headers import items_of
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.windows import has_match
from plugins.gateway.providers.targets import Route
from plugins.gateway.upstream.attempt import RELAYED

ENDPOINT_OF_PATH: Final[Mapping[str, str]] = {
    "/v1/chat/completions": "chat",
    "/v1/completions": "completions",
    "/v1/embeddings": "embeddings",
    "/v1/responses": "responses",
    "/v1/responses/compact": "responses/compact",
    "/v1/messages": "messages",
    "/v1/moderations": "moderations",
    "/v1/rerank": "rerank",
    "/v2/rerank": "rerank",
    **{f"/v1/{name}": name for name in COUNTED},
    **{f"/v1{path}": path[1:] for path in PATHS},
}
"""The endpoints that are asked for answers, by their paths."""
MODERATION_MODEL: Final = "omni-moderation-latest"
"""OpenAI's default."""
FORWARDED: Final = (b"anthropic-beta", b"openai-beta")
"""Headers of the client that change the answer: sent on, and part of what makes two requests equal."""
_VARIANTS: Final = (*FORWARDED, b"x-quartet-route")
_VARIANT_NAMES: Final = frozenset(_VARIANTS)
_NO_VARIANT: Final = b"\0" * (len(_VARIANTS) - 1)
_REQUIRED: Final[Mapping[str, str]] = {
    "chat": "messages",
    "completions": "prompt",
    "embeddings": "input",
    "messages": "messages",
    "messages/count_tokens": "messages",
    "moderations": "input",
    "rerank": "documents",
}
_TYPES: Final[Mapping[str, tuple[type, str]]] = {
    "include": (list, "an array"),
    "messages": (list, "an array"),
    "metadata": (dict, "an object"),
    "previous_response_id": (str, "a string"),
    "tools": (list, "an array"),
}
"""The types of members that mean the same to every endpoint which has them. All of them may be null."""
_WITH_STATE: Final = ("background", "previous_response_id", "conversation", "thread", "container")
_WITHOUT_SAMPLING: Final = frozenset({"embeddings", "moderations", "rerank"})
_STREAMED: Final = frozenset({"chat", "completions", "responses", "messages"})
_RELAYED_STREAMS: Final = frozenset({"images/generations", "images/edits", "audio/transcriptions"})
_TIMEOUTS: Final = (b"x-stainless-read-timeout", b"x-stainless-timeout")
"""Where the Python and the Node SDKs of OpenAI, Anthropic and others declare their timeout, in seconds."""
_LARGE_FLOAT: Final = re.compile(re.escape(orjson.dumps(1e20)[1:-2]) + rb"\d\d")
"""An exponent as this version of orjson writes it. orjson rounds integers beyond 64 bits, and `from_json` does not."""


@dataclass(slots=True)
class ParsedRequest:
    """A parsed request. `model` is the requested name; `key` is None if it must not be cached, and
    `bypass_reason` then says why."""

    model: str
    route: Route
    stream: bool
    include_usage: bool
    key: bytes | None
    bypass_reason: str = ""
    meaning: str = ""
    """Of a request with a `key`: all that decides its answer, apart from its tenant, its endpoint and its body."""


@dataclass(frozen=True, slots=True)
class Controls:
    """The request's Cache-Control directives (RFC 9111 §5.2.1)."""

    no_store: bool = False
    no_cache: bool = False
    only_if_cached: bool = False
    age_ms_max: int | None = None

    @property
    def wants_repeats(self) -> bool:
        """Whether its client says that an earlier answer will do."""
        return self.only_if_cached or bool(self.age_ms_max)


_NO_CONTROLS: Final = Controls()


def parse_body(raw: bytes) -> dict[str, Any]:
    """The JSON object of a request. Raises `ApiError` 400 for anything else, and for members of a wrong type."""
    try:
        body = orjson.loads(raw)
    except ValueError as error:
        message = f"We could not parse the JSON body of your request: {str(error)[:200]}"
        raise ApiError(400, None, message) from None
    if not isinstance(body, dict):
        raise ApiError(400, None, "the request body must be a JSON object")
    for name in filter(body.__contains__, _TYPES):
        kind, expected = _TYPES[name]
        if not isinstance(body[name], kind) and body[name] is not None:
            raise ApiError(400, "invalid_type", f"Invalid type for '{name}': expected {expected}.", param=name)
    return body


def parse_json(raw: bytes) -> tuple[dict[str, Any], bytes]:
    """A request's JSON object and its normal form. Raises like `parse_body`, and for nesting that is too deep."""
    body = parse_body(raw)
    try:
        normal = normal_form(body)
        if normal == raw:
            # Most SDKs write this form themselves. No second copy stays in memory while the provider works.
            return body, raw
        if has_match(normal, _LARGE_FLOAT):
            body = from_json(raw)
            normal = normal_form(body)
    except ValueError:
        raise ApiError(400, None, "The JSON body of your request is nested too deeply.") from None
    return body, normal


def requested_model(endpoint: str, body: Mapping[str, Any], headers: Mapping[bytes, bytes]) -> str:
    """The model's name, by the header or else by the body.

    Raises:
        ApiError: 400, it is missing, or what the endpoint cannot do without.
    """
    name = headers.get(b"x-quartet-route", b"").decode("latin-1") or body.get("model")
    if name is None and endpoint == "moderations":
        name = MODERATION_MODEL
    if not isinstance(name, str) or not name:
        raise ApiError(400, "missing_required_parameter", "you must provide a model parameter", param="model")
    needed = _REQUIRED.get(endpoint)
    if needed and body.get(needed) is None:
        message = f"Missing required parameter: '{needed}'."
        raise ApiError(400, "missing_required_parameter", message, param=needed)
    return name


def forwarded_of(headers: Mapping[bytes, bytes]) -> tuple[tuple[bytes, bytes], ...]:
    """The headers that the provider gets, too."""
    if _VARIANT_NAMES.isdisjoint(headers):
        return ()
    return tuple((name, b",".join(items_of(headers[name]))) for name in FORWARDED if name in headers)


def client_timeout_of(headers: Mapping[bytes, bytes]) -> float:
    """The seconds of silence after which the client gives up, or infinity if it declares no usable number."""
    for value in filter(None, map(headers.get, _TIMEOUTS)):
        if value.replace(b".", b"", 1).isdigit() and (seconds := float(value)) > 0:
            return seconds
    return math.inf


def expects_events(endpoint: str, body: Mapping[str, Any], route: Route) -> bool:
    """Whether a request to a relayed endpoint will be answered with events, as far as is known before asking."""
    if endpoint not in _RELAYED_STREAMS or body.get("stream") is not True:
        return False
    return not any("never_streams" in member.target.traits for member in route.members)


def variant_of(headers: Mapping[bytes, bytes], controls: Controls) -> bytes:
    """The parts of a request's headers that affect its meaning."""
    if controls.wants_repeats:
        return b"repeated\0" + variant_of(headers, _NO_CONTROLS)
    if _VARIANT_NAMES.isdisjoint(headers):
        return _NO_VARIANT
    return b"\0".join(headers.get(name, b"") for name in _VARIANTS)


def parse_request(
    endpoint: str,
    tenant: str,
    model: str,
    route: Route,
    body: dict[str, Any],
    headers: Mapping[bytes, bytes],
    cache: CacheSettings | None,
    *,
    wants_repeats: bool = False,
    sticky: float = 0.0,
    media: Media = (),
) -> ParsedRequest:
    """Parse a request that can be served. If `cache` is None, it is neither looked up nor cached.

    `sticky` is the caller's place, for the strategy `canary`. `media` are the body's `media_parts`.
    """
    stream = body.get("stream") is True and endpoint in _STREAMED
    options = body.get("stream_options")
    include_usage = stream and isinstance(options, dict) and options.get("include_usage") is True
    reason = "no-store" if cache is None else _bypass_reason(endpoint, route, body, media, cache, wants_repeats)
    if reason:
        return ParsedRequest(model, route, stream, include_usage, None, reason)
    meaning = route.meaning
    if route.strategy == "canary":
        meaning += f" {route.choice_for(sticky)}"
    if forwarded := forwarded_of(headers):
        meaning += f" {forwarded}"
    key = cache_key(tenant=tenant, endpoint=endpoint, route=meaning, body=body)
    return ParsedRequest(model, route, stream, include_usage, key, meaning=meaning)


def controls_of(headers: Mapping[bytes, bytes]) -> Controls:
    """The request's Cache-Control."""
    value = headers.get(b"cache-control")
    return _NO_CONTROLS if value is None else _parse_controls(value)


@lru_cache(maxsize=32)
def _parse_controls(value: bytes) -> Controls:
    asked = parse_cache_control_header(value.decode("latin-1").lower())
    age_s = asked.max_age
    age_ms_max = None if age_s is None or age_s < 0 else min(age_s, 10**9) * 1000
    return Controls(asked.no_store, asked.no_cache, asked.only_if_cached, age_ms_max)


def _bypass_reason(
    endpoint: str, route: Route, body: dict[str, Any], media: Media, cache: CacheSettings, wants_repeats: bool
) -> str:
    """Why the request bypasses the cache, or "" if its client expects an equal request to have the same answer."""
    if not cache.enabled:
        return "disabled"
    if not route.cache:
        return "model"
    if endpoint in RELAYED or endpoint in COUNTED or endpoint == "responses/compact":
        return "endpoint"
    if any(map(body.get, _WITH_STATE)):
        return "conversation"
    if route.has_own_tools:
        return "unseen"
    if not route.overrides:
        return _reason_in_body(endpoint, body, media, cache, wants_repeats)
    bodies = (route.with_all_overrides(member.target, endpoint, body) for member in route.members)
    return max(_reason_in_body(endpoint, each, media, cache, wants_repeats) for each in bodies)


def _reason_in_body(
    endpoint: str, body: Mapping[str, Any], media: Media, cache: CacheSettings, wants_repeats: bool
) -> str:
    temperature = body.get("temperature")
    if isinstance(temperature, int | float) and temperature > cache.temperature_max:
        return "temperature"
    is_fixed = endpoint in _WITHOUT_SAMPLING or temperature == 0 or body.get("seed") is not None
    if not (is_fixed or wants_repeats or cache.sampled):
        return "sampled"
    return "unseen" if has_unseen_part(endpoint, body, media) else ""
