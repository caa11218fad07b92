"""The most that a call can cost. A key with a budget reserves this much."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, Final, Literal, NamedTuple

from plugins.gateway.core.compaction import COMPACT, has_trigger
from plugins.gateway.core.counting import COUNTED
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.estimate import (
    Media,
    advisors_in,
    answer_count,
    has_unseen_input,
    may_compact,
    media_parts,
    output_limit,
    weigh_request,
)
from plugins.gateway.core.families import gemini
from plugins.gateway.core.families.claude import claude_of
from plugins.gateway.core.media_tokens import AUDIO_TOKENS_PER_S
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.prompt_blocks import ASKS_TO_CACHE, NAMES_AN_HOUR, cache_markers
from plugins.gateway.core.translation.claude_rules import asked_in, settled, with_model_fields
from plugins.gateway.core.translation.conversation import Reasoning
from plugins.gateway.core.usage import (
    ADVISOR,
    BYTES_PER_TOKEN,
    CHARACTERS,
    FEES,
    MILLISECONDS,
    WRITTEN_1H,
    Tier,
    Usage,
    nested,
    tier_of,
)
from plugins.gateway.providers.targets import Route, Target
from plugins.gateway.providers.tariffs import MEDIA_IN, PRICE_STEP_S
from plugins.gateway.upstream.calls import Call
from plugins.gateway.upstream.continuation import PARTS_MAX
from plugins.gateway.upstream.overriding import overrides_of

TEMPLATE_TOKENS: Final = 100
"""What a provider puts around any prompt."""
TOOLS_TEMPLATE_TOKENS: Final = 1000
"""Its instructions for tools, or for an answer's schema."""
WINDOW_UNKNOWN: Final = 200_000
LENGTH_STEP: Final = 8000
OUTPUT_MAX: Final = 128_000
"""For a request without a limit, to a model whose longest answer is not known."""
IMAGE_TOKENS_MAX: Final = 8192
"""Of one generated picture."""
COST_MAX: Final = 10**15
"""A million dollars. A request that claims to cost more counts as this, so that sums fit into 64 bits."""
GEO_SURCHARGES: Final = {"": 0.0, "not_available": 0.0, "global": 0.0, "us": 0.1}
"""What Anthropic adds to the prices of tokens, by `inference_geo`. The price lists lack it."""
ADVISOR_USES: Final = 3
"""So many consultations are reserved for an advisor without `max_uses`."""
SOUND_MARGIN: Final = 8
"""A recording at 16 kbit/s is so many times as long as its size suggests."""
_PRICED_HINTS: Final = frozenset({"service_tier", "speed", "inference_geo"})
_OF_PROMPT: Final = frozenset({"system", "instructions", "systemInstruction", "tools", "toolConfig", "response_format"})
TOKENS_STEP: Final = 32
BOUNDS_KEPT_MAX: Final = 256
_PLAIN: Final = frozenset(
    {"model", "messages", "system", "max_tokens", "max_completion_tokens", "stream", "stream_options"}
    | {"temperature", "top_p", "seed", "stop", "user"}
)
"""Members that change a request's bound only by their length, or by the limit on output."""
_WITHOUT_OUTPUT: Final = frozenset({"embeddings", "moderations", "rerank"})


class _Prompt(NamedTuple):
    """The most tokens of a call's prompt, and the longest that it asks a prompt cache to keep them."""

    tokens: int
    cache: Literal["", "5m", "1h"]
    media: Media


def cost_max(call: Call, *, is_rough: bool = False) -> int:
    """The most that a call's open attempts can cost, in nano-dollars. A group may have two of them at once.

    A rough bound does not read the text. It counts a token for each byte, at the price of the dearest cache write.
    """
    if call.endpoint in COUNTED:
        return 0
    route, body, prompt = call.route, call.body, _prompt_of(call, is_rough=is_rough)
    if call.state is not None or prompt.media or not _PLAIN.issuperset(body):
        return _bound_of_route(call, prompt)
    # Most requests differ only in these, so the route remembers their bounds.
    tokens = prompt.tokens | (TOKENS_STEP - 1)
    shape = call.endpoint, call.stream, tokens, prompt.cache, output_limit(call.endpoint, body), call.at // PRICE_STEP_S
    bound = route.cost_bounds.get(shape)
    if bound is None:
        if len(route.cost_bounds) >= BOUNDS_KEPT_MAX:
            route.cost_bounds.clear()
        bound = route.cost_bounds[shape] = _bound_of_route(call, prompt._replace(tokens=tokens))
    return bound


