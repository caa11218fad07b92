"""What a visitor sees of the gateway: the card's figures, the cache proof, and examples that work."""

import html
import re
from pathlib import Path
from typing import Any

import httpx
import pytest

from plugins.gateway.core.histogram import RollingHistogram, percentiles_of
from tests.plugins.gateway.demo.kit import API, CHAT, DEMO, SMALL, post, public_host, question, visitor

DAY_MS = 86_400_000


async def card(http: httpx.AsyncClient, source: str) -> dict[str, Any]:
    [shown] = (await http.get("/-/overview.json")).json()["cards"]
    return {each["label"]: each["value"] for each in shown["figures"] if each["source"].startswith(source)}


async def test_the_card_counts_ended_demos_apart_from_real_traffic(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("plugins.gateway.demo.visits.VISITS_MAX", 1)
    monkeypatch.setattr("plugins.gateway.demo.visits.IDLE_MIN_S", 0)
    async with public_host(tmp_path) as host:
        http = host.http
        assert (await card(http, "Demo"))["cache hit rate"] is None
        answers = [await post(http, f"{DEMO}/chat/completions", question()) for _ in range(4)]
        assert (await card(http, "Demo"))["tokens saved"] == 3 * answers[0].json()["usage"]["total_tokens"]
        await post(http, f"{API}/proof", SMALL | {"with_cache": True}, number=2)
        demo = await card(http, "Demo")
        assert (demo["requests"], demo["cache hit rate"]) == (16, 66.7)
        assert 0 < demo["p50 latency"] <= demo["p99 latency"]
        assert await card(http, "Traffic at /v1") == {}
        assert "gateway_requests_total{" not in (await http.get("/metrics")).text
        await http.post(CHAT, json=question())
        assert (await card(http, "Traffic at /v1"))["requests"] == 1
        assert await card(http, "Demo") == demo


def test_latencies_since_the_start_outlast_their_minute() -> None:
    histogram = RollingHistogram()
    for day, duration_us in enumerate((90_000, 200, 200)):
        histogram.observe(duration_us, day * DAY_MS)
    assert histogram.percentiles([0.5], 3 * DAY_MS) == [None]
    assert percentiles_of(histogram.since_start(), [0.5, 0.99]) == pytest.approx([200, 90_000], rel=0.05)


async def test_each_cache_proof_is_a_miss_and_a_hit_while_a_provider_answers(tmp_path: Path) -> None:
    async with public_host(tmp_path, require_keys=True, cache={"enabled": False}) as host:
        for _ in range(2):
            result = (await post(host.http, f"{API}/proof/cache", {})).json()
            assert (result["verdict"], result["first_cache"], result["second_cache"]) == ("holds", "miss", "hit")
        for name in ("simulated", "simulated-b", "simulated-c", "simulated-d"):
            await post(host.http, f"{DEMO}/simulated/{name}/fault", {"kind": "error"})
        assert (await post(host.http, f"{API}/proof/cache", {})).json() == {"verdict": "unknown", "simulated": True}


@pytest.mark.parametrize(
    ("section", "path"),
    [
        ({}, CHAT),
        ({"require_keys": True}, f"{DEMO}/chat/completions"),
        ({"providers": {"real": {"base_url": "http://provider.invalid/v1"}}}, f"{DEMO}/chat/completions"),
        ({"require_keys": True, "demo": False}, CHAT),
    ],
)
async def test_a_visitors_curl_example_is_answered(tmp_path: Path, section: dict[str, Any], path: str) -> None:
    async with public_host(tmp_path, **section) as host:
        page = (await host.http.get("/gateway", headers=visitor())).text
        [command] = re.findall(r"<code>(curl.*?)</code>", html.unescape(page), re.S)
        if section.get("demo") is False:
            key = (await host.http.post(f"{API}/keys", json={"name": "alice"})).json()["key"]
            command = command.replace("YOUR_KEY", key)
        headers = visitor() | dict(re.findall(r"-H '(.+?): (.+?)'", command))
        answer = await host.http.post(command.split()[2], content=command.split("'")[-2], headers=headers)
        assert (answer.url.path, answer.status_code) == (path, 200)
