"""Judges a bill by `genai-prices`, which reads the recorded usage itself, or by the cost that OpenRouter reported."""

import math
import re
from collections.abc import Iterator
from dataclasses import dataclass

import genai_prices

from tests.plugins.gateway.real_answers.assembling import Json
from tests.plugins.gateway.real_answers.meaning import found_in
from tests.plugins.gateway.real_answers.recordings import Recording
from tests.plugins.gateway.real_answers.stage import Exchange
from tests.plugins.gateway.real_answers.verdicts import Finding

_LISTED_AS = {"gemini": "google", "vertex": "google", "bedrock": "aws"}
_MAKERS = {"messages": "anthropic", "gemini": "google", "converse": "aws"}
_KINDS = {
    "cache_read_tokens": r"(cached_tokens|cache_read_input_tokens)$",
    "cache_write_tokens": r"(cache_write_tokens|cache_creation_input_tokens)$",
    "output_reasoning_tokens": r"(reasoning_tokens|thinking_tokens)$",
}
"""Where a translated answer has each count."""
_ESTIMATED = {
    rb"cost_estimate": "a proxy has added an unknown count",
    rb'"(code_interpreter|image_generation)_call"|-search-preview': "the list lacks the fee of a tool",
    rb'(?i)flex"': "the list lacks the price of the tier",
}
"""Why a bill may be an estimate, by words of the answer."""


@dataclass
class _Work:
    """What one model did for an answer, under the library's names."""

    model: str
    counts: dict[str, int]


def bill(recording: Recording, first: Exchange, charges: list[Json]) -> Iterator[Finding]:
    """One charge has the recorded tokens at their price."""
    if len(charges) != 1:
        yield Finding(f"there are {len(charges)} charges")
        return
    [charge] = charges
    if not found_in(recording.answer, r"^\.usage.*[tT]oken"):
        if not charge["is_estimated"]:
            yield Finding("a bill without a usage counts as exact", charge)
        return
    works = _works(recording)
    for kind in ("input_tokens", "output_tokens"):
        if charge[kind] != sum(work.counts.get(kind, 0) for work in works):
            yield Finding(f"other {kind}", f"{charge[kind]} for {works}")
    is_translated = first.api != recording.api and first.reply.is_success
    for kind, pattern in _KINDS.items() if is_translated else ():
        count = works[0].counts.get(kind)
        if count and found_in(first.answer["usage"], pattern) != [count]:
            yield Finding(f"the client gets other {kind}", first.answer["usage"])
    if charge["target"] != f"{recording.provider}/{recording.model}":
        yield Finding("only the tokens are compared", reason="another model had to give the answer in this API")
        return
    try:
        usd = _usd(recording, works)
    except LookupError:
        yield Finding("only the tokens are compared", reason="the model has no listed price")
        return
    if charge["cost_usd"] is None or not math.isclose(charge["cost_usd"], usd, abs_tol=2e-9):
        yield Finding("other dollars", f"{charge['cost_usd']} for {usd} {works}")
    if charge["is_estimated"]:
        reasons = [reason for words, reason in _ESTIMATED.items() if re.search(words, recording.content)]
        yield Finding("it counts as an estimate", works, next(iter(reasons), ""))


def _works(recording: Recording) -> list[_Work]:
    """What the library reads, completed by what the providers' price pages add."""
    answer = recording.answer
    reported = answer.get("usage", {})
    counts = _extracted(recording, answer) | _searches(recording)
    if "total_tokens" in reported:
        counts["output_tokens"] = reported["total_tokens"] - counts["input_tokens"]
    if reported.get("num_cached_tokens"):
        counts["cache_read_tokens"] = reported["num_cached_tokens"]
    works = [_Work(recording.model, counts)]
    for step in reported.get("iterations") or ():
        if step["type"] != "message":
            works.append(_Work(step.get("model", recording.model), _extracted(recording, {"usage": step})))
    return works


def _extracted(recording: Recording, answer: Json) -> dict[str, int]:
    if recording.api in _MAKERS:
        reader = {"provider_id": _MAKERS[recording.api]}
    elif recording.provider in ("groq", "mistral"):
        reader = {"provider_id": recording.provider}
    else:
        reader = {"provider_id": "openai", "api_flavor": recording.api}
    return dict(vars(genai_prices.extract_usage(answer | {"model": None, "modelVersion": None}, **reader).usage))


def _searches(recording: Recording) -> dict[str, int]:
    answer = recording.answer
    if queries := set(found_in(answer, r"\.webSearchQueries$")):
        # Gemini 2 charges per prompt, and later models per distinct query that is not empty.
        return {"web_searches": 1 if "gemini-2" in recording.model else len(queries)}
    counts = {
        "web_searches": found_in(answer, r"^\.output\.action\.type$").count("search"),
        "storage_searches": found_in(answer, r"^\.output\.type$").count("file_search_call"),
    }
    return {kind: count for kind, count in counts.items() if count}


def _usd(recording: Recording, works: list[_Work]) -> float:
    reported = recording.answer.get("usage", {})
    if reported.get("is_byok"):
        return reported["cost"] + reported["cost_details"]["upstream_inference_cost"]
    if "cost" in reported:
        return reported["cost"]
    provider = _LISTED_AS.get(recording.provider, recording.provider)
    tiers = found_in(recording.answer, r"\.(service_tier|serviceTier(\.type)?|trafficType)$")
    context = {"service_tier": tiers[0].lower().removeprefix("on_demand_")} if tiers else {}
    usd = 0
    for work in works:
        usage = genai_prices.Usage(**work.counts)
        usd += genai_prices.calc_price(usage, work.model, provider_id=provider, price_context=context).total_price
    return float(usd)
