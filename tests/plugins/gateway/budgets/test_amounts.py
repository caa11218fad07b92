"""The exact amounts that calls reserve and cost, in micro-dollars. `price_kit` has the prices."""

from types import SimpleNamespace

import pytest

from plugins.gateway.api.response_routes import Responses
from plugins.gateway.core.usage import Usage
from plugins.gateway.providers.targets import Route
from plugins.gateway.upstream.cost_bounds import BOUNDS_KEPT_MAX, cost_max, cost_of, free_part
from tests.plugins.gateway.price_kit import CACHE, SEARCH, SOUND, TEXT, call_of, route_to, state_of

PROMPT = 2000 + 100
"""The tokens of `call_of`, and a provider's template."""
LIMIT = {"max_tokens": 50, "max_output_tokens": 50}
ANSWER = 50 * 10
DIGITS = {"type": "input_text", "text": "7" * 500}
PICTURE = {"type": "input_image", "image_url": "https://example.com/a.png"}
FILE = {"type": "input_file", "file_id": "file_1"}
MINUTES, HOUR = ({"cache_control": {"type": "ephemeral", "ttl": ttl}} for ttl in ("5m", "1h"))
MILLION_USD = 10**12


def saying(part):
    return {"messages": [{"role": "user", "content": [part]}]}


def reserved(route, *arguments, is_rough=False, **fields):
    return cost_max(call_of(route, *arguments, **fields), is_rough=is_rough) / 1000


def charged(route, usage, *arguments):
    return cost_of(call_of(route, *arguments), route.members[0].target, usage) / 1000


@pytest.mark.parametrize("is_rough", [False, True])
@pytest.mark.parametrize(
    ("state", "tokens"),
    [
        (state_of(), PROMPT),
        (state_of(DIGITS), PROMPT),
        (state_of(previous="resp_elsewhere"), 90_000),
        (state_of(items=[{"type": "item_reference", "id": "msg_elsewhere"}]), 90_000),
    ],
)
def test_a_conversation_that_only_the_provider_has_reserves_the_window(state, tokens, is_rough):
    assert reserved(route_to(window=90_000), LIMIT, "responses", state=state, is_rough=is_rough) == tokens * 2 + ANSWER


@pytest.mark.parametrize(
    ("name", "part", "tokens"),
    [
        ("openai/gpt-4o-mini", PICTURE, 90_000),
        ("openai/gpt-4o-mini-2024-07-18", PICTURE, 90_000),
        ("openrouter/openai/gpt-4o-mini", PICTURE, 90_000),
        ("openai/ft:gpt-4o-mini:team", PICTURE, 90_000),
        ("openai/gpt-4o-mini", DIGITS, PROMPT),
        ("openai/gpt-4o", PICTURE, PROMPT),
    ],
)
def test_a_picture_for_gpt_4o_mini_reserves_the_window(name, part, tokens):
    assert reserved(route_to(name, window=90_000), LIMIT | saying(part)) == tokens * 2 + ANSWER


@pytest.mark.parametrize(
    ("name", "part", "fills_window"),
    [("openai/m", FILE, True), ("openai/gpt-4o-mini", PICTURE, True), ("openai/m", PICTURE, False)],
)
async def test_media_of_a_stored_turn_are_reserved_again_in_the_next(name, part, fills_window):
    state = state_of(part)
    await state.store.keep(*state.earlier)
    call = call_of(route_to(name, window=90_000), LIMIT | {"previous_response_id": state.previous}, "responses")
    await Responses(state.store, 60, SimpleNamespace(register=lambda *_: None)).prepare(call, is_granted=lambda _: True)
    for is_rough in (False, True):
        assert (cost_max(call, is_rough=is_rough) / 1000 == 90_000 * 2 + ANSWER) is fills_window


