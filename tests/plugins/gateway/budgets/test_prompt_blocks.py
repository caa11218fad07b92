"""A prompt that is weighed in blocks keeps its bound, and an agent's next turn weighs only what is new."""

from random import Random

import pytest

from plugins.gateway.core import prompt_blocks
from plugins.gateway.core.estimate import weigh_request
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.prompt_blocks import ASKS_TO_CACHE, BLOCK_BYTES_MIN, NAMES_AN_HOUR, weigh_prompt
from plugins.gateway.core.text_tokens import json_tokens_max
from tests.examples import seeds
from tests.plugins.gateway.budgets.texts import generated, written

TEXTS = generated(9) | written()
PIECES = ['},{"', "},{", "\\", "\\\\", '"', "\n", "\x01", "é😀", "\\u20ac", "\\N{", "the order ", "Zq7"]


@pytest.fixture
def weighed(monkeypatch):
    """The sizes of all blocks that get weighed, in a process that remembers none yet."""
    sizes = []

    def counting(weigh):
        return lambda block: sizes.append(len(block)) or weigh(block)

    prompt_blocks._place_of.cache_clear()
    for name in ("json_tokens_max", "text_tokens_max"):
        monkeypatch.setattr(prompt_blocks, name, counting(getattr(prompt_blocks, name)))
    return sizes


def merged(messages):
    tools = [{"type": "function", "function": {"name": f"tool_{n}", "description": "Read. " * 200}} for n in range(20)]
    body = {"messages": messages, "tools": tools}
    raw = normal_form(body)
    return len(raw) - weigh_request(body, raw, len(raw)).tokens


@pytest.mark.parametrize("seed", seeds(50))
def test_blocks_add_at_most_two_tokens_each_to_the_bound_of_the_whole_prompt(seed):
    random = Random(seed)
    texts = ["".join(random.choices(PIECES, k=random.randrange(1500))) + TEXTS["prose"][:2000] for _ in range(20)]
    raw = normal_form({"messages": [{"role": "user", "content": text + random.choice(PIECES)} for text in texts]})
    whole, blocks_max = json_tokens_max(raw), len(raw) // BLOCK_BYTES_MIN + 1
    assert whole <= weigh_prompt(raw).tokens <= whole + 2 * blocks_max


def test_each_turn_of_an_agent_weighs_only_its_news(weighed):
    messages = [{"role": "user", "content": f"{number} {TEXTS['code'][:2500]}"} for number in range(40)]
    picture = {"type": "image_url", "image_url": {"url": "data:image/png;base64," + "QUJD" * 20_000}}
    messages.insert(1, {"role": "user", "content": [picture]})
    merged(messages)
    assert sum(weighed) > 200_000
    for number in range(10):
        weighed.clear()
        messages.append({"role": "tool", "content": TEXTS["prose"][: 300 * number]})
        remembered = merged(messages)
        assert sum(weighed) < 40_000 if number < 2 else sum(weighed) < 10_000
    prompt_blocks._place_of.cache_clear()
    assert merged(messages) == remembered


def test_a_changed_message_of_the_same_length_is_weighed_again():
    cheap, dear = ([{"role": "user", "content": text * 1000}, {"role": "user"}] for text in ("the ", "Zq7#"))
    assert merged(cheap) - merged(dear) > 2000


@pytest.mark.parametrize(
    ("members", "markers"),
    [
        ({}, 0),
        ({"name": '"cache_control":{"ttl":"1h"}'}, 0),
        ({"cache_control": {"type": "ephemeral"}}, ASKS_TO_CACHE),
        ({"prompt_cache_breakpoint": {}}, ASKS_TO_CACHE),
        ({"cache_control": {"ttl": "1h"}}, ASKS_TO_CACHE | NAMES_AN_HOUR),
        ({"cache_control": {"between": [{"text": "a" * 3000}] * 3, "ttl": "1h"}}, ASKS_TO_CACHE | NAMES_AN_HOUR),
    ],
)
@pytest.mark.parametrize("place", [0, 5, 9])
def test_a_cache_marker_counts_in_any_block_and_in_every_turn(members, markers, place):
    messages = [{"role": "user", "content": TEXTS["prose"][:2500]} for _ in range(10)]
    messages[place] |= members
    for _ in range(3):
        assert weigh_prompt(normal_form({"messages": messages})).markers == markers
        messages.append({"role": "user", "content": "Go on."})
