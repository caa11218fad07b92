"""What worked before the demos had sandboxes still works, and a sandbox leaves nothing behind."""

import gc
import socket
import weakref
from pathlib import Path
from typing import Any

import pytest
import trio
import trio.testing

from host.api import HttpProblem, Scope
from host.http.guards.client_limiter import GUESSES
from host.testing import running_host
from plugins.gateway.api.inner_client import InnerClient
from plugins.gateway.config.settings import SimulatedSettings
from plugins.gateway.demo.sandbox import SIMULATED
from plugins.gateway.demo.shares import Shares
from plugins.gateway.demo.visits import KEPT_S, Visit, Visits
from plugins.gateway.keys.administrator import Administrator
from plugins.gateway.simulated.faults import Fault
from tests.plugins.gateway.demo.kit import API, CHAT, DEMO, QUICK, post, public_host, question, visitor
from tests.plugins.gateway.scripted import open_scripted
from tests.waiting import eventually

SHORT_TOKEN = "short"


def bearer(token: str) -> dict[str, str]:
    return {"authorization": f"Bearer {token}"}


def new_visits() -> Visits:
    quick = SimulatedSettings(first_token=0, token_interval=0)
    return Visits(lambda: Visit(quick, Shares(lambda _: True), trio.Event()))


async def test_a_placeholder_key_is_one_guess_and_different_keys_are_many(tmp_path: Path) -> None:
    (tmp_path / "token").write_text(SHORT_TOKEN)
    sets = (QUICK, f'admin.token={{ file = "{tmp_path}/token" }}')
    plugins = {"gateway": {"providers_from_environment": False, "use_postgres": False}}
    async with running_host(plugins, data_dir=tmp_path, sets=sets) as host:

        async def status(path: str, token: str) -> int:
            return (await host.http.get(path, headers=bearer(token))).status_code

        for _ in range(GUESSES.burst + 1):
            for path in (CHAT, f"{DEMO}/chat/completions"):
                (await host.http.post(path, json=question(), headers=bearer("anything"))).raise_for_status()
            assert await status("/v1/models", "anything") == 200
        assert [await status(path, SHORT_TOKEN) for path in (f"{API}/keys", "/v1/files")] == [200, 200]
        for number in range(2 * GUESSES.burst):
            assert await status("/v1/models", f"wrong-{number}") == 200
        assert [await status(path, SHORT_TOKEN) for path in (f"{API}/keys", "/v1/files")] == [429, 401]


@pytest.mark.parametrize("refusal", [HttpProblem(429, "wait"), HttpProblem(403, "no token is configured")])
def test_a_text_that_was_not_compared_is_not_remembered_as_wrong(refusal: HttpProblem) -> None:
    refusals = [refusal]

    def authorize(scope: Scope) -> None:
        if refusals:
            raise refusals.pop()

    administrator = Administrator(authorize)
    assert [administrator.has_sent({"headers": [(b"authorization", b"Bearer a")]}) for _ in range(2)] == [False, True]


async def test_the_administrators_request_admits_no_later_one_on_its_connection(tmp_path: Path) -> None:
    async with public_host(tmp_path) as host:
        answers = [await host.http.get("/v1/files", headers=headers) for headers in ({}, bearer("anything"), {})]
    assert [answer.status_code for answer in answers] == [200, 401, 200]


async def test_clearing_the_cache_clears_that_of_visitors(tmp_path: Path) -> None:
    async with public_host(tmp_path) as host:
        before = [(await post(host.http, CHAT, question())).headers["x-quartet-cache"] for _ in range(2)]
        assert (await host.http.post(f"{API}/cache/clear", json={})).json() == {"forgotten": 1}
        after = (await post(host.http, CHAT, question())).headers["x-quartet-cache"]
    assert (before, after) == (["miss", "hit"], "miss")


async def test_a_key_from_another_machine_has_no_limit_of_a_visitor(tmp_path: Path) -> None:
    config: dict[str, Any] = {"require_keys": False, "models": {"mixed": ["a/m", "simulated/echo"]}}
    async with open_scripted(tmp_path, **config) as (house, scripted):
        key = (await house.http.post(f"{API}/keys", json={"name": "alice"})).json()["key"]
        alice, large = visitor() | bearer(key), question("x" * 600_000, model="mixed")
        answers = [await house.http.post(CHAT, json=large, headers=alice) for _ in range(2)]
        assert [answer.headers["x-quartet-cache"] for answer in answers] == ["miss", "hit"]
        assert (await post(house.http, CHAT, question(model="mixed"))).status_code == 401
        logged = (await house.http.get(f"{API}/requests?key=alice")).json()["requests"]
        assert (len(logged), scripted.names) == (2, ["a"])
        assert "alice" in (await house.http.get(f"{API}/usage")).text


async def test_a_failed_visit_ends_alone() -> None:
    visits = new_visits()
    async with trio.open_nursery() as nursery:
        await nursery.start(visits.run)
        first, other = await visits.of("first"), await visits.of("other")
        provider = first.breakable["simulated"]
        with socket.create_server(("127.0.0.1", 0)) as taken:
            provider.break_with(Fault(kind="refuse"))
            provider.port = taken.getsockname()[1]
            provider.heal()
            await eventually(first.ended.is_set)
        assert await visits.of("first") is not first
        assert await visits.of("other") is other
        nursery.cancel_scope.cancel()


async def test_a_newcomer_replaces_an_abandoned_visit_before_a_watched_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("plugins.gateway.demo.visits.VISITS_MAX", 2)
    monkeypatch.setattr("plugins.gateway.demo.visits.IDLE_MIN_S", 0)
    visits = new_visits()
    async with trio.open_nursery() as nursery:
        await nursery.start(visits.run)
        watched, abandoned = await visits.of("watched"), await visits.of("abandoned")
        watched.viewers += 1
        await visits.of("newcomer")
        assert (watched.ended.is_set(), abandoned.ended.is_set()) == (False, True)
        nursery.cancel_scope.cancel()


@pytest.mark.parametrize("is_stopped", [False, True])
async def test_an_idle_or_stopped_visit_frees_its_sockets_and_memory(
    mock_clock: trio.testing.MockClock, is_stopped: bool
) -> None:
    def open_sockets() -> set[int]:
        return {each.fileno() for each in gc.get_objects() if type(each) is socket.socket} - {-1}

    mock_clock.rate = 1
    visits, before = new_visits(), open_sockets()
    async with trio.open_nursery() as nursery:
        await nursery.start(visits.run)
        async with visits.using("visitor") as visit:
            client = InnerClient(question(), "request", tenant="")
            await client.ask(visit.api)
        assert client.is_answered
        assert len(open_sockets() - before) > len(SIMULATED)
        kept = weakref.ref(visit)
        del visit
        if not is_stopped:
            mock_clock.jump(2 * KEPT_S)
            await trio.testing.wait_all_tasks_blocked()
            assert open_sockets() <= before
        nursery.cancel_scope.cancel()
    assert open_sockets() <= before
    gc.collect()
    assert kept() is None
