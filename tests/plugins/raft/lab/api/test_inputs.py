"""Each input of the lab's store and actions takes effect, or is refused by name."""

from argparse import ArgumentParser
from pathlib import Path
from typing import Any

import httpx
import trio

from host.testing import RunningHost
from plugins.raft.lab_commands import LAB
from tests.admin import TOKEN
from tests.plugins.raft.lab.api.kit import API, act, lab, led, state
from tests.plugins.raft.process.kit import BY_URL


async def ask(host: RunningHost, method: str, path: str, **more: Any) -> httpx.Response:
    """Ask again while the lab elects a leader."""
    while True:
        answer = await host.http.request(method, f"{API}/kv/{path}", **more)
        if answer.status_code != 503:
            return answer
        await trio.sleep(0.02)


async def test_store_tells_retries_from_other_writes_and_takes_any_key(tmp_path: Path) -> None:
    async with lab(tmp_path) as host:
        session = (await ask(host, "POST", "sessions")).json()["session"]
        headers = {"Raft-Session": str(session), "Raft-Sequence": "1"}
        first = await ask(host, "PUT", "a%2Fb", json={"value": "1"}, headers=headers)
        again = await ask(host, "PUT", "a%2Fb", json={"value": "1"}, headers=headers)
        assert again.json()["index"] == first.json()["index"]
        other = await ask(host, "PUT", "a%2Fb", json={"value": "2"}, headers=headers)
        assert (other.status_code, other.json().get("type")) == (409, "sequence-used")
        assert (await ask(host, "GET", "a%2Fb")).json()["value"] == "1"
        assert (await ask(host, "PUT", "a%2Fb", json={"value": "2", "expected": None})).status_code == 422


async def test_actions_that_would_change_nothing_are_refused(tmp_path: Path) -> None:
    async with lab(tmp_path) as host:
        for action, words in (
            ({"action": "link", "from": 1, "to": 1, "delay_ms": 5}, "one node to another"),
            ({"action": "link", "from": 1}, "nothing would change"),
            ({"action": "disk", "node": 2, "state": "full", "slow_ms": 500}, "only with the state slow"),
        ):
            answer = await act(host, **action)
            assert answer.status_code == 422
            assert words in answer.text


async def test_rules_that_the_command_does_not_name_stay(tmp_path: Path) -> None:
    parser = ArgumentParser()
    LAB.arguments(parser)
    async with lab(tmp_path, pre_vote=False) as host:
        await led(host)
        for words, wanted in (("--lease-reads", (False, True)), ("--pre-vote", (True, True)), ("", (True, False))):
            given = parser.parse_args(["--url", host.url, f"--token={TOKEN}", "rules", *words.split()])
            assert await trio.to_thread.run_sync(LAB.run, BY_URL, given) == 0
            cluster = (await state(host))["cluster"]
            assert (cluster["pre_vote"], cluster["lease_reads"]) == wanted
