"""A key's id, its rotation and its pause, with Postgres and in memory."""

import sys
import time
from functools import partial
from pathlib import Path

import pytest
import trio

from tests.plugins.gateway.batch.kit import CHAT, as_file, line, upload
from tests.plugins.gateway.keys.kit import ask, make
from tests.plugins.gateway.kit import open_house
from tests.waiting import eventually

KEYS = "/api/gateway/keys"
HANDSHAKE = {
    "connection": "Upgrade",
    "upgrade": "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": "AAAAAAAAAAAAAAAAAAAAAA==",
}
TOOL_SERVER = [sys.executable, str(Path(__file__).parents[1] / "mcp_peer.py")]


@pytest.fixture(params=["postgres", "memory"])
def opened(request, tmp_path):
    if request.param == "memory":
        return partial(open_house, tmp_path)
    return partial(open_house, tmp_path, postgres_url=request.getfixturevalue("postgres_url"), use_postgres=True)


async def files_of(house, secret):
    answer = await house.http.get("/v1/files", headers={"x-api-key": secret})
    return [each["filename"] for each in answer.raise_for_status().json()["data"]]


async def statuses(house, *secrets):
    return [(await ask(house, secret)).status_code for secret in secrets]


async def rotate(house, name, **body):
    return (await house.http.post(f"{KEYS}/{name}/rotate", json=body)).raise_for_status().json()["key"]


async def listed(house):
    return (await house.http.get(KEYS)).json()["keys"]


async def test_a_rotated_key_keeps_what_a_new_key_of_its_name_does_not_get(opened):
    async with opened() as house:
        first = await make(house, "intern", budget_usd=1, requests_per_minute=100)
        await upload(house, first, b"private notes", "user_data")
        await ask(house, first)
        refused = await house.http.post(KEYS, json={"name": "intern"})
        assert (refused.status_code, "keys rotate intern" in refused.text) == (409, True)

        second = await rotate(house, "intern")
        [key] = await listed(house)
        assert (key["id"], key["spent_usd"] > 0, await files_of(house, second)) == ("intern", True, ["a.jsonl"])
        assert "was rotated" in (await ask(house, first)).text

        await house.http.delete(f"{KEYS}/intern")
        made = (await house.http.post(KEYS, json={"name": "intern", "budget_usd": 1})).json()
        [key] = await listed(house)
        assert made["id"] == key["id"] != "intern"
        assert "keys rotate" in made["warning"]
        assert (key["spent_usd"], await files_of(house, made["key"])) == (0, [])
        assert await statuses(house, first, second, made["key"]) == [401, 401, 200]


async def test_a_name_stays_used_after_a_restart(opened):
    async with opened() as house:
        await make(house, "app")
        await house.http.delete(f"{KEYS}/app")
    async with opened() as house:
        await make(house, "app")
        assert (await listed(house))[0]["id"].startswith("app~")


async def test_old_secrets_work_until_the_overlap_ends(opened, monkeypatch):
    async with opened() as house:
        secrets = [await make(house, "app")]
        secrets += [await rotate(house, "app", overlap="7d"), await rotate(house, "app", overlap="1h")]
        assert await statuses(house, *secrets) == [200, 200, 200]
        with monkeypatch.context() as later:
            later.setattr(time, "time", partial(float, time.time() + 3601))
            assert await statuses(house, *secrets) == [401, 401, 200]
        assert (await house.http.delete(f"{KEYS}/app/overlap")).json()["overlap_ends_at"] is None
        assert await statuses(house, *secrets) == [401, 401, 200]

        secrets += [await rotate(house, "app", overlap="1h"), await rotate(house, "app")]
        assert await statuses(house, *secrets) == [401, 401, 401, 401, 200]
        for overlap in ("soon", -1, True, "400d"):
            assert (await house.http.post(f"{KEYS}/app/rotate", json={"overlap": overlap})).status_code == 422


