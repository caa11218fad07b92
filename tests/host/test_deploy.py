"""The files of deploy/: what they name is there."""

import json
import re
import tomllib
from pathlib import Path

import httpx
import pytest
import yaml

from host.config.loading import load_settings
from host.testing import ADMIN_HEADERS

ROOT = Path(__file__).parents[2]
DEPLOY = ROOT / "deploy"
METRIC = re.compile(r"\b(?:quartet|frontrow|raft|liveboard|gateway)_[a-z_]+")


def exported(host_url: str) -> set[str]:
    """The names of the samples and families on a running host's /metrics."""
    names = set()
    for line in httpx.get(f"{host_url}/metrics", headers=ADMIN_HEADERS, timeout=30).text.splitlines():
        names.add(line.split()[2] if line.startswith("#") else re.split(r"[{ ]", line)[0])
    return names


@pytest.mark.slow
def test_every_metric_of_the_dashboard_and_the_alerts_is_exported(host_url: str) -> None:
    known = exported(host_url)
    for file, at_least in (("grafana.json", 20), ("alerts.yml", 10)):
        named = set(METRIC.findall((DEPLOY / file).read_text()))
        assert len(named) >= at_least, file
        assert named <= known, f"{file}: {sorted(named - known)}"


def test_a_host_that_is_down_raises_an_alert() -> None:
    # `up` is Prometheus's own, so the host does not export it.
    assert 'expr: up{job="quartet"} == 0' in (DEPLOY / "alerts.yml").read_text()
    assert "job_name: quartet\n" in (ROOT / "docs/operating/monitoring.md").read_text()


@pytest.mark.slow
def test_an_alert_that_waits_does_not_fire_for_one_failure() -> None:
    # One failure keeps a rate above 0 for the rate's whole window.
    (group,) = yaml.safe_load((DEPLOY / "alerts.yml").read_text())["groups"]
    checked = 0
    for rule in group["rules"]:
        window = re.fullmatch(r"rate\(\w+\[(\d+)m\]\) > 0", rule["expr"])
        if window is not None:
            assert int(rule["for"].removesuffix("m")) > int(window[1]), rule["alert"]
            checked += 1
    assert checked > 0


def test_dashboard_has_panels_that_do_not_cover_each_other() -> None:
    panels = json.loads((DEPLOY / "grafana.json").read_text())["panels"]
    assert len({(panel["gridPos"]["x"], panel["gridPos"]["y"]) for panel in panels}) == len(panels)
    assert len({panel["id"] for panel in panels}) == len(panels)


def test_unit_gives_the_host_the_time_and_the_files_that_it_needs() -> None:
    unit = (DEPLOY / "quartet.service").read_text()
    settings = load_settings(None, {}, ())
    stop_s = int(re.findall(r"^TimeoutStopSec=(\d+)$", unit, re.MULTILINE)[0])
    files = int(re.findall(r"^LimitNOFILE=(\d+)$", unit, re.MULTILINE)[0])
    assert stop_s > settings.server.limits.grace_s + 20
    assert files > settings.server.limits.connections_max + 200
    # A proxy in the service's group can open a socket in the runtime folder, and nobody else.
    assert "\nUMask=0007\n" in unit
    assert "\nType=notify\n" in unit


def test_unit_may_bind_port_443_and_has_no_other_privilege() -> None:
    lines = (DEPLOY / "quartet.service").read_text().splitlines()
    granted = {line for line in lines if "Capabilit" in line}
    assert granted == {"CapabilityBoundingSet=CAP_NET_BIND_SERVICE", "AmbientCapabilities=CAP_NET_BIND_SERVICE"}


def test_container_copies_all_that_the_wheel_is_made_of() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    wheel = project["tool"]["hatch"]["build"]["targets"]["wheel"]
    needed = {
        "pyproject.toml",
        "run.lock",
        "LICENSE",
        project["project"]["readme"],
        "hatch_build.py",
        "make_venv.py",
        ".python-version",
        *wheel["only-include"],
        *wheel["force-include"],
    }
    # A folder that the wheel has only in part is copied file by file, so that its secrets reach no layer of the image.
    for excluded in wheel["exclude"]:
        path = ROOT / excluded.removeprefix("/")
        needed.remove(path.parent.name)
        needed |= {each.relative_to(ROOT).as_posix() for each in path.parent.iterdir() if each != path}
    copied = re.findall(r"^COPY (?!--from)(.*) /source\S*$", (DEPLOY / "Containerfile").read_text(), re.MULTILINE)
    assert set(" ".join(copied).split()) == needed


def test_container_sets_keys_that_exist() -> None:
    text = (DEPLOY / "Containerfile").read_text()
    variables = dict(item.split("=", 1) for item in re.findall(r"QUARTET__\w+=\S+", text))
    assert variables
    settings = load_settings(None, variables, ())
    assert settings.server.host == "0.0.0.0"
    # The container's own check asks at this port.
    assert f"127.0.0.1:{settings.server.port}/livez" in text


def test_the_manual_sets_the_token_and_the_data_folder_before_it_starts_the_service():
    section = (ROOT / "docs/operating/install.md").read_text().partition("## systemd\n")[2]
    before = section.partition("systemctl enable --now quartet\n")[0]
    keys = tomllib.loads(re.search(r"```toml\n(.*?)```", before, re.DOTALL)[1])
    assert f"{keys['admin']['token']['env']}=" in before
    assert keys["data"]["dir"].startswith("/var/lib/quartet/")