@pytest.mark.parametrize(("marker", "price"), [({}, 2), (MINUTES, 3), (HOUR, 4)])
def test_a_background_response_reserves_for_its_cache_marker(marker, price):
    body = LIMIT | {"input": [{"role": "user", "content": [DIGITS | marker]}]}
    call = call_of(route_to("anthropic/claude-next", CACHE), body, "responses", state=state_of(is_background=True))
    call.raw = b""  # `Background` changes the body, and drops the bytes that no longer match it.
    assert cost_max(call) / 1000 == PROMPT * price + ANSWER


@pytest.mark.parametrize(("name", "tokens"), [("xai/m", 128_000), ("openai/m", 50)])
def test_xai_reserves_for_reasoning_beyond_the_limit(name, tokens):
    assert reserved(route_to(name), LIMIT) == PROMPT * 2 + tokens * 10


@pytest.mark.parametrize(
    ("name", "window", "endpoint", "body", "tokens"),
    [
        ("openai/m", None, "chat", {}, 128_000),
        ("openai/m", 9000, "chat", {}, 9000),
        ("openai/gpt-4o", 90_000, "chat", {"max_tokens": 50_000, "n": 2}, 2 * 16_384),
        ("openai/m", None, "embeddings", {}, 0),
        ("openai/m", None, "images/generations", {"n": 3}, 3 * 8192),
        ("openai/m", None, "audio/speech", {}, 10 * 500),
        ("openai/m", None, "audio/transcriptions", {}, 500),
    ],
)
def test_the_longest_answer_is_reserved(name, window, endpoint, body, tokens):
    assert reserved(route_to(name, window=window), body, endpoint) == PROMPT * 2 + tokens * 10


@pytest.mark.parametrize(
    ("window", "endpoint", "body", "tokens"),
    [
        (None, "chat", {"tools": [{"type": "function"}]}, 2000 + 1000),
        (None, "chat", {"response_format": {}}, 2000 + 1000),
        (None, "messages", {"output_config": {}}, 2000 + 1000),
        (None, "chat", saying(FILE), 200_000),
        (1000, "chat", {}, 1000),
        pytest.param(300, "chat", {}, 500, id="the listed window may be too small"),
        (1000, "completions", {}, PROMPT),
        (1000, "embeddings", {}, PROMPT),
        (1000, "rerank", {"query": "12345", "documents": ["a", "b", "c"]}, PROMPT + 3 * 5),
        (None, "messages/count_tokens", {}, 0),
    ],
)
def test_the_longest_prompt_is_reserved(window, endpoint, body, tokens):
    assert reserved(route_to(prices={"input_mtok": 2}, window=window), body, endpoint) == tokens * 2


def test_an_unknown_window_is_at_least_as_long_as_the_prompt():
    assert reserved(route_to(), LIMIT | saying(FILE), prompt_tokens=100_000) == 400_100 * 2 + ANSWER


@pytest.mark.parametrize("is_rough", [False, True])
def test_a_call_without_an_estimate_reserves_one_token_and_the_template(is_rough):
    words = saying({"type": "text", "text": "the " * 450})
    assert reserved(route_to(), LIMIT | words, prompt_tokens=0, is_rough=is_rough) == 101 * 2 + ANSWER


@pytest.mark.parametrize(
    ("body", "overrides", "fields", "price"),
    [
        ({}, {}, {}, 2),
        ({}, {}, {"is_rough": True}, 4),
        ({"tools": [{"type": "web_search_20250305"}]}, {}, {}, 3),
        (MINUTES, {"set": HOUR}, {}, 4),
        ({}, {"set": MINUTES}, {"state": state_of(DIGITS | HOUR)}, 4),
        ({}, {"set": {"top_k": 5}}, {"state": state_of(DIGITS | MINUTES)}, 3),
    ],
)
def test_claude_reserves_the_most_expensive_cache_write_that_can_happen(body, overrides, fields, price):
    route = route_to("anthropic/claude-next", CACHE, PROMPT, overrides)
    assert reserved(route, LIMIT | body, "responses", **fields) == PROMPT * price + ANSWER


