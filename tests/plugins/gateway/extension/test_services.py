"""Observers, supplied credentials, and the service for calling models."""

from pathlib import Path
from typing import Any

import pytest
import trio

from plugins.gateway.extension import Credentials, ModelError, ModelRequest, Models
from plugins.gateway.telemetry import observers
from tests.manual.pages import blocks, read
from tests.plugins.gateway.extension.kit import ANN, BOB, MAIL, ask_for_session, open_extended, reload, said
from tests.plugins.gateway.kit import AS_ADMIN
from tests.waiting import eventually


async def chat(probe: Any, key: str, model: str = "simulated/echo") -> Any:
    """The answer's text, or the error's code."""
    try:
        with probe.ctx.borrow("gateway", Models) as models:
            answer = await models.chat({"model": model, "messages": said(MAIL), "max_tokens": 9}, key=key)
    except ModelError as error:
        return error.code
    return answer["choices"][0]["message"]["content"]


async def test_a_plugin_calls_models_under_the_keys_filters_and_budget(tmp_path: Path) -> None:
    teams = {"care": {"budget_usd": 0.001, "models": ["simulated/*"]}}
    async with open_extended(tmp_path, teams=teams) as (house, _, probe):
        assert [await chat(probe, key) for key in (ANN, BOB, "")] == ["[email]", MAIL, "invalid_api_key"]

        async def asks_and_reroutes(request: ModelRequest) -> None:
            assert [await chat(probe, key) for key in (ANN, BOB)] == ["filter_loop", MAIL]
            request.body["model"] = "a/m"

        async def inflates(request: ModelRequest) -> None:
            request.texts[0].value = "word " * 300

        probe.request = asks_and_reroutes
        assert await chat(probe, ANN) == "model_not_allowed"
        probe.request, tally = inflates, house.primary.tally
        before = tally.input_tokens
        async with trio.open_nursery() as nursery:
            for _number in range(20):
                nursery.start_soon(chat, probe, ANN)
        # The budget buys 1,000 tokens, and the last request may exceed it.
        assert 900 <= tally.input_tokens - before < 1300
        assert await chat(probe, ANN) == "insufficient_quota"


async def test_observers_learn_every_cost_and_touch_no_request(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(observers, "WAITING_MAX", 8)
    async with open_extended(tmp_path) as (house, _, probe):
        for _turn in range(2):
            await house.chat("hi", store=True)
        await house.http.post("/v1/responses", json={"model": "demo", "input": "hi", "background": True})
        await eventually(lambda: (len(probe.calls), len(probe.charges)) == (3, 2))
        miss, hit, background = probe.calls
        assert (miss.key, miss.team, miss.target, hit.cache, hit.cost_usd) == (
            "ann",
            "care",
            "simulated/echo",
            "hit",
            0,
        )
        assert [each.request_id for each in probe.charges] == [miss.request_id, background.request_id]
        assert probe.charges[0].cost_usd == miss.cost_usd > 0
        assert sum(each.cost_usd for each in probe.charges) == pytest.approx(house.gateway.telemetry.cost.total() / 1e9)
        released = trio.Event()

        async def hangs_and_exits(_: Any) -> None:
            await released.wait()
            raise SystemExit

        probe.charged = hangs_and_exits
        assert {(await house.chat("hi")).status_code for _turn in range(6)} == {200}
        assert 'hook="observer"' in (await house.http.get("/metrics", headers=AS_ADMIN)).text
        released.set()
        await eventually(lambda: len(probe.calls) > 4)


async def test_a_plugin_supplies_changing_credentials(tmp_path: Path) -> None:
    providers = {
        "a": {"credentials": "probe"},
        "c": {"credentials": "probe", "kind": "bedrock", "aws": {"region": "eu-west-1"}},
    }
    async with open_extended(tmp_path, providers=providers) as (house, scripted, probe):

        def supply(**given: Any) -> None:
            async def credentials(provider: str) -> Credentials:
                return Credentials(valid_s=0, **given)

            probe.credentials = credentials

        async with trio.open_nursery() as nursery:
            for _ in range(3):
                nursery.start_soon(house.chat, "hi", "a/m")
        reload(house, cache={"enabled": False})
        scripted.scripts["a"] = lambda asked: asked.error(400, f"you sent {asked.headers['authorization']}")
        assert "supplied-key" not in (await house.chat("hi", "a/m")).text
        # Each rejection leads to new credentials, on every way to the provider.
        scripted.scripts["a"] = lambda asked: asked.error(401, "expired")
        await house.chat("hi", "a/m")
        await house.http.post("/api/gateway/providers/a/test", json={}, headers=AS_ADMIN)
        await ask_for_session(house, BOB)
        await house.http.get("/v1/models")
        await house.chat("hi", "a/m")
        sent = [asked.headers["authorization"] for asked in scripted.asked if asked.name == "a"]
        assert sent == [f"Bearer supplied-key-{number}" for number in (1, 1, 1, 1, 1, 2, 3, 4, 4)]
        scripted.scripts = {"c": lambda asked: asked.error(400, "recorded")}
        for token in ("one", "two"):
            supply(bearer_token=token)
            await house.chat("hi", "a/m")
            assert scripted.asked[-1].headers["authorization"] == f"Bearer {token}"
        supply(aws_access_key_id="AKID", aws_secret_access_key="secret", aws_session_token="session")
        await house.chat("hi", "c/m")
        assert "Credential=AKID/" in scripted.asked[-1].headers["authorization"]
        assert scripted.asked[-1].headers["x-amz-security-token"] == "session"
        scripted.asked.clear()
        supply(api_key="with a line break\n")
        assert [await chat(probe, BOB, model) for model in ("a/m", "ab")] == ["credentials_unavailable", "b"]
        assert scripted.names == ["b"]


async def test_the_manuals_plugin_passes_its_test(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    *parts, test = blocks("python", read("plugins/gateway.md"))
    (tmp_path / "policy.py").write_text("\n".join(parts))
    monkeypatch.chdir(tmp_path)
    names: dict[str, Any] = {}
    exec(test, names)
    await names["test_policy"](tmp_path)
