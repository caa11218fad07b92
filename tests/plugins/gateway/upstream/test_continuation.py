"""Gemini sends a long answer in parts, and bills each request by itself."""

from contextlib import suppress
from itertools import product

import httpx
import pytest
from pydantic_core import to_json

from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.targets import Targets
from plugins.gateway.upstream.calls import Call
from plugins.gateway.upstream.continuation import PARTS_MAX
from plugins.gateway.upstream.cost_bounds import cost_max
from tests.plugins.gateway.kit import AS_ADMIN, events_of
from tests.plugins.gateway.lessons.kit import PATHS, open_site, send

MODEL = "gemini/gemini-4-neon"
PRICES = {MODEL: {"input": 1, "output": 10}}
LIMITS = {"chat": "max_tokens", "responses": "max_output_tokens", "messages": "max_tokens"}


def part(text, reason, prompt, thoughts, token=None):
    candidate = {"content": {"role": "model", "parts": [{"text": text}]}, "finishReason": reason}
    usage = {"promptTokenCount": prompt, "thoughtsTokenCount": thoughts}
    return {"candidates": [candidate | ({"continuationToken": token} if token else {})], "usageMetadata": usage}


PARTS = {
    None: part("", "CONTINUATION", 100, 30_000, "b25l"),
    "b25l": part("The proof ", "CONTINUATION", 30_100, 30_000, "dHdv"),
    "dHdv": part("holds.", "STOP", 60_100, 5),
}


def answering(parts):
    async def answer(asked):
        content = to_json(parts[asked.body.get("continuationToken")])
        if "stream" in asked.path:
            await send(asked, b"data: %b\n\n" % content, "text/event-stream")
        else:
            await send(asked, content)

    return answer


@pytest.mark.parametrize(("api", "stream"), list(product(PATHS, (False, True))))
async def test_the_client_gets_one_answer_and_pays_for_all_parts(tmp_path, api, stream):
    async with open_site(tmp_path, prices=PRICES) as site:
        site.answer = answering(PARTS)
        bills = bills_of(site)
        usage = {"stream_options": {"include_usage": True}} if stream and api == "chat" else {}
        response = await site.ask(MODEL, api, stream=stream, **{LIMITS[api]: 128_000}, **usage)
    first, *others = (asked.body for asked in response.sent)
    assert others == [first | {"continuationToken": token} for token in ("b25l", "dHdv")]
    assert all(text in response.text for text in ("The proof ", "holds.", "90300", "60005"))
    assert stream or "The proof holds." in response.text
    assert not any(word in response.text for word in ("pause_turn", '"length"', '"incomplete"'))
    assert sum(bills) == 90_300 * 1000 + 60_005 * 10_000


def bills_of(site):
    """The list to which each bill adds its nano-dollars."""
    bills = []
    site.house.gateway.telemetry.bill = lambda bill: bills.append(bill.nano_usd)
    return bills


@pytest.mark.parametrize("stream", [False, True])
async def test_a_failed_part_is_an_error_and_the_earlier_ones_are_billed_once(tmp_path, stream):
    async with open_site(tmp_path, prices=PRICES, retries={"attempts_max": 1}) as site:
        site.answer = answering(PARTS)
        busy = 503, {"error": {"message": "overloaded"}}
        site.refuse = lambda asked: busy if asked.body.get("continuationToken") == "dHdv" else None
        bills = bills_of(site)
        body = {"model": MODEL, "messages": [{"role": "user", "content": "Prove it."}], "stream": stream}
        async with site.house.http.stream("POST", PATHS["chat"], json=body, headers=AS_ADMIN) as response:
            text = await readable_part_of(response)
    assert "error" in events_of(text)[-1] if stream else response.status_code == 503
    assert sum(bills) == 30_200 * 1000 + 60_000 * 10_000


async def readable_part_of(response):
    """A stream that ends with an error lacks its last chunk."""
    text = ""
    with suppress(httpx.RemoteProtocolError):
        async for more in response.aiter_text():
            text += more
    return text


@pytest.mark.parametrize("stream", [False, True])
@pytest.mark.parametrize(("thoughts", "requests"), [(50_000, 3), (1, PARTS_MAX)])
async def test_an_answer_that_never_ends_stops_at_its_limit(tmp_path, stream, thoughts, requests):
    endless = part("more", "CONTINUATION", 100, thoughts, "b25l")
    async with open_site(tmp_path) as site:
        site.answer = answering({None: endless, "b25l": endless})
        response = await site.ask(MODEL, stream=stream, max_tokens=128_000)
    assert (len(response.sent), '"finish_reason":"length"' in response.text) == (requests, True)


@pytest.mark.parametrize(
    ("model", "stream", "read_again"),
    [(MODEL, False, 32_768 + 65_536 + 98_304), (MODEL, True, 65_536), ("gemini/gemini-3.8-flash", False, 0)],
)
def test_a_budget_reserves_the_parts_that_read_the_answer_again(model, stream, read_again):
    settings = {"providers_from_environment": False, "providers": {"gemini": {}}}
    targets = Targets(Settings.model_validate(settings | {"prices": {model: {"input": 1, "output": 0}}}), ())
    body = {"messages": [], "max_tokens": 128_000}
    call = Call("id", "chat", targets.resolve(model), body, b"{}", stream, "key", 0)
    assert read_again <= cost_max(call) / 1000 < read_again + 1000