@pytest.mark.parametrize(
    ("name", "endpoint", "body", "state", "price"),
    [
        ("openai/m", "chat", {}, None, 2),
        ("openai/m", "chat", saying({"type": "input_audio"}), None, 7),
        ("openai/m-audio", "chat", {}, None, 7),
        ("openai/m", "audio/transcriptions", {}, None, 7),
        ("openai/m", "responses", {}, state_of(), 2),
        ("openai/m", "responses", {}, state_of(DIGITS), 7),
    ],
)
def test_the_price_of_sound_is_reserved_where_a_prompt_can_have_sound(name, endpoint, body, state, price):
    assert reserved(route_to(name, SOUND | {"output_mtok": 0}), body, endpoint, state=state) == PROMPT * price


def test_a_plain_request_lends_its_bound_only_to_plain_requests():
    route, plain, same = route_to(window=90_000), {"max_tokens": 50}, {"text_in": "system", "at": 0}
    assert reserved(route, plain, **same) == (2015 + 100) * 2 + ANSWER, "it stands for 1,984 to 2,015 tokens"
    assert reserved(route, plain | {"n": 2}, **same) == PROMPT * 2 + 2 * ANSWER
    assert reserved(route, plain | saying(FILE), **same) == 90_000 * 2 + ANSWER
    assert reserved(route, plain, state=state_of(previous="resp_elsewhere"), **same) == 90_000 * 2 + ANSWER


def test_a_route_remembers_a_limited_number_of_bounds():
    route, sizes = route_to(), []
    for limit in range(1, BOUNDS_KEPT_MAX + 2):
        assert reserved(route, {"max_tokens": limit}, text_in="system") == 2115 * 2 + limit * 10
        sizes.append(len(route.cost_bounds))
    assert max(sizes) == BOUNDS_KEPT_MAX


def test_the_free_part_of_a_route_has_its_free_targets_or_else_all():
    paid, free = route_to(), route_to("openai/free", {"input_mtok": 0})
    assert free_part(call_of(Route("both", paid.members + free.members))).members == free.members
    assert free_part(call_of(paid)) is paid


def test_no_amount_exceeds_a_million_dollars():
    assert reserved(route_to(), {"max_tokens": 10**9, "n": 10**9}) == MILLION_USD
    assert charged(route_to(), Usage(10**18)) == MILLION_USD
    assert charged(route_to(), Usage(cost_nano_usd=10**30)) == MILLION_USD


@pytest.mark.parametrize(
    ("endpoint", "kinds", "cost"),
    [
        ("chat", (), 100 * 10),
        ("images/generations", (), 100 * 40),
        ("images/generations", (("output_image_tokens", 70),), 70 * 40 + 30 * 10),
    ],
)
def test_output_of_the_images_api_costs_as_a_picture_unless_the_report_splits_it(endpoint, kinds, cost):
    assert charged(route_to(prices=TEXT | {"output_image_mtok": 40}), Usage(0, 100, kinds=kinds), {}, endpoint) == cost


@pytest.mark.parametrize(
    ("asked", "served", "tokens_cost"),
    [(None, "", 4000), ("us", "", 4400), (None, "us", 4400), ("us", "global", 4000), (["us"], "", 4000)],
)
def test_a_region_raises_the_cost_of_tokens_but_no_fee(asked, served, tokens_cost):
    usage = Usage(1000, written_tokens=1000, kinds=(("cache_write_1h_tokens", 1000), ("web_searches", 1)), geo=served)
    assert charged(route_to("anthropic/m", CACHE | SEARCH), usage, {"inference_geo": asked}) == tokens_cost + 10_000


@pytest.mark.parametrize(("ttl", "marker"), [("5m", MINUTES), ("1h", HOUR)])
def test_the_gateways_own_cache_markers_are_reserved_like_a_clients(ttl, marker):
    plain, marking = route_to("anthropic/claude-x", CACHE), route_to("anthropic/claude-x", CACHE)
    marking.members[0].target.provider.cache_markers = ttl
    assert reserved(marking, LIMIT) == reserved(plain, LIMIT | marker) > reserved(plain, LIMIT)