def free_part(call: Call) -> Route:
    """The call's route with only the targets that cost nothing. The whole route if there is none."""
    prompt = _prompt_of(call, is_rough=False)
    free = tuple(member for member in call.route.members if not _bound(call, member.target, prompt))
    return replace(call.route, members=free, cost_bounds={}) if free else call.route


def has_free_part(call: Call) -> bool:
    """Whether the call's route has several targets, of which some cost nothing."""
    if len(call.route.members) < 2:
        return False
    prompt = _prompt_of(call, is_rough=True)
    return not all(_bound(call, member.target, prompt) for member in call.route.members)


def cost_of(call: Call, target: Target, usage: Usage) -> int:
    """What a target charges, in nano-dollars: by the configured price, else by its report, else by its price list."""
    if usage.cost_nano_usd is not None and target.tariff.takes_reported_cost:
        return min(usage.cost_nano_usd, COST_MAX)
    if call.endpoint.startswith("images/") and "output_image_tokens" not in dict(usage.kinds):
        usage = usage._replace(kinds=(*usage.kinds, ("output_image_tokens", usage.output_tokens)))
    if target.price.unit and target.price.unit not in dict(usage.kinds):
        usage = usage._replace(kinds=usage.kinds + _units(call))
    is_plain = not (usage.parts or usage.model or usage.geo or call.route.overrides)
    if is_plain and call.body.keys().isdisjoint(_PRICED_HINTS):
        return min(target.tariff.cost(usage, usage.tier, call.at), COST_MAX)
    # The tier that the answer names counts. The request's counts where the answer names none.
    asked = _tier(body := _priced_body(call, target))
    tier = tuple((dict(asked) | dict(usage.tier)).items()) if asked else usage.tier
    cost, surcharge = 0, _surcharge(target, usage.geo or body.get("inference_geo"))
    for part in (usage, *usage.parts):
        tariff = ((priced_model(call, target, part.model) if part.model else None) or target).tariff
        # The request's tier is not the advisor's.
        served = tier if part is usage or not part.model else ()
        cost += tariff.cost(part, served, call.at)
        if surcharge:
            tokens = part._replace(kinds=tuple(each for each in part.kinds if each[0] not in FEES))
            cost += round(surcharge * tariff.cost(tokens, served, call.at))
    return min(cost, COST_MAX)


def billed_tier(call: Call, target: Target, usage: Usage) -> Tier:
    """The tier by which `cost_of` prices an answer. One that only the request names counts if it changes the price."""
    named = dict(usage.tier)
    rates = partial(target.tariff.rates, usage.input_tokens, at=call.at)
    asked = (each for each in _tier(_priced_body(call, target)) if each[0] not in named)
    return (*usage.tier, *(each for each in asked if rates((each,)) != rates(())))


def priced_model(call: Call, target: Target, model: str) -> Target | None:
    """Another model of the target's provider, or None if it has no price."""
    if model == ADVISOR:
        model = next((tool["model"] for tool in advisors_in(_priced_body(call, target))), target.model)
    with suppress(ApiError):
        if call.targets and (other := call.targets.target(f"{target.provider.name}/{model}")).price.is_known:
            return other
    return None


def output_max(call: Call, target: Target, body: Mapping[str, Any]) -> int:
    """The most tokens that a target can answer to this body."""
    if call.endpoint in _WITHOUT_OUTPUT:
        return 0
    if call.endpoint.startswith("images/"):
        return IMAGE_TOKENS_MAX * answer_count(body, call.raw)
    if call.endpoint.startswith("audio/"):
        # Speech has about five tokens for one of its text, and a transcript fewer than its recording.
        return call.prompt_tokens * (10 if call.endpoint == "audio/speech" else 1)
    limit = None if "thinks_beyond_limit" in target.traits else output_limit(call.endpoint, body)
    limit = _limit_of_claude(call, target, body, limit)
    longest = None if target.accepted is None else target.accepted.output_max
    return min(filter(None, (limit or OUTPUT_MAX, longest, target.window))) * answer_count(body)


