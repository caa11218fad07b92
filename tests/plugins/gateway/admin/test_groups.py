"""What the operator learns about standbys and failures, and what visitors do not."""

from pathlib import Path
from typing import Any

import pytest

from host.api import HostError
from plugins import gateway
from plugins.gateway.admin.merging import merged
from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.targets import Targets
from plugins.gateway.upstream import standbys
from plugins.gateway.upstream.calls import Call
from tests.plugins.gateway.scripted import HELLO, open_scripted

VISITOR = {"x-forwarded-for": "203.0.113.5"}


async def test_a_weak_standby_shows_before_the_outage(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(standbys, "SAVED_S_MAX", 1e6)
    providers: Any = {"b": {"kind": "anthropic"}, "c": {"enabled": False}}
    models = {"acme": ["a/acme-1", "b/acme-2", "c/acme-3"]}
    async with open_scripted(tmp_path, providers, models=models) as (house, scripted):
        for number in range(5):
            await house.chat("hi", "acme")
            (await house.http.post("/v1/embeddings", json={"model": "demo", "input": str(number)})).raise_for_status()
        await house.settled()
        await house.gateway.check_standbys()
        for _ in range(3):
            await house.chat("hi", "acme", tools=[{"type": "My Diary"}])
        await house.settled()
        assert set(scripted.names) == {"a"}
        with pytest.raises(HostError, match=r"^b could take 62 % of the requests of group 3; the rest use `tools`\. "):
            await house.gateway.check_standbys()
        assert not any(check.required for check in gateway.quartet_health(house.gateway.ctx, house.gateway))
        metrics = (await house.http.get("/metrics")).text
        assert 'gateway_standby_ratio{group="3",provider="b",target="2"} 0.625' in metrics
        assert 'gateway_target_absent{group="3",provider="c",target="3"} 1' in metrics
        page = (await house.http.get("/gateway")).text
        assert ("62 %" in page, "c is switched off" in page, "Diary" in page) == (True, True, False)
        for path in ("/gateway", "/api/gateway/stats", "/metrics"):
            assert "acme" not in (await house.http.get(path, headers=VISITOR)).text
        group = merged([(await house.http.get("/api/gateway/stats")).json()] * 2)["groups"][2]
        weak = group["targets"][1]
        assert (group["number"], weak["sampled"], weak["obstacles"][0]["requests"]) == (3, 16, 6)


@pytest.mark.parametrize(("first", "second", "counts"), [(503, 400, True), (503, 404, True), (400, 400, False)])
async def test_a_standby_that_really_refuses_shows_it_after_the_outage(tmp_path, monkeypatch, first, second, counts):
    monkeypatch.setattr(standbys, "SAVED_S_MAX", 1e6)
    async with open_scripted(tmp_path, retries={"rounds": 1}, breaker={"failures": 99, "window": 99}) as opened:
        house, scripted = opened
        for outage, shown in ((1, (6, 7)), (4, (0, 5))):
            scripted.scripts = {"a": lambda it: it.error(first, "No"), "b": lambda it: it.error(second, "My Diary")}
            for _ in range(outage):
                assert (await house.chat("hi", "ab")).is_error
            scripted.scripts = {}
            for _ in range(6):
                await house.chat("hi", "ab")
            await house.settled()
            found = house.gateway.current.pipeline.standbys.outcomes("ab", "b/m")
            assert (found[None], found.total()) == shown if counts else list(found) == [None]
            assert "Diary" not in str(found)


@pytest.mark.parametrize(("thread", "count"), [({"type": "create"}, 1), ({"previous_message_id": "msg_1"}, 0)])
def test_only_the_first_request_of_a_thread_is_sampled(thread, count):
    settings = Settings.model_validate({"providers": {"ollama": {}}, "models": {"g": ["ollama/a", "ollama/b"]}})
    route, sampler = Targets(settings, ()).resolve("g"), standbys.Standbys()
    call = Call("1", "messages", route, {"messages": HELLO, "thread": thread}, b"", False, "", 0)
    sampler.sample(call, route.members[0].target)
    assert sampler.outcomes("g", "ollama/b").total() == count


def test_the_sample_keeps_to_its_share_of_processor_time(monkeypatch: pytest.MonkeyPatch) -> None:
    spent_s = {"requests": 0.0, "samples": 0.0}
    monkeypatch.setattr(standbys, "rehearse", lambda *_: spent_s.update(samples=spent_s["samples"] + 0.01))
    settings = Settings.model_validate({"providers": {"ollama": {}}, "models": {"g": ["ollama/a", "ollama/b"]}})
    route = Targets(settings, ()).resolve("g")
    call, sampler = (
        Call("1", "chat", route, {"messages": HELLO}, b"", False, "", 0),
        standbys.Standbys(lambda: sum(spent_s.values())),
    )
    for _ in range(10_000):
        spent_s["requests"] += 0.005
        if sampler.is_due(call):
            sampler.sample(call, route.members[0].target)
    assert 0.004 < spent_s["samples"] / spent_s["requests"] < 0.01


@pytest.mark.parametrize("bodies", [False, True])
async def test_the_log_has_what_each_target_answered(tmp_path: Path, bodies: bool) -> None:
    models = {"g": ["a/m", "b/m", {"model": "c/m", "context": 1}]}
    config: Any = {"models": models, "retries": {"rounds": 1}, "request_log": {"bodies": bodies}}
    async with open_scripted(tmp_path, **config) as (house, scripted):
        await house.chat("hi", "ab")
        scripted.scripts = {
            "a": lambda asked: asked.error(529, "Busy"),
            "b": lambda asked: asked.error(500, "Choked on 'Zoë Doe'"),
        }
        await house.chat("I am Zoë Doe", "g")
        await house.settled()
        failed, answered = (await house.http.get("/api/gateway/requests")).json()["requests"]
        assert answered["failures"] == []
        assert [tuple(each.values()) for each in failed["failures"]] == [
            ("a/m", 529, "overloaded", "Busy"),
            ("b/m", 500, "server_error", "Choked on 'Zoë Doe'" if bodies else "Choked on '… …'"),
            ("c/m", None, "not_asked", ""),
        ]
        assert "529 overloaded" in (await house.http.get(f"/gateway/requests/{failed['number']}")).text
        assert (await house.http.get("/api/gateway/stats")).json()["error_rate"] == 0.5
