"""Tokens and money: read from what upstreams report, estimated where they report nothing, priced by configuration.

Money is an integer of nano-dollars (10⁻⁹ USD), so that sums are exact.
"""

import math
import re
from dataclasses import dataclass
from typing import Any, Final, NamedTuple, TypeGuard

from plugins.gateway.core.usage_fields import ANTHROPIC, CONVERSE, GEMINI, openai_members, unknown_counts

BYTES_PER_TOKEN: Final = 4
"""The usual rule of thumb for English text."""
NANO: Final = 1_000_000_000
_PLAIN: Final = frozenset({"prompt_tokens", "completion_tokens", "total_tokens"})
_OF_INPUT: Final = re.compile(r"(input|prompt|cache|connector|citation).*tokens$")
"""Finds the names of counts that belong to the input."""
WRITTEN_1H: Final = "cache_write_1h_tokens"
"""The kind of the written tokens that a prompt cache keeps for an hour."""
TIER_CHARS_MAX: Final = 32
FEES: Final = ("web_searches", "storage_searches")
"""The kinds that count calls of a provider's tools."""
_UNLISTED_TOOLS: Final = ("code_interpreter_call", "image_generation_call", "shell_call_output")
"""Output of OpenAI's tools whose fees are not among a model's prices."""
MILLISECONDS: Final = "audio_milliseconds"
CHARACTERS: Final = "input_characters"
"""The kinds by which transcripts and speech are sold."""
_MEDIA: Final = {f"{medium}_tokens": medium for medium in ("audio", "image", "video")}
_IN_TOTALS: Final = ("message", "fallback_message")
_BESIDE_TOTALS: Final = ("advisor_message", "compaction")
"""The types of Claude's `iterations`."""
_TRAFFIC_TYPES: Final = {
    "ON_DEMAND": "standard",
    "ON_DEMAND_FLEX": "flex",
    "ON_DEMAND_PRIORITY": "priority",
    "PROVISIONED_THROUGHPUT": "reserved",
}
"""The tier for each `trafficType` in Gemini's format."""
ADVISOR: Final = "(advisor)"
"""Stands for the model of the request's advisor, until the answer names it."""

Tier = tuple[tuple[str, str], ...]
"""What chooses a dearer or a cheaper service: `service_tier` and `speed`, with their values."""


