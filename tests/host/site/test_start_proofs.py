"""The proofs that the host runs by itself after its start."""

import time

import httpx
import pytest
import trio
import trio.testing

from host.testing import host_process, running_host
from tests.host.fake_plugins import install

ON = "overview.prove_at_start=true"
PLUGIN = """
import trio
from host.api import Card, HttpProblem, Mount, PluginInfo, Router, hookimpl, json_response

@hookimpl
def quartet_info():
    return PluginInfo(summary="A plugin for tests.")

@hookimpl
def quartet_routes(ctx):
    router, turn, began, may_end, runs = Router(), trio.Lock(), trio.Event(), trio.Event(), []

    @router.post(f"/api/{ctx.name}/proof")
    async def prove(request):
        if ctx.name == "faulty":
            raise RuntimeError("no proof")
        if turn.locked():
            raise HttpProblem(429, "the proof is running")
        async with turn:
            began.set()
            if ctx.name == "patient":
                await may_end.wait()
            runs.append(1)
            if ctx.name == "slow" and len(runs) == 1:
                await trio.sleep_forever()
            if ctx.name == "undecided" and len(runs) == 1:
                return json_response({"verdict": "unknown"})
            return json_response({"verdict": "holds", "run": len(runs), "timeline": [1, 2]})

    @router.get(f"/api/{ctx.name}/began")
    async def wait(request):
        await began.wait()
        return json_response({})

    @router.get(f"/api/{ctx.name}/end")
    async def end(request):
        may_end.set()
        return json_response({})

    return [Mount(f"/api/{ctx.name}", router)]

@hookimpl
def quartet_card(ctx):
    async def figures():
        return []

    asks = {} if ctx.name == "manual" else {"proves_at_start": True}
    return Card("T", "/", "Hard", "Promise", figures, f"/api/{ctx.name}/proof", **asks)
"""


async def test_only_cards_that_ask_are_proved_and_a_visitor_waits_for_the_host(tmp_path, monkeypatch):
    plugins = {name: {} for name in ("faulty", "manual", "patient")}
    for name in plugins:
        install(tmp_path, name, PLUGIN)
    monkeypatch.syspath_prepend(tmp_path)
    async with running_host(plugins, data_dir=tmp_path, sets=(ON,)) as host:
        await host.http.get("/api/patient/began")

        async def end_the_hosts_proof():
            await trio.testing.wait_all_tasks_blocked()
            await host.http.get("/api/patient/end")

        async with trio.open_nursery() as nursery:
            nursery.start_soon(end_the_hosts_proof)
            visitor = await host.http.post("/api/patient/proof", json={})
        cards = (await host.http.get("/-/overview.json")).json()["cards"]
    assert (visitor.status_code, visitor.json().get("run")) == (200, 2)
    results = {card["plugin"]: card["proof"] and card["proof"]["result"] for card in cards}
    assert results == {"faulty": None, "manual": None, "patient": {"verdict": "holds", "run": 1}}


@pytest.mark.parametrize("name", ["slow", "undecided"])
async def test_proof_without_a_verdict_is_tried_again(tmp_path, monkeypatch, name):
    monkeypatch.setattr("host.site.start_proofs.PROOF_TIMEOUT_S", 0.5)
    monkeypatch.setattr("host.site.start_proofs.ATTEMPT_PAUSES_S", (0.01,) * 50)
    install(tmp_path, name, PLUGIN)
    monkeypatch.syspath_prepend(tmp_path)
    async with running_host({name: {}}, data_dir=tmp_path, sets=(ON,)) as host:
        verdict = None
        with trio.fail_after(30):
            while verdict != "holds":
                await trio.sleep(0.05)
                (card,) = (await host.http.get("/-/overview.json")).json()["cards"]
                verdict = card["proof"] and card["proof"]["result"]["verdict"]
    assert card["proof"]["result"]["run"] >= 2


@pytest.mark.timeout(400)
@pytest.mark.slow
def test_public_host_with_workers_runs_all_four_proofs(tmp_path, postgres_url, redis_url):
    sets = (ON, "server.workers=2", 'server.allowed_hosts=["*.quartet.example"]')
    with (
        host_process(postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path, sets=sets) as host,
        httpx.Client(base_url=host.url, headers={"Host": "www.quartet.example"}, timeout=30) as http,
    ):
        while len(proofs := [c["proof"] for c in http.get("/-/overview.json").json()["cards"] if c["proof"]]) < 4:
            assert "did not run" not in "".join(host.output)
            time.sleep(0.1)
        assert [proof["result"]["verdict"] for proof in proofs] == ["holds"] * 4


async def test_the_overview_says_which_proof_runs_and_which_waits(tmp_path, monkeypatch):
    plugins = {name: {} for name in ("first", "manual", "second")}
    for name in plugins:
        install(tmp_path, name, PLUGIN.replace('ctx.name == "patient"', "True"))
    monkeypatch.syspath_prepend(tmp_path)
    async with running_host(plugins, data_dir=tmp_path, sets=(ON,)) as host:
        with trio.fail_after(30):
            for expected in ({None, "running", "waiting"}, {None, "running"}, {None}):
                cards = []
                while {card["proof_state"] for card in cards} != expected:
                    cards = (await host.http.get("/-/overview.json")).json()["cards"]
                for name in [card["plugin"] for card in cards if card["proof_state"] == "running"]:
                    await host.http.get(f"/api/{name}/end")
