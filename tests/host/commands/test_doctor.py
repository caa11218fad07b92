"""Each usual mistake is found, and a sound installation has none."""

import errno
import json
import os
import socket
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from importlib.metadata import PackageNotFoundError
from pathlib import Path
from typing import Any

import pytest
import trustme

from host.base.errors import PluginError
from host.base.secret import ServiceUrl
from host.commands.doctor import installation, packages
from host.commands.doctor.access import check_admin, check_certificate, check_names, check_port
from host.commands.doctor.enabled_plugins import check_plugins
from host.commands.doctor.installation import check_python, check_quart_pair
from host.commands.doctor.machine import check_data_dir, check_descriptors
from host.commands.doctor.servers import (
    check_postgres,
    check_redis,
    judge_clock,
    judge_redis_memory,
    judge_room,
    pool_connections,
    postgres_findings,
    redis_findings,
)
from host.config.loading import load_settings
from host.config.settings import Settings
from host.http.server.certificates import TLS
from host.loader.inventory import Inventory, take_inventory
from tests.closed_port import CLOSED
from tests.host.fake_plugins import install


def settings_with(*sets: str) -> Settings:
    return load_settings(None, {}, sets)


def test_python_that_is_too_old_is_a_failure() -> None:
    assert check_python((3, 13, 9)).state == "failure"
    assert check_python((3, 14, 0)).state == "ok"
    assert check_python((3, 15, 1)).state == "ok"


def test_quart_pair_of_this_environment_fits_and_a_missing_one_is_a_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    assert check_quart_pair().state == "ok"

    def missing(name: str) -> str:
        raise PackageNotFoundError(name)

    monkeypatch.setattr(installation, "version", missing)
    assert check_quart_pair().state == "failure"


def test_port_that_is_taken_is_a_failure_and_a_free_one_is_given_back() -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        finding = check_port(settings_with(f"server.port={taken.getsockname()[1]}"))
        assert finding.state == "failure"
        assert "another program has it" in finding.found
    assert check_port(settings_with("server.port=0")).state == "ok"
    assert check_port(settings_with("server.host=no.such.host.invalid")).state == "failure"


@pytest.mark.parametrize(("port", "state"), [(443, "warning"), (8443, "failure")])
def test_port_that_only_the_unit_may_bind_is_a_warning(monkeypatch: pytest.MonkeyPatch, port: int, state: str) -> None:
    def denied(sock: socket.socket, address: object) -> None:
        raise PermissionError(errno.EACCES, "Permission denied")

    monkeypatch.setattr(socket.socket, "bind", denied)
    assert check_port(settings_with(f"server.port={port}")).state == state


def test_intermediate_certificate_that_ends_first_is_found(tmp_path: Path) -> None:
    authority, ends = trustme.CA(), datetime.now(UTC) + timedelta(days=7)
    own, short = authority.issue_cert("quartet.example"), authority.issue_cert("between.example", not_after=ends)
    (tmp_path / "cert.pem").write_bytes(own.cert_chain_pems[0].bytes() + short.cert_chain_pems[0].bytes())
    own.private_key_pem.write_to_path(tmp_path / "key.pem")
    finding = check_certificate(TLS(tmp_path / "cert.pem", tmp_path / "key.pem"))
    assert (finding.state, finding.found[-10:]) == ("warning", f"{ends:%Y-%m-%d}")


def test_unix_socket_needs_a_folder_to_be_in(tmp_path: Path) -> None:
    assert check_port(settings_with(f"server.host=unix:{tmp_path}/socket")).state == "ok"
    assert check_port(settings_with(f"server.host=unix:{tmp_path}/nowhere/socket")).state == "failure"


@pytest.mark.parametrize(
    ("sets", "env", "state"),
    [
        ([], {}, "ok"),
        (["server.host=0.0.0.0"], {}, "ok"),
        (["server.host=0.0.0.0"], {"QUARTET__ADMIN__TOKEN": "x" * 20}, "ok"),
        ([], {"QUARTET__ADMIN__TOKEN": "x" * 19}, "warning"),
    ],
)
def test_only_a_short_admin_token_is_a_weakness(sets: list[str], env: dict[str, str], state: str) -> None:
    assert check_admin(load_settings(None, env, sets)).state == state


