"""Customers and tags reach the spend, the request log and the observers from every API, and go nowhere else."""

import json

import pytest
import trio
from anthropic import Anthropic
from openai import OpenAI

from plugins.gateway.core.labels import NO_LABELS, stored_name
from tests.plugins.gateway.admin.labels_kit import in_both_storages, logged, sums
from tests.plugins.gateway.batch.kit import as_file, line, upload
from tests.plugins.gateway.extension.kit import BOB, open_extended
from tests.plugins.gateway.keys.kit import STRANGER, make
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.realtime_kit import SimulatedRealtime, provider, section
from tests.plugins.gateway.scripted import HELLO, open_scripted
from tests.waiting import eventually

CHAT = "/v1/chat/completions"
ECHO = "simulated/echo"
OF_CLAUDE_CODE = json.dumps({"device_id": "d" * 64, "account_uuid": "", "session_id": "5" * 36})


def use_the_sdks(url, key):
    tagged = {"x-quartet-tags": "sdk"}
    with OpenAI(base_url=f"{url}/v1", api_key=key, default_headers=tagged) as client:
        client.chat.completions.create(model=ECHO, messages=HELLO, user="chat")
        list(client.chat.completions.create(model=ECHO, messages=HELLO, safety_identifier="stream", stream=True))
        client.post("/completions", body={"model": "a/m", "prompt": "hello", "user": "completion"}, cast_to=object)
        client.embeddings.create(model="a/m", input="hello", user="embedding")
        client.responses.create(model=ECHO, input="hello", safety_identifier="response")
        client.responses.create(model=ECHO, input="hello", user="background", background=True)
        client.images.edit(model="a/m", image=b"picture", prompt="brighter", user="form")
        named = {"x-litellm-customer-id": "header"}
        client.audio.transcriptions.create(model="a/m", file=b"sound", extra_headers=named)
    with Anthropic(base_url=url, api_key=key, default_headers=tagged) as claude:
        claude.messages.create(model=ECHO, max_tokens=9, messages=HELLO, metadata={"user_id": OF_CLAUDE_CODE})


async def test_the_sdks_name_customers_in_every_api(tmp_path):
    async with open_scripted(tmp_path) as (house, providers):

        async def answer(asked):
            choices = [{"index": 0, "text": "hi", "finish_reason": "stop"}]
            await (asked.whole(200, {"choices": choices}) if asked.path == "completions" else asked.answer())

        providers.scripts["a"] = answer
        await trio.to_thread.run_sync(use_the_sdks, house.url, await make(house, "app"))
        names = ["chat", "stream", "completion", "embedding", "response", "background", "form", "header"]
        names = sorted([*names, stored_name(OF_CLAUDE_CODE)])
        await eventually(lambda: house.gateway.telemetry.sequence == len(names))
        assert await sums(house, "customer,tag", "requests", sort="name") == [(name, "sdk", 1) for name in names]
        assert sorted(entry["customer"] for entry in await logged(house, tag="sdk")) == names
        assert [name for asked in providers.asked for name in asked.headers if "tags" in name or "cust" in name] == []


async def test_the_customer_who_caused_the_call_pays_and_a_shadow_too(tmp_path):
    models = {"watched": {"targets": ["a/m"], "shadow": "b/m"}}
    async with open_scripted(tmp_path, models=models) as (house, providers):
        has_joined = trio.Event()

        async def wait(asked):
            await has_joined.wait()
            await asked.answer()

        async def ask(user, model="a/m"):
            body = {"model": model, "messages": HELLO, "temperature": 0, "user": user}
            (await house.http.post(CHAT, json=body)).raise_for_status()

        providers.scripts["a"] = wait
        async with trio.open_nursery() as nursery:
            nursery.start_soon(ask, "first")
            await eventually(lambda: providers.asked)
            nursery.start_soon(ask, "joiner")
            await eventually(lambda: house.gateway.telemetry.in_flight == 2)
            await trio.testing.wait_all_tasks_blocked()
            has_joined.set()
        for user in ("later", "later", "first"):
            await ask(user)
        assert await sums(house, "customer", "requests") == [("first", 1)]
        assert sorted(entry["customer"] for entry in await logged(house)) == [
            "first",
            "first",
            "joiner",
            "later",
            "later",
        ]
        await ask("copied", "watched")
        await eventually(lambda: "b" in providers.names)
        expected = [("watched", "a/m", 1), ("watched", "b/m", 1)]
        assert await sums(house, "group,model", "requests", customer="copied") == expected


@pytest.mark.parametrize(
    "members",
    [
        {"user": "ann", "metadata": {"tags": ["body"]}},
        {"metadata": {"user_id": "ann"}, "tags": "body"},
        {"litellm_metadata": {"user": "ann", "tags": ["body", ""]}},
        {"extra_body": {"user": "ann", "metadata": {"tags": ["body"]}}},
    ],
)
async def test_litellms_members_name_labels_before_they_are_dropped(tmp_path, members):
    async with open_scripted(tmp_path, litellm_requests=True) as (house, providers):
        body = {"model": "a/m", "messages": HELLO, **members}
        (await house.http.post(CHAT, json=body, headers={"x-litellm-tags": "header"})).raise_for_status()
        assert await sums(house, "customer,tags", "requests") == [("ann", "body,header", 1)]
        assert "body" not in str(providers.asked[0].body)


