"""Requests that wait for open reservations, and what a key can still do when its budget is spent."""

import json

import pytest
import trio

from host.api import ServiceUnavailable
from plugins.gateway.budgets.books import MemoryBook
from plugins.gateway.config.settings import Settings
from tests.plugins.gateway.batch.kit import CHAT, as_file, line, upload
from tests.plugins.gateway.budgets.kit import ask, metered
from tests.plugins.gateway.budgets.meter import question
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.keys.limits_kit import outcome
from tests.waiting import eventually

ECHO = {"model": "simulated/echo", "messages": [{"role": "user", "content": "hi"}]}


async def blocked_key(house, meter, nursery):
    """A key whose whole budget is reserved by a cheap request, until the meter opens."""
    key = await make(house, "ann", budget_usd=0.05)
    meter.is_open.clear()
    nursery.start_soon(ask, house, key, question("ann", words=1, tokens=1))
    await eventually(lambda: meter.requests["ann"] == 1)
    return key


async def waiting(house, nursery, key, body, answers, **headers):
    """Start a request, and return when it is in the queue."""

    async def collect():
        answers.append(await ask(house, key, body, **headers))

    budgets = house.gateway.keys.budgets
    before = budgets.waiting_count
    nursery.start_soon(collect)
    await eventually(lambda: budgets.waiting_count > before)


def test_default_wait_is_longer_than_the_timeout_of_the_sdks():
    assert Settings().limits.wait > 600


async def test_waiting_requests_go_out_in_their_order(tmp_path, meter):
    async with metered(tmp_path, meter) as house, trio.open_nursery() as nursery:
        key = await blocked_key(house, meter, nursery)
        for number in range(5):
            await waiting(house, nursery, key, question(str(number), words=1, tokens=1), [])
        meter.is_open.set()
    assert list(meter.requests) == ["ann", *"01234"]


async def test_wait_does_not_shorten_the_time_of_the_provider(tmp_path, meter):
    answers = []
    async with metered(tmp_path, meter, clocks={"total": 2}) as house, trio.open_nursery() as nursery:
        key = await make(house, "ann", budget_usd=0.05)
        held = await house.gateway.keys.budgets.reserve([house.gateway.admission.by_name["ann"]], 10**9)
        await waiting(house, nursery, key, question("ann"), answers)
        await trio.sleep(2)
        held.release()
    assert outcome(answers[0]) == "answered"


async def test_client_with_a_timeout_learns_the_reason_and_a_stream_is_kept_alive(tmp_path, meter):
    short = {"x-stainless-timeout": "1"}
    clocks = {"keepalive": 0.2}
    async with metered(tmp_path, meter, clocks=clocks) as house, trio.open_nursery() as nursery:
        key = await blocked_key(house, meter, nursery)
        headers = {"x-api-key": key, **short}
        async with house.http.stream("POST", CHAT, json=ECHO | {"stream": True}, headers=headers) as stream:
            assert outcome(await ask(house, key, question("ann"), **short)) == "budget_reserved"
            meter.is_open.set()
            events = await stream.aread()
    assert events.startswith(b": keep-alive")
    assert events.endswith(b"[DONE]\n\n")


@pytest.mark.parametrize(
    ("method", "change", "expected"),
    [
        ("DELETE", None, "invalid_api_key"),
        ("PATCH", {"budget_usd": 0}, "insufficient_quota"),
        ("PATCH", {"budget_usd": None}, "answered"),
    ],
)
async def test_change_of_a_key_applies_to_its_waiting_requests(tmp_path, meter, method, change, expected):
    answers = []
    async with metered(tmp_path, meter) as house, trio.open_nursery() as nursery:
        await waiting(house, nursery, await blocked_key(house, meter, nursery), ECHO, answers)
        (await house.http.request(method, "/api/gateway/keys/ann", json=change)).raise_for_status()
        await eventually(lambda: answers != [])
        meter.is_open.set()
    assert outcome(answers[0]) == expected


async def test_waiting_request_outlasts_a_short_outage_of_the_book(tmp_path, meter, monkeypatch):
    answers, failures = [], []

    async def refuse(*_):
        failures.append(1)
        raise ServiceUnavailable("away")

    async with metered(tmp_path, meter) as house, trio.open_nursery() as nursery:
        await waiting(house, nursery, await blocked_key(house, meter, nursery), ECHO, answers)
        with monkeypatch.context() as patch:
            patch.setattr(MemoryBook, "settle", refuse)
            await eventually(lambda: len(failures) > 1)
        meter.is_open.set()
    assert outcome(answers[0]) == "answered"


async def started_batch(house, key):
    file = (await upload(house, key, as_file([line(0)]))).json()
    wanted = {"input_file_id": file["id"], "endpoint": CHAT, "completion_window": "24h"}
    return await house.http.post("/v1/batches", json=wanted, headers={"x-api-key": key})


async def ended_batch(house, key, batch):
    while batch["status"] != "completed":
        await trio.sleep(0.05)
        batch = (await house.http.get(f"/v1/batches/{batch['id']}", headers={"x-api-key": key})).json()
    return batch


@pytest.mark.slow
async def test_batch_waits_for_reservations_and_lets_other_batches_pass(tmp_path, meter):
    async with metered(tmp_path, meter, batches={"concurrency": 1}) as house, trio.open_nursery() as nursery:
        key, other = await blocked_key(house, meter, nursery), await make(house, "bob")
        batch = (await started_batch(house, key)).json()
        await eventually(lambda: house.gateway.keys.budgets.waiting_count == 1)
        await ended_batch(house, other, (await started_batch(house, other)).json())
        meter.is_open.set()
        assert (await ended_batch(house, key, batch))["request_counts"]["completed"] == 1


async def test_spent_budget_stops_only_what_costs_money(tmp_path, meter):
    config = {"prices": {"free": {"input": 0}}, "models": {"either": ["meter/m", "meter/free"]}}
    async with metered(tmp_path, meter, **config) as house:
        key = await make(house, "ann", budget_usd=0.05)
        house.http.headers["x-api-key"] = key
        response = (await house.http.post("/v1/responses", json={"model": "simulated/echo", "input": "hi"})).json()
        batch = await ended_batch(house, key, (await started_batch(house, key)).json())
        cached = question("ann") | {"temperature": 0}
        assert outcome(await ask(house, key, cached)) == "answered"

        later = {"model": "simulated/echo", "input": "more", "background": True}
        paid = [await ask(house, key, ECHO), await house.http.post("/v1/responses", json=later)]
        assert {outcome(each) for each in (*paid, await started_batch(house, key))} == {"insufficient_quota"}

        stored, output = f"/v1/responses/{response['id']}", f"/v1/files/{batch['output_file_id']}"
        free = [
            *(("GET", path, None) for path in ("/v1/models", "/v1/models/simulated/echo", "/v1/files", "/v1/batches")),
            *(("GET", path, None) for path in (stored, f"{stored}/input_items", output, f"{output}/content")),
            ("POST", "/v1/messages/count_tokens", ECHO),
            ("POST", "/v1/responses/input_tokens", {"model": "simulated/echo", "input": "hi"}),
            *(("POST", CHAT, cached | {"model": model}) for model in ("meter/m", "meter/free", "either")),
            *(("DELETE", path, None) for path in (stored, output)),
        ]
        for method, path, body in free:
            assert (await house.http.request(method, path, json=body)).status_code == 200, (path, json.dumps(body))
        for path in (f"/v1/batches/{batch['id']}/cancel", f"{stored}/cancel"):
            assert (await house.http.post(path)).status_code != 429