def _limit_of_claude(call: Call, target: Target, body: Mapping[str, Any], limit: int | None) -> int | None:
    """The limit that Claude gets for the client's `limit`. Any other model gets `limit` itself."""
    claude = claude_of(target.published[1])
    if claude is None or target.wire_format == "openai":
        return limit
    is_summary = call.endpoint == COMPACT or (call.state is not None and has_trigger(call.state.items))
    if call.endpoint == "messages" or is_summary:
        # An advisor gets no default, and the request for a summary lacks the client's other members.
        return min(limit or OUTPUT_MAX, claude.tokens_max or limit or OUTPUT_MAX)
    members = {**body, "max_tokens": limit or body.get("max_tokens")}
    if target.wire_format == "converse":
        members = with_model_fields(members)
    asked = {"max_tokens": output_limit("messages", members), "thinking": members.get("thinking")}
    return settled(asked_in(asked, _reasoning_max(call, body)), claude).max_tokens


def _reasoning_max(call: Call, body: Mapping[str, Any]) -> Reasoning | None:
    """The most reasoning that a request of OpenAI's APIs asks for."""
    if call.endpoint == "chat":
        effort = body.get("reasoning_effort")
        return Reasoning(str(effort)) if effort else None
    items = body.get("input")
    has_update = isinstance(items, list) and any(nested(item, "type") == "configuration_update" for item in items)
    if has_update or (call.state is not None and call.state.size):
        # An item can change the effort, also a stored one.
        return Reasoning("max")
    return Reasoning(str(nested(body, "reasoning", "effort"))) if body.get("reasoning") else None


def _prompt_of(call: Call, *, is_rough: bool) -> _Prompt:
    tokens = call.prompt_tokens * BYTES_PER_TOKEN
    media = media_parts(call.body) if call.media is None else call.media
    if is_rough:
        return _Prompt(tokens or 1, "1h", media)
    # A background response has no `raw`.
    raw = call.raw if call.state is None else call.raw or normal_form(call.body)
    tokens, markers = weigh_request(call.body, raw, tokens, media)
    if call.state is not None and call.state.size:
        history = {"input": call.state.history()}
        tokens, earlier = weigh_request(history, normal_form(history), tokens)
        markers |= earlier
    return _Prompt(max(1, tokens), _cache_of(markers), media)


def _cache_of(markers: int) -> Literal["", "5m", "1h"]:
    if not markers & ASKS_TO_CACHE:
        return ""
    return "1h" if markers & NAMES_AN_HOUR else "5m"


def _bound_of_route(call: Call, prompt: _Prompt) -> int:
    return sum(sorted(_bound(call, member.target, prompt) for member in call.route.members)[-2:])


def _bound(call: Call, target: Target, prompt: _Prompt) -> int:
    body = _priced_body(call, target)
    cost = _bound_of_pass(call, target, body, prompt)
    if target.wire_format == "gemini" and not target.published[1].startswith(gemini.IN_ONE_PART):
        # Each further part of a long answer reads the prompt and the answer so far.
        step = gemini.STREAMED_PART_TOKENS if call.stream else gemini.PART_TOKENS
        for made in range(step, output_max(call, target, body), step)[: PARTS_MAX - 1]:
            cost += _bound_of_pass(call, target, body, prompt._replace(tokens=prompt.tokens + made), is_only_read=True)
    if "context_management" in body and may_compact(body):
        # The limit on the answer does not hold for the summary.
        cost += _bound_of_pass(call, target, body | {"max_tokens": None, "max_output_tokens": None}, prompt)
    for tool in advisors_in(body) if "tools" in body and "claude" in target.traits else ():
        # An advisor reads the prompt and the answer so far, and has limits of its own.
        own = {"max_tokens": tool.get("max_tokens"), "tools": [each for each in body["tools"] if each is not tool]}
        read = _Prompt(prompt.tokens + output_max(call, target, body), "1h", prompt.media)
        uses = tool["max_uses"] if isinstance(tool.get("max_uses"), int) and tool["max_uses"] > 0 else ADVISOR_USES
        cost += uses * _bound_of_pass(call, priced_model(call, target, tool["model"]) or target, body | own, read)
    if target.price.unit:
        cost += target.tariff.cost(Usage(kinds=_units(call, SOUND_MARGIN)), (), call.at)
    return min(cost, COST_MAX)


