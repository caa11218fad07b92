"""What the host says of itself."""

from collections.abc import Sequence
from pathlib import Path

import trio
from structlog.testing import capture_logs

from host.api import Card, Figure, Page, ServiceUnavailable, Task
from host.runtime.plugin_run import HostServices, RunSettings
from host.runtime.status import Site
from host.runtime.supervisor import PluginState, SupervisedConfig, Supervisor
from host.services.metrics import MetricsPage
from tests.host.fake_plugins import make_plugin
from tests.host.supervision import RecordedRoutes, lend_nothing


async def test_figures_that_fail_are_told_once_and_again_when_they_fail_anew(tmp_path: Path) -> None:
    is_well = False

    async def figures() -> Sequence[Figure]:
        if not is_well:
            raise RuntimeError("no figures")
        return [Figure("sold", 1)]

    def quartet_card() -> Card:
        return Card("Shop", "/shop", "hard", "promise", figures)

    async with trio.open_nursery() as nursery:
        supervisor = Supervisor(
            HostServices(RecordedRoutes(), MetricsPage(), tmp_path, lambda s: None, lend_nothing), nursery
        )
        site = Site("1", supervisor)
        supervisor.add(make_plugin("shop", quartet_card=quartet_card), SupervisedConfig())
        await supervisor.wait_settled()
        with capture_logs() as logs:
            for is_well in (False, False, True, False):
                shown = (await site.overview())["cards"][0]["figures"]
                assert bool(shown) is is_well
        assert [line["reason"] for line in logs] == ["RuntimeError: no figures"] * 2
        nursery.cancel_scope.cancel()


async def test_a_plugin_that_is_down_keeps_its_page_and_card_and_shows_no_figures(tmp_path: Path) -> None:
    fails = trio.Event()

    async def figures() -> Sequence[Figure]:
        return [Figure("sold", 1)]

    async def run() -> None:
        await fails.wait()
        raise RuntimeError("sold out of luck")

    shop = make_plugin(
        "shop",
        tasks=lambda ctx: [Task("sell", run)],
        routes=lambda ctx: [Page("/shop", "Shop", tmp_path, nav=True)],
        quartet_card=lambda: Card("Shop", "/shop", "hard", "promise", figures),
    )
    async with trio.open_nursery() as nursery:
        supervisor = Supervisor(
            HostServices(RecordedRoutes(), MetricsPage(), tmp_path, lambda s: None, lend_nothing), nursery
        )
        site = Site("1", supervisor)
        services = RunSettings(services=frozenset({"redis"}))
        supervisor.add(shop, SupervisedConfig(run=services, on_failure="stop"))
        await supervisor.wait_settled()
        page = {"path": "/shop", "title": "Shop", "plugin": "shop", "admin": False}
        assert site.for_pages()["pages"] == [page]
        assert [len(card["figures"]) for card in (await site.overview())["cards"]] == [1]
        assert site.plugins()[0]["services"] == ["redis"]
        fails.set()
        await supervisor.wait_for(lambda: supervisor.units["shop"].state is PluginState.FAILED)
        assert site.for_pages()["pages"] == [page]
        assert [(card["state"], card["figures"]) for card in (await site.overview())["cards"]] == [("failed", [])]
        assert (site.plugins()[0]["routes"], site.mounts()) == ([], {})
        nursery.cancel_scope.cancel()


async def test_a_host_stays_ready_while_a_plugin_that_is_not_required_tries_to_start_again_without_its_service(
    tmp_path: Path,
) -> None:
    starts = 0

    async def run(*, task_status: trio.TaskStatus[None]) -> None:
        nonlocal starts
        starts += 1
        if starts == 1:
            raise ServiceUnavailable("Redis is away")
        await trio.sleep_forever()

    async with trio.open_nursery() as nursery:
        supervisor = Supervisor(
            HostServices(RecordedRoutes(), MetricsPage(), tmp_path, lambda s: None, lend_nothing), nursery
        )
        site = Site("1", supervisor)
        supervisor.add(make_plugin("shop", tasks=lambda ctx: [Task("sell", run)]), SupervisedConfig())
        await supervisor.wait_for(lambda: starts == 1 and supervisor.units["shop"].state is PluginState.BACKOFF)
        await supervisor.wait_for(lambda: supervisor.units["shop"].state is PluginState.STARTING)
        is_ready, lines = site.is_ready()
        assert is_ready
        assert "[-] plugin shop: starting (waits for a service: Redis is away), not required" in lines
        nursery.cancel_scope.cancel()
