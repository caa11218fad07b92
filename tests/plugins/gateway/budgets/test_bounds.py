"""A reservation covers the dearest bill that a request can get, and little more. Real tokenizers made the counts."""

import json

import pytest

from plugins.gateway.config.settings import Settings
from plugins.gateway.core.estimate import WEIGHED_BYTES_MAX, estimate_prompt
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.text_tokens import json_tokens_max, text_tokens_max
from plugins.gateway.core.usage import Usage, estimate_tokens
from plugins.gateway.providers.targets import Targets
from plugins.gateway.responses.state import ResponseState
from plugins.gateway.responses.store import ResponseStore, StoredResponse
from plugins.gateway.upstream.calls import Call
from plugins.gateway.upstream.cost_bounds import cost_max, cost_of
from tests.plugins.gateway.budgets.texts import RECORDED, generated, written

COUNTS = json.loads(RECORDED.read_text())
TEXTS = generated(9) | written()
PRICES = {"input": 4, "output": 20, "cache_write": 5, "cache_write_1h": 8}
SETTINGS = {"providers": {"anthropic": {}, "openai": {}}, "prices": {"claude-next": PRICES, "gpt-next": PRICES}}
TARGETS = Targets(Settings.model_validate({"providers_from_environment": False, **SETTINGS}), ())


def reserved_micro_usd(model, text, more=(), targets=TARGETS, **part):
    body = {"max_tokens": 1, "messages": [{"role": "user", "content": [{"type": "text", "text": text, **part}]}]}
    body.update(more)
    raw = normal_form(body)
    call = Call("id", "chat", targets.resolve(model), body, raw, False, "key", 0)
    call.prompt_tokens = estimate_prompt(body, raw)
    assert cost_max(call, is_rough=True) >= cost_max(call)
    return cost_max(call) / 1000


def test_reservation_covers_the_real_tokens_of_every_kind_of_text():
    for kind, text in TEXTS.items():
        assert text_tokens_max(text.encode()) >= COUNTS[kind], kind
        assert reserved_micro_usd("anthropic/claude-next", text) >= 4 * COUNTS[kind], kind


@pytest.mark.parametrize("kind", ["prose", "code"])
@pytest.mark.parametrize(
    ("model", "part", "price"),
    [
        ("anthropic/claude-next", {}, 4),
        ("anthropic/claude-next", {"cache_control": {"type": "ephemeral"}}, 5),
        ("anthropic/claude-next", {"cache_control": {"type": "ephemeral", "ttl": "1h"}}, 8),
        ("openai/gpt-next", {}, 5),
    ],
)
def test_ordinary_text_reserves_at_most_half_more_than_its_dearest_bill(kind, model, part, price):
    assert 1 <= reserved_micro_usd(model, TEXTS[kind] * 10, **part) / (10 * COUNTS[kind] * price) <= 1.5


def test_only_a_marker_reserves_for_a_cache_write():
    text = TEXTS["prose"] * 10
    plain = reserved_micro_usd("anthropic/claude-next", text)
    marked = reserved_micro_usd("anthropic/claude-next", text, cache_control={"type": "ephemeral"})
    quoted = reserved_micro_usd("anthropic/claude-next", text + '"cache_control":{"ttl":"1h"}')
    assert (marked / plain, quoted / plain) == pytest.approx((1.25, 1), abs=0.01)


@pytest.mark.parametrize(("model", "factor"), [("anthropic/claude-next", 1.1), ("openai/gpt-next", 1)])
def test_anthropics_surcharge_for_a_region_is_reserved(model, factor):
    us, anywhere = (reserved_micro_usd(model, TEXTS["prose"] * 10, {"inference_geo": geo}) for geo in ("us", "global"))
    assert us / anywhere == pytest.approx(factor, abs=0.01)


def test_escapes_weigh_as_the_text_that_they_stand_for():
    for text in ("".join(map(chr, range(1000))), 'C:\\new\\users\\N{x}\\u20ac "é😀"\r\n\\' * 50):
        assert json_tokens_max(normal_form({"a": text})) == text_tokens_max(f'{{"a":"{text}"}}'.encode())


def targets_with(overrides):
    models = {"m": {"targets": ["anthropic/claude-next"], "overrides": overrides}}
    return Targets(Settings.model_validate({"providers_from_environment": False, **SETTINGS, "models": models}), ())


@pytest.mark.parametrize("how", ["set", "default"])
@pytest.mark.parametrize(
    ("given", "factor"),
    [
        ({"cache_control": {"type": "ephemeral"}}, 1.25),
        ({"cache_control": {"type": "ephemeral", "ttl": "1h"}}, 2),
        ({"inference_geo": "us"}, 1.1),
        ({"top_k": 5}, 1),
    ],
)
def test_a_price_that_the_configuration_raises_is_reserved(how, given, factor):
    text = TEXTS["prose"] * 10
    plain, raised = (reserved_micro_usd("m", text, targets=targets_with(each)) for each in ({}, {how: given}))
    assert raised / plain == pytest.approx(factor, abs=0.01)


def test_a_tier_that_the_configuration_sets_is_reserved_and_billed_as_if_the_client_had_asked():
    def figures(overrides, **asked):
        settings = {"providers_from_environment": False, "providers": {"openai": {"overrides": {"*": overrides}}}}
        route = Targets(Settings.model_validate(settings), ()).resolve("openai/gpt-4o")
        body = {"max_tokens": 1000, "messages": [], "store": False, **asked}
        call = Call("id", "chat", route, body, normal_form(body), False, "key", 0)
        return cost_max(call), cost_of(call, route.members[0].target, Usage(1000, 1000))

    configured = figures({"set": {"service_tier": "priority"}})
    assert configured == figures({}, service_tier="priority")
    assert all(dear > plain for dear, plain in zip(configured, figures({}), strict=True))


def test_a_recording_for_a_model_with_overrides_reserves_as_without_them():
    body = {"lead": b"\xff\xfb" * 1000}
    routes = (targets_with(each).resolve("m") for each in ({}, {"set": {"inference_geo": "us"}}))
    plain, overridden = (
        cost_max(Call("id", "audio/transcriptions", each, body, b"", False, "key", 0)) for each in routes
    )
    assert overridden == plain > 0


def test_a_marker_counts_in_a_prompt_that_is_too_long_to_weigh():
    text, marker = "a" * WEIGHED_BYTES_MAX, {"cache_control": {"type": "ephemeral", "ttl": "1h"}}
    plain, marked = (reserved_micro_usd("anthropic/claude-next", text, **part) for part in ({}, marker))
    assert marked / plain == pytest.approx(2, abs=0.01)


def test_a_marker_counts_in_the_stored_turns_of_a_conversation():
    def reserved(**part):
        items = [{"role": "user", "content": [{"type": "input_text", "text": TEXTS["prose"] * 10, **part}]}]
        earlier = StoredResponse("resp_1", "key", None, "", (), normal_form(items), b"{}")
        body = {"max_output_tokens": 1, "previous_response_id": "resp_1", "input": []}
        call = Call(
            "id", "responses", TARGETS.resolve("anthropic/claude-next"), body, normal_form(body), False, "key", 0
        )
        call.state = ResponseState(ResponseStore(None), "key", "resp_1", (earlier,), (), [])
        call.prompt_tokens = estimate_tokens(earlier.size)
        return cost_max(call)

    assert reserved(cache_control={"type": "ephemeral", "ttl": "1h"}) / reserved() == pytest.approx(2, abs=0.01)
