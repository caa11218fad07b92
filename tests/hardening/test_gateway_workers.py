"""The gateway's rules on a host with two workers: what one worker has acknowledged holds in the other at once."""

import json
import os
import signal
from collections.abc import Iterator
from contextlib import ExitStack
from typing import Any

import httpx
import pytest

from host.testing import HostProcess, host_process
from tests.hardening import callers
from tests.waiting import wait_until

TOKEN = "an-admin-token-that-nobody-guesses"
ADMIN = {"authorization": f"Bearer {TOKEN}"}
PATIENCE_S = 90
CHAT = {"model": "simulated/echo", "messages": [{"role": "user", "content": "Hello"}]}

# The first test also waits for the host, its two workers and its Redis to start.
pytestmark = pytest.mark.timeout(300)

Workers = list[httpx.Client]


@pytest.fixture(scope="module")
def host(module_postgres_url: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostProcess]:
    folder = tmp_path_factory.mktemp("workers")
    (folder / "token").write_text(TOKEN)
    sets = (
        "server.workers=2",
        f'admin.token={{ file = "{folder}/token" }}',
        "plugins.gateway.simulated={ first_token = 0, token_interval = 0 }",
    )
    plugins = {"gateway": {"providers_from_environment": False, "require_keys": True}}
    with host_process(plugins, postgres_url=module_postgres_url, data_dir=folder, sets=sets) as running:
        yield running


@pytest.fixture
def workers(host: HostProcess) -> Iterator[Workers]:
    """One client for each worker. A client keeps its connection, and so its worker."""

    def pids() -> dict[int, int]:
        document = httpx.get(f"{host.url}/-/plugins.json", timeout=PATIENCE_S).json()["host"]
        found.update({worker["worker"]: worker["pid"] for worker in document["workers"]})
        return found

    found: dict[int, int] = {}
    wait_until(lambda: len(pids()) == 2)
    limits = httpx.Limits(max_connections=1, keepalive_expiry=None)
    with ExitStack() as stack:
        clients = [
            stack.enter_context(httpx.Client(base_url=host.url, limits=limits, timeout=PATIENCE_S)) for _ in found
        ]
        for client, other in zip(clients, found.values(), strict=True):
            os.kill(other, signal.SIGSTOP)
            try:
                client.get("/v1/models")
            finally:
                os.kill(other, signal.SIGCONT)
        yield clients


def new_key(worker: httpx.Client, name: str, **limits: Any) -> dict[str, str]:
    answer = worker.post("/api/gateway/keys", json={"name": name, **limits}, headers=ADMIN).raise_for_status()
    return {"authorization": f"Bearer {answer.json()['key']}"}


@pytest.mark.slow
def test_keys_and_teams_take_effect_in_every_worker_at_once(workers: Workers) -> None:
    one, other = workers
    one.put("/api/gateway/teams/search", json={}, headers=ADMIN).raise_for_status()
    key = new_key(other, "member", team="search")
    assert one.post("/v1/chat/completions", json=CHAT, headers=key).status_code == 200
    one.put("/api/gateway/teams/search", json={"models": ["demo"]}, headers=ADMIN).raise_for_status()
    assert other.post("/v1/chat/completions", json=CHAT, headers=key).status_code == 403
    one.delete("/api/gateway/keys/member", headers=ADMIN).raise_for_status()
    for method, path in callers.routes(callers.KEY):
        if path != "/mcp":
            assert other.request(method, path, json={}, headers=key).status_code == 401, path


