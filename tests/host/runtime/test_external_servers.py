"""A set-up that cannot work is refused by `quartet run` and by `quartet doctor`, in the same words."""

import json
import os
import socket
import subprocess
import sys
from contextlib import contextmanager

import httpx
import pytest

from host.cli import main
from host.commands.doctor import enabled_plugins
from host.testing import host_process
from tests.servers.pgbouncer import pgbouncer
from tests.servers.postgres import postgres_server
from tests.servers.redis_cluster import redis_cluster
from tests.servers.redis_sentinel import redis_sentinel, redis_server

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def empty_folder(tmp_path, monkeypatch):
    for name in [name for name in os.environ if name.startswith("QUARTET__")]:
        monkeypatch.delenv(name)
    monkeypatch.chdir(tmp_path)
    # The trial start uses embedded servers, so it says nothing about those of these tests.
    monkeypatch.setattr(enabled_plugins, "check_start", lambda settings, safe_mode: [])


@pytest.fixture(scope="module")
def postgres():
    with postgres_server() as server:
        yield server


@pytest.fixture
def doctor(capsys):
    def findings(subject, url):
        main(["doctor", "--json", "--set=server.port=0", f"--set={subject.lower()}.url={url}"])
        return [found for found in json.loads(capsys.readouterr().out) if found["subject"].startswith(subject)]

    return findings


@contextmanager
def sentinel_port(postgres):
    with redis_sentinel(1, 0) as group:
        yield "Redis", f"redis://127.0.0.1:{group.sentinels[0].port}", "redis+sentinel://"


@contextmanager
def user_without_scripts(postgres):
    with redis_server() as server:
        yield "Redis", server.add_user("q", "~* &* +@all -@scripting"), "ACL SETUSER q +eval +evalsha"


@contextmanager
def statement_pooler(postgres):
    with pgbouncer(postgres.url, pool_mode="statement") as pooler:
        yield "Postgres", pooler.url, "transaction"


@contextmanager
def role_without_schemas(postgres):
    postgres.sql("CREATE ROLE guest LOGIN")
    yield "Postgres", postgres.url.replace("quartet@", "guest@"), "GRANT CREATE"


@pytest.mark.parametrize(
    ("set_up", "workers"),
    [(sentinel_port, 1), (user_without_scripts, 2), (statement_pooler, 2), (role_without_schemas, 1)],
)
def test_start_and_doctor_refuse_with_cause_and_remedy(set_up, workers, postgres, doctor):
    with set_up(postgres) as (subject, url, remedy):
        failure = doctor(subject, url)[0]
        sets = ["server.port=0", f"server.workers={workers}", f"{subject.lower()}.url={url}"]
        words = [sys.executable, "-m", "quartet", "run", *(f"--set={item}" for item in sets)]
        run = subprocess.run(words, capture_output=True, text=True, timeout=120, check=False)
    assert failure["state"] == "failure"
    assert remedy in failure["mend"]
    assert run.returncode == 1
    assert f"{subject} cannot be used: {failure['found']} — {failure['mend']}" in run.stderr
    assert "Traceback" not in run.stderr


def test_doctor_names_the_set_ups_that_work(postgres, doctor):
    with pgbouncer(postgres.url) as pooler, redis_cluster(3) as cluster, redis_sentinel(1, 0) as group:
        for subject, url, kind in (
            ("Postgres", pooler.url, "transaction pooler"),
            ("Redis", cluster.nodes[0].url, "a cluster of 3 primaries"),
            ("Redis", group.url, "Sentinel"),
        ):
            findings = doctor(subject, url)
            assert {found["state"] for found in findings} == {"ok"}
            assert kind in findings[0]["found"]


WEATHER = """
from host.api import PluginInfo, RedisRights, hookimpl

@hookimpl
def quartet_info():
    return PluginInfo("Weather.", services=frozenset({"redis"}), redis_rights=(RedisRights("~weather:*", "lpush"),))
"""


def test_doctor_accepts_a_user_without_info_and_warns_of_any_plugins_missing_rights(doctor, tmp_path):
    (tmp_path / "weather.py").write_text(WEATHER)
    (tmp_path / "config.toml").write_text('[plugins.forecasts]\nfile = "weather.py"\n')
    with redis_server() as server:
        without_info = doctor("Redis", server.add_user("a", "~* &* +@all -@dangerous"))
        without_channels = doctor("Redis", server.add_user("b", "~* +@all -lpush resetchannels"))
    assert {found["state"] for found in without_info} == {"ok"}
    warnings = [found for found in without_channels if found["state"] != "ok"]
    assert [found["state"] for found in warnings] == ["warning", "warning"]
    assert all(any(rule in found["mend"] for found in warnings) for rule in ("&liveboard:*", "b +lpush"))


def test_silent_server_does_not_stop_the_start(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"redis://127.0.0.1:{silent.getsockname()[1]}"
        with host_process({"liveboard": {}}, redis_url=url, data_dir=tmp_path) as host:
            assert httpx.get(f"{host.url}/livez").status_code == 200


def test_obstacle_for_an_optional_plugin_does_not_stop_the_start(tmp_path):
    with redis_sentinel(1, 0) as group:
        url = f"redis://127.0.0.1:{group.sentinels[0].port}"
        with host_process({"liveboard": {"required": False}}, redis_url=url, data_dir=tmp_path) as host:
            assert httpx.get(f"{host.url}/readyz").status_code == 200


def test_start_goes_on_with_an_obstacle_that_is_not_fatal(postgres_url, tmp_path):
    with redis_server() as server:
        url = server.add_user("q", "~* +@all resetchannels")
        with host_process({"liveboard": {}}, postgres_url=postgres_url, redis_url=url, data_dir=tmp_path) as host:
            assert httpx.get(f"{host.url}/readyz").status_code == 200