class Usage(NamedTuple):
    """Tokens of one answer. Of the input, `cached_tokens` were billed as cached and `written_tokens` were given to the
    prompt's cache; of the output, `reasoning_tokens` were thought. `is_estimated` says that the upstream reported
    nothing, for one because its stream was broken off. `cost_nano_usd` is the cost, if the provider reported one."""

    input_tokens: int = 0
    output_tokens: int = 0
    cached_tokens: int = 0
    is_estimated: bool = False
    written_tokens: int = 0
    reasoning_tokens: int = 0
    cost_nano_usd: int | None = None
    kinds: tuple[tuple[str, int], ...] = ()
    """Counts that may have prices of their own, such as audio tokens, by their names in `genai-prices`."""
    tier: Tier = ()
    """The tier that served the request, as far as the answer names it."""
    is_unpriced: bool = False
    """The cost of these tokens is unknown."""
    geo: str = ""
    """Where Anthropic ran the model: the answer's `inference_geo`."""
    model: str = ""
    """The model that did the work, if the provider chose another than the target's."""
    parts: tuple["Usage", ...] = ()
    """Further work that the counts above leave out, such as an advisor's. Each part is priced by itself."""
    unknown: tuple[str, ...] = ()
    """The reported counts that the gateway does not know."""

    @property
    def total_tokens(self) -> int:
        return self.input_tokens + self.output_tokens

    def summed(self) -> "Usage":
        """The usage with the tokens of its `parts` in its own counts."""
        parts = (self, *self.parts)
        return self._replace(
            input_tokens=sum(part.input_tokens for part in parts),
            output_tokens=sum(part.output_tokens for part in parts),
            cached_tokens=sum(part.cached_tokens for part in parts),
            written_tokens=sum(part.written_tokens for part in parts),
            reasoning_tokens=sum(part.reasoning_tokens for part in parts),
            parts=(),
        )

    def as_chat(self) -> dict[str, Any]:
        """As Chat Completions report it."""
        document: dict[str, Any] = {
            "prompt_tokens": self.input_tokens,
            "completion_tokens": self.output_tokens,
            "total_tokens": self.total_tokens,
        }
        if self.cached_tokens or self.written_tokens:
            details = {"cached_tokens": self.cached_tokens}
            document["prompt_tokens_details"] = details | (
                {"cache_write_tokens": self.written_tokens} if self.written_tokens else {}
            )
        if self.reasoning_tokens:
            document["completion_tokens_details"] = {"reasoning_tokens": self.reasoning_tokens}
        return document

    def as_responses(self) -> dict[str, Any]:
        """As Responses report it."""
        return {
            "input_tokens": self.input_tokens,
            "input_tokens_details": {"cached_tokens": self.cached_tokens, "cache_write_tokens": self.written_tokens},
            "output_tokens": self.output_tokens,
            "output_tokens_details": {"reasoning_tokens": self.reasoning_tokens},
            "total_tokens": self.total_tokens,
        }

    def as_messages(self) -> dict[str, Any]:
        """The usage in Messages format, where input excludes prompt cache reads and writes."""
        fresh = max(0, self.input_tokens - self.cached_tokens - self.written_tokens)
        document: dict[str, Any] = {"input_tokens": fresh, "output_tokens": self.output_tokens}
        if self.cached_tokens:
            document["cache_read_input_tokens"] = self.cached_tokens
        if self.written_tokens:
            document["cache_creation_input_tokens"] = self.written_tokens
        if self.reasoning_tokens:
            document["output_tokens_details"] = {"thinking_tokens": self.reasoning_tokens}
        return document


def tier_of(service_tier: Any, speed: Any = None) -> Tier:
    """The tier that a request asks for, or that an answer names."""
    if service_tier is None and speed is None:
        return ()
    named = (("service_tier", service_tier), ("speed", speed))
    return tuple(
        (name, value[:TIER_CHARS_MAX].lower())
        for name, value in named
        if isinstance(value, str) and value not in ("", "auto", "unspecified")
    )


def served_as(usage: Usage | None, answer: dict[str, Any]) -> Usage | None:
    """`usage` with the tier that OpenAI's API and Converse name beside it, in the answer or in one of its events."""
    named = answer.get("service_tier") or answer.get("serviceTier")
    if usage is None or not named:
        return usage
    return usage._replace(tier=tier_of(named.get("type") if isinstance(named, dict) else named))


def reported_by_openai(answer: dict[str, Any]) -> Usage | None:
    """The usage, the tier and the paid tool calls in an answer or a chunk of OpenAI's APIs."""
    usage, output = served_as(usage_of_openai(answer.get("usage")), answer), answer.get("output")
    if usage is None or not isinstance(output, list):
        return usage
    items = [each for each in output if isinstance(each, dict) and each.get("status") != "failed"]
    # Reading a page that a search has found is free.
    calls = [each.get("type") for each in items if nested(each, "action", "type") not in ("open_page", "find_in_page")]
    searches = nested(answer, "tool_usage", "web_search", "num_requests")
    fees = _kinds(
        web_searches=calls.count("web_search_call") if searches is None else searches,
        storage_searches=calls.count("file_search_call"),
    )
    lacks_fees = usage.cost_nano_usd is None and any(each in calls for each in _UNLISTED_TOOLS)
    return usage._replace(kinds=usage.kinds + fees, is_estimated=lacks_fees)


