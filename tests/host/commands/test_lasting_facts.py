"""A restore saves what it replaces, and carries a plugin's facts over to the plugin's next start."""

import os
import pty
import signal
import subprocess
import sys

import psycopg
import pytest
from structlog.testing import capture_logs

from host.api import LastingFact, PluginInfo
from host.services.embedded.binaries import find_postgres
from host.services.embedded.owner import server_user
from host.services.postgres import Postgres
from host.sign_in.admin.ended_passes import EndedPasses
from host.sign_in.admin.passes import Pass
from host.testing import running_host
from host.testing_servers import fresh_database
from tests.host.commands.kit import Backups, told
from tests.waiting import wait_until

PLUGIN = """
from pathlib import Path
from host.api import Command, LastingFact, PluginInfo, hookimpl

REVOKED = LastingFact(
    "revoked tokens",
    find="SELECT id, note FROM tide.tokens WHERE is_revoked; ",
    apply=(
        "UPDATE tide.tokens SET is_revoked = true, note = fact ->> 'note' FROM facts"
        " WHERE id = (fact ->> 'id')::int AND NOT is_revoked RETURNING format('token %s stays revoked', id)",
    ),
    waits="(fact ->> 'id')::int NOT IN (SELECT id FROM tide.tokens)",
    if_unknown=("SELECT 'nobody knows'",),
)

@hookimpl
def quartet_info():
    folder = Path(__file__).with_suffix("")
    return PluginInfo("Tokens.", services=frozenset(["postgres"]), migrations=folder, lasting_facts=(REVOKED,))

@hookimpl
def quartet_commands():
    async def revoked(ctx, arguments):
        print(await ctx.postgres.fetch_value("SELECT count(*) FROM tide.tokens WHERE is_revoked"))
        return 0

    return [Command("revoked", "Counts the revoked tokens.", revoked)]
"""
TABLE = "CREATE TABLE tide.tokens AS SELECT generate_series(1, 3) AS id, false AS is_revoked, '' AS note"
REVOKE = "UPDATE tide.tokens SET is_revoked = true WHERE id = {}"
NOTE = "tab\t, line\n\\.\n, quote ' \" and \\ é 🎭"


class Site(Backups):
    def __init__(self, folder, postgres_url):
        self.file = folder / "tide.py"
        super().__init__(folder, postgres_url, f"--set=plugins.tide.file={self.file}")
        (folder / "tide").mkdir(parents=True)
        self.file.write_text(PLUGIN)
        (folder / "tide" / "0001_tokens.sql").write_text(TABLE)

    async def start(self):
        """What the start has said about a restore."""
        sections = {"tide": {"file": str(self.file)}}
        with capture_logs() as logs:
            async with running_host(sections, postgres_url=self.url, data_dir=self.folder / "data"):
                return told(logs)

    def revoked(self):
        return [number for (number,) in self.rows("SELECT id FROM tide.tokens WHERE is_revoked ORDER BY id")]

    def revoke_later(self):
        """Make a dump, and then revoke the first token."""
        night = self.dump()
        self.rows(REVOKE.format(1))
        return night

    def count(self):
        """A command of the plugin, which applies the facts as a start does."""
        return self.run("tide", "revoked")

    def run(self, command, *words):
        if command != "tide":
            return super().run(command, *words)
        line = [sys.executable, "-m", "host.cli", command, *words, *self.sets]
        return subprocess.run(line, capture_output=True, text=True, check=False, cwd="/")

    @property
    def sets(self):
        return [*self._options, f"--set=data.dir={self.folder / 'saved'}", f"--set=postgres.url={self.url}"]

    def begin_restore(self, file, **options):
        line = [sys.executable, "-m", "host.cli", "restore", str(file), "--replace", *self.sets]
        return subprocess.Popen(line, cwd="/", **options)


@pytest.fixture
def site(tmp_path, postgres_url):
    site = Site(tmp_path, postgres_url)
    assert site.count().stdout == "0\n"
    return site


