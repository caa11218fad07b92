"""A singleton task on two hosts and a real Postgres."""

from contextlib import asynccontextmanager

import psycopg
import pytest
import trio

from host.api import PluginError, Task
from host.runtime import singleton
from host.runtime.plugin_run import HostServices, PluginRun, RunSettings
from host.runtime.plugin_services import Lender
from host.services.metrics import MetricsPage
from tests.host.fake_plugins import make_plugin
from tests.host.services.pooler_kit import pooler
from tests.host.supervision import RecordedRoutes
from tests.waiting import eventually


class Hosts:
    """`running` names the hosts whose task runs or cleans up now."""

    def __init__(self, folder):
        self.folder, self.running, self.most = folder, [], 0
        self.clean_up = trio.lowlevel.checkpoint

    @asynccontextmanager
    async def start(self, name, url, count=1):
        async def work(*, task_status):
            task_status.started()
            self.running.append(name)
            self.most = max(self.most, len(self.running))
            try:
                await trio.sleep_forever()
            finally:
                with trio.CancelScope(shield=True):
                    await self.clean_up()
                self.running.remove(name)

        plugin = make_plugin("one", tasks=lambda ctx: [Task("work", work, singleton=True)] * count)
        lender = Lender(lambda service: url, 30, 30, 30)
        services = HostServices(RecordedRoutes(), MetricsPage(), self.folder, lambda scope: None, lender.lend)
        settings = RunSettings(frozenset({"postgres"} if url else ()))
        run = PluginRun(plugin, None, settings, services, restart_count=0, service_of=None)
        async with trio.open_nursery() as nursery:
            await nursery.start(run.run)
            yield run
            run.stop()


@pytest.fixture
def hosts(tmp_path, monkeypatch):
    monkeypatch.setattr(singleton, "INTERVAL_S", 0.02)
    return Hosts(tmp_path)


def lease(url, change="pid = pid"):
    with psycopg.connect(url, autocommit=True) as connection:
        return connection.execute(f"UPDATE quartet_tasks.leases SET {change} RETURNING ends_at").fetchone()


async def renewals(url):
    for _ in range(3):
        before = lease(url)
        await eventually(lambda before=before: lease(url) != before)


async def test_second_host_waits_until_the_first_has_cleaned_up(hosts, postgres_url):
    hosts.clean_up = lambda: renewals(postgres_url)
    async with hosts.start("a", postgres_url) as first:
        await eventually(lambda: hosts.running)
        async with hosts.start("b", postgres_url) as second:
            await eventually(lambda: second.task_names[0].startswith("work (waits for process "))
            assert first.task_names == ["work"]
            first.stop()
            await eventually(lambda: hosts.running == ["b"])
    assert hosts.most == 1
    assert lease(postgres_url) is None


@pytest.mark.slow
async def test_host_that_loses_its_pooler_stops_the_task_and_another_takes_over(hosts, postgres_url, monkeypatch):
    with pooler(postgres_url) as bouncer:
        async with hosts.start("a", bouncer.url) as first:
            await eventually(lambda: hosts.running)
            with monkeypatch.context() as hurry:
                hurry.setattr(singleton, "RUN_S", 0.3)
                await renewals(postgres_url)
                bouncer.kill()
                await eventually(lambda: first.task_names == ["work (waits for Postgres)"])
            assert not hosts.running
            async with hosts.start("b", postgres_url):
                await eventually(lambda: lease(postgres_url, "ends_at = now()") and hosts.running == ["b"])
                await renewals(postgres_url)
                bouncer.start()
                await eventually(lambda: "waits for process" in first.task_names[0])
            await eventually(lambda: hosts.running == ["a"])
    assert hosts.most == 1


async def test_holder_gives_way_after_a_failover_and_survives_a_clock_that_went_back(hosts, postgres_url, monkeypatch):
    monkeypatch.setattr(singleton, "RUN_S", 3600)
    async with hosts.start("a", postgres_url):
        await eventually(lambda: hosts.running)
        lease(postgres_url, "term = gen_random_uuid()")
        await eventually(lambda: not hosts.running)
        lease(postgres_url, "ends_at = now() + interval '1 day'")
        await eventually(lambda: hosts.running)


@pytest.mark.parametrize(("count", "text"), [(1, "has no database"), (2, "two singleton tasks are named")])
async def test_task_that_could_never_run_fails_the_start(hosts, module_postgres_url, count, text):
    with pytest.raises(ExceptionGroup) as raised:
        async with hosts.start("a", module_postgres_url if count == 2 else "", count):
            pass
    assert raised.group_contains(PluginError, match=text)