def usage_of_openai(document: Any) -> Usage | None:
    """From `usage` of Chat Completions, Completions, Embeddings (`prompt_tokens`) or Responses (`input_tokens`)."""
    if not isinstance(document, dict):
        return None
    given = document.get("prompt_tokens", document.get("input_tokens"))
    if given is None and "seconds" not in document:
        return None
    if _PLAIN.issuperset(document):
        usage = Usage(_count(given), _count(document.get("completion_tokens")))
        return _with_hidden_output(usage, document.get("total_tokens"))
    details = _first_table(document, "prompt_tokens_details", "input_tokens_details", "input_token_details")
    spent = _first_table(document, "completion_tokens_details", "output_tokens_details", "output_token_details")
    given, made = _count(given), _count(document.get("completion_tokens", document.get("output_tokens")))
    members = openai_members()
    # Some servers have these two beside the totals.
    thoughts = _count(spent.get("reasoning_tokens") or document.get("reasoning_tokens"))
    cached = details.get("cached_tokens") or _first_given(document, members.cached)
    if thoughts and (thoughts > made or document.get("total_tokens") == given + made + thoughts):
        # Some servers count reasoning outside `completion_tokens`.
        made += thoughts
    written = _count(details.get("cache_write_tokens"))
    kinds = _media_kinds(details, spent, _first_table(details, "cached_tokens_details"))
    if (seconds := _first_given(document, members.seconds)) and is_amount(seconds):
        kinds += ((MILLISECONDS, _count(seconds * 1000)),)
    cost = _cost_of(document)
    tier = tier_of(document.get("service_tier"))
    unknown = unknown_counts(document, members.known)
    usage = Usage(given, made, _count(cached), False, written, thoughts, cost, kinds, tier, unknown=unknown)
    # A server that counts sound in seconds adds its tokens to the total.
    return usage if seconds else _up_to_total(usage, document)


def _up_to_total(usage: Usage, document: dict[str, Any]) -> Usage:
    """Complete a usage in OpenAI's form. Some servers count parts of the input beside `prompt_tokens`."""
    total = _count(document.get("total_tokens"))
    surplus = total - usage.total_tokens
    if surplus <= 0:
        return usage
    of_media = sum(count for kind, count in usage.kinds if kind.startswith("input_"))
    of_cache = usage.cached_tokens + usage.written_tokens
    for part in (of_cache, usage.cached_tokens, usage.written_tokens, of_media):
        if part == surplus or usage.input_tokens < part < surplus:
            return _with_hidden_output(usage._replace(input_tokens=usage.input_tokens + part), total)
    # These counts have no price, and make the bill an estimate.
    unknown_input = [nested(document, *path.split(".")) for path in usage.unknown if _OF_INPUT.search(path)]
    return _with_hidden_output(usage, total - sum(map(_count, unknown_input)))


def _with_hidden_output(usage: Usage, total: Any) -> Usage:
    """Tokens that only the total contains are output. Google's OpenAI-compatible address reports thoughts this way."""
    hidden = _count(total) - usage.input_tokens - usage.output_tokens
    if hidden <= 0:
        return usage
    return usage._replace(output_tokens=usage.output_tokens + hidden, reasoning_tokens=usage.reasoning_tokens or hidden)


def usage_of_anthropic(document: Any) -> Usage | None:
    """Parse `usage` from Messages. Cache reads and writes count as input."""
    if not isinstance(document, dict) or "input_tokens" not in document:
        return None
    usage = _of_claude(document, unknown_counts(document, ANTHROPIC))
    if document.get("iterations"):
        return _with_iterations(usage, _tables(document["iterations"]))
    return _with_hidden_output(usage, document.get("total_tokens"))


