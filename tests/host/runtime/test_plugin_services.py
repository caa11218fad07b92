"""Plugins that use each other: the service of one is there for another while it is up, and clearly away while not."""

import re
from pathlib import Path
from typing import Any

import pytest
import trio
from trio.testing import MockClock

from host.api import HostError, OutcomeUnknown, PluginContext, PluginError, ServiceUnavailable
from host.runtime.supervisor import PluginState, SupervisedConfig
from host.testing import running_host
from tests.host.fake_plugins import install
from tests.host.supervision import Bench, bench, clock, failing

__all__ = ["bench", "clock"]

PAGE = Path(__file__).parents[3] / "docs" / "plugins" / "extending.md"


class Rates:
    """What the fake plugin `rates` offers: the number of its start, and an answer that never comes."""

    def __init__(self, start: int) -> None:
        self.start = start

    async def wait(self) -> None:
        await trio.sleep_forever()


def offer_rates(bench: Bench, run: Any = None, **options: Any) -> None:
    bench.add("rates", run, quartet_service=lambda ctx: Rates(ctx.restart_count), **options)


async def add_shop(bench: Bench) -> PluginContext:
    """Start a plugin that requires nothing, and return its context."""
    contexts: list[PluginContext] = []

    def quartet_setup(ctx: Any) -> None:
        contexts.append(ctx)

    bench.add("shop", quartet_setup=quartet_setup)
    await bench.until("shop", PluginState.READY)
    return contexts[0]


async def test_a_consumer_that_keeps_running_gets_the_service_of_each_run(bench: Bench, clock: MockClock) -> None:
    offer_rates(bench, failing(1))
    shop = await add_shop(bench)
    await bench.until("rates", PluginState.READY)
    with shop.borrow("rates", Rates) as rates:
        assert rates.start == 0
    await bench.until("rates", PluginState.BACKOFF)
    with pytest.raises(ServiceUnavailable, match=r"'rates' is down \(backoff\)"):
        shop.borrow("rates", Rates).__enter__()
    await bench.until("rates", PluginState.READY)
    with shop.borrow("rates", Rates) as rates:
        assert rates.start == 1
    assert bench.state("shop") is PluginState.READY


async def test_a_call_that_waits_for_a_plugin_that_crashes_ends_with_an_unknown_outcome(
    bench: Bench, clock: MockClock
) -> None:
    offer_rates(bench, failing(1))
    shop = await add_shop(bench)
    await bench.until("rates", PluginState.READY)
    with (
        trio.fail_after(60),
        pytest.raises(OutcomeUnknown, match="'rates' ended"),
        shop.borrow("rates", Rates) as rates,
    ):
        await rates.wait()


async def test_a_stop_in_order_lets_calls_finish_and_no_more_begin(bench: Bench, clock: MockClock) -> None:
    offer_rates(bench)
    shop = await add_shop(bench)
    await bench.until("rates", PluginState.READY)
    async with trio.open_nursery() as nursery:
        with shop.borrow("rates", Rates):
            nursery.start_soon(bench.supervisor.stop, ["rates"])
            await bench.until("rates", PluginState.STOPPING)
            with pytest.raises(ServiceUnavailable, match="stopping"):
                shop.borrow("rates", Rates).__enter__()
            await trio.sleep(1)
            assert bench.state("rates") is PluginState.STOPPING
    with pytest.raises(ServiceUnavailable, match="stopped"):
        shop.borrow("rates", Rates).__enter__()


async def test_a_plugin_that_is_not_there_was_given_up_or_offers_something_else_is_named(
    bench: Bench, clock: MockClock
) -> None:
    shop = await add_shop(bench)
    offer_rates(bench, failing(9), configured=SupervisedConfig(on_failure="stop"))
    bench.add("silent")
    await bench.until("silent", PluginState.READY)
    await bench.until("rates", PluginState.READY)
    for name, kind, error, message in (
        ("nobody", Rates, ServiceUnavailable, "'nobody' is not enabled"),
        ("silent", Rates, PluginError, "it borrows a Rates, and 'silent' offers no service"),
        ("rates", int, PluginError, "it borrows a int, and 'rates' offers a Rates"),
    ):
        with pytest.raises(error, match=message):
            shop.borrow(name, kind).__enter__()
    await bench.until("rates", PluginState.FAILED)
    with pytest.raises(HostError, match=r"is down \(failed\)"):
        shop.borrow("rates", Rates).__enter__()


async def test_the_documented_example_works_as_it_stands(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(str(tmp_path))
    blocks = re.findall(r"`(quartet_\w+)\.py`:\n\n```python\n(.*?)```", PAGE.read_text(), re.DOTALL)
    assert [module for module, _ in blocks] == ["quartet_rates", "quartet_shop"]
    for module, source in blocks:
        (tmp_path / f"{module}.py").write_text(source)
        install(tmp_path, module.removeprefix("quartet_"), f"from {module} import *\n")
    async with running_host({"rates": {}, "shop": {}}, data_dir=tmp_path) as host:
        assert (await host.http.get("/api/shop/tea/SEK")).json() == {"price": pytest.approx(50.4)}
    async with running_host({"shop": {}}, data_dir=tmp_path) as host:
        answer = await host.http.get("/api/shop/tea/SEK")
        assert answer.status_code == 503
        assert "retry-after" in answer.headers
        assert "'rates' is not enabled" in answer.json()["detail"]
