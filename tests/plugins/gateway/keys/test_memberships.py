"""A member's key stops once the host learns that its owner has left the team, and works again after a return."""

import json
import sys
import time
from contextlib import suppress

import psycopg
import pytest
import trio
from trio_websocket import ConnectionClosed

from host.api import Person
from plugins.gateway.batch.internal_requests import ask
from plugins.gateway.budgets.results import Results
from plugins.gateway.core.labels import NO_LABELS
from tests.host.sign_in.kit import open_socket, simulated_issuer
from tests.plugins.gateway.keys.people_kit import ADA, API, ROOT, chat, listed, open_site, put_team
from tests.plugins.gateway.realtime_kit import SimulatedRealtime, provider, section
from tests.web.kit import ROOT as CHECKOUT

STOPPED = "its owner is no longer in the team a"
UPGRADE = {
    "connection": "upgrade",
    "upgrade": "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": "A" * 22 + "==",
}


@pytest.fixture
def issuer():
    with simulated_issuer() as issuer:
        yield issuer


def token(issuer, age_s, *groups):
    """Ada's token."""
    return {"authorization": f"Bearer {issuer.token(groups=groups, iat=int(time.time()) - age_s)}"}


async def own_key(host, who):
    made = await host.http.post(f"{API}/keys", json={"name": "laptop", "team": "a"}, headers=who)
    return {"authorization": f"Bearer {made.raise_for_status().json()['key']}"}


async def learn(host, age_s, *groups):
    with host.application.supervisor.service_of("gateway", "quartet_belongings") as keys:
        await keys.learn(Person("ada", groups=groups), time.time() - age_s)


async def status(host, key):
    return (await chat(host, key)).status_code


async def await_status(host, key, wanted):
    with trio.fail_after(10):
        while await status(host, key) != wanted:  # noqa: ASYNC110
            await trio.sleep(0.05)


@pytest.mark.parametrize("use_postgres", [False, True])
async def test_a_key_stops_while_its_owner_stays_away(tmp_path, postgres_url, use_postgres, monkeypatch):
    async with open_site(tmp_path, postgres_url=postgres_url if use_postgres else "embedded") as host:
        key = await own_key(host, ADA)
        await learn(host, 0, "a")
        of_app = await host.http.post(f"{API}/keys", json={"name": "app", "team": "a"}, headers=ROOT)
        real_time = time.time
        for days, wanted in ((29, 200), (31, 401)):
            monkeypatch.setattr(time, "time", lambda days=days: real_time() + days * 86_400)
            assert await status(host, key) == wanted
        assert "has not signed in for 30 days" in (await chat(host, key)).text
        assert "has not signed in for 30 days" in (await host.http.get("/gateway/keys", headers=ROOT)).text
        assert await status(host, {"x-api-key": of_app.json()["key"]}) == 200
        await learn(host, 0, "a")
        assert await status(host, key) == 200


async def test_a_key_follows_its_owners_newest_token(tmp_path, issuer):
    async with open_site(tmp_path, *issuer.sets) as host:
        old = token(issuer, 300, "a")
        key = await own_key(host, old)
        assert [await status(host, each) for each in (key, old)] == [200, 200]
        await host.http.get("/-/person", headers=token(issuer, 200, "b"))
        await await_status(host, key, 401)
        for shown in (old, key):
            assert STOPPED in (await chat(host, shown)).text
        assert (await host.http.post(f"{API}/keys", json={"name": "new", "team": "a"}, headers=old)).status_code == 403
        assert (await host.http.get("/gateway/keys", headers=ROOT)).text.count("Stopped.") == 2
        # The first request after a return must not lose the race with the host's report.
        assert await status(host, token(issuer, 100, "a-leads")) == 200
        assert await status(host, key) == 200


