"""An administrator's change reaches both workers of a host without Postgres, or is refused."""

import json
import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import httpx
import pytest

from host.testing import ADMIN_HEADERS, HostProcess, host_process
from tests.closed_port import CLOSED
from tests.plugins.gateway.price_kit import listed_at
from tests.waiting import wait_until

PRICES = "/api/gateway/prices"
PATIENCE_S = 90

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (tmp_path / "prices.json").write_text(json.dumps(listed_at(1, "first")))
    return tmp_path / "prices.json"


@pytest.fixture
def host(tmp_path: Path, file: Path) -> Iterator[HostProcess]:
    sets = (
        "server.workers=2",
        f'plugins.gateway.providers.openai={{ base_url = "http://{CLOSED}", models = ["first", "second", "own"] }}',
        f'plugins.gateway.price_updates.file="{file}"',
    )
    plugins = {"gateway": {"providers_from_environment": False, "use_postgres": False, "use_redis": False}}
    with host_process(plugins, data_dir=tmp_path, sets=sets) as running:
        yield running


def pids_of(host: HostProcess) -> list[int]:
    """The process ids of both workers, once both have started."""

    def of_both() -> list[int]:
        document = httpx.get(f"{host.url}/-/plugins.json", headers=ADMIN_HEADERS, timeout=PATIENCE_S).json()["host"]
        pids = [worker["pid"] for worker in document["workers"]]
        return pids if len(pids) == 2 else []

    return list(wait_until(of_both))


@contextmanager
def stopped(pid: int) -> Iterator[None]:
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def priced_in_each_worker(host: HostProcess) -> list[set[str]]:
    def state() -> object:
        answer = httpx.get(f"{host.url}{PRICES}", headers=ADMIN_HEADERS, timeout=PATIENCE_S)
        return answer.is_success and answer.json()

    found = []
    for other in pids_of(host):
        with stopped(other):
            unpriced = wait_until(state)["models_without_price"]
        found.append({name for name in ("first", "second", "own") if f"openai/{name}" not in unpriced})
    return found


def test_each_change_of_prices_reaches_both_workers(host: HostProcess, file: Path) -> None:
    assert priced_in_each_worker(host) == [{"first"}] * 2
    httpx.put(
        f"{host.url}{PRICES}", json=listed_at(1, "own"), headers=ADMIN_HEADERS, timeout=PATIENCE_S
    ).raise_for_status()
    assert priced_in_each_worker(host) == [{"first", "own"}] * 2
    file.write_text(json.dumps(listed_at(1, "second")))
    httpx.post(f"{host.url}{PRICES}/update", headers=ADMIN_HEADERS, timeout=PATIENCE_S).raise_for_status()
    assert priced_in_each_worker(host) == [{"second", "own"}] * 2
    httpx.delete(f"{host.url}{PRICES}", headers=ADMIN_HEADERS, timeout=PATIENCE_S).raise_for_status()
    assert priced_in_each_worker(host) == [{"second"}] * 2

    file.write_text(json.dumps(listed_at(1, "first")))
    host.signal(signal.SIGHUP)
    wait_until(lambda: "all workers use the new configuration" in "".join(host.output))
    assert priced_in_each_worker(host) == [{"first"}] * 2

    file.write_text(json.dumps(listed_at(1, "second")))
    killed = pids_of(host)[0]
    os.kill(killed, signal.SIGKILL)
    wait_until(lambda: "a worker has ended" in "".join(host.output))
    wait_until(lambda: priced_in_each_worker(host) == [{"second"}] * 2)


def test_a_change_is_refused_while_a_worker_does_not_answer(host: HostProcess) -> None:
    changes = [
        ("PUT", PRICES, listed_at(1, "own")),
        ("POST", f"{PRICES}/update", None),
        ("DELETE", PRICES, None),
        ("POST", "/api/gateway/cache/clear", None),
        ("POST", "/api/gateway/simulated/simulated/fault", {"kind": "none"}),
        ("POST", "/api/gateway/heal", None),
    ]
    assert priced_in_each_worker(host) == [{"first"}] * 2
    silent = pids_of(host)[1]
    for method, path, body in changes:
        with stopped(silent):
            answer = httpx.request(method, f"{host.url}{path}", json=body, headers=ADMIN_HEADERS, timeout=PATIENCE_S)
        assert (answer.status_code, "Nothing has changed" in answer.text) == (503, True), path
        assert priced_in_each_worker(host) == [{"first"}] * 2
    for method, path, body in changes:
        httpx.request(
            method, f"{host.url}{path}", json=body, headers=ADMIN_HEADERS, timeout=PATIENCE_S
        ).raise_for_status()
