"""Demos leave the real gateway alone, and visitors leave each other alone. Scripted providers stand for real ones."""

import re
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio

from host.api import RateLimit
from host.testing import host_process
from plugins.gateway.api.inner_client import InnerClient
from plugins.gateway.demo.sandbox import Sandbox, demo_settings
from tests.plugins.gateway.demo.kit import API, CHAT, DEMO, QUICK, SMALL, TRUSTED, post, public_host, question, visitor
from tests.plugins.gateway.scripted import HELLO, PATIENCE_S, Scripted, open_scripted

PROVIDERS = ("simulated", "simulated-b", "simulated-c", "simulated-d")
WEB = Path(__file__).parents[4] / "web" / "gateway"


async def records(http: httpx.AsyncClient) -> dict[str, Any]:
    """What the administrator can see of real work."""
    stats = (await http.get(f"{API}/stats")).json()
    seen = {name: stats[name] for name in ("requests", "tokens", "cost_usd", "retries", "cache", "latest")}
    seen["targets"] = [(target["name"], target["requests"], target["failures"]) for target in stats["targets"]]
    return seen | {name: (await http.get(f"{API}/{name}")).json() for name in ("requests?limit=50", "usage", "keys")}


async def test_no_button_changes_the_real_gateway_or_reaches_its_providers(tmp_path: Path) -> None:
    config = {"models": {"demo": ["a/m"], "proof": ["a/m"]}, "simulated": {"enabled": "auto", "token_interval": 0}}
    async with open_scripted(tmp_path, **config) as (house, scripted):
        http = house.http
        key = (await http.post(f"{API}/keys", json={"name": "alice"})).json()["key"]
        (await http.post(CHAT, json=question(), headers={"authorization": f"Bearer {key}"})).raise_for_status()
        before = await records(http)
        assert (await post(http, f"{API}/proof", SMALL)).json()["verdict"] == "holds"
        assert await records(http) == before
        assert (await post(http, f"{API}/proof/budget", {})).json()["verdict"] == "holds"
        (await post(http, f"{DEMO}/simulated/simulated/fault", {"kind": "error"})).raise_for_status()
        answers = [await post(http, f"{DEMO}/chat/completions", question()) for _ in range(2)]
        said = [(each.headers["x-quartet-provider"], each.headers["x-quartet-cache"]) for each in answers]
        assert said == [("simulated-b", "miss"), ("simulated-b", "hit")]
        for model in ("a/m", "ab", "proof", "simulated/made-up"):
            assert (await post(http, f"{DEMO}/chat/completions", question(model=model))).status_code == 400
        assert await records(http) == before
        assert scripted.names == ["a"]


async def test_a_sandbox_cannot_connect_to_a_provider_that_it_was_told_of() -> None:
    scripted = Scripted()
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    real = {"a": {"base_url": f"http://127.0.0.1:{listener.socket.getsockname()[1]}/a"}}
    sandbox = Sandbox(demo_settings(providers=real, retries={"rounds": 1}), (), trio.Event())
    client = InnerClient({"model": "a/m", "messages": HELLO}, "request", tenant="")
    async with trio.open_nursery() as nursery:
        await nursery.start(trio.serve_listeners, scripted.serve, [listener])
        await nursery.start(sandbox.run)
        await client.ask(sandbox.current.api)
        nursery.cancel_scope.cancel()
    assert (client.status, scripted.names) == (502, [])


async def test_faults_reach_neither_another_visitor_nor_a_proof(tmp_path: Path) -> None:
    async with public_host(tmp_path) as host:
        for name in PROVIDERS:
            (await post(host.http, f"{DEMO}/simulated/{name}/fault", {"kind": "unauthorized"})).raise_for_status()
        assert (await post(host.http, f"{DEMO}/simulated/proof-backup/fault", {"kind": "error"})).status_code == 404
        assert (await post(host.http, f"{DEMO}/chat/completions", question())).status_code == 502
        for path, number in ((f"{DEMO}/chat/completions", 2), (CHAT, 1)):
            assert (await post(host.http, path, question(), number)).headers["x-quartet-provider"] == "simulated"
        assert (await post(host.http, f"{API}/proof", SMALL)).json()["verdict"] == "holds"
        assert (await post(host.http, f"{DEMO}/heal", {})).json()["healed"] == list(PROVIDERS)
    assert re.findall(r'"(simulated[-a-z]*)"', (WEB / "source.js").read_text()) == list(PROVIDERS)