@in_both_storages
async def test_a_batchs_lines_get_the_headers_that_created_it(tmp_path, postgres_url, use_postgres):
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as house:
        key = await make(house, "app")
        lines = [line(1), line(2, body={"model": ECHO, "messages": HELLO, "user": "own"})]
        file = (await upload(house, key, as_file(lines))).json()["id"]
        asked = {"input_file_id": file, "endpoint": CHAT, "completion_window": "24h"}
        for named in ({"x-quartet-tags": "night"}, {"x-quartet-customer": "Zoë".encode()}):
            batch = (await house.http.post("/v1/batches", json=asked, headers={"x-api-key": key, **named})).json()
            assert "labels" not in batch
            while (stored := await house.gateway.batches.store.batch("app", batch["id"])).status != "completed":  # noqa: ASYNC110
                await trio.sleep(0.02)
            assert stored.labels == NO_LABELS
        expected = [("", "night", 1), ("Zoë", "", 2), ("own", "night", 1)]
        assert await sums(house, "customer,tags", "requests", sort="name") == expected


async def test_a_request_over_its_rate_limit_names_its_customer(tmp_path):
    async with open_house(tmp_path) as house:
        headers = {"authorization": f"Bearer {await make(house, 'app', requests_per_minute=1)}"}
        for _ in range(2):
            await house.http.post(CHAT, json={"model": ECHO, "messages": HELLO, "user": "ann"}, headers=headers)
        assert [entry["status"] for entry in await logged(house, customer="ann")] == [429, 200]


async def test_observers_get_the_whole_bill(tmp_path):
    prices = {"a/m": {"input": 1, "output": 1, "when": [{"tier": "priority", "input": 2, "output": 2}]}}
    async with open_extended(tmp_path, prices=prices) as (house, providers, probe):
        usage = {"prompt_tokens": 9, "completion_tokens": 1, "prompt_tokens_details": {"cache_write_tokens": 4}}
        choice = {"index": 0, "message": {"role": "assistant", "content": "hi"}, "finish_reason": "stop"}
        headers = {"authorization": f"Bearer {BOB}", "x-quartet-tags": "red"}
        for asked_tier, served in (("priority", None), ("priority", "default"), ("unheard-of", None), (None, "flex")):
            document = {"choices": [choice], "usage": usage, "service_tier": served}
            providers.scripts["a"] = lambda asked, document=document: asked.whole(200, document)
            body = {"model": "ab", "messages": HELLO, "user": "ann", "service_tier": asked_tier}
            (await house.http.post(CHAT, json=body, headers=headers)).raise_for_status()
        await eventually(lambda: len(probe.calls) == 4)
        assert [charge.tier for charge in probe.charges] == ["priority", "", "", "flex"]
        assert {(each.customer, each.tags) for each in probe.calls + probe.charges} == {("ann", ("red",))}
        assert {(each.group, each.cache_write_tokens) for each in probe.charges} == {("ab", 4)}


async def test_a_realtime_session_has_its_labels_group_and_attempts(tmp_path):
    def talk(url, key):
        named = {"openai-safety-identifier": "ann", "x-quartet-tags": "red"}
        with (
            OpenAI(base_url=f"{url}/v1", api_key=key) as client,
            client.realtime.connect(model="voice", extra_headers=named) as connection,
        ):
            connection.response.create()
            next(event for event in connection if event.type == "response.done")

    async with (
        provider(SimulatedRealtime(refuses=503)) as first,
        provider(SimulatedRealtime()) as second,
        open_house(tmp_path, **section(tmp_path, first, second)) as house,
    ):
        await trio.to_thread.run_sync(talk, house.url, await make(house, "app"))
        await eventually(lambda: house.gateway.telemetry.requests["realtime", "bypass", 200])
        assert await sums(house, "customer,tag,group", "requests") == [("ann", "red", "voice", 1)]
        (entry,) = await logged(house, customer="ann")
        assert [(each["target"], each["status"]) for each in entry["attempts"]] == [("p0/m", 503), ("p1/m", 101)]


async def test_labels_reach_no_stranger_and_those_of_visitors_are_not_kept(tmp_path):
    async with open_house(tmp_path) as house:
        body, tagged = {"model": ECHO, "messages": HELLO, "user": "zelda"}, {"x-quartet-tags": "zelda"}
        visitor = tagged | STRANGER | {"x-admin-token": ""}
        (await house.http.post(CHAT, json=body, headers=visitor)).raise_for_status()
        assert await sums(house, "customer") == []
        assert "zelda" not in str(await logged(house))
        key = {"authorization": f"Bearer {await make(house, 'app')}"}
        (await house.http.post(CHAT, json=body, headers=tagged | key)).raise_for_status()
        await house.settled()
        for path in ("/api/gateway/stats", "/gateway", "/metrics"):
            assert "zelda" not in (await house.http.get(path)).raise_for_status().text