@pytest.mark.parametrize(("days", "state"), [(90, "ok"), (7, "warning"), (-1, "failure")])
def test_certificate_wants_to_be_renewed_before_its_end(tmp_path: Path, days: int, state: str) -> None:
    ends = datetime.now(UTC) + timedelta(days=days, hours=1)
    made = trustme.CA().issue_cert("quartet.example", not_before=ends - timedelta(days=99), not_after=ends)
    made.cert_chain_pems[0].write_to_path(tmp_path / "cert.pem")
    made.private_key_pem.write_to_path(tmp_path / "key.pem")
    tls = TLS(tmp_path / "cert.pem", tmp_path / "key.pem")
    assert check_certificate(tls).state == state
    # The key of another certificate.
    trustme.CA().issue_cert("quartet.example").private_key_pem.write_to_path(tmp_path / "key.pem")
    assert check_certificate(tls).state == "failure"
    (tmp_path / "cert.pem").unlink()
    assert check_certificate(tls).state == "failure"


def test_data_folder_that_cannot_be_written_is_a_failure(tmp_path: Path) -> None:
    assert check_data_dir(tmp_path / "made" / "later").state == "ok"
    assert list(tmp_path.iterdir()) == []
    (tmp_path / "file").touch()
    assert check_data_dir(tmp_path / "file").state == "failure"
    assert check_data_dir(Path("/proc/nowhere")).state == "failure"


@pytest.mark.parametrize(
    ("sets", "state"),
    [
        ([], "ok"),
        (["server.host=0.0.0.0"], "warning"),
        (["server.host=0.0.0.0", 'server.allowed_hosts=["quartet.example"]'], "ok"),
        (["server.host=unix:/run/socket", 'server.trusted_proxies=["unix"]'], "warning"),
    ],
)
def test_site_that_others_reach_wants_its_names(sets: list[str], state: str) -> None:
    assert check_names(settings_with(*sets)).state == state


def test_data_folder_that_everybody_may_change_is_a_warning(tmp_path: Path) -> None:
    assert check_data_dir(tmp_path).state == "ok"
    tmp_path.chmod(0o777)
    assert check_data_dir(tmp_path).state == "warning"
    # A folder that is to be made in it gets permissions of its own.
    assert check_data_dir(tmp_path / "data").state == "ok"
    tmp_path.chmod(0o1777)
    assert check_data_dir(tmp_path).state == "ok"


def test_pools_of_the_enabled_plugins_are_added_up() -> None:
    sets = [f"plugins.{name}.enabled=false" for name in ("gateway", "liveboard", "raft")]
    settings = settings_with(*sets, "postgres.connections_max=7")
    assert pool_connections(take_inventory(settings, safe_mode=True), settings) == 7
    settings = settings_with(*sets, "plugins.frontrow.postgres_connections_max=9")
    assert pool_connections(take_inventory(settings, safe_mode=True), settings) == 9


def test_more_connections_than_postgres_has_room_for_are_a_warning(postgres_url: str) -> None:
    assert judge_room(40, 40).state == "ok"
    assert judge_room(41, 40).state == "warning"
    settings = settings_with(f"postgres.url={postgres_url}", "plugins.frontrow.postgres_connections_max=1000")
    found = postgres_findings(settings, take_inventory(settings))
    assert [each.state for each in found[:3]] == ["ok", "warning", "ok"]


@pytest.mark.parametrize(("skew_s", "state"), [(0.0, "ok"), (1.0, "ok"), (1.5, "warning")])
def test_clock_that_differs_from_that_of_postgres_is_a_warning(skew_s: float, state: str) -> None:
    assert judge_clock(skew_s).state == state


def test_redis_that_may_evict_is_a_warning(redis_url: str) -> None:
    settings = settings_with(f"redis.url={redis_url}")
    assert [each.state for each in redis_findings(settings, take_inventory(settings))] == ["ok", "ok"]
    assert judge_redis_memory("allkeys-lru", 0).found.endswith("should maxmemory be set")
    assert judge_redis_memory("volatile-ttl", 1 << 30).state == "warning"


@pytest.mark.parametrize(("descriptors_max", "state"), [(1024, "warning"), (10_200, "ok"), (-1, "ok")])
def test_fewer_open_files_than_connections_is_a_warning(descriptors_max: int, state: str) -> None:
    assert check_descriptors(10_000, descriptors_max).state == state


def test_plugin_that_does_not_load_is_a_failure_with_its_reason() -> None:
    error = PluginError("tide", "import", "ImportError: no module named moon", origin="quartet-tide 0.1.0")
    (finding,) = check_plugins(Inventory({}, errors={"tide": error}))
    assert finding.state == "failure"
    assert finding.found == "tide (quartet-tide 0.1.0): import: ImportError: no module named moon"
    assert finding.mend == "see quartet plugins check tide"
    (finding,) = check_plugins(Inventory({}))
    assert finding.state == "warning"


