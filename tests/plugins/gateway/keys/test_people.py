"""Signed-in people on a private site: their keys, their calls and their spend."""

import json
import sys

import pytest
import trio
from trio_websocket import open_websocket_url

from plugins.gateway.keys.tags import tags_of
from tests.host.sign_in.kit import ADMIN_TOKEN, signed_in, simulated_issuer
from tests.plugins.gateway.extension.kit import MAIL
from tests.plugins.gateway.keys.people_kit import (
    ADA,
    API,
    BEN,
    KEYLESS_APP,
    LEA,
    ROOT,
    ZOE,
    chat,
    listed,
    open_site,
    put_team,
    spenders,
)
from tests.plugins.gateway.realtime_kit import SimulatedRealtime, provider, section
from tests.waiting import eventually
from tests.web.kit import ROOT as CHECKOUT


async def test_members_and_leads_see_and_change_only_their_part(tmp_path):
    async with open_site(tmp_path) as host:
        for who, team in ((ADA, "a"), (BEN, "a"), (ZOE, "b")):
            made = await host.http.post(f"{API}/keys", json={"name": "laptop", "team": team}, headers=who)
            (await chat(host, {"authorization": f"Bearer {made.json()['key']}"})).raise_for_status()
        ada, ben, zoe = await listed(host, ROOT)
        assert [await listed(host, who) for who in (ADA, LEA, signed_in("Zoe"))] == [[ada], [ada, ben], [zoe]]
        assert await listed(host, ADA, "teams") == ["a"]
        for path in ("/gateway/keys", "/gateway/spend", f"{API}/teams", f"{API}/spend.csv"):
            text = (await host.http.get(path, headers=ADA)).text
            assert [name in text for name in (ada, ben, zoe)] == [True, False, False], path
        for who, method, path, body, status in (
            (signed_in("Nobody"), "GET", "keys", None, 401),
            (ADA, "POST", "keys", {"name": "x"}, 403),
            (ADA, "POST", "keys", {"name": "x", "team": "b"}, 403),
            (ADA, "POST", "keys", {"name": "sign-in-b", "team": "a"}, 422),
            (ADA, "POST", "keys", {"name": "x" * 54, "team": "a"}, 422),
            (ADA, "POST", "keys", {"name": "x", "team": "a", "models": ["m"] * 9000}, 422),
            (ADA, "PATCH", f"keys/{ada}", {"budget_usd": 9}, 403),
            (ADA, "DELETE", f"keys/{ben}", None, 404),
            (LEA, "PATCH", f"keys/{zoe}", {"team": "a"}, 404),
            (LEA, "DELETE", f"keys/{zoe}", None, 404),
            (LEA, "PATCH", f"keys/{ada}", {"team": None}, 403),
            (LEA, "PATCH", f"keys/{ada}", {"team": "b"}, 403),
            (LEA, "PUT", "teams/a", {"budget_usd": 9}, 401),
            (LEA, "POST", "teams/a/settle", {}, 401),
            (LEA, "GET", "requests", None, 401),
            (LEA, "PATCH", f"keys/{ada}", {"budget_usd": 9}, 200),
            (LEA, "DELETE", f"keys/{ben}", None, 204),
            (ADA, "DELETE", f"keys/{ada}", None, 204),
            (ADA, "POST", "keys", {"name": ben, "team": "a"}, 201),
        ):
            answer = await host.http.request(method, f"{API}/{path}", json=body, headers=who)
            assert answer.status_code == status, (method, path, body)
        assert ben not in await listed(host, ROOT)
        assert [await spenders(host, who) for who in (ADA, LEA)] == [{"Ada": 1}, {"Ada": 1, "Ben": 1}]


