"""Commands say which database they use, and neither they nor a start fall back to the embedded one."""

import json
import os
import subprocess
import sys

import psycopg
import pytest

from host.config.loading import load_settings
from host.runtime.last_postgres import RECORD_NAME, change_of_postgres, database_at, record_postgres
from host.testing import running_host
from tests.host.commands.kit import ORDERS, RELEASED, quartet
from tests.host.review.kit import check
from tests.host.services.embedded_kit import public_directory

VARIABLE = "QUARTET__POSTGRES__URL"
URL = "postgresql://ann:s3cret@db.example/shop?sslpassword=s3cret"


@pytest.fixture
def folder():
    with public_directory() as path:
        (path / "config.toml").write_text(f'[postgres]\nurl = "embedded"\n[data]\ndir = "{path}/data"\n')
        yield path


def run_in(folder, *words, **variables):
    environment = {key: value for key, value in os.environ.items() if not key.startswith("QUARTET_")}
    return subprocess.run(
        [sys.executable, "-m", "host.cli", *map(str, words)],
        capture_output=True, text=True, check=False, env=environment | variables, stdin=subprocess.DEVNULL, cwd=folder,
    )  # fmt: skip


def settings_in(folder, name="config.toml", sets=(), **variables):
    return load_settings(folder / name, variables, [f"data.dir={folder}", *sets])


@pytest.mark.parametrize(
    ("url", "name"),
    [
        (URL, 'the database "shop" on db.example, port 5432'),
        ("postgresql://ann@db1:6432,db2:6433/shop?password=s3cret", 'the database "shop" on db1,db2, port 6432,6433'),
        ("postgresql:///shop", 'the database "shop" on from.variable, port 5432'),
        ("postgresql://ann:a@s3cret@db/shop", "a database whose URL cannot be shown"),
        ("postgresql://ann:s3/cret@db/shop", "a database whose URL cannot be shown"),
        ("postgresql://ann:s3cret%@db/shop", "a database whose URL cannot be shown"),
    ],
)
def test_a_database_is_named_without_its_secrets(monkeypatch, url, name):
    monkeypatch.setenv("PGHOST", "from.variable")
    monkeypatch.delenv("PGPORT", raising=False)
    assert database_at(url) == name


def test_only_an_operators_choice_leads_back_to_the_embedded_database(folder):
    assert change_of_postgres(settings_in(folder)) is None
    record_postgres(settings_in(folder, **{VARIABLE: URL}))
    assert "s3cret" not in (folder / RECORD_NAME).read_text()
    assert change_of_postgres(settings_in(folder, **{VARIABLE: URL.replace("s3cret", "new")})) is None
    fallback = change_of_postgres(settings_in(folder))
    assert fallback.refuses
    assert VARIABLE in fallback.text
    for chosen in (
        settings_in(folder, sets=["postgres.url=embedded"]),
        settings_in(folder, **{VARIABLE: "embedded"}),
        settings_in(folder, **{VARIABLE: URL.replace("shop", "restored")}),
    ):
        assert not change_of_postgres(chosen).refuses


def test_a_file_without_the_url_does_not_lead_back_to_the_embedded_database(folder):
    (folder / "site.toml").write_text('[postgres]\nurl = { env = "DATABASE" }\n')
    record_postgres(settings_in(folder, "site.toml", DATABASE=URL))
    assert change_of_postgres(settings_in(folder)).refuses
    (folder / "site.toml").write_text("")
    fallback = change_of_postgres(settings_in(folder, "site.toml"))
    assert fallback.refuses
    assert "quartet restore" in fallback.text


@pytest.mark.parametrize("content", ["", "[]"])
def test_a_damaged_record_is_named_and_replaced(folder, content):
    (folder / RECORD_NAME).write_text(content)
    assert "cannot be read" in change_of_postgres(settings_in(folder)).text
    record_postgres(settings_in(folder))
    assert change_of_postgres(settings_in(folder)) is None


async def test_a_start_records_its_postgres_and_nothing_falls_back(folder, postgres_url):
    async with running_host({"gateway": {}}, postgres_url=postgres_url, data_dir=folder / "data"):
        pass
    assert json.loads((folder / "data" / RECORD_NAME).read_text())["database"] == database_at(postgres_url)
    verdict = await check(folder / "config.toml")
    assert verdict.is_refused
    assert "was last used with" in verdict.text
    refused = run_in(folder, "dump", "site.dump")
    assert (refused.returncode, "was last used with" in refused.stderr) == (3, True)
    dumped = run_in(folder, "dump", "site.dump", **{VARIABLE: postgres_url})
    assert dumped.stderr.startswith(f"Using {database_at(postgres_url)}\n")


@pytest.mark.slow
def test_a_restore_moves_a_site_back_and_says_that_the_database_is_new(folder):
    (folder / "data").mkdir()
    record_postgres(load_settings(folder / "config.toml", {VARIABLE: URL}))
    for words in (["run", "--set", "server.port=0"], ["psql", "-c", ORDERS], ["frontrow", "audit"]):
        refused = run_in(folder, *words)
        assert (refused.returncode, VARIABLE in refused.stderr) == (3, True)

    restored = run_in(folder, "restore", RELEASED, "--replace")
    assert restored.returncode == 0
    assert "was last used with" in restored.stderr
    assert "restore it again with --replace --moved" in restored.stderr
    assert f"Using a new database, because there was none in {folder}/data\n" in restored.stderr
    asked = run_in(folder, "psql", "-c", ORDERS, "--", "-tA")
    assert (asked.stdout, asked.stderr) == ("6\n", f"Using the embedded database in {folder}/data\n")


@pytest.mark.slow
def test_a_trial_restore_into_another_database_leaves_the_record(folder, postgres_url):
    (folder / "data").mkdir()
    record_postgres(load_settings(folder / "config.toml", {}))
    assert run_in(folder, "restore", RELEASED, **{VARIABLE: postgres_url}).returncode == 0
    assert run_in(folder, "check-config").returncode == 0


@pytest.mark.slow
def test_a_plugins_command_says_that_it_has_made_a_database(folder):
    assert "Using a new database" in run_in(folder, "frontrow", "audit").stderr
    assert "new database" not in run_in(folder, "frontrow", "audit").stderr


def test_a_lock_file_without_data_gives_no_empty_dump(folder):
    (folder / "data").mkdir()
    (folder / "data" / "postgres.lock").touch()
    assert "there is no embedded database" in run_in(folder, "dump", "site.dump").stderr


def test_a_dump_of_something_else_deletes_nothing(folder, postgres_url):
    options = {"data_dir": folder, "postgres_url": postgres_url}
    with psycopg.connect(postgres_url) as connection:
        connection.execute("CREATE TABLE recipes ()")
    assert quartet("dump", folder / "other.dump", **options).returncode == 0
    assert quartet("restore", RELEASED, **options).returncode == 0
    refused = quartet("restore", folder / "other.dump", "--replace", **options)
    assert (refused.returncode, "not the dump of a Quartet site" in refused.stderr) == (1, True)
    with psycopg.connect(postgres_url) as connection:
        assert connection.execute(ORDERS).fetchone() == (6,)
