"""The settings that an import uses. clients/test_litellm.py compares them with real LiteLLM."""

import pytest
import trio

from tests.plugins.gateway.keys.kit import ask, make
from tests.plugins.gateway.scripted import HELLO, Asked, open_scripted
from tests.waiting import eventually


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


@pytest.mark.parametrize(("model", "members"), [("chat", {}), ("a/m", {"fallbacks": ["b/m"]})])
async def test_a_key_that_loses_a_fallback_loses_its_cached_answers(tmp_path, model, members):
    models = {"chat": ["a/m", {"model": "b/m", "allowed_as": "b/m"}]}
    async with open_scripted(tmp_path, models=models, litellm_requests=True) as (house, scripted):
        scripted.scripts["a"] = lambda asked: asked.error(400, "no")
        house.http.headers["x-litellm-api-key"] = await make(house, "app")
        for found in ("miss", "hit"):
            assert (await house.chat("hi", model, store=True, **members)).headers["x-quartet-cache"] == found
        await house.http.patch("/api/gateway/keys/app", json={"models": [model]})
        assert (await house.chat("hi", model, store=True, **members)).status_code == (403 if members else 400)


async def test_a_requests_fallback_keeps_its_ban_on_the_cache(tmp_path):
    models = {"private": {"targets": ["b/m"], "cache": False}}
    async with open_scripted(tmp_path, models=models, litellm_requests=True) as (house, _):
        assert (await house.chat("hi", "a/m", store=True, fallbacks=["private"])).headers["x-quartet-cache"] == "bypass"


async def test_a_requests_fallbacks_leave_the_shadow_its_overrides(tmp_path):
    models = {"chat": {"targets": ["a/m"], "shadow": "c/m", "overrides": {"default": {"top_p": 0.5}}}}
    async with open_scripted(tmp_path, models=models, litellm_requests=True) as (house, scripted):
        await house.chat("hi", "chat", fallbacks=["b/m"])
        await eventually(lambda: "c" in scripted.names)
        assert [each.body.get("top_p") for each in scripted.asked] == [0.5, 0.5]


async def test_a_request_without_fallbacks_keeps_the_strategy(tmp_path):
    models = {"chat": {"targets": [{"model": "a/m", "weight": 999}, "b/m"], "strategy": "cheapest"}}
    prices = {"a/m": {"input": 9}, "b/m": {"input": 1}}
    async with open_scripted(tmp_path, models=models, prices=prices, litellm_requests=True) as (house, scripted):
        await house.chat("hi", "chat", disable_fallbacks=True)
        assert scripted.names == ["b"]


async def test_the_standbys_keep_no_names_that_clients_invent(tmp_path):
    async with open_scripted(tmp_path, litellm_requests=True) as (house, scripted):
        scripted.scripts["a"] = lambda asked: asked.error(404, "no such model")
        assert (await house.chat("hi", "a/x", fallbacks=["b/y"])).status_code == 200
        await house.settled()
        assert not house.gateway.current.pipeline.standbys.outcomes("a/x", "a/x")


async def test_extra_body_cannot_turn_a_request_into_a_stream(tmp_path):
    """Batches and plugins have checked `stream` before."""
    async with open_scripted(tmp_path, litellm_requests=True) as (house, _):
        body = {"model": "ab", "messages": HELLO, "extra_body": {"stream": True}}
        assert (await house.http.post("/v1/chat/completions", json=body)).json()["choices"]


async def test_a_provider_chooses_other_models_only_if_all_are_direct(tmp_path):
    async with open_scripted(tmp_path, direct_models=["a/m", "b/*"]) as (house, _):
        for members in ({"models": ["dear"]}, {"tools": [{"type": "openrouter:subagent"}]}):
            statuses = [(await house.chat("hi", name, **members)).status_code for name in ("a/m", "ab", "b/m")]
            assert statuses == [403, 403, 200]


async def test_a_list_of_models_covers_the_tools_in_the_input(tmp_path):
    async with open_scripted(tmp_path, {"a": {"responses": "auto"}}) as (house, scripted):
        headers = {"x-api-key": await make(house, "app", models=["a/m"])}
        item = {"type": "additional_tools", "role": "developer", "tools": [{"type": "openrouter:subagent"}]}
        answer = await house.http.post("/v1/responses", json={"model": "a/m", "input": [item, *HELLO]}, headers=headers)
        assert (scripted.names, answer.status_code) == ([], 403)


async def test_an_advisor_may_be_the_target_of_a_group_of_its_name(tmp_path):
    models = {"chat": ["a/claude-1"], "claude-2": ["a/claude-2"], "claude-3": ["a/claude-1"]}
    providers = {"a": {"kind": "anthropic", "responses": "auto"}}
    async with open_scripted(tmp_path, providers, models=models, direct_models=[]) as (house, scripted):
        scripted.scripts["a"] = lambda asked: asked.whole(
            200, {"content": [], "stop_reason": "end_turn", "type": "message"}
        )
        free, limited = await make(house, "free"), await make(house, "limited", models=["chat"])
        for key, name, status in ((free, "claude-2", 200), (limited, "claude-2", 403), (free, "claude-3", 404)):
            body = {"model": "chat", "messages": HELLO, "tools": [{"type": "advisor_20260301", "model": name}]}
            assert (await house.http.post("/v1/messages", json=body, headers={"x-api-key": key})).status_code == status