async def test_a_token_meets_the_guards_of_a_key(tmp_path):
    def token(name, *groups, **claims):
        return {"authorization": f"Bearer {issuer.token(sub=name, groups=groups, **claims)}"}

    with simulated_issuer() as issuer:
        async with open_site(tmp_path, *issuer.sets) as host:
            ada, ben, both = token("ada", "a"), token("ben", "a"), token("max", "a", "b")
            answers = [await chat(host, who, MAIL, temperature=0) for who in (ada, ada, ben)]
            assert [each.headers["x-quartet-cache"] for each in answers] == ["miss", "hit", "miss"]
            assert "[email]" in answers[0].text
            with host.application.supervisor.service_of("probe", "quartet_gateway_observer") as probe:
                await eventually(lambda: len(probe.calls) == 3)
            assert [each.person.id for each in probe.calls + probe.charges] == ["ada", "ada", "ben", "ada", "ben"]
            line = b'{"custom_id":"1","method":"POST","url":"/v1/responses","body":{"model":"demo","input":"hi"}}'
            for path, sent in (
                ("/v1/files", {"data": {"purpose": "batch"}, "files": {"file": line}}),
                ("/openai/responses", {"json": {"model": "demo", "input": "hi"}}),
            ):
                url = f"{path}/{(await host.http.post(path, headers=ada, **sent)).json()['id']}"
                assert [(await host.http.get(url, headers=who)).status_code for who in (ada, ben)] == [200, 404]
            upgrade = {"connection": "upgrade", "upgrade": "websocket", "sec-websocket-version": "13"}
            upgrade |= {"sec-websocket-key": "A" * 22 + "=="}
            sessions = [await host.http.get("/v1/realtime", headers=upgrade | who) for who in (ada, both, {})]
            assert [each.status_code for each in sessions] == [400, 403, 401]
            key = (await host.http.post(f"{API}/keys", json={"name": "app"}, headers=ROOT)).json()["key"]
            for headers, status in (
                (token("ada"), 403),
                (token("ada", "a", exp=1), 401),
                (token("ada", "a", aud="other"), 401),
                (ada | {"x-quartet-team": "b"}, 403),
                (ada | {"x-api-key": "wrong"}, 401),
                (ada | {"origin": "https://other.example"}, 401),
                (both, 403),
                (both | {"x-quartet-team": "b"}, 200),
                (token("ada", aud="other") | {"x-api-key": key}, 200),
            ):
                assert (await chat(host, headers)).status_code == status, headers
            assert (await host.http.get("/v1/balance", headers=ada | {"x-api-key": key})).json()["key"]["name"] == "app"
            for limits, code in (
                ({"models": ["other"]}, "model_not_allowed"),
                ({"budget_usd": 0}, "insufficient_quota"),
                ({"requests_per_minute": 1}, "rate_limit_exceeded"),
            ):
                await put_team(host, "a", **limits)
                await chat(host, ben)
                assert (await chat(host, ada)).json()["error"]["code"] == code


async def test_a_token_uses_no_key_of_another_team(tmp_path):
    with simulated_issuer() as issuer:
        async with open_site(tmp_path, *issuer.sets) as host:
            # Ada is in both teams, so the moved key stays valid.
            ada = {"authorization": f"Bearer {issuer.token(groups=['a', 'b'])}", "x-quartet-team": "a"}
            (await chat(host, ada)).raise_for_status()
            [name] = await listed(host, ROOT)
            (await host.http.patch(f"{API}/keys/{name}", json={"team": "b"}, headers=ROOT)).raise_for_status()
            refused = await chat(host, ada)
            assert refused.status_code == 403
            assert "another team or owner" in refused.text


async def test_a_token_uses_no_key_of_another_owner(tmp_path):
    with simulated_issuer() as issuer:
        async with open_site(tmp_path, *issuer.sets) as host:
            namesake = {"name": f"sign-in-a.{tags_of('ada', ())[0]}", "team": "a"}
            (await host.http.post(f"{API}/keys", json=namesake, headers=ROOT)).raise_for_status()
            refused = await chat(host, {"authorization": f"Bearer {issuer.token(groups=['a'])}"})
            assert refused.status_code == 403
            assert "another team or owner" in refused.text


async def test_a_private_gateway_without_keys_refuses_strangers(tmp_path):
    async with open_site(tmp_path) as host:
        for path in ("/v1/models", "/models", "/openai/v1/files", "/v1/responses/resp_1", "/v1/batches"):
            assert (await host.http.get(path)).status_code == 401
        callers = {}, {"x-admin-token": "wrong"}, {"x-admin-token": ADMIN_TOKEN}, ROOT, signed_in("Nobody")
        assert [(await chat(host, who)).status_code for who in callers] == [401, 401, 200, 200, 200]
        assert (await host.http.get("/health/liveness")).status_code == 200


@pytest.mark.slow
async def test_two_hosts_make_one_key_and_a_restart_keeps_groups_and_owners(tmp_path_factory, postgres_url):
    def site():
        return open_site(tmp_path_factory.mktemp("host"), postgres_url=postgres_url)

    async def call(host):
        (await chat(host, ADA)).raise_for_status()

    async with site() as one, site() as other, trio.open_nursery() as nursery:
        await put_team(one, "a", budget_usd=5, budget_period="week")
        for host in (one, other) * 4:
            nursery.start_soon(call, host)
    async with site() as host:
        assert len(await listed(host, ADA)) == 1
        assert await spenders(host, LEA) == {"Ada": 8}
        await put_team(host, "a", member_groups=[])
        assert (await chat(host, ADA | {"x-quartet-team": "a"})).status_code == 403
        (await host.http.delete(f"{API}/keys/{(await listed(host, ADA))[0]}", headers=ADA)).raise_for_status()
        assert await listed(host, ROOT) == []
        assert (await chat(host, KEYLESS_APP)).status_code == 200