def _with_iterations(usage: Usage, iterations: list[dict[str, Any]]) -> Usage:
    """Claude's totals cover only the turns of the model that answered."""
    served = next((each.get("model") for each in iterations if each.get("type") == "fallback_message"), None)
    parts, unknown = [], usage.unknown
    for each in iterations:
        kind, model = each.get("type"), each.get("model")
        # A model that declined is paid only if it had begun to answer.
        if kind in _IN_TOTALS and not (served and model != served and each.get("output_tokens")):
            continue
        parts.append(_of_claude(each)._replace(model=str(model or "")))
        if kind not in (*_IN_TOTALS, *_BESIDE_TOTALS) and parts[-1].total_tokens:
            unknown += (f"iterations.{kind}",)
    return usage._replace(model=str(served or ""), parts=tuple(parts), unknown=unknown)


def _of_claude(document: dict[str, Any], unknown: tuple[str, ...] = ()) -> Usage:
    read = _count(document.get("cache_read_input_tokens"))
    written = _count(document.get("cache_creation_input_tokens"))
    return Usage(
        _count(document.get("input_tokens")) + read + written,
        _count(document.get("output_tokens")),
        read,
        written_tokens=written,
        reasoning_tokens=_count(nested(document, "output_tokens_details", "thinking_tokens")),
        kinds=_kinds(
            cache_write_1h_tokens=nested(document, "cache_creation", "ephemeral_1h_input_tokens"),
            web_searches=nested(document, "server_tool_use", "web_search_requests"),
        ),
        tier=tier_of(document.get("service_tier"), document.get("speed")),
        geo=str(document.get("inference_geo") or ""),
        cost_nano_usd=_cost_of(document),
        unknown=unknown,
    )


def usage_of_gemini(document: Any) -> Usage | None:
    """From `usageMetadata` of generateContent: thoughts are output, and the results of Google's own tools are input."""
    if not isinstance(document, dict) or "promptTokenCount" not in document:
        return None
    thoughts = _count(document.get("thoughtsTokenCount"))
    details = map(document.get, ("promptTokensDetails", "candidatesTokensDetails", "cacheTokensDetails"))
    usage = Usage(
        _count(document["promptTokenCount"]) + _count(document.get("toolUsePromptTokenCount")),
        _count(document.get("candidatesTokenCount")) + thoughts,
        _count(document.get("cachedContentTokenCount")),
        reasoning_tokens=thoughts,
        kinds=_media_kinds(*[_by_modality(each) if each else {} for each in details]),
        tier=tier_of(document.get("serviceTier") or _TRAFFIC_TYPES.get(str(document.get("trafficType")))),
        unknown=unknown_counts(document, GEMINI),
    )
    return _with_hidden_output(usage, document.get("totalTokenCount"))


def usage_of_converse(document: Any) -> Usage | None:
    """Parse `usage` from Converse. Cache reads and writes count as input."""
    if not isinstance(document, dict) or "inputTokens" not in document:
        return None
    read = _count(document.get("cacheReadInputTokens") or document.get("cacheReadInputTokenCount"))
    written = _count(document.get("cacheWriteInputTokens") or document.get("cacheWriteInputTokenCount"))
    given, made = _count(document["inputTokens"]) + read + written, _count(document.get("outputTokens"))
    writes = _tables(document.get("cacheDetails"))
    for_an_hour = sum(_count(each.get("inputTokens")) for each in writes if each.get("ttl") == "1h")
    kinds, unknown = _kinds(cache_write_1h_tokens=for_an_hour), unknown_counts(document, CONVERSE)
    usage = Usage(given, made, read, written_tokens=written, kinds=kinds, unknown=unknown)
    return _with_hidden_output(usage, document.get("totalTokens"))


def reported_in(answer: dict[str, Any]) -> Usage | None:
    """The usage in a whole answer of any dialect."""
    usage = answer.get("usage")
    if answer.get("type") == "message":
        return usage_of_anthropic(usage)
    found = reported_by_openai(answer) or usage_of_converse(usage) or usage_of_gemini(answer.get("usageMetadata"))
    return served_as(found, answer)


