"""The budget proof passes on the real gateway, and fails on a broken one."""

from pathlib import Path
from typing import Any

import httpx
import pytest
import trio
import trio.testing

from host.api import Receive, Scope, Send
from host.testing import host_process
from plugins.gateway.admin.proof import Proof, ProofRequest
from plugins.gateway.budgets.reservations import Budgets, Reservation
from plugins.gateway.demo.budget_proof import PATH, Seen, result_of
from plugins.gateway.simulated.server import SimulatedProvider, Tally
from tests.plugins.gateway.kit import House, open_house

PATIENCE_S = 120

pytestmark = pytest.mark.timeout(300)


async def prove(house: House) -> Any:
    return (await house.http.post(PATH, json={}, timeout=PATIENCE_S)).raise_for_status().json()


def assert_holds(result: Any) -> None:
    assert result["verdict"] == "holds", result
    assert result["answered"] + result["refused"] == 1000
    assert result["answered"] >= 50
    assert result["billed_usd"] == result["provider"]["cost_usd"] == result["answered"] / 1000 <= 0.051


@pytest.mark.parametrize("use_postgres", [pytest.param(False, marks=pytest.mark.slow), True])
async def test_the_budget_holds_and_the_proof_leaves_nothing(
    tmp_path: Path, postgres_url: str, use_postgres: bool
) -> None:
    async with open_house(tmp_path, postgres_url=postgres_url, use_postgres=use_postgres) as house:
        assert_holds(await prove(house))
        await house.settled()
        for path, member in (("keys", "keys"), ("spend", "lines"), ("requests", "requests")):
            assert (await house.http.get(f"/api/gateway/{path}")).json()[member] == []
        assert (await house.chat("The gateway still needs no key.")).status_code == 200
        assert (await house.chat("Nobody else reaches the provider.", "proof-budget/story")).status_code == 404


@pytest.mark.slow
async def test_the_proof_fails_without_reservations(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def reserve_nothing(*_: object, **__: object) -> Reservation:
        return Reservation([], lambda: None)

    monkeypatch.setattr(Budgets, "reserve", reserve_nothing)
    async with open_house(tmp_path) as house:
        result = await prove(house)
    assert result["verdict"] == "broke"
    assert result["overspend_requests"] == result["provider"]["requests"] - 50 > 1


@pytest.mark.parametrize(
    ("answered", "refused", "billed", "served", "verdict"),
    [
        (50, 950, 50, 50, "holds"),
        (51, 949, 51, 51, "holds"),
        (52, 948, 52, 52, "broke"),
        (50, 950, 49, 50, "broke"),
        (50, 950, 50, 60, "broke"),
        (49, 951, 50, 50, "broke"),
        (50, 900, 50, 50, "unknown"),
        (0, 1000, 0, 0, "unknown"),
    ],
)
def test_the_verdict_goes_by_the_providers_count(
    answered: int, refused: int, billed: int, served: int, verdict: str
) -> None:
    tally = Tally(replies=served, input_tokens=10 * served, output_tokens=20 * served)
    assert result_of(Seen(answered, refused), billed * 10**6, tally)["verdict"] == verdict


async def test_a_stream_that_fails_after_keep_alives_fails_the_failover_proof() -> None:
    streams = [b': keep-alive\n\ndata: {"error": {}}\n\n'] * 2 + [b'data: {"choices": [{}]}\n\n']

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": []})
        if b'"stream":true' in (await receive())["body"]:
            body = streams.pop()
            await send({"type": "http.response.body", "body": body, "more_body": True})
        else:
            await send({"type": "http.response.body", "body": b'{"choices": [{}]}'})

    result = await Proof(app, SimulatedProvider("p", "openai", now_unix_s=float)).run(ProofRequest(rate=10, seconds=1))
    assert (result["verdict"], result["failed"], result["streams_cut_silently"]) == ("broke", 3, 1)
    assert result["failed_before_first_token"] == 2


async def test_each_failover_proof_draws_a_seed_that_chooses_the_moment_of_the_kill(
    autojump_clock: trio.testing.MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await send({"type": "http.response.body", "body": b"{}"})

    killed_at: list[float] = []
    monkeypatch.setattr(SimulatedProvider, "break_with", lambda *_: killed_at.append(trio.current_time()))
    proof = Proof(app, SimulatedProvider("p", "openai", now_unix_s=float))

    async def run(seed: int | None) -> Any:
        began = trio.current_time()
        result = await proof.run(ProofRequest(rate=10, seconds=6, seed=seed))
        assert (killed_at.pop() - began) * 1000 == pytest.approx(result["kill_after_ms"], abs=0.1)
        return result

    drawn = await run(None)
    assert drawn["seed"] != (await run(None))["seed"]
    assert drawn["kill_after_ms"] == (await run(drawn["seed"]))["kill_after_ms"]
    assert (await run(0))["kill_after_ms"] == 2688.8
    assert (await run(1))["kill_after_ms"] == 1268.7


@pytest.mark.slow
def test_a_stranger_proves_it_on_two_workers_that_need_keys(tmp_path: Path, postgres_url: str) -> None:
    (tmp_path / "token").write_text("an-admin-token-that-nobody-guesses")
    sets = ("server.workers=2", f'admin.token={{ file = "{tmp_path}/token" }}')
    plugins = {"gateway": {"providers_from_environment": False, "require_keys": True}}
    with host_process(plugins, postgres_url=postgres_url, data_dir=tmp_path, sets=sets) as host:
        for _ in range(2):
            assert_holds(httpx.post(host.url + PATH, json={}, timeout=PATIENCE_S).json())