@pytest.mark.slow
def test_files_batches_and_responses_belong_to_their_key(workers: Workers) -> None:
    one, other = workers
    alice, bob = new_key(one, "alice", models=["demo"]), new_key(one, "bob")
    line = json.dumps({"custom_id": "1", "url": "/v1/chat/completions", "body": CHAT})
    file = one.post("/v1/files", files={"file": line.encode()}, data={"purpose": "batch"}, headers=alice).json()["id"]
    wanted = {"input_file_id": file, "endpoint": "/v1/chat/completions", "completion_window": "24h"}
    batch = one.post("/v1/batches", json=wanted, headers=alice).json()["id"]
    response = one.post("/v1/responses", json={"model": "demo", "input": "Hi"}, headers=alice).json()["id"]
    for method, template in callers.routes(callers.KEY):
        if "_id}" in template:
            path = template.format(file_id=file, batch_id=batch, response_id=response)
            assert other.request(method, path, headers=bob).status_code == 404, template
            assert method != "GET" or other.get(path, headers=alice).status_code == 200, template
    assert other.post("/v1/batches", json=wanted, headers=bob).status_code == 404
    assert [other.get(path, headers=bob).json()["data"] for path in ("/v1/files", "/v1/batches")] == [[], []]
    assert other.get("/api/gateway/requests", headers=bob).status_code in (401, 403)
    for page in ("/gateway", "/gateway/keys", "/gateway/requests", "/gateway/requests/1", "/api/gateway/stats"):
        assert "alice" not in other.get(page).text

    wait_until(lambda: other.get(f"/v1/batches/{batch}", headers=alice).json()["status"] == "completed")
    errors = other.get(f"/v1/batches/{batch}", headers=alice).json()["error_file_id"]
    assert "model_not_allowed" in other.get(f"/v1/files/{errors}/content", headers=alice).text


def test_any_worker_cancels_a_background_response(workers: Workers) -> None:
    one, other = workers
    key = new_key(one, "impatient")

    def open_requests() -> int:
        return sum(each["open_requests"] for each in one.get("/api/gateway/stats").json()["simulated"])

    fault = {"kind": "hang", "duration": 2 * PATIENCE_S}
    other.post("/api/gateway/simulated/simulated-c/fault", json=fault, headers=ADMIN).raise_for_status()
    body = {"model": "simulated-c/echo", "input": "Hi", "background": True}
    response = one.post("/v1/responses", json=body, headers=key).json()["id"]
    wait_until(lambda: open_requests() == 1)
    assert other.post(f"/v1/responses/{response}/cancel", headers=key).json()["status"] == "cancelled"
    wait_until(lambda: open_requests() == 0)


def test_no_worker_serves_an_answer_that_no_cache_has_replaced(workers: Workers) -> None:
    one, other = workers
    key = new_key(one, "renewing")

    def answer_id(worker: httpx.Client, control: str = "") -> Any:
        headers = key | {"cache-control": control}
        return worker.post("/v1/chat/completions", json=CHAT | {"temperature": 0}, headers=headers).json().get("id")

    old = answer_id(one)
    wait_until(lambda: answer_id(other, "only-if-cached") == old)
    new = answer_id(one, "no-cache")
    assert new != old
    assert answer_id(other, "only-if-cached") in (new, None)


def test_the_dashboard_and_the_cache_cover_all_workers(workers: Workers) -> None:
    one, other = workers
    key = new_key(one, "watched")

    def ask(worker: httpx.Client) -> httpx.Headers:
        return worker.post("/v1/chat/completions", json=CHAT | {"temperature": 0}, headers=key).headers

    before = one.get("/api/gateway/stats").json()["requests"]["total"]
    assert [ask(other)["x-quartet-cache"] for _ in range(2)] == ["miss", "hit"]
    wait_until(lambda: one.get("/api/gateway/stats").json()["requests"]["total"] == before + 2)
    one.post("/api/gateway/cache/clear", json={}, headers=ADMIN).raise_for_status()
    assert ask(other)["x-quartet-cache"] == "miss"
    with one.stream("GET", "/api/gateway/events") as events:
        lines = events.iter_lines()
        assert "event: stats" in lines
        request_id = ask(other)["x-request-id"]
        assert any(f'"id":"{request_id}"' in line for line in lines)
        assert any(f'"request_id":"{request_id}"' in line for line in lines)
