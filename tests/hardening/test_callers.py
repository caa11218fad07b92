"""Every route, called by everybody: `callers.py` says for whom it is, and all others are refused.

The host has an admin token and a virtual key. It is asked directly, and through a proxy that adds no header, behind
which all come from this machine.
"""

import json
import re
import uuid
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio

from host.api import Router
from host.descriptors import Page
from host.testing import RunningHost, running_host
from plugins.liveboard.core import frames as f
from tests.hardening import callers
from tests.hardening.conftest import PLUGINS
from tests.host.http.serving import UPGRADE, Peer
from tests.host.services.proxy import open_proxy
from tests.host.sign_in.kit import proxy_sets, signed_in
from tests.host.site.articles import ARTICLES
from tests.plugins.liveboard.conftest import Client

TOKEN = "an-admin-token-that-nobody-guesses"
KEY = "sk-a-virtual-key-that-nobody-guesses"
SHOWN = {"stranger": "", "wrong": "not-the-token", "key": KEY, "administrator": TOKEN}
REFUSED = (401, 403)
# A hold's token that nobody was given; what needs none takes it for an empty document.
UNISSUED = json.dumps({"token": "A" * 80}).encode()

Recorded = set[tuple[str, str]]


@pytest.fixture
def recorded(monkeypatch: pytest.MonkeyPatch) -> Recorded:
    """Every route that a router is given while the host runs, documented or not."""
    found: Recorded = set()
    add = Router.add

    def recording(self: Router, method: str, template: str, handler: Any) -> None:
        found.add((method, template))
        add(self, method, template, handler)

    monkeypatch.setattr(Router, "add", recording)
    return found


@pytest.fixture
async def host(recorded: Recorded, postgres_url: str, redis_url: str, tmp_path: Path) -> AsyncIterator[RunningHost]:
    for name, text in (("token", TOKEN), ("key", KEY)):
        (tmp_path / name).write_text(text)
    gateway = {
        "virtual_keys": {"alice": {"key": {"file": f"{tmp_path}/key"}}},
        "tool_servers": {"broken": {"command": ["false"]}},
    }
    plugins = {**PLUGINS, "gateway": PLUGINS["gateway"] | gateway, "liveboard": {"crash_interval": "1h"}}
    async with running_host(
        plugins,
        postgres_url=postgres_url,
        redis_url=redis_url,
        data_dir=tmp_path,
        sets=(f'admin.token={{ file = "{tmp_path}/token" }}',),
    ) as opened:
        yield opened


async def asked(client: httpx.AsyncClient, method: str, path: str, token: str, body: bytes = b"[") -> int:
    """The status for a request that shows the token. By default its body is broken, so that nothing long is begun."""
    url = re.sub(r"\{ticket\}|\{order_id\}|\{booking_id\}", str(uuid.uuid4()), path)
    url = re.sub(r"\{[\w:]+\}", "1", url)
    headers = {"authorization": f"Bearer {token}"} if token else {}
    kind = "application/pdf" if "/pdf/" in path else "application/json"
    # The host refuses a needless body before a handler can check the caller.
    sent = {} if method in ("GET", "DELETE") else {"content": body, "headers": headers | {"content-type": kind}}
    async with client.stream(method, url, **{"headers": headers, **sent}) as answer:
        # Reading the body keeps the connection for the next request. Streams have no length, and may never end.
        if "content-length" in answer.headers:
            await answer.aread()
        return answer.status_code


async def test_every_route_is_in_one_table(host: RunningHost, recorded: Recorded) -> None:
    tables = (callers.PUBLIC, callers.KEY, callers.OWNER, callers.DOOR, callers.TEAM, callers.ADMINISTRATOR)
    listed = [route for table in tables for route in callers.routes(table)]
    document = (await host.http.get("/openapi.json")).json()
    documented = {(method.upper(), path) for path, item in document["paths"].items() for method in item}
    pages = {
        ("GET", route.path)
        for unit in host.application.supervisor.units.values()
        for route in unit.routes
        if isinstance(route, Page)
    }
    writing = ("/writing", "/writing/source/{path:path}", *(article.path for article in ARTICLES))
    pages |= {("GET", path) for path in writing}
    assert len(set(listed)) == len(listed)
    # The files of a page are for those who may see it.
    served = {(method, path) for method, path in recorded if not path.endswith("/{file:path}")}
    # OpenAPI has no mark for a parameter that takes the rest of the path.
    documented -= {(method, path.replace(":path}", "}")) for method, path in served if ":path}" in path}
    assert served | documented | pages == set(listed)
    marked = {(m.upper(), path) for path, item in document["paths"].items() for m in item if "security" in item[m]}
    guarded = callers.routes(callers.ADMINISTRATOR + callers.TEAM)
    assert marked == {(method, path.replace(":path}", "}")) for method, path in guarded}