async def test_a_second_visitor_waits_for_a_proof_and_the_first_has_one_place(tmp_path: Path) -> None:
    statuses: list[tuple[int, int]] = []

    async def press(number: int) -> None:
        statuses.append((number, (await post(host.http, f"{API}/proof", SMALL, number)).status_code))

    async with public_host(tmp_path) as host, trio.open_nursery() as nursery:
        for number in (1, 1, 2):
            nursery.start_soon(press, number)
    assert sorted(statuses) == [(1, 200), (1, 429), (2, 200)]


async def test_large_presses_need_the_admin_token(tmp_path: Path) -> None:
    long_fault = (f"{DEMO}/simulated/simulated/fault", {"kind": "hang", "duration": 600})
    presses = (
        (f"{API}/proof", {"rate": 500, "seconds": 1}),
        (f"{API}/proof", {"rate": 10, "seconds": 60}),
        (f"{DEMO}/chat/completions", question("word " * 40_000, n=8)),
        (f"{DEMO}/chat/completions", question(n=128)),
        ("/v1/embeddings", {"model": "simulated/embed", "input": ["a"] * 2000, "dimensions": 4096}),
        long_fault,
    )
    async with public_host(tmp_path) as host:
        for path, body in presses:
            answer = await post(host.http, path, body)
            assert (answer.status_code, "admin token" in answer.text) == (403, True), path
        assert (await host.http.post(long_fault[0], json=long_fault[1])).status_code == 200


