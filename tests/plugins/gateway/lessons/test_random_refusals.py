"""Models that no rule knows refuse hints at random. Every request is answered, and the second one at once."""

from itertools import product
from random import Random

import pytest

from tests.plugins.gateway.lessons import wordings
from tests.plugins.gateway.lessons.kit import PATHS, TOOLS, open_site
from tests.plugins.gateway.lessons.wordings import EFFORTS, Quirks, hints_of

MODELS = 12
PREFIXES = {
    "openai": ("gpt-9-", "gpt-", ""),
    "anthropic": ("claude-", ""),
    "bedrock": ("us.anthropic.claude-", "acme."),
    "gemini": ("gemini-", "gemma-"),
    "mistral": ("mistral-", ""),
    "xai": ("grok-",),
    "groq": ("acme/",),
}


def request_of(api, random):
    effort = random.choice(EFFORTS)
    members = {"temperature": 0.3, "top_p": 0.9, "tools": TOOLS[api]}
    if api == "chat":
        members |= {"reasoning_effort": effort, "verbosity": "low", "presence_penalty": 0.1, "frequency_penalty": 0.2}
    elif api == "responses":
        members |= {"reasoning": {"effort": effort}, "text": {"verbosity": "low"}}
    else:
        thinking = random.choice(
            [{"type": "disabled"}, {"type": "adaptive"}, {"type": "enabled", "budget_tokens": 2000}]
        )
        members |= {"thinking": thinking, "output_config": {"effort": random.choice(EFFORTS[2:])}, "top_k": 40}
    return {name: value for name, value in members.items() if random.random() < 0.7}


def is_named(hint, left_out):
    words = {"effort": ("effort", "reasoning", "thinking"), "mode": ("effort", "reasoning", "thinking")}
    return any(word in name for name in left_out for word in words.get(hint, (hint, "text")))


@pytest.mark.parametrize("provider", wordings.WORDS)
async def test_every_request_is_answered_and_the_second_one_needs_no_repeat(tmp_path, provider):
    random = Random(provider)
    repeats = 0
    async with open_site(tmp_path, retries={"attempts_max": 1}, breaker={"failures": 1}) as site:
        for number in range(MODELS):
            name = "".join(random.choices("bcdfgkmnrstz", k=6))
            model = f"{provider}/{random.choice(PREFIXES[provider])}{name}-{number}"
            quirks = Quirks.drawn(random)
            site.refuse = lambda asked, quirks=quirks: wordings.refusal(asked, quirks)
            for api, stream in product(PATHS, (False, True)):
                members = request_of(api, random) | {"stream": stream}
                case = model, quirks, api, members
                first = await site.ask(model, api, **members)
                second = await site.ask(model, api, **members)
                assert (first.status_code, second.status_code) == (200, 200), (case, first.text)
                assert '"error":{' not in first.text, case
                assert [asked.body for asked in second.sent] == [first.sent[-1].body], case
                assert first.left_out == second.left_out, case
                assert first.headers["x-quartet-attempts"] == "1", case
                tried, taken = hints_of(first.sent[0].body), hints_of(first.sent[-1].body)
                for hint in tried:
                    assert tried[hint] == taken.get(hint) or is_named(hint, first.left_out), (hint, case)
                # Gemini does not say which penalty it refuses.
                for hint in {"temperature", "top_p"} & members.keys() - quirks.refused:
                    assert taken[hint] == members[hint], (hint, case)
                assert "tools" not in members or "stock" in str(first.sent[-1].body), case
                repeats += len(first.sent) - 1
        assert all(target.breaker.state == "closed" and not target.failures for target in targets_of(site))
    assert repeats > MODELS


def targets_of(site):
    return site.house.gateway.current.targets.known()
