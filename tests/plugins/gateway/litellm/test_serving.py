"""The settings that an import uses. clients/test_litellm.py compares them with real LiteLLM."""

import pytest
import trio

from tests.plugins.gateway.keys.kit import ask, make
from tests.plugins.gateway.scripted import Asked, open_scripted


async def test_only_groups_and_direct_models_are_served(tmp_path):
    providers = {"a": {"models": ["m", "small"]}}
    async with open_scripted(tmp_path, providers, direct_models=["a/s*"]) as (house, scripted):
        statuses = [(await house.chat("hi", name)).status_code for name in ("ab", "small", "a/m", "m", "b/small")]
        assert statuses == [200, 200, 404, 404, 404]
        assert [each.body["model"] for each in scripted.asked if each.body] == ["m", "small"]
        listed = {each["id"] for each in (await house.http.get("/v1/models")).json()["data"]}
        assert listed & {"ab", "a/m", "a/small"} == {"ab", "a/small"}
        assert (await house.http.post("/api/gateway/providers/a/test", json={"model": "m"})).json()["passed"]
        for name in ("liveliness", "readiness"):
            assert (await house.http.get(f"/health/{name}")).status_code == 200


@pytest.mark.parametrize("stream", [False, True])
async def test_the_next_target_waits_for_an_attempts_timeout(tmp_path, idle_clock, stream):
    async def slow(asked):
        await trio.sleep(0.4)
        await asked.answer()

    models = {"hasty": [{"model": "a/m", "timeout": 0.2}, "b/m"]}
    async with open_scripted(tmp_path, models=models, clocks={"first_token": 0.01, "attempt": 0.6}) as (
        house,
        scripted,
    ):
        for script, model, names in ((slow, "ab", ["a"]), (slow, "hasty", ["a", "b"]), (Asked.hang, "ab", ["a", "b"])):
            scripted.scripts["a"], scripted.asked = script, []
            assert ((await house.chat("hi", model, stream=stream)).status_code, scripted.names) == (200, names)


async def test_a_key_with_a_budget_never_reaches_an_unpriced_fallback(tmp_path):
    async with open_scripted(tmp_path, prices={"a/m": {"input": 1}, "c/m": {"input": 1}}) as (house, scripted):
        scripted.scripts["a"] = lambda asked: asked.error(500, "down")
        for key in (await make(house, "poor", budget_usd=5), await make(house, "rich")):
            assert (await ask(house, key, "abc")).status_code == 200
        assert scripted.names == ["a", "c", "a", "b"]


async def test_a_key_skips_a_fallback_that_it_may_not_use(tmp_path):
    models = {"chat": ["a/m", {"model": "b/m", "allowed_as": "dear"}, "c/m"]}
    async with open_scripted(tmp_path, models=models) as (house, scripted):
        scripted.scripts["a"] = lambda asked: asked.error(500, "down")
        await house.http.put("/api/gateway/teams/cheap", json={"models": ["chat"]})
        for key in (await make(house, "one", team="cheap"), await make(house, "two", models=["chat", "dear"])):
            assert (await ask(house, key, "chat")).status_code == 200
        assert scripted.names == ["a", "c", "a", "b"]


async def test_litellms_members_take_effect_and_reach_no_provider(tmp_path):
    async with open_scripted(tmp_path, litellm_requests=True) as (house, scripted):
        scripted.scripts["a"] = lambda asked: asked.error(400, "no")
        house.http.headers["x-litellm-api-key"] = f"Bearer {await make(house, 'app', models=['ab', 'c/m'])}"
        for members, status, names in (
            ({"metadata": {"tags": ["x"]}, "num_retries": 2}, 200, "ab"),
            ({"litellm_trace_id": "t"}, 200, ""),
            ({"cache": {"no-cache": True}}, 200, "ab"),
            ({"fallbacks": ["c/m"]}, 200, "ac"),
            ({"disable_fallbacks": True}, 400, "a"),
            ({"extra_body": {"fallbacks": [{"model": "c/dear"}]}}, 403, ""),
            ({"fallbacks": 7}, 400, ""),
            ({"guardrails": ["pii"]}, 400, ""),
        ):
            scripted.asked.clear()
            answer = await house.chat("hi", "ab", store=True, **members)
            assert (answer.status_code, "".join(scripted.names)) == (status, names), members
            assert all(each.body.keys() == {"model", "messages", "temperature"} for each in scripted.asked)