def _units(call: Call, margin: int = 1) -> tuple[tuple[str, int], ...]:
    """The characters to be spoken, or the estimated length of the recording times `margin`."""
    if call.endpoint == "audio/speech":
        return ((CHARACTERS, len(str(call.body.get("input")))),)
    is_recording = call.endpoint.startswith("audio/")
    return ((MILLISECONDS, call.prompt_tokens * 1000 * margin // AUDIO_TOKENS_PER_S),) if is_recording else ()


def _bound_of_pass(
    call: Call, target: Target, body: dict[str, Any], prompt: _Prompt, *, is_only_read: bool = False
) -> int:
    """The most that one model can charge for reading the prompt and answering once."""
    media = (*prompt.media, *call.stored_media)
    tokens = _input_max(call, target, body, prompt.tokens + _tokens_of_overrides(call, target), media)
    cache = prompt.cache
    if body is not call.body and cache != "1h":
        cache = _cache_of(cache_markers(normal_form(body))) or cache
    if "claude" in target.traits and cache != "1h":
        cache = target.provider.cache_markers or cache
    kinds: tuple[str, ...] = (WRITTEN_1H,) if cache == "1h" else ()
    # Claude writes to its cache only at a marker, or after a tool that the provider runs. Others write unasked.
    if cache or "claude" not in target.traits or has_unseen_input(body, media):
        kinds += ("cache_write_tokens",)
    is_for_media = call.endpoint.startswith(("audio/", "images/")) or "hears_answers" in target.traits
    if is_for_media or (call.state and call.state.size) or media:
        kinds += MEDIA_IN
    # Rounded up, so that few lengths are looked up. Published surcharges begin above a whole step.
    length = -(-tokens // LENGTH_STEP) * LENGTH_STEP
    price = target.tariff.ceiling(length, _tier(body), call.at, kinds)
    cost = price.nano_usd(Usage(tokens, 0 if is_only_read else output_max(call, target, body)))
    return cost + round(cost * _surcharge(target, body.get("inference_geo")))


def _priced_body(call: Call, target: Target) -> dict[str, Any]:
    """The request with all overrides, and without the hints that the target did not get. A form has no overrides."""
    if not (call.route.overrides or call.shortened) or isinstance(call.body.get("lead"), bytes):
        return call.body
    body = call.body
    if (overrides := overrides_of(call, target)) is not None:
        others = overrides.without(("thinking", *overrides.written_by_client(call.endpoint)))
        body = others.with_own(overrides.of_client(call.endpoint, body))
    if target.name in call.shortened and (left_out := _PRICED_HINTS.intersection(call.shortened[target.name][0])):
        body = body | dict.fromkeys(left_out)
    return body


def _tokens_of_overrides(call: Call, target: Target) -> int:
    """The most tokens that overrides add to the prompt: one for each byte."""
    overrides = overrides_of(call, target)
    if overrides is None:
        return 0
    added = {name: value for name, value in overrides.values.items() if name in _OF_PROMPT}
    return len(normal_form(added)) if added else 0


def _surcharge(target: Target, geo: object) -> float:
    return GEO_SURCHARGES.get(geo, 0.0) if isinstance(geo, str) and target.provider.dialect == "anthropic" else 0.0


def _tier(body: Mapping[str, Any]) -> Tier:
    return tier_of(body.get("service_tier"), body.get("speed"))


def _input_max(call: Call, target: Target, body: Mapping[str, Any], tokens: int, media: Media) -> int:
    has_template = "tools" in body or "response_format" in body or "output_config" in body
    tokens += TOOLS_TEMPLATE_TOKENS if has_template else TEMPLATE_TOKENS
    if call.endpoint in _WITHOUT_OUTPUT or call.endpoint == "completions":
        # These take many texts, each with a window of its own. Reranking reads the question once for each.
        documents = body.get("documents")
        return tokens + (len(str(body.get("query")).encode()) * len(documents) if isinstance(documents, list) else 0)
    is_partial = call.state is not None and call.state.is_partial
    if is_partial or (media and "costly_pictures" in target.traits) or has_unseen_input(body, media):
        return target.window or max(tokens, WINDOW_UNKNOWN)
    return min(tokens, max(target.window or tokens, call.prompt_tokens))
