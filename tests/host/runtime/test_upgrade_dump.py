"""The host dumps the embedded database once before an upgrade that earlier versions cannot start on."""

import signal
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

import psycopg
import pytest
import trio

from host.base.errors import HostError
from host.runtime import upgrade_dump
from host.services.embedded.binaries import find_postgres
from host.services.embedded.owner import server_user
from host.testing import running_host, started_host
from tests.host.services.embedded_kit import public_directory
from tests.released.reading import quartet
from tests.waiting import wait_until

PLUGIN = """
from ast import literal_eval
from pathlib import Path
from host.api import Command, PluginInfo, hookimpl

@hookimpl
def quartet_info():
    folder = Path(__file__).with_suffix("")
    # In a file, because a host inside the test imports this module only once.
    breaking = literal_eval((folder / "breaking").read_text())
    return PluginInfo("Notes.", services=frozenset(["postgres"]), migrations=folder, breaking_migrations=breaking)

@hookimpl
def quartet_commands():
    async def nothing(ctx, arguments):
        return 0

    return [Command("nothing", "Only migrates.", nothing)]
"""
DROP = "ALTER TABLE {name}.notes DROP COLUMN text;"
SLEEP = "SELECT pg_sleep(600) WHERE to_regclass('public.goes_on') IS NULL;"
SLEEPERS = "SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'"


@dataclass
class Site:
    """The plugins `one` and `two`, whose tables each have a note."""

    folder: Path

    @property
    def config(self):
        """One that the test kit has written."""
        return next(self.folder.glob("*/config.toml"))

    @property
    def sections(self):
        return {name: {"file": str(self.folder / f"{name}.py")} for name in ("one", "two")}

    def install(self, *later_files, breaking=()):
        for name in self.sections:
            (self.folder / name).mkdir(exist_ok=True)
            (self.folder / f"{name}.py").write_text(f"{PLUGIN}\n# Version {len(later_files)}")
            (self.folder / name / "breaking").write_text(repr(breaking))
            first = f"CREATE TABLE {name}.notes AS SELECT 1 AS id, 'precious {name}' AS text;"
            for number, text in enumerate([first, *later_files], start=1):
                (self.folder / name / f"000{number}_step.sql").write_text(text.format(name=name))

    def running(self):
        return running_host(self.sections, data_dir=self.folder)

    def connect(self):
        return psycopg.connect((self.folder / "postgres.lock").read_text().split("\n")[1], autocommit=True)

    def dumps(self):
        return sorted(self.folder.glob("before-upgrade*"))


@pytest.fixture
async def site():
    with public_directory() as folder:
        site = Site(folder)
        site.install()
        async with site.running():
            assert site.dumps() == []
        yield site


def assert_has_both_notes(dump):
    program = find_postgres(server_user(), None).folder / "pg_restore"
    script = subprocess.check_output([program, "--file=-", dump], text=True)
    assert "precious one" in script
    assert "precious two" in script


@pytest.mark.parametrize("breaking", [("0002_step.sql",), None], ids=["declared", "undeclared"])
async def test_dump_has_the_data_that_the_migrations_drop(site, breaking):
    site.install(DROP, breaking=breaking)
    for _ in range(2):
        async with site.running() as host:
            assert host.application.supervisor.units["two"].state == "ready"
    (dump,) = site.dumps()
    assert dump.stat().st_mode & 0o777 == 0o600
    assert_has_both_notes(dump)


async def test_migration_that_only_adds_needs_no_dump(site):
    site.install("ALTER TABLE {name}.notes ADD COLUMN colour text;")
    async with site.running():
        assert site.dumps() == []


async def test_nothing_is_migrated_without_the_dump(site, monkeypatch):
    site.install(DROP, breaking=None)
    with monkeypatch.context() as patch:
        patch.setattr(upgrade_dump, "PG_DUMP_OPTIONS", (*upgrade_dump.PG_DUMP_OPTIONS, "--file=/dev/full"))
        with pytest.raises(HostError, match=r"nothing was migrated: .*No space left"):
            async with site.running():
                pass
    assert site.dumps() == []
    async with site.running():
        assert_has_both_notes(*site.dumps())


async def test_failed_upgrade_is_dumped_again_once_the_earlier_version_may_have_run(site):
    site.install("SELECT 1 / 0;", breaking=None)
    for _ in range(2):
        async with site.running():
            (first,) = site.dumps()
    async with site.running():
        with site.connect() as connection:
            connection.execute("UPDATE quartet.migrations SET applied_at = now() - interval '1 year'")
            connection.execute("UPDATE quartet.upgrade_dumps SET made_at = now() - interval '1 day'")
    wait_until(lambda: first.stat().st_mtime + 1 < time.time())
    async with site.running():
        assert len(site.dumps()) == 2


@pytest.mark.parametrize("options", [(), ("--set=server.workers=2",), ("--reload",)], ids=str)
async def test_upgrade_that_was_killed_keeps_its_dump(site, options):
    site.install(DROP, SLEEP, breaking=("0002_step.sql", "0003_step.sql"))
    (site.folder / "before-upgrade.part").write_text("what a kill during the dump leaves")
    command = [sys.executable, "-P", "-m", "quartet", "run", "--config", site.config, *options]
    log = site.folder / "host.log"
    with log.open("w") as output:
        host = await trio.lowlevel.open_process(command, stdout=output, stderr=output)
        try:
            wait_until(lambda: "is saved" in log.read_text())
            with site.connect() as connection:
                wait_until(lambda: connection.execute(SLEEPERS).rowcount == 2)
                connection.execute("CREATE TABLE public.goes_on ()")
                connection.execute("UPDATE quartet.upgrade_dumps SET made_at = made_at - interval '1 day'")
        finally:
            host.kill()
            await host.wait()
    (dump,) = site.dumps()
    assert str(dump) in log.read_text()
    with started_host(site.config) as restarted:
        assert str(dump) in "".join(restarted.output)
    assert site.dumps() == [dump]
    assert_has_both_notes(dump)


async def test_command_dumps_for_all_plugins_and_an_upgrade_after_a_restore_dumps_again(site):
    site.install(DROP, breaking=("0002_step.sql",))
    quartet("one", "nothing", "--config", site.config)
    (dump,) = site.dumps()
    async with site.running():
        assert site.dumps() == [dump]
    saved = dump.read_bytes()
    quartet("restore", dump, "--replace", "--config", site.config)
    async with site.running():
        first, second = site.dumps()
    assert first.read_bytes() == saved
    assert_has_both_notes(second)


async def test_command_beside_the_earlier_version_makes_no_dump_that_would_go_stale(site):
    with started_host(site.config):
        site.install(DROP, breaking=("0002_step.sql",))
        with pytest.raises(AssertionError, match="stop all hosts"):
            quartet("one", "nothing", "--config", site.config)
    assert site.dumps() == []


async def test_reload_dumps_before_it_restarts_the_plugin(site):
    with started_host(site.config) as host:
        site.install(DROP, breaking=("0002_step.sql",))
        host.signal(signal.SIGHUP)
        wait_until(lambda: "configuration read again" in "".join(host.output))
    assert_has_both_notes(*site.dumps())
