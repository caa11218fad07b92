"""A host of two workers with all built-in plugins: one site, also while workers are killed and replaced."""

import json
import os
import re
import signal
import sys
from collections.abc import Iterator
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit
from uuid import uuid4

import httpx
import pytest
import trio

from host.testing import HostProcess, host_process
from tests.host.fake_plugins import install
from tests.host.services.embedded_kit import until_ended
from tests.host.workers.kit import PATIENCE_S, client_of, kill, new_client, only, whole
from tests.plugins.liveboard.conftest import Client, stroke
from tests.ports import free_port
from tests.servers.smtp import Controller

PATHS = ("/", "/frontrow", "/api/frontrow/events", "/liveboard", "/api/liveboard/rooms", "/gateway", "/v1/models")
LAB_PATHS = ("/raft-lab", "/api/raft/state")

# Runs in every worker, and knows the others.
CENSUS = """
import os
from host.api import Mount, PluginInfo, Request, Router, hookimpl, json_response

@hookimpl
def quartet_info():
    return PluginInfo("Counts workers.", workers="every")

@hookimpl
def quartet_routes(ctx):
    async def answer(question):
        return [question, os.getpid(), str(ctx.data_dir), str(ctx.shared_dir)]

    ctx.siblings.answer(answer)
    router = Router()

    @router.get("/api/census")
    async def census(request: Request):
        return json_response([await answer("who"), *await ctx.siblings.ask("who")])

    return [Mount("/api/census", router)]
"""

pytestmark = [pytest.mark.chaos, pytest.mark.timeout(400)]


class Mailbox:
    """The handler of a mail server on loopback."""

    def __init__(self) -> None:
        self.recipients: list[str] = []
        self.port = free_port()

    async def handle_DATA(self, server: Any, session: Any, envelope: Any) -> str:
        self.recipients += envelope.rcpt_tos
        return "250 OK"


@pytest.fixture(scope="module")
def mailbox() -> Iterator[Mailbox]:
    mailbox = Mailbox()
    server = Controller(mailbox, "127.0.0.1", mailbox.port, ready_timeout=PATIENCE_S)
    server.start()
    yield mailbox
    server.stop()


