"""`quartet people` on a private site of two workers below a path prefix, with the real gateway and Liveboard."""

import json
import subprocess
import sys
from contextlib import AsyncExitStack
from functools import partial

import httpx
import pytest
import trio

from host.testing import host_process
from plugins.liveboard.core.frames import Bye, ByeReason
from tests.host.sign_in.kit import proxy_sets, signed_in
from tests.plugins.gateway.kit import INSTANT
from tests.plugins.liveboard.conftest import Client

pytestmark = pytest.mark.slow

ADA = signed_in("Ada", "search")
BEN = signed_in("Ben", "search")
CHAT = {"model": "simulated/echo", "messages": [{"role": "user", "content": "hi"}]}


def people(config, sets, *words):
    options = [word for item in sets for word in ("--set", item)]
    command = [sys.executable, "-P", "-m", "quartet", "people", *words, "--config", str(config), *options]
    return subprocess.run(command, capture_output=True, text=True, check=False)


async def test_one_command_ends_keys_and_owner_links_in_all_workers(postgres_url, redis_url, tmp_path):
    gateway = {**INSTANT, "providers_from_environment": False, "teams": {"search": {"member_groups": ["search"]}}}
    sets = (*proxy_sets(tmp_path), "server.workers=2", "server.path_prefix=/team")
    servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    with host_process({"gateway": gateway, "liveboard": {}}, sets=sets, **servers) as host:
        site = httpx.URL(host.url)
        sets += (f"server.port={site.port}",)

        async def command(*words):
            return await trio.to_thread.run_sync(partial(people, host.config, sets, *words))

        # Each request has a connection of its own, so both workers get some.
        async with httpx.AsyncClient(base_url=site.join("/team"), headers={"connection": "close"}) as http:
            made = await http.post("/api/gateway/keys", json={"name": "laptop", "team": "search"}, headers=ADA)
            key = {"x-api-key": made.raise_for_status().json()["key"]}
            for who in (key, ADA, BEN):
                (await http.post("/v1/chat/completions", json=CHAT, headers=who)).raise_for_status()
            board = (await http.post("/api/liveboard/rooms", json={}, headers=ADA)).json()
            listed = await command("list")
            assert "gateway: 2 keys; liveboard: 1 board" in listed.stdout, listed.stderr

            # Ada has passed her owner link to a guest.
            guests = [Client() for _ in range(6)]
            async with AsyncExitStack() as stack:
                for guest in guests:
                    guest.headers = list(signed_in("Guest").items())
                    await stack.enter_async_context(guest.connected(host.url, board["room"], key=board["owner_key"]))
                partly = await command("remove", "ada")
                for guest in guests:
                    await guest.until(lambda guest=guest: any(isinstance(each, Bye) for each in guest.inbox))
                    assert guest.inbox[-1].reason == ByeReason.NO_ACCESS
            assert partly.returncode == 1
            assert board["room"] in partly.stderr
            assert "--boards-to" in partly.stderr
            for _ in range(8):
                assert (await http.get("/v1/models", headers=key)).status_code == 401

            finished = await command("remove", "ada", "--boards-to", "ben")
            assert finished.returncode == 0, finished.stderr
            assert "can sign in again" in finished.stdout
            rooms = (await http.get("/api/liveboard/my-boards", headers=BEN)).json()["rooms"]
            assert [each["room"] for each in rooms] == [board["room"]]
            spend = await http.get("/api/gateway/spend?by=person_name", headers=signed_in("Root", "admins"))
            assert {line["person_name"]: line["requests"] for line in spend.json()["lines"]} == {"Ada": 2, "Ben": 1}
            assert [each["id"] for each in json.loads((await command("list", "--json")).stdout)["people"]] == ["ben"]
            unknown = await command("remove", "ada")
            assert unknown.returncode == 1
            assert "'ada'" in unknown.stderr
    assert any("a person was removed" in line and "ben" in line for line in host.output)
    assert "nothing answers" in people(host.config, sets, "list").stderr