async def test_next_start_applies_the_facts_once_and_says_so(site):
    night = site.dump()
    with psycopg.connect(site.url) as connection:
        connection.execute("UPDATE tide.tokens SET is_revoked = true, note = %s WHERE id = 1", [NOTE])
        connection.execute("DELETE FROM tide.tokens WHERE id = 2")
    said = site.restore(night)
    (saved,) = site.saved()
    assert f"The replaced database is saved as {saved}\n" in said
    assert "The next start carries these over, and logs each change: revoked tokens\n" in said
    assert saved.stat().st_mode & 0o777 == 0o600
    assert site.revoked() == []

    assert [await site.start(), await site.start()] == [["token 1 stays revoked"], []]
    assert site.rows("SELECT id, note FROM tide.tokens ORDER BY id") == [(1, NOTE), (2, ""), (3, "")]
    assert (site.revoked(), site.rows("TABLE quartet.facts")) == ([1], [])


@pytest.mark.slow
def test_saved_database_undoes_the_restore(site):
    night = site.dump()
    site.rows("INSERT INTO tide.tokens VALUES (4, false, '')")
    site.restore(night)
    site.rows(REVOKE.format(2))
    site.restore(site.saved()[0])
    assert site.count().stdout == "1\n"
    assert (site.rows("SELECT max(id) FROM tide.tokens"), site.revoked()) == ([(4,)], [2])
    assert len(site.saved()) == 2


@pytest.mark.slow
def test_dump_of_another_site_inherits_nothing(site, tmp_path, postgres_server_url):
    with fresh_database(postgres_server_url) as url:
        other = Site(tmp_path / "other", url)
        other.count()
        theirs = other.dump()
    # The facts of an earlier restore belong to this site too.
    site.restore(site.revoke_later())
    assert "nothing is carried over" in site.restore(theirs)
    done = site.count()
    assert (done.stdout, "after the restore: nobody knows" in done.stderr) == ("0\n", True)


@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), ("--moved",)])
def test_empty_database_knows_nothing_unless_the_site_has_moved(site, tmp_path, postgres_server_url, flags):
    night = site.dump()
    with fresh_database(postgres_server_url) as url:
        new = Site(tmp_path / "new", url)
        assert ("a new series" in new.restore(night, *flags), new.saved()) == (not flags, [])
        if not flags:
            # This database is of the same site now, but it still knows nothing.
            new.restore(night)
        assert ("nobody knows" in new.count().stderr) == (not flags)


@pytest.mark.slow
def test_move_takes_nothing_from_its_trial_run(site):
    site.restore(site.revoke_later(), "--moved")
    assert site.count().stdout == "0\n"


@pytest.mark.slow
def test_facts_outlast_restores_of_the_wrong_dumps(site):
    too_old = site.dump("too old")
    site.rows("INSERT INTO tide.tokens VALUES (4, false, '')")
    night = site.revoke_later()
    site.rows(REVOKE.format(4))
    site.restore(night)
    site.restore(too_old)
    assert site.count().stdout == "1\n"
    site.restore(night)
    assert site.count().stdout == "2\n"


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--compress=0", "--column-inserts", "--rows-per-insert=9"])
def test_dump_of_pg_dump_is_known_as_the_sites_own(site, option):
    pg_dump = find_postgres(server_user(), None).folder / "pg_dump"
    command = [pg_dump, "-Fc", option, "-f", site.folder / "theirs", site.url]
    subprocess.run(command, env=os.environ | {"PGTZ": "Asia/Kathmandu"}, check=True)
    site.rows(REVOKE.format(1))
    site.restore(site.folder / "theirs")
    assert site.count().stdout == "1\n"


@pytest.mark.slow
def test_disabled_plugin_keeps_its_facts(site):
    site.restore(site.revoke_later(), "--set=plugins.tide.enabled=false")
    assert site.count().stdout == "1\n"


@pytest.mark.slow
def test_plugin_that_is_not_installed_is_named(site):
    said = Backups(site.folder, site.url).restore(site.revoke_later())
    assert "because they are not installed: tide\n" in said


