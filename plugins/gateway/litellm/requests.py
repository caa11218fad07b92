"""Serves what apps send only to LiteLLM: its own members of a request, and its health checks."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any, Final

from host.api import Mount, PluginContext, Request, Response, Router, json_response
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.labels import Labels, customer_in, stored_name, tags_in, with_customer
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.usage import nested
from plugins.gateway.providers.targets import Route

_FALLBACKS_MAX: Final = 16
_DROPPED: Final = frozenset(
    {"cache", "caching", "ttl", "tags", "no-log", "drop_params", "additional_drop_params", "allowed_openai_params"}
    | {"timeout", "request_timeout", "stream_timeout", "num_retries", "max_retries", "retry_policy", "max_fallbacks"}
    | {"context_window_fallbacks", "content_policy_fallbacks", "custom_llm_provider", "turn_off_message_logging"}
    | {"extra_headers", "headers"}
)
_REFUSED: Final = frozenset({"guardrails", "policies", "prompt_id", "user_config", "api_key", "api_base", "base_url"})
"""Without these, a request would mean something else, or be paid by somebody else."""


def with_own_labels(labels: Labels, body: dict[str, Any]) -> Labels:
    """Add the tags and the customer from the members that `without_own_members` drops."""
    if isinstance(body.get("extra_body"), dict):
        body = body["extra_body"] | body
    holders = (body, body.get("metadata"), body.get("litellm_metadata"))
    tags: list[object] = []
    for listed in filter(None, (nested(holder, "tags") for holder in holders)):
        tags += listed if isinstance(listed, list) else [listed]
    if tags:
        labels = Labels(labels.customer, tags_in(",".join(map(str, (*labels.tags, *tags)))))
    customer = customer_in(body) or nested(body, "litellm_metadata", "user")
    return with_customer(labels, stored_name(str(customer))) if customer else labels


def without_own_members(endpoint: str, body: dict[str, Any], headers: dict[bytes, bytes]) -> bytes:
    """The body for providers. Its wishes for the cache move into `headers`. Raises `ApiError` 400."""
    if isinstance(body.get("extra_body"), dict):
        body = {name: value for name, value in body.pop("extra_body").items() if name != "stream"} | body
    for name, value in body.items():
        if value and (name in _REFUSED or name.startswith("mock_")):
            raise ApiError(400, "unsupported_parameter", f"This gateway lacks LiteLLM's {name[:60]!r}. Leave it out.")
    cache = body["cache"] if isinstance(body.get("cache"), dict) else {}
    words = (
        ["no-store"] if body.get("caching") is False else [key for key in ("no-cache", "no-store") if cache.get(key)]
    )
    words += [f"max-age={cache[key]}" for key in ("s-maxage", "s-max-age") if type(cache.get(key)) is int]
    if words:
        headers[b"cache-control"] = b",".join((headers.get(b"cache-control", b""), *map(str.encode, words)))
    own = _DROPPED | _REFUSED | (set() if endpoint.startswith(("messages", "responses")) else {"metadata"})
    return normal_form({key: body[key] for key in body if key not in own and not key.startswith(("litellm_", "mock_"))})


def with_own_fallbacks(route: Route, body: dict[str, Any], allowed: Callable[[str], Route]) -> Route:
    """The route with the request's fallbacks in place of its own. Takes them out of the body."""
    given = body.pop("fallbacks", None)
    if body.pop("disable_fallbacks", None):
        given = []
    if given is None:
        return route
    if isinstance(given, list):
        given = [each["model"] if isinstance(each, dict) and each.keys() == {"model"} else each for each in given]
    if not isinstance(given, list) or len(given) > _FALLBACKS_MAX or not all(isinstance(each, str) for each in given):
        raise ApiError(400, "invalid_type", f"'fallbacks' must list at most {_FALLBACKS_MAX} names.", param="fallbacks")
    members = {each.target.name: each for each in route.first_choices}
    for other in map(allowed, given):
        added = {each.target.name: each for each in other.first_choices if each.target.name not in members}
        members |= {name: replace(each, weight=0) for name, each in added.items()}
        overrides = {name: each for name, each in route.overrides.items() if name not in added}
        overrides |= {name: each for name, each in other.overrides.items() if name in added}
        timeouts_s, cache = {**other.timeouts_s, **route.timeouts_s}, route.cache and other.cache
        route = replace(route, strategy="weighted", overrides=overrides, timeouts_s=timeouts_s, cache=cache)
    return replace(route, members=tuple(members.values()), cost_bounds={}, is_of_client=True)


def health_mounts(ctx: PluginContext) -> Iterator[Mount]:
    """While the plugin is down, the host answers these with 503."""

    async def answer(request: Request) -> Response:
        if "readiness" not in request.scope["path"]:
            return json_response("I'm alive!")
        is_ready = not ctx.draining.is_set()
        return json_response({"status": "healthy" if is_ready else "draining"}, 200 if is_ready else 503)

    router = Router()
    for path in ("/health/liveliness", "/health/liveness", "/health/readiness"):
        router.add("GET", path, answer)
        yield Mount(path, router, gives_way=True, own_sign_in=True)
