"""A stranger walks every route of a site that has no `admin.token`, behind an nginx that has only `proxy_pass`.

Since 1.29.7, such an nginx asks like a program on the host's own machine: by HTTP/1.1, and with no header of its own.
"""

import re

import httpx
import pytest
import trio

from host.testing import ADMIN_HEADERS, running_host
from tests.admin import TOKEN
from tests.dependencies.toolchains import installed
from tests.hardening import callers
from tests.hardening.kit import Route, enter_office
from tests.plugins.frontrow.office.app.visitor import OFFICE
from tests.servers.nginx import nginx
from tests.waiting import eventually

KEY, TEAM, BOARD, BUYER = "payroll-bot", "mergers-team", "Reorganisation plans", "countess-of-lovelace"
STREAM_S = 0.5
UNIX_TIME = re.compile(r"\b\d{10}\.\d+")
GUARDED = {Route(path, method) for method, path in callers.routes(callers.ADMINISTRATOR + callers.TEAM + callers.DOOR)}


@pytest.fixture(scope="module")
def new_nginx():
    return str(installed("nginx", "1.31") / "nginx")


async def made(http, url, body, **options):
    answer = await http.post(url, json=body, **options)
    assert answer.is_success, f"{url}: {answer.text}"
    return answer.json()


async def do_real_work(http):
    """Returns the values for the routes' parameters, and the texts that only the administrator may see."""
    await enter_office(http)
    board = await made(http, "/api/liveboard/rooms", {"title": BOARD})

    venues = (await http.get("/api/frontrow/venues")).json()["venues"]
    event = await made(http, "/api/frontrow/events", {"name": "Gala", "venue_id": venues[0]["id"], "tax_rate": 0})
    seats = (await http.get(f"/api/frontrow/events/{event['id']}/seats")).json()["seats"]
    hold = await made(
        http, "/api/frontrow/holds", {"event_id": event["id"], "seats": [seats[-1]["id"]], "buyer": BUYER}
    )
    once = {"idempotency-key": "the-only-order"}
    order = await made(http, "/api/frontrow/orders", {"token": hold["token"], "buyer": BUYER}, headers=once)
    assert BUYER in (await http.get(order["url"])).text

    assert (await http.put(f"/api/gateway/teams/{TEAM}", json={})).is_success
    key = (await made(http, "/api/gateway/keys", {"name": KEY, "team": TEAM}))["key"]
    chat = {"model": "real/m", "messages": [{"role": "user", "content": "Hello"}]}
    await made(http, "/v1/chat/completions", chat, headers={"authorization": f"Bearer {key}"})

    async def read_spend():
        stats = await http.get("/api/gateway/stats")
        return re.findall(r'"cost_usd": ?([1-9]\d*\.\d{4})', stats.text)

    spend, *_ = await eventually(read_spend, timeout_s=30)
    values = {"{room}": board["room"], "{event_id}": str(event["id"]), "<int:event_id>": str(event["id"])}
    values |= {"keys/{name}": f"keys/{KEY}", "teams/{name}": f"teams/{TEAM}"}
    return values, [TOKEN, KEY, TEAM, key, spend, BOARD, board["owner_key"], BUYER, order["url"].rpartition("/")[2]]


async def ask(http, route, values):
    """The status, and the headers with the body or with the beginning of a stream."""
    # A broken body begins nothing long on a public route. The guard of any other must answer before it reads the body.
    body = {"content": b"[", "headers": {"content-type": "application/json"}}
    sent = {} if route.method in ("GET", "DELETE", "OPTIONS") else body
    async with http.stream(route.method, route.path(values), **sent) as answer:
        text = str(answer.headers)
        is_stream = answer.headers.get("content-type", "").startswith("text/event-stream")
        with trio.move_on_after(STREAM_S if is_stream else 60):
            async for piece in answer.aiter_text():
                text += piece
    return answer.status_code, text


@pytest.mark.timeout(600)
async def test_stranger_finds_nothing_of_the_administrators(
    routes, new_nginx, provider_url, postgres_url, redis_url, tmp_path
):
    gateway = {"providers": {"real": {"base_url": provider_url}}, "providers_from_environment": False}
    gateway["prices"] = {"m": {"input": 7_654_321, "output": 0}}
    plugins = {"frontrow": {}, "liveboard": {}, "raft": {}, "gateway": gateway}
    async with (
        running_host(plugins, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path / "data") as host,
        nginx(tmp_path, host.url.removeprefix("http://"), program=new_nginx) as url,
        httpx.AsyncClient(base_url=url, headers={"host": "tickets.example"}, timeout=60) as stranger,
    ):
        assert (await stranger.get("/-/admin", headers=ADMIN_HEADERS)).status_code == 200
        form = (await stranger.get(f"{OFFICE}/first-account")).text
        [form_token] = re.findall(r'name="form_token" value="([^"]+)"', form)
        account = {"form_token": form_token, "name": "Mallory", "password": "a long curtain call"}
        await stranger.post(f"{OFFICE}/first-account", data=account)
        assert not (await stranger.get(f"{OFFICE}/settings")).is_success

        values, secrets = await do_real_work(host.http)
        listed = {Route(path, method) for method, path in callers.routes(callers.PUBLIC + callers.KEY + callers.OWNER)}
        walked = sorted(each for each in routes | listed | GUARDED if each.method != "WEBSOCKET")
        found = []
        for route in walked:
            status, text = await ask(stranger, route, values)
            # A timestamp may end with the digits of the spend.
            shown = UNIX_TIME.sub("", text.replace(route.path(values), ""))
            found += [f"{route} shows {secret}" for secret in secrets if secret in shown]
            if route in GUARDED and status not in (401, 403):
                found.append(f"{route} answers {status}")
            if route.template.startswith(OFFICE) and status < 300 and not route.template.endswith("/sign-in"):
                found.append(f"{route} answers {status}")
    assert found == []
    assert len(walked) > 300
