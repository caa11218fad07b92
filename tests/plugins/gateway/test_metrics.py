"""The host reads the gateway's counters at each scrape."""

from pathlib import Path

from plugins.gateway.simulated.faults import Fault
from tests.plugins.gateway.kit import House, open_house


async def scrape(house: House) -> dict[str, float]:
    await house.settled()
    lines = (await house.http.get("/metrics")).text.splitlines()
    pairs = (line.removeprefix("gateway_").rpartition(" ") for line in lines if line.startswith("gateway_"))
    return {name: float(value) for name, _, value in pairs}


async def test_each_scrape_shows_the_totals_so_far(tmp_path: Path) -> None:
    async with open_house(tmp_path, prices={"simulated/echo": {"input": 1e6, "output": 1e6}}) as house:
        usage = (await house.chat("one", store=True)).json()["usage"]
        await scrape(house)
        await house.chat("one", store=True)
        house.primary.break_with(Fault(kind="cut", cut_bytes=1, duration=600))
        assert (await house.chat("two")).status_code == 502
        shown = await scrape(house)
        failures = house.gateway.telemetry.upstream_failures.total()
    for cache, status in (("miss", 200), ("hit", 200), ("bypass", 502)):
        assert shown[f'requests_total{{cache="{cache}",endpoint="chat",status="{status}"}}'] == 1
    assert shown['tokens_total{kind="output",provider="simulated"}'] >= usage["completion_tokens"]
    assert shown['cost_usd_total{provider="simulated"}'] >= usage["total_tokens"]
    assert shown["saved_tokens_total"] == shown["saved_usd_total"] == usage["total_tokens"]
    assert sum(value for name, value in shown.items() if name.startswith("upstream_failures_total")) == failures > 0
    assert shown['upstream_requests_total{provider="simulated"}'] >= 1 + failures
    assert shown['request_seconds_count{cache="hit"}'] == shown["cache_entries"] == 1