async def test_another_host_takes_a_new_secret_at_once_and_shares_its_queries(tmp_path, postgres_url, monkeypatch):
    monkeypatch.setattr("plugins.gateway.keys.manager.WRITE_INTERVAL_S", 86_400)
    stored = {"postgres_url": postgres_url, "use_postgres": True}
    async with open_house(tmp_path / "1", **stored) as one, open_house(tmp_path / "2", **stored) as two:
        secrets = [await make(one, "app")]
        assert await statuses(two, *secrets) == [200]

        async def rotate_at(house):
            secrets.append(await rotate(house, "app", overlap="1h"))

        async with trio.open_nursery() as nursery:
            for house in (one, two, one):
                nursery.start_soon(rotate_at, house)
            nursery.start_soon(partial(two.http.patch, f"{KEYS}/app", json={"budget_usd": 7}))
        for house in (one, two):
            assert await statuses(house, *secrets) == [200] * 4
        assert (await listed(one))[0]["budget_usd"] == 7

        queries = []
        store = two.gateway.keys.store

        async def knows_any(digests, real=store.knows_any):
            queries.append(len(digests))
            return await real(digests)

        monkeypatch.setattr(store, "knows_any", knows_any)
        async with trio.open_nursery() as nursery:
            for number in range(200):
                nursery.start_soon(two.gateway.admission.look_up, b"%d" % number)
        assert sum(queries) == 200
        assert len(queries) <= 2


async def test_a_refusal_names_its_key_and_its_reason_on_each_entry(opened):
    async with opened(tool_servers={"peer": {"command": TOOL_SERVER}}) as house:
        await house.http.put("/api/gateway/teams/t", json={})
        secrets = {name: await make(house, name, team="t") for name in ("revoked", "paused", "expired", "rotated")}
        await house.http.delete(f"{KEYS}/revoked")
        await house.http.post(f"{KEYS}/paused/pause")
        await house.http.patch(f"{KEYS}/expired", json={"expires": "2020-01-01"})
        await rotate(house, "rotated")
        for name, secret in secrets.items():
            headers = {"x-api-key": secret}
            answers = [await ask(house, secret)]
            answers += [await house.http.get(path, headers=headers) for path in ("/v1/files", "/v1/models")]
            answers.append(await house.http.post("/mcp", json={}, headers=headers))
            answers.append(await house.http.get("/v1/realtime?model=m", headers=headers | HANDSHAKE))
            for answer in answers:
                assert answer.status_code == 401
                assert answer.json()["error"]["message"].count(name) == 2

            async def logged(name=name):
                found = (await house.http.get("/api/gateway/requests", params={"key": name})).json()["requests"]
                return len(found) == 5 and found

            found = await eventually(logged)
            assert {(each["error"], each["team"]) for each in found} == {(f"key_{name}", "t")}
            assert sorted(each["endpoint"] for each in found) == ["chat", "files", "mcp", "models", "realtime"]


async def test_a_pause_holds_a_batch_back_and_a_new_key_of_the_name_does_not_continue_one(opened):
    async def start_batch(secret):
        file = (await upload(house, secret, as_file([line(1), line(2)]))).json()
        body = {"input_file_id": file["id"], "endpoint": CHAT, "completion_window": "24h"}
        return (await house.http.post("/v1/batches", json=body, headers={"x-api-key": secret})).json()["id"]

    async def pause_during_batch(name):
        secret = await make(house, name, parallel_requests_max=1)
        budgets = house.gateway.keys.budgets
        await budgets.reserve([house.gateway.admission.by_name[name]], 0)
        batch_id = await start_batch(secret)
        await eventually(lambda: budgets._waiters)
        await house.http.post(f"{KEYS}/{name}/pause")
        await eventually(lambda: not budgets._waiters)
        await house.http.patch(f"{KEYS}/{name}", json={"parallel_requests_max": None})
        return batch_id

    async def counts(name, batch_id):
        batch = await house.gateway.batches.store.batch(name, batch_id)
        return batch.status == "completed" and (batch.request_counts.completed, batch.request_counts.failed)

    async with opened() as house:
        kept, dropped = await pause_during_batch("kept"), await pause_during_batch("dropped")
        await house.http.delete(f"{KEYS}/dropped")
        await make(house, "dropped")
        assert await eventually(lambda: counts("dropped", dropped)) == (0, 2)
        assert not await counts("kept", kept)
        await house.http.post(f"{KEYS}/kept/resume")
        assert await eventually(lambda: counts("kept", kept)) == (2, 0)
