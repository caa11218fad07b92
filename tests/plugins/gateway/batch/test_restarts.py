"""A batch outlives its host, and nothing is paid for twice but what was under way when the host was killed."""

import json
import signal
from collections import Counter
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio
import trio.testing
from pydantic_core import from_json, to_json

from host.testing import host_process, started_host
from tests.host.http.client.peers import Listening, read_request, serving
from tests.plugins.gateway.batch.kit import CHAT, as_file, line, upload
from tests.plugins.gateway.kit import AS_ADMIN, open_house
from tests.waiting import eventually

LINES = 12
ANSWERED = 5
AT_ONCE = 2


class Upstream:
    """Answers so many requests, then holds the others back until it is told to go on."""

    def __init__(self) -> None:
        self.paid: Counter[str] = Counter()
        self.go_on = trio.Event()

    async def serve(self, stream: Listening, number: int) -> None:
        while (request := await read_request(stream)) is not None:
            text = from_json(request.partition(b"\r\n\r\n")[2])["messages"][0]["content"]
            self.paid[text] += 1
            if self.paid.total() > ANSWERED:
                await self.go_on.wait()
            message = {"role": "assistant", "content": f"to {text}"}
            choice = {"index": 0, "finish_reason": "stop", "message": message}
            body = to_json({"id": "x", "object": "chat.completion", "created": 1, "model": "m", "choices": [choice]})
            head = b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n" % len(body)
            await stream.send_all(head + body)

    async def wait_paid(self, count: int) -> None:
        await eventually(lambda: self.paid.total() >= count)


async def ended(http: httpx.AsyncClient, batch_id: str) -> Any:
    while True:
        batch = (await http.get(f"/v1/batches/{batch_id}")).json()
        if batch["status"] == "completed":
            return batch
        await trio.sleep(0.1)


@pytest.mark.chaos
@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGTERM])
@pytest.mark.slow
async def test_a_batch_goes_on_after_its_host_was_stopped(
    tmp_path: Path, postgres_url: str, how: signal.Signals
) -> None:
    upstream = Upstream()
    async with serving(upstream.serve) as peer:
        section = {"gateway": {"use_postgres": True, "providers_from_environment": False}}
        sets = (
            f'plugins.gateway.providers.mine={{ base_url = "{peer.url}/v1" }}',
            f"plugins.gateway.batches.concurrency={AT_ONCE}",
        )
        with host_process(section, postgres_url=postgres_url, data_dir=tmp_path, sets=sets) as host:
            async with httpx.AsyncClient(base_url=host.url, timeout=30, headers=AS_ADMIN) as http:
                content = as_file([line(number, "mine/m") for number in range(LINES)])
                sent = await http.post("/v1/files", files={"file": ("a", content)}, data={"purpose": "batch"})
                asked = {"input_file_id": sent.json()["id"], "endpoint": CHAT, "completion_window": "24h"}
                batch_id = (await http.post("/v1/batches", json=asked)).json()["id"]
                await upstream.wait_paid(ANSWERED + AT_ONCE)
            host.signal(how)
            if how is signal.SIGTERM:
                await trio.lowlevel.checkpoint()
                upstream.go_on.set()
            await trio.to_thread.run_sync(host.wait)
        upstream.go_on.set()
        with started_host(host.config, sets=sets) as again:
            async with httpx.AsyncClient(base_url=again.url, timeout=30, headers=AS_ADMIN) as http:
                batch = await ended(http, batch_id)
                output = (await http.get(f"/v1/files/{batch['output_file_id']}/content")).text
        assert batch["request_counts"] == {"total": LINES, "completed": LINES, "failed": 0}
        assert [json.loads(text)["custom_id"] for text in output.splitlines()] == [f"c-{n}" for n in range(LINES)]
        twice = AT_ONCE if how is signal.SIGKILL else 0
        assert upstream.paid.total() == LINES + twice


async def test_a_cancelled_batch_begins_no_more_and_keeps_what_it_has(tmp_path: Path) -> None:
    upstream = Upstream()
    async with serving(upstream.serve) as peer:
        providers = {"mine": {"base_url": f"{peer.url}/v1"}}
        async with open_house(tmp_path, providers=providers, batches={"concurrency": AT_ONCE}) as house:
            content = as_file([line(number, "mine/m") for number in range(LINES)])
            file = (await upload(house, "", content)).json()["id"]
            asked = {"input_file_id": file, "endpoint": CHAT, "completion_window": "24h"}
            batch = (await house.http.post("/v1/batches", json=asked)).json()
            await upstream.wait_paid(ANSWERED + AT_ONCE)
            batch = (await house.http.post(f"/v1/batches/{batch['id']}/cancel", json={})).json()
            assert batch["status"] == "cancelling"
            await trio.testing.wait_all_tasks_blocked()
            upstream.go_on.set()
            while batch["status"] != "cancelled":
                await trio.sleep(0.02)
                batch = (await house.http.get(f"/v1/batches/{batch['id']}")).json()
            again = await house.http.post(f"/v1/batches/{batch['id']}/cancel", json={})
            assert again.status_code == 409
            output = (await house.http.get(f"/v1/files/{batch['output_file_id']}/content")).text
    assert upstream.paid.total() == len(output.splitlines()) == ANSWERED + AT_ONCE