async def test_only_an_administrators_key_locks_keyless_apps_out(tmp_path):
    async with open_site(tmp_path) as host:
        (await chat(host, ADA)).raise_for_status()
        for who, status in ((ADA, 200), (ROOT, 401)):
            (await host.http.post(f"{API}/keys", json={"name": "k", "team": "a"}, headers=who)).raise_for_status()
            assert (await chat(host, KEYLESS_APP)).status_code == status


async def test_a_canary_stays_with_a_person_whose_token_is_renewed(tmp_path):
    models = {"canary": {"targets": ["simulated/echo", "simulated-b/echo"], "strategy": "canary"}}
    with simulated_issuer() as issuer:
        async with open_site(tmp_path, *issuer.sets, models=models) as host:
            tokens = [issuer.token(groups=["b"], jti=str(number)) for number in range(16)]
            answers = [await chat(host, {"authorization": f"Bearer {each}"}, model="canary") for each in tokens]
            assert len({each.headers["x-quartet-provider"] for each in answers}) == 1


async def test_a_token_gets_503_and_a_key_still_works_while_the_issuer_is_down(tmp_path):
    with simulated_issuer() as issuer:
        issuer.is_up = False
        token = {"authorization": f"Bearer {issuer.token(groups=['a'])}"}
        async with open_site(tmp_path, *issuer.sets) as host:
            keyless = await chat(host, token)
            key = (await host.http.post(f"{API}/keys", json={"name": "app"}, headers=ROOT)).json()["key"]
            for answer in (keyless, await chat(host, token)):
                assert (answer.status_code, answer.headers.get("retry-after")) == (503, "5")
                assert "issuer cannot be read" in answer.text
            assert (await chat(host, token | {"x-api-key": key})).status_code == 200


async def test_the_playground_asks_no_member_for_a_key(tmp_path):
    async with open_site(tmp_path, demo=False, require_keys=True) as host:
        pages = [await host.http.get("/gateway", headers=who) for who in (ADA, signed_in("Nobody"))]
        assert ["data-needs-key" in page.text for page in pages] == [False, True]


@pytest.mark.slow
async def test_a_token_and_an_own_key_get_tools_sessions_and_batches_within_the_teams_limits(tmp_path):
    async def post(path, **sent):
        return (await host.http.post(path, **sent)).raise_for_status().json()

    async def tools():
        call, accept = {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}, "application/json, text/event-stream"
        return (await host.http.post("/mcp", json=call, headers={"accept": accept})).raise_for_status().text

    async def batch_counts():
        bodies = {model: {"model": model, "input": "hi"} for model in ("simulated/echo", "simulated-b/echo")}
        lines = [{"custom_id": name, "method": "POST", "url": "/v1/responses", "body": bodies[name]} for name in bodies]
        file = await post("/v1/files", data={"purpose": "batch"}, files={"file": "\n".join(map(json.dumps, lines))})
        wanted = {"input_file_id": file["id"], "endpoint": "/v1/responses", "completion_window": "24h"}
        batch = await post("/v1/batches", json=wanted)
        while batch["status"] != "completed":
            await trio.sleep(0.05)
            batch = (await host.http.get(f"/v1/batches/{batch['id']}")).json()
        return batch["request_counts"]

    peer = {"command": [sys.executable, "-m", "tests.plugins.gateway.mcp_peer"], "env": {"PYTHONPATH": str(CHECKOUT)}}
    with simulated_issuer() as issuer:
        async with (
            provider(SimulatedRealtime()) as url,
            open_site(tmp_path, *issuer.sets, tool_servers={"near": peer}, **section(tmp_path, url)) as host,
        ):
            await put_team(host, "b", models=["voice", "simulated/*"], tools=["near_add"])
            assert (await host.http.post("/mcp", json={})).status_code == 401
            wide = {"name": "wide", "team": "b", "models": ["*"], "tools": ["*"]}
            own = await post(f"{API}/keys", json=wide, headers=ZOE)
            for shown in (issuer.token(groups=["b"]), own["key"]):
                host.http.headers["authorization"] = bearer = f"Bearer {shown}"
                while "near_add" not in await tools():  # noqa: ASYNC110
                    await trio.sleep(0.1)
                assert "near_count" not in await tools()
                assert await batch_counts() == {"total": 2, "completed": 1, "failed": 1}
                address = f"ws{host.url[4:]}/v1/realtime?model=voice"
                async with open_websocket_url(address, extra_headers=[("authorization", bearer)]) as socket:
                    await socket.send_message('{"type": "response.create"}')
                    while json.loads(await socket.get_message())["type"] != "response.done":
                        pass
            assert await spenders(host, ROOT) == {"ada": 2, "Zoe": 2}