@pytest.mark.timeout(600)
@pytest.mark.slow
async def test_each_route_is_for_those_of_its_table(host: RunningHost) -> None:
    wrong = []
    async with (
        open_proxy(("127.0.0.1", int(host.url.rpartition(":")[2]))) as proxy,
        httpx.AsyncClient(base_url=f"http://127.0.0.1:{proxy.port}", timeout=60) as through_a_proxy,
    ):
        for client in (host.http, through_a_proxy):
            for table, may in (
                (callers.PUBLIC, set(SHOWN)),
                (callers.KEY, {"key"}),
                (callers.DOOR, set()),
                (callers.TEAM, {"administrator"}),
                (callers.ADMINISTRATOR, {"administrator"}),
            ):
                for method, path in callers.routes(table):
                    for who, token in SHOWN.items() if method != "WEBSOCKET" else ():
                        status = await asked(client, method, path, token)
                        # Guessing at the token is limited, too.
                        if (status in (*REFUSED, 429) if who not in may else status not in REFUSED) is False:
                            wrong.append(f"{who} at {method} {path}: {status}")
    assert wrong == []


@pytest.mark.timeout(600)
@pytest.mark.slow
async def test_on_a_private_site_each_route_is_for_the_people_of_its_table(postgres_url, redis_url, tmp_path):
    (tmp_path / "key").write_text(KEY)
    gateway = {
        "virtual_keys": {"alice": {"key": {"file": f"{tmp_path}/key"}}},
        "tool_servers": {"broken": {"command": ["false"]}},
        "teams": {"team": {"member_groups": ["team"]}},
    }
    plugins = PLUGINS | {"gateway": PLUGINS["gateway"] | gateway, "frontrow": {"roles": {"door": ["ushers"]}}}
    plugins["liveboard"] = {"crash_interval": "1h"}
    everybody = [(signed_in(group, group), tables) for group, tables in callers.PEOPLE.items()]
    everybody += [
        ({"x-api-key": KEY}, (callers.WITHOUT_PERSON, callers.KEY)),
        (signed_in("Forged", *callers.PEOPLE) | {"x-proxy-secret": "guessed"}, (callers.WITHOUT_PERSON,)),
    ]
    listed = callers.routes(callers.PUBLIC + callers.KEY + callers.DOOR + callers.TEAM + callers.ADMINISTRATOR)
    servers, wrong = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}, []
    async with running_host(plugins, sets=proxy_sets(tmp_path), **servers) as host:
        for headers, tables in everybody:
            host.http.headers, allowed = headers, callers.routes("".join(tables))
            for route in (each for each in listed if each[0] != "WEBSOCKET"):
                if ((status := await asked(host.http, *route, "")) in REFUSED) == (route in allowed):
                    wrong.append((headers.get("remote-id", "key"), *route, status))
        assert "signature" in (await host.http.post("/api/frontrow/payments/events", json={})).text
    assert wrong == []


async def test_what_is_an_owners_is_for_whoever_knows_its_secret(host: RunningHost) -> None:
    """Neither a virtual key nor the admin token is one."""
    board = (await host.http.post("/api/liveboard/rooms", json={"title": "Ours"})).json()
    wrong = []
    for method, path in callers.routes(callers.OWNER):
        for who, token in SHOWN.items() if method != "WEBSOCKET" else ():
            if who == "administrator" and method == "DELETE" and path.endswith(("/{room}", "/{room}/history")):
                # An administrator may delete any board or its history, without seeing it.
                continue
            body = b"{}" if path.endswith("/payment") or "{room}" in path else UNISSUED
            status = await asked(host.http, method, path.replace("{room}", board["room"]), token, body)
            if status not in (*REFUSED, 404):
                wrong.append(f"{who} at {method} {path}: {status}")
    assert wrong == []
    url = f"/api/liveboard/rooms/{board['room']}"
    assert (await host.http.get(url, headers={"x-liveboard-key": board["view_key"]})).status_code == 200
    for key, reason in (("", f.ByeReason.NO_ACCESS), (TOKEN, f.ByeReason.NO_ACCESS), (board["view_key"], None)):
        client = Client()
        async with client.connected(host.url, board["room"], key=key):
            byes = [frame.reason for frame in client.inbox if isinstance(frame, f.Bye)]
            assert byes == ([] if reason is None else [reason])


@pytest.mark.slow
async def test_the_door_is_for_accounts_of_the_office(host: RunningHost) -> None:
    assert "Sign in with an account for the door" in (await host.http.get("/frontrow/door")).text
    url = "/frontrow/office/first-account"
    shown = re.search(r'name="form_token" value="([^"]+)"', (await host.http.get(url)).text)
    assert shown is not None
    account = {"name": "Dora", "password": "a long password"}
    made = await host.http.post(url, data={"form_token": shown[1], "token": TOKEN, **account})
    assert made.status_code == 303
    statuses = {route: await asked(host.http, *route, "") for route in callers.routes(callers.DOOR)}
    assert [route for route, status in statuses.items() if status in REFUSED] == []


@pytest.mark.slow
async def test_a_websocket_carries_event_streams_for_those_who_may_read_them(host: RunningHost) -> None:
    for path, status in ((b"-/events", 200), (b"-/admin", 401)):
        async with Peer(await trio.open_tcp_stream("127.0.0.1", int(host.url.rpartition(":")[2]))) as peer:
            await peer.send(UPGRADE % (b"-/live/" + path, b""))
            assert b'"status": %d' % status in await peer.until(b'"headers"')