@pytest.fixture(scope="module")
def host(
    mailbox: Mailbox, module_postgres_url: str, redis_server_url: str, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[HostProcess]:
    folder = tmp_path_factory.mktemp("host")
    install(folder, "census", CENSUS)
    sets = (
        "server.workers=2",
        "plugins.census.enabled=true",
        "plugins.liveboard.crash_interval=1ms",
        f"plugins.frontrow.mail_server=127.0.0.1:{mailbox.port}",
        "plugins.frontrow.mail_security=none",
        "plugins.frontrow.mail_from=tickets@example.org",
    )
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTHONPATH", str(folder), prepend=os.pathsep)
        with host_process(
            postgres_url=module_postgres_url, redis_url=redis_server_url, data_dir=folder, sets=sets
        ) as host:
            yield host


async def test_each_worker_serves_the_whole_site(host: HostProcess) -> None:
    pids = await whole(host)
    navigations = set()
    for pid in pids.values():
        async with client_of(host, pid, pids) as http:
            for path in (*PATHS, *LAB_PATHS, "/openapi.json"):
                assert (await http.get(path)).status_code == 200, path
            page = (await http.get("/gateway")).text
            navigations.add(page[page.index("<nav") : page.index("</nav>")])
            metrics = (await http.get("/metrics")).text
            assert all(f'worker="{number}"' in metrics for number in pids)
    assert len(navigations) == 1


async def test_events_of_a_plugin_that_runs_in_one_worker_come_through_each(host: HostProcess) -> None:
    pids = await whole(host)
    for pid in pids.values():
        at = urlsplit(host.url)
        with only(pid, pids):
            stream = await trio.open_tcp_stream(str(at.hostname), int(at.port or 80))
            await stream.send_all(f"GET /livez HTTP/1.1\r\nHost: {at.netloc}\r\n\r\n".encode())
            assert b"200 OK" in await stream.receive_some()
        async with stream:
            await stream.send_all(f"GET /api/raft/events HTTP/1.1\r\nHost: {at.netloc}\r\n\r\n".encode())
            received = b""
            with trio.fail_after(PATIENCE_S):
                while b"data: " not in received:
                    received += (part := await stream.receive_some())
                    assert part, received


async def test_a_plugin_asks_itself_in_the_other_worker(host: HostProcess) -> None:
    pids = await whole(host)
    async with new_client(host) as http:
        answers = (await http.get("/api/census")).json()
    questions, found, own, shared = zip(*answers, strict=True)
    assert questions == ("who", "who")
    assert set(found) == set(pids.values())
    assert (len(set(own)), len(set(shared))) == (2, 1)


async def test_a_board_is_one_board_and_a_run_is_kept_whichever_worker_is_asked(host: HostProcess) -> None:
    pids = await whole(host)
    first, second = pids.values()
    one, other = Client("one"), Client("other")
    async with AsyncExitStack() as open_boards:
        for client, pid in ((one, first), (other, second)):
            with only(pid, pids):
                await open_boards.enter_async_context(client.connected(host.url, "across"))
        await one.draw(stroke(1))
        await one.saved()
        await other.has(one.rev)
        assert other.board.root == one.board.root
    async with client_of(host, first, pids) as here, client_of(host, second, pids) as there:
        run = (await here.post("/api/frontrow/stampede", json={"buyers": 50, "seats": 1})).json()
        assert (run["verdict"], run["booked"]) == ("holds", 1)
        assert (await there.get(f"/api/frontrow/runs/{run['run_id']}")).json()["booked"] == 1


@pytest.mark.slow
async def test_a_stampede_under_way_can_be_followed_at_the_other_worker(host: HostProcess) -> None:
    pids = await whole(host)
    first, second = pids.values()
    async with client_of(host, first, pids) as one, client_of(host, second, pids) as other:
        for here, there in ((one, other), (other, one)):
            wanted = {"buyers": 3000, "seats": 100}
            started = await here.post("/api/frontrow/stampede", json=wanted, headers={"Prefer": "respond-async"})
            events = (await there.get(started.json()["events_url"])).text
            result = json.loads(events.partition("event: result")[2].partition("data: ")[2].partition("\n")[0])
            assert (result["verdict"], result["booked"]) == ("holds", 100)


@pytest.mark.slow
async def test_a_sale_goes_back_and_forth_and_its_mail_arrives(host: HostProcess, mailbox: Mailbox) -> None:
    pids = await whole(host)
    first, second = pids.values()
    async with client_of(host, first, pids) as one, client_of(host, second, pids) as other:

        async def post(http: httpx.AsyncClient, path: str, **body: Any) -> Any:
            answer = await http.post(f"/api/frontrow/{path}", json=body, headers={"Idempotency-Key": uuid4().hex})
            assert answer.is_success, answer.text
            return answer.json()

        event = (await post(one, "events", name="Across", sample="theatre", state="open", tax_rate=0))["id"]
        seat = (await other.get(f"/api/frontrow/events/{event}/seats")).json()["seats"][0]["id"]
        hold = await post(other, "holds", event_id=event, seats=[seat], buyer="Ada")
        order = await post(one, "orders", token=hold["token"], buyer="Ada", email="ada@example.org")
        await post(other, f"orders/{order['id']}/payment", card="ok")
        while not mailbox.recipients:  # noqa: ASYNC110
            await trio.sleep(0.1)
    assert mailbox.recipients == ["ada@example.org"]


@pytest.mark.slow
async def test_an_office_session_is_valid_in_each_worker(host: HostProcess) -> None:
    command = [sys.executable, "-m", "quartet", "frontrow", "account", "ada", "--config", str(host.config)]
    await trio.run_process(command, stdin=b"correct horse battery\n")
    pids = await whole(host)
    first, second = pids.values()
    async with client_of(host, first, pids) as one, client_of(host, second, pids) as other:
        token = re.findall(r'name="form_token" value="([^"]+)"', (await one.get("/frontrow/office/sign-in")).text)[0]
        assert (await one.get("/frontrow/office/")).is_redirect
        other.cookies = one.cookies
        form = {"form_token": token, "name": "ada", "password": "correct horse battery"}
        await other.post("/frontrow/office/sign-in", data=form)
        one.cookies = other.cookies
        assert (await one.get("/frontrow/office/")).status_code == 200


async def test_killing_the_boards_service_reaches_each_worker(host: HostProcess) -> None:
    await whole(host)
    async with new_client(host) as http:
        assert (await http.post("/api/liveboard/faults/crash", json={})).status_code == 202
        restarted = r'^quartet_plugin_restarts_total.*"liveboard"} 1'
        while len(re.findall(restarted, (await http.get("/metrics")).text, re.MULTILINE)) < 2:  # noqa: ASYNC110
            await trio.sleep(0.1)


@pytest.mark.slow
async def test_a_killed_worker_loses_nothing_and_the_other_goes_on(host: HostProcess) -> None:
    await whole(host)
    drawn = Client("drawn")
    async with drawn.connected(host.url, "kept"):
        await drawn.draw(stroke(1))
        await drawn.saved()
    async with new_client(host) as http:
        run = (await http.post("/api/frontrow/stampede", json={"buyers": 50, "seats": 1})).json()["run_id"]
    for _ in range(2):
        # The first runs the lab, which moves to the other; that one is killed next.
        pids = await whole(host)
        async with new_client(host) as http:
            lab = next(
                plugin
                for plugin in (await http.get("/-/plugins.json")).json()["host"]["plugins"]
                if plugin["name"] == "raft"
            )
        await kill(pids[lab["workers"][0]])
        async with new_client(host) as http:
            for path in ("/readyz", "/livez", *PATHS, *LAB_PATHS, f"/api/frontrow/runs/{run}"):
                assert (await http.get(path)).status_code == 200, path
        newcomer = Client("newcomer")
        async with newcomer.connected(host.url, "kept"):
            assert newcomer.board.root == drawn.board.root
        assert set((await whole(host)).values()) != set(pids.values())
        async with new_client(host) as http:
            assert (await http.get("/api/raft/state")).status_code == 200


@pytest.mark.slow
async def test_new_workers_take_over_without_a_refused_connection(host: HostProcess) -> None:
    before = await whole(host)
    host.signal(signal.SIGUSR2)
    with trio.fail_after(2 * PATIENCE_S):
        while set(before.values()) & set((await whole(host)).values()):
            for path in ("/readyz", *PATHS, *LAB_PATHS):
                async with new_client(host) as http:
                    assert (await http.get(path)).status_code == 200, path


async def test_a_reload_reaches_each_worker(host: HostProcess) -> None:
    await whole(host)
    text = host.config.read_text()
    host.config.write_text(text + "\n[plugins.raft]\nenabled = false\n")
    host.signal(signal.SIGHUP)
    with trio.fail_after(PATIENCE_S):
        for pid in (pids := await whole(host)).values():
            async with client_of(host, pid, pids) as http:
                while (await http.get("/raft-lab")).status_code != 404:  # noqa: ASYNC110
                    await trio.sleep(0.1)
    host.config.write_text(text)
    host.signal(signal.SIGHUP)
    with trio.fail_after(PATIENCE_S):
        async with new_client(host) as http:
            while (await http.get("/raft-lab")).status_code != 200:  # noqa: ASYNC110
                await trio.sleep(0.1)


@pytest.mark.slow
async def test_workers_end_with_their_host(tmp_path: Path, postgres_url: str, redis_server_url: str) -> None:
    with host_process(
        {"gateway": {}},
        postgres_url=postgres_url,
        redis_url=redis_server_url,
        data_dir=tmp_path,
        sets=("server.workers=2",),
    ) as host:
        pids = (await whole(host)).values()
        host.process.kill()
        await until_ended(*pids)