async def test_each_visitor_has_a_share_of_requests(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("plugins.gateway.demo.shares.REQUESTS", RateLimit(per_s=0.001, burst=2))
    async with public_host(tmp_path) as host:
        for path in (CHAT, f"{DEMO}/chat/completions"):
            answers = [await post(host.http, path, question(), number) for number in (1, 1, 1, 2)]
            assert [answer.status_code for answer in answers] == [200, 200, 429, 200]
            assert int(answers[2].headers["retry-after"]) > 0
            for _ in range(3):
                (await host.http.post(path, json=question())).raise_for_status()


async def test_a_large_answer_to_a_small_request_uses_up_the_share(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("plugins.gateway.demo.shares.BYTES", RateLimit(per_s=1, burst=2000))
    schema = {"name": "many", "schema": {"type": "array", "minItems": 5000}}
    body = question(response_format={"type": "json_schema", "json_schema": schema})
    async with public_host(tmp_path) as host:
        assert (await post(host.http, CHAT, body)).status_code == 200
        assert (await post(host.http, CHAT, question())).status_code == 429


async def test_a_newcomer_replaces_only_an_idle_visit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("plugins.gateway.demo.visits.VISITS_MAX", 1)
    monkeypatch.setattr("plugins.gateway.demo.visits.IDLE_MIN_S", 600)
    async with public_host(tmp_path) as host, host.http.stream("GET", f"{DEMO}/events", headers=visitor()) as events:
        assert (await post(host.http, f"{DEMO}/heal", {}, 2)).status_code == 429
        monkeypatch.setattr("plugins.gateway.demo.visits.IDLE_MIN_S", 0)
        assert (await post(host.http, f"{DEMO}/heal", {}, 2)).status_code == 200
        with trio.fail_after(PATIENCE_S):
            await events.aread()


@pytest.mark.parametrize("require_keys", [False, True])
async def test_requests_without_a_key_push_nothing_out(tmp_path: Path, require_keys: bool) -> None:
    (tmp_path / "key").write_text("the-key-of-alice-is-long-enough")
    config = {
        "virtual_keys": {"alice": {"key": {"file": str(tmp_path / "key")}}},
        "request_log": {"entries_max": 3},
        "cache": {"bytes_max": "1MiB"},
    }
    alice = {"authorization": "Bearer the-key-of-alice-is-long-enough"}
    async with open_scripted(tmp_path, require_keys=require_keys, **config) as (house, scripted):
        (await house.http.post(CHAT, json=question(model="a/m"), headers=alice)).raise_for_status()
        before = await records(house.http)
        for number in range(5):
            answer = await post(house.http, CHAT, question(model=f"simulated/made-up-{number}"))
            assert answer.status_code == (401 if require_keys else 200)
            assert (await post(house.http, CHAT, question(model=f"a/made-up-{number}"))).status_code == 401
        after = await records(house.http)
        for name in ("cache", "targets", "usage"):
            assert after[name] == before[name], name
        logged = after["requests?limit=50"]["requests"]
        assert (len(logged), logged[-1]["key"]) == (11, "alice")
        assert scripted.names == ["a"]


@pytest.mark.slow
async def test_requests_without_a_key_add_few_rows(
    tmp_path: Path, postgres_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("plugins.gateway.request_log.log.ROWS_OF_A_STRANGER", RateLimit(per_s=0.001, burst=2))
    monkeypatch.setattr("plugins.gateway.request_log.log.ROWS_OF_ALL_STRANGERS", RateLimit(per_s=0.001, burst=3))
    async with public_host(tmp_path, postgres_url=postgres_url, use_postgres=True, require_keys=True) as host:
        for number, rows in ((1, 2), (2, 3)):
            for _ in range(4):
                await post(host.http, CHAT, question(), number)
            assert len((await host.http.get(f"{API}/requests")).json()["requests"]) == rows


@pytest.mark.parametrize(
    ("setting", "status"), [("plugins.gateway.demo=false", 404), ("plugins.gateway.simulated.enabled=off", 409)]
)
async def test_a_gateway_without_its_demo_offers_no_button(tmp_path: Path, setting: str, status: int) -> None:
    async with public_host(tmp_path, setting) as host:
        for path in ("proof", "proof/budget", "demo/heal", "demo/chat/completions", "demo/simulated/simulated/fault"):
            answer = await host.http.post(f"{API}/{path}", json={})
            assert (answer.status_code, setting.partition("=")[0] in answer.json()["detail"]) == (status, True)
        assert (await host.http.post(f"{API}/simulated/simulated/fault", json={})).status_code == 404
        for path in ("simulated/simulated/fault", "heal"):
            assert (await post(host.http, f"{API}/{path}", {})).status_code == (404 if status == 404 else 401)
        page = (await host.http.get("/gateway")).text
        assert not re.findall("<gateway-proof|<budget-proof|<break-it|<steady-stream|data-demo", page)
        assert f"{API}/proof" not in (await host.http.get("/")).text


async def test_the_pages_line_for_groq_works(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    page = (WEB / "index.html").read_text()
    [(variable, key)] = re.findall(r"<code>(\w+)=(\w+) quartet run</code>", page)
    [model] = re.findall(r"<code>(groq/\S+)</code>", page)
    monkeypatch.setenv(variable, key)
    scripted = Scripted()
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    address = f"plugins.gateway.providers.groq.base_url=http://127.0.0.1:{listener.socket.getsockname()[1]}/groq"
    async with trio.open_nursery() as nursery:
        await nursery.start(trio.serve_listeners, scripted.serve, [listener])
        async with public_host(tmp_path, address, providers_from_environment=True) as host:
            (await host.http.post(CHAT, json=question(model=model))).raise_for_status()
        nursery.cancel_scope.cancel()
    [asked] = scripted.asked
    assert (asked.headers["authorization"], asked.body["model"]) == (f"Bearer {key}", model.removeprefix("groq/"))


@pytest.mark.slow
@pytest.mark.timeout(300)
def test_a_visitor_finds_faults_and_responses_at_any_worker(tmp_path: Path, postgres_url: str) -> None:
    sets = ("server.workers=2", TRUSTED, QUICK)
    plugins = {"gateway": {"providers_from_environment": False}}
    with host_process(plugins, postgres_url=postgres_url, data_dir=tmp_path, sets=sets) as host:

        def call(method: str, path: str, body: Any = None) -> httpx.Response:
            """Each call has a new connection, which any worker may accept."""
            return httpx.request(method, host.url + path, json=body, headers=visitor(), timeout=PATIENCE_S)

        call("POST", f"{DEMO}/simulated/simulated/fault", {"kind": "refuse", "duration": 60}).raise_for_status()
        made = call("POST", "/v1/responses", {"model": "demo", "input": "Grüße"}).json()
        for number in range(12):
            answer = call("POST", f"{DEMO}/chat/completions", question(str(number)))
            assert answer.headers["x-quartet-provider"] == "simulated-b"
            assert call("GET", f"/v1/responses/{made['id']}").json()["output"] == made["output"]
        call("DELETE", f"/v1/responses/{made['id']}").raise_for_status()
        assert {call("GET", f"/v1/responses/{made['id']}").status_code for _ in range(12)} == {404}