@pytest.mark.parametrize("is_stored", [False, True])
async def test_the_newest_groups_and_the_teams_groups_decide(tmp_path, issuer, postgres_url, is_stored):
    async with open_site(tmp_path, *issuer.sets, postgres_url=postgres_url if is_stored else "embedded") as host:
        key = await own_key(host, token(issuer, 900, "a"))
        for age_s, groups, expected in (
            (500, (), 401),
            (600, ("a",), 401),
            (400, ("a", "with\0nul"), 200),
            (450, (), 200),
            # The issuer's clock is an hour ahead.
            (-3600, ("a",), 200),
            (0, ("sales",), 401),
        ):
            await learn(host, age_s, *groups)
            assert await status(host, key) == expected, age_s
        for groups, expected in ((["sales"], 200), ([], 401), (["sales"], 200)):
            await put_team(host, "a", member_groups=groups)
            assert await status(host, key) == expected
        [name] = await listed(host, ROOT)
        for team, expected in (("b", 401), (None, 200)):
            (await host.http.patch(f"{API}/keys/{name}", json={"team": team}, headers=ROOT)).raise_for_status()
            assert await status(host, key) == expected


@pytest.mark.parametrize("is_stored", [False, True])
async def test_an_old_token_makes_no_first_key(tmp_path, issuer, postgres_url, is_stored):
    async with open_site(tmp_path, *issuer.sets, postgres_url=postgres_url if is_stored else "embedded") as host:
        await learn(host, 100, "b")
        assert await status(host, token(issuer, 200, "a")) == 403
        assert await listed(host, ROOT) == []


@pytest.mark.slow
async def test_other_hosts_and_a_restart_know_who_has_left(tmp_path_factory, issuer, postgres_url):
    def site():
        return open_site(tmp_path_factory.mktemp("host"), *issuer.sets, postgres_url=postgres_url)

    async with site() as one, site() as other:
        key = await own_key(one, token(issuer, 300, "a"))
        await listed(other, ROOT)
        await learn(one, 100)
        await await_status(other, key, 401)
    async with site() as host:
        await learn(host, 200, "a")
        assert STOPPED in (await chat(host, key)).text
        # So an earlier release leaves its owners.
        with psycopg.connect(postgres_url) as connection:
            connection.execute("DELETE FROM gateway.memberships WHERE person = 'ada'")
        await await_status(host, key, 200)


@pytest.mark.slow
async def test_a_stopped_key_gets_nothing_on_any_path(tmp_path, issuer):
    peer = {"command": [sys.executable, "-m", "tests.plugins.gateway.mcp_peer"], "env": {"PYTHONPATH": str(CHECKOUT)}}
    # A filter would refuse Realtime sessions.
    filters = {name: {"teams": ["b"]} for name in ("personal_data", "probe")}
    async with (
        provider(SimulatedRealtime()) as url,
        open_site(
            tmp_path, *issuer.sets, tool_servers={"near": peer}, filters=filters, **section(tmp_path, url)
        ) as host,
    ):
        key = await own_key(host, token(issuer, 300, "a"))
        [name] = await listed(host, ROOT)
        stored = await host.http.post("/v1/responses", json={"model": "simulated/echo", "input": "hi"}, headers=key)
        async with open_socket(host, "/v1/realtime?model=voice", key) as socket:
            await learn(host, 100)
            await socket.send_message('{"type": "response.create"}')
            events = []
            with trio.fail_after(10), suppress(ConnectionClosed):
                while not events or events[-1]["type"] not in ("error", "response.done"):
                    events.append(json.loads(await socket.get_message()))
            assert STOPPED in events[-1]["error"]["message"]
        for path in ("/v1/models", "/v1/balance", "/v1/files", "/v1/batches", f"/v1/responses/{stored.json()['id']}"):
            assert STOPPED in (await host.http.get(path, headers=key)).text, path
        assert STOPPED in (await host.http.post("/mcp", json={}, headers=key)).text
        assert (await host.http.get("/v1/realtime?model=voice", headers=key | UPGRADE)).status_code == 401
        # A batch that is under way asks for each line like this.
        with host.application.supervisor.service_of("gateway") as models:
            body = b'{"model": "simulated/echo", "input": "hi"}'
            line = await ask(models._app, Results(), "/v1/responses", body, name, "1", NO_LABELS)
        assert line.status == 401