@pytest.mark.slow
def test_new_version_reads_facts_from_tables_that_it_has_not_migrated(site):
    night = site.revoke_later()
    (site.folder / "tide" / "0002_remarks.sql").write_text("ALTER TABLE tide.tokens RENAME note TO remark")
    site.file.write_text(PLUGIN.replace("id, note FROM", "id, remark AS note FROM").replace("note = ", "remark = "))
    site.restore(night)
    assert site.rows("SELECT count(note) FROM tide.tokens") == [(3,)]
    assert site.count().stdout == "1\n"


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["cannot be saved", "cannot be read"])
def test_operator_decides_when_the_replaced_data_cannot_be_kept(site, fault):
    night = site.revoke_later()
    if fault == "cannot be saved":
        (site.folder / "saved" / "before-restore-1.part").mkdir()
    else:
        site.rows("ALTER TABLE tide.tokens DROP note")
    refused = site.run("restore", night, "--replace")
    assert (refused.returncode, fault in refused.stderr, "say --yes" in refused.stderr) == (1, True, True)

    for answer, code in ((b"\n", 1), (b"y\n", 0)):
        assert site.revoked() == [1]
        keyboard, terminal = pty.openpty()
        os.write(keyboard, answer)
        assert site.begin_restore(night, stdin=terminal, stderr=subprocess.DEVNULL).wait() == code
        os.close(keyboard)
        os.close(terminal)
    done = site.count()
    assert done.stdout == ("1\n" if fault == "cannot be saved" else "0\n")
    assert ("nobody knows" in done.stderr) == (fault == "cannot be read")
    site.rows("ALTER TABLE tide.tokens DROP note")
    assert f"warning: the {'replaced' if fault == 'cannot be saved' else 'facts'} " in site.restore(night, "--yes")


@pytest.mark.slow
def test_plugin_whose_facts_fail_does_not_run_and_loses_none(site):
    site.rows("ALTER TABLE tide.tokens ADD CONSTRAINT never CHECK (NOT is_revoked)")
    night = site.dump()
    site.rows("ALTER TABLE tide.tokens DROP CONSTRAINT never")
    site.rows(REVOKE.format(1))
    site.restore(night)
    failed = site.count()
    assert (failed.returncode, failed.stdout) == (1, "")
    assert "the revoked tokens from before the restore cannot be applied" in failed.stderr
    site.rows("ALTER TABLE tide.tokens DROP CONSTRAINT never")
    assert site.count().stdout == "1\n"


@pytest.mark.slow
@pytest.mark.parametrize("victims", ["the command", "its group"])
def test_kill_within_the_transaction_changes_nothing(site, victims):
    # The dump's check makes the restore wait after it has dropped the old tables.
    site.rows("""
        CREATE FUNCTION tide.wait() RETURNS boolean RETURN
            CASE WHEN to_regclass('public.hold_on') IS NULL THEN true ELSE pg_sleep(1) IS NOT NULL END;
        ALTER TABLE tide.tokens ADD CHECK (tide.wait())""")
    night = site.revoke_later()
    site.rows("CREATE TABLE public.hold_on ()")
    activity = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND "
    with site.begin_restore(night, process_group=0, stdin=subprocess.DEVNULL) as restoring:
        wait_until(lambda: "psql" in subprocess.getoutput(f"ps -o comm= --ppid {restoring.pid}"), timeout_s=60)
        wait_until(lambda: site.rows(activity + "wait_event = 'PgSleep'"))
        (os.kill if victims == "the command" else os.killpg)(restoring.pid, signal.SIGKILL)
    wait_until(lambda: not site.rows(activity + "application_name = 'psql'"), timeout_s=30)
    site.rows("DROP TABLE public.hold_on")
    # psql may have had the whole script, and then commits it with the facts.
    assert site.count().stdout == "1\n"
    site.restore(night)
    assert site.count().stdout == "1\n"


@pytest.mark.slow
async def test_ended_admin_session_stays_ended_on_another_host(site, tmp_path):
    night = site.dump()
    ended = Pass("a1", 4_000_000_000)
    async with Postgres(site.url, name="admin") as postgres:
        assert await EndedPasses(tmp_path, postgres).add(ended)
    site.restore(night)
    async with Postgres(site.url, name="admin") as postgres:
        assert await EndedPasses(tmp_path / "tide", postgres).has(ended)


def test_mistakes_in_a_declaration_are_named(tmp_path):
    kind = LastingFact("revoked tokens")
    with pytest.raises(TypeError, match="needs a comma"):
        LastingFact("revoked tokens", apply="SELECT 1")
    with pytest.raises(TypeError, match="needs a comma"):
        PluginInfo("", migrations=tmp_path, lasting_facts=kind)
    with pytest.raises(ValueError, match="the same name"):
        PluginInfo("", migrations=tmp_path, lasting_facts=(kind, kind))
    with pytest.raises(ValueError, match="needs migrations"):
        PluginInfo("", lasting_facts=(kind,))
