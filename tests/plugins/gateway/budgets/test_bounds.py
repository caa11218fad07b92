"""A reservation covers the dearest bill that a request can get, and little more. Real tokenizers made the counts."""

import json

import pytest

from plugins.gateway.config.settings import Settings
from plugins.gateway.core.estimate import estimate_prompt
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.text_tokens import json_tokens_max, text_tokens_max
from plugins.gateway.providers.targets import Targets
from plugins.gateway.upstream.calls import Call
from plugins.gateway.upstream.cost_bounds import cost_max
from tests.plugins.gateway.budgets.texts import RECORDED, generated, written

COUNTS = json.loads(RECORDED.read_text())
TEXTS = generated(9) | written()
PRICES = {"input": 4, "output": 20, "cache_write": 5, "cache_write_1h": 8}
SETTINGS = {"providers": {"anthropic": {}, "openai": {}}, "prices": {"claude-next": PRICES, "gpt-next": PRICES}}
TARGETS = Targets(Settings.model_validate({"providers_from_environment": False, **SETTINGS}), ())


def reserved_micro_usd(model, text, more=(), **part):
    body = {"max_tokens": 1, "messages": [{"role": "user", "content": [{"type": "text", "text": text, **part}]}]}
    body.update(more)
    raw = normal_form(body)
    call = Call("id", "chat", TARGETS.resolve(model), body, raw, False, "key", 0)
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
