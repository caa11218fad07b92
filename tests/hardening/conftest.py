"""One host process with all built-in plugins, for every test here; at the end it must have come through unharmed."""

import subprocess
import sys
from collections.abc import Iterator

import httpx
import pytest
from quart_trio import QuartTrio

from host.api import Router
from host.testing import HostProcess, host_process
from host.testing_servers import fresh_database
from tests.admin import TOKEN
from tests.hardening.kit import Route
from tests.plugins.frontrow.office.app.visitor import OFFICE

PLUGINS = {
    "frontrow": {"samples": True},
    # These tests call every route. An update of the prices must not leave the machine.
    "gateway": {"providers_from_environment": False, "price_updates": {"file": "no-such-prices.json"}},
    # Nobody may kill it, and the lab takes whatever comes: here it is not a visitor's pace that is tested.
    "liveboard": {"crash_interval": "0s"},
    "raft": {"actions_per_s": 1000, "actions_burst": 1000},
}

FAILURES = ("a request crashed", "plugin failed", "Traceback")


@pytest.fixture(scope="package")
def host(
    postgres_server_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[HostProcess]:
    with (
        fresh_database(postgres_server_url) as database,
        host_process(
            PLUGINS,
            postgres_url=database,
            redis_url=redis_server_url,
            data_dir=tmp_path_factory.mktemp("host"),
            # Some tests create keys. The others must still get past the gateway's 401.
            sets=("plugins.gateway.simulated={first_token=0, token_interval=0}", "plugins.gateway.require_keys=false"),
        ) as host,
    ):
        yield host


@pytest.fixture
def unharmed(host: HostProcess) -> Iterator[HostProcess]:
    """The host; after the test, it and its plugins have neither crashed nor failed nor been restarted."""
    before, lines_before = _plugins(host), len(host.output)
    yield host
    assert _plugins(host) == before, httpx.get(f"{host.url}/readyz?verbose", timeout=60).text
    failed = [line for line in host.output[lines_before:] if any(mark in line for mark in FAILURES)]
    assert failed == []


def _plugins(host: HostProcess) -> dict[str, tuple[str, int]]:
    """The state of each plugin, and how often it was restarted."""
    plugins = httpx.get(f"{host.url}/-/plugins.json", timeout=60).json()["host"]["plugins"]
    return {plugin["name"]: (plugin["state"], plugin["restarts"]) for plugin in plugins}


@pytest.fixture
def http(unharmed: HostProcess) -> Iterator[httpx.Client]:
    """An administrator's client of the host that must come through."""
    with httpx.Client(base_url=unharmed.url, timeout=60, headers={"x-admin-token": TOKEN}) as client:
        yield client


@pytest.fixture
def routes(monkeypatch):
    """Collects each route that is added while the test runs."""
    found = set()
    add_route = Router.add
    add_rule = QuartTrio.add_url_rule

    def note_route(router, method, template, handler):
        found.add(Route(template, method))
        add_route(router, method, template, handler)

    def note_rule(app, rule, *arguments, **options):
        found.update(Route(OFFICE + rule, method) for method in options.get("methods") or ())
        add_rule(app, rule, *arguments, **options)

    monkeypatch.setattr(Router, "add", note_route)
    monkeypatch.setattr(QuartTrio, "add_url_rule", note_rule)
    return found


@pytest.fixture
def provider_url():
    """A provider in a process of its own, which the gateway takes for a real one."""
    command = [sys.executable, "-m", "plugins.gateway.simulated"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as provider:
        yield provider.stdout.readline().strip()
        provider.terminate()
