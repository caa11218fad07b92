"""The request log, the header, the observers and the key's spend name the same cost for a request."""

import pytest
import trio

from tests.plugins.gateway.extension.kit import BOB, open_extended
from tests.plugins.gateway.kit import AS_ADMIN
from tests.plugins.gateway.scripted import HELLO, open_scripted
from tests.waiting import eventually

CHAT = "/v1/chat/completions"
cached_or_not = pytest.mark.parametrize("temperature", [0, 1])


@pytest.fixture
async def opened(tmp_path):
    prices = {f"{name}/m": {"input": 1, "output": 1000} for name in "ab"}
    async with open_extended(tmp_path, prices=prices) as (house, providers, probe):
        house.http.headers["authorization"] = f"Bearer {BOB}"
        yield house, providers, probe


async def agreed_cost(house, probe, requests=1):
    await eventually(lambda: len(probe.calls) == requests and probe.charges)
    await house.settled()
    del house.http.headers["authorization"]
    logged = (await house.http.get("/api/gateway/requests")).json()["requests"]
    cost = sum(charge.cost_usd for charge in probe.charges)
    assert cost > 0
    assert sum(each["cost_usd"] for each in logged) == pytest.approx(cost)
    assert sum(call.cost_usd for call in probe.calls) == pytest.approx(cost)
    assert house.gateway.admission.by_name["bob"].spending.spent_nano_usd / 1e9 == pytest.approx(cost)
    return pytest.approx(cost)


@cached_or_not
@pytest.mark.parametrize("path", [CHAT, "/v1/messages", "/v1/responses"])
async def test_a_stopped_stream_costs_a_token_per_four_bytes(opened, path, temperature):
    house, providers, probe = opened

    async def stall(asked):
        for text in ["长城长城"] * 10 + ["last"]:
            await asked.chunk(text)
        await asked.hang()

    providers.scripts["a"] = stall
    body = {"input": "hello"} if "responses" in path else {"messages": HELLO, "max_tokens": 99}
    body |= {"model": "a/m", "stream": True, "temperature": temperature}
    async with await trio.open_tcp_stream("127.0.0.1", house.http.base_url.port) as stream:
        request, received = house.http.build_request("POST", path, json=body, headers=AS_ADMIN), b""
        head = b"".join(b"%b: %b\r\n" % pair for pair in request.headers.raw)
        await stream.send_all(b"POST %b HTTP/1.1\r\n%b\r\n%b" % (path.encode(), head, request.content))
        while b'"last"' not in received:
            received += await stream.receive_some()
    await agreed_cost(house, probe)
    assert (probe.calls[0].status, probe.calls[0].output_tokens) == (499, 31)


@cached_or_not
@pytest.mark.parametrize("model", ["ab", "a/m"])
async def test_failed_attempts_count(opened, model, temperature):
    house, providers, probe = opened
    broken = {"choices": [{"finish_reason": "error"}], "usage": {"prompt_tokens": 5, "completion_tokens": 7}}
    providers.scripts["a"] = lambda asked: asked.whole(200, broken)
    answer = await house.http.post(CHAT, json={"model": model, "messages": HELLO, "temperature": temperature})
    cost = await agreed_cost(house, probe)
    assert len(probe.charges) > 1
    assert float(answer.headers["x-quartet-cost-usd"]) == cost if model == "ab" else answer.status_code == 502


async def test_a_shared_call_counts_once_although_its_first_client_has_left(opened):
    house, providers, probe = opened
    has_left = trio.Event()

    async def answer_late(asked):
        await asked.chunk("Well")
        await has_left.wait()
        await asked.answer()

    providers.scripts["a"] = answer_late
    body = {"model": "a/m", "messages": HELLO, "temperature": 0, "stream": True}
    async with (
        house.http.stream("POST", CHAT, json=body) as first,
        house.http.stream("POST", CHAT, json=body) as second,
    ):
        await first.aclose()
        await eventually(lambda: house.gateway.telemetry.in_flight == 1)
        has_left.set()
        await second.aread()
    await agreed_cost(house, probe, requests=2)
    assert [call.request_id for call in probe.calls if call.cost_usd] == [probe.charges[0].request_id]


@pytest.mark.parametrize("stream", [False, True])
async def test_a_background_response_counts(opened, stream):
    house, _, probe = opened
    await house.http.post("/v1/responses", json={"model": "a/m", "input": "hi", "background": True, "stream": stream})
    await agreed_cost(house, probe)


async def test_a_shadow_copy_has_its_own_entry(tmp_path):
    models = {"watched": {"targets": ["a/m"], "shadow": "b/m"}}
    async with open_scripted(tmp_path, models=models, prices={"m": {"input": 1, "output": 1}}) as (house, providers):
        await house.http.post(CHAT, json={"model": "watched", "messages": HELLO})
        await eventually(lambda: len(providers.asked) == 2)
        await house.settled()
        logged = (await house.http.get("/api/gateway/requests")).json()["requests"]
        assert {each["model"]: each["target"] for each in logged} == {"watched": "a/m", "watched:shadow": "b/m"}
        spent = (await house.http.get("/api/gateway/spend")).json()["total"]["cost_usd"]
        assert sum(each["cost_usd"] for each in logged) == pytest.approx(spent)