def nested(document: Any, *names: str) -> Any:
    """The member at this path of names, or None."""
    for name in names:
        document = document.get(name) if isinstance(document, dict) else None
    return document


def estimate_tokens(text_bytes: int) -> int:
    """How many tokens so much text is, more or less."""
    return -(-text_bytes // BYTES_PER_TOKEN)


@dataclass(frozen=True, slots=True)
class Price:
    """US dollars per million tokens. Cached input costs `cached`, or the normal input price if that is None. If
    `is_known` is False, the price is unknown and counts as zero."""

    input: float = 0.0
    output: float = 0.0
    cached: float | None = None
    is_known: bool = True
    written: float | None = None
    """The price of input that is written to the provider's prompt cache, where it differs."""
    written_1h: float | None = None
    """The price of input that the cache keeps for an hour, where it differs from `written`."""
    unit: str = ""
    """What else the model is sold by: `MILLISECONDS`, `CHARACTERS` or "requests". Its tariff has that price."""

    @property
    def is_free(self) -> bool:
        return self.is_known and not self.input and not self.output and not self.unit

    def nano_usd(self, usage: Usage) -> int:
        """The cost of `usage`."""
        if not usage.cached_tokens and not usage.written_tokens:
            return round((usage.input_tokens * self.input + usage.output_tokens * self.output) * 1000)
        cached_price = self.input if self.cached is None else self.cached
        written_price = self.input if self.written is None else self.written
        fresh = max(0, usage.input_tokens - usage.cached_tokens - usage.written_tokens)
        input_cost = fresh * self.input + usage.cached_tokens * cached_price + usage.written_tokens * written_price
        if usage.kinds and self.written_1h is not None:
            for_an_hour = min(dict(usage.kinds).get(WRITTEN_1H, 0), usage.written_tokens)
            input_cost += for_an_hour * (self.written_1h - written_price)
        # Dollars per million tokens are thousands of nano-dollars per token.
        return round((input_cost + usage.output_tokens * self.output) * 1000)


def _cost_of(usage: dict[str, Any]) -> int | None:
    """The cost that the provider reports, in nano-dollars."""
    for name, read in openai_members().costs.items():
        if name in usage and (cost := read(usage)) is not None:
            return cost
    return None


def is_amount(value: Any) -> TypeGuard[float]:
    """Whether a value is a finite number that is not negative."""
    return isinstance(value, int | float) and 0 <= value < math.inf


def _media_kinds(given: dict[str, Any], made: dict[str, Any], cached: dict[str, Any]) -> tuple[tuple[str, int], ...]:
    kinds: tuple[tuple[str, int], ...] = ()
    for name, counts in (("input_{}_tokens", given), ("output_{}_tokens", made), ("cache_{}_read_tokens", cached)):
        for member in counts:
            if member in _MEDIA and counts[member]:
                kinds += ((name.format(_MEDIA[member]), _count(counts[member])),)
    return kinds


def _by_modality(details: Any) -> dict[str, Any]:
    """Gemini's list of counts, under OpenAI's names."""
    return {f"{str(each.get('modality')).lower()}_tokens": each.get("tokenCount") for each in _tables(details)}


def _tables(value: Any) -> list[dict[str, Any]]:
    return [each for each in value if isinstance(each, dict)] if isinstance(value, list) else []


def _first_given(document: dict[str, Any], names: tuple[str, ...]) -> Any:
    for name in names:
        if found := document.get(name):
            return found
    return None


def _first_table(document: dict[str, Any], *names: str) -> dict[str, Any]:
    for name in names:
        if (found := document.get(name)) and isinstance(found, dict):
            return found
    return {}


def _kinds(**counts: Any) -> tuple[tuple[str, int], ...]:
    return tuple((name, _count(count)) for name, count in counts.items() if count)


def _count(value: Any) -> int:
    if type(value) is int:
        return value if value > 0 else 0
    return int(value) if value and is_amount(value) else 0