@pytest.mark.parametrize(
    "url", [f"postgresql://u:hunter2@{CLOSED}/d", "postgresql://u:hunter2@[x/d"], ids=["closed", "malformed"]
)
def test_postgres_that_does_not_answer_is_a_failure_without_its_password(url: str) -> None:
    finding = check_postgres(ServiceUrl(url))
    assert finding.state == "failure"
    assert "hunter2" not in str(finding)


@pytest.mark.parametrize(
    "url",
    [f"redis://:hunter2@{CLOSED}/0", "nonsense://:hunter2@x", "redis://:hunter2@h:x/0"],
    ids=["closed", "scheme", "port"],
)
def test_redis_that_does_not_answer_is_a_failure_without_its_password(url: str) -> None:
    finding = check_redis(ServiceUrl(url))
    assert finding.state == "failure"
    assert "hunter2" not in str(finding)


def test_servers_that_answer_are_well(postgres_url: str, redis_url: str) -> None:
    assert check_postgres(ServiceUrl(postgres_url)).state == "ok"
    assert check_redis(ServiceUrl(redis_url)).state == "ok"


def test_embedded_servers_have_their_programs_here() -> None:
    assert check_postgres(ServiceUrl("embedded")).state == "ok"
    assert check_redis(ServiceUrl("embedded")).state == "ok"


def run(folder: Path, *words: str) -> tuple[int, list[dict[str, Any]]]:
    """`quartet doctor` in a process of its own, since it sets up the logs; modules in `folder` can be imported."""
    done = subprocess.run(
        [sys.executable, "-m", "host.cli", "doctor", "--json", *words],
        stdout=subprocess.PIPE,
        env={**os.environ, "PYTHONPATH": os.pathsep.join((str(folder), os.environ.get("PYTHONPATH", "")))},
        check=False,
    )
    findings: list[dict[str, Any]] = json.loads(done.stdout)
    return done.returncode, findings


def test_doctor_finds_nothing_on_a_sound_installation_and_every_mistake_otherwise(tmp_path: Path) -> None:
    sound = ("--set", "server.port=0", "--set", f"data.dir={tmp_path}")
    code, findings = run(tmp_path, *sound)
    assert (code, [finding for finding in findings if finding["state"] == "failure"]) == (0, [])
    code, findings = run(tmp_path, *sound, "--set", "log.level=x", "--set", f"redis.url=redis://{CLOSED}")
    assert code == 1
    assert [finding["subject"] for finding in findings if finding["state"] == "failure"] == ["configuration", "Redis"]
    code, findings = run(tmp_path, "--config", str(tmp_path / "nowhere.toml"))
    assert code == 1


def test_packages_other_than_the_tested_ones_are_listed(monkeypatch: pytest.MonkeyPatch) -> None:
    versions = {pin.name: next(iter(pin.specifier)).version for pin in packages.tested()}
    assert {"trio", "psycopg", "redis", "quart"} <= versions.keys()
    monkeypatch.setattr(packages, "version", lambda name: "99.0" if name == "psycopg" else versions[name])
    assert list(packages.differences()) == [f"psycopg 99.0 (tested with {versions['psycopg']})"]


@pytest.mark.slow
def test_plugin_that_cannot_start_is_a_failure_though_it_loads(tmp_path: Path) -> None:
    install(tmp_path, "fragile", FRAGILE)
    others = [word for name in ("frontrow", "gateway", "liveboard", "raft") for word in off(name)]
    code, findings = run(tmp_path, "--set", "plugins.fragile.enabled=true", "--set", "server.port=0", *others)
    failures = [finding for finding in findings if finding["state"] == "failure"]
    assert code == 1
    assert [finding["found"] for finding in failures] == [
        "fragile: AttributeError: module 'psycopg' has no attribute '_gone'"
    ]


FRAGILE = """
import psycopg
from host.api import PluginInfo, Task, hookimpl

@hookimpl
def quartet_info():
    return PluginInfo(summary="Uses a name that its dependency has dropped.")

async def serve(*, task_status):
    psycopg._gone()

@hookimpl
def quartet_tasks(ctx):
    return [Task("serve", serve)]
"""


def off(plugin: str) -> tuple[str, str]:
    return "--set", f"plugins.{plugin}.enabled=false"
