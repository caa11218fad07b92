"""Files and batches by the official client, and what keys may see of each other's."""

import json
import time
from pathlib import Path

import openai
import pytest
import trio

from plugins.gateway.simulated.faults import Fault
from tests.admin import TOKEN
from tests.plugins.gateway.batch.kit import CHAT, as_file, line, upload
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import open_house
from tests.waiting import eventually


def test_the_official_client_has_a_batch_answered(url: str) -> None:
    with openai.OpenAI(base_url=f"{url}/v1", api_key=TOKEN, max_retries=0) as client:
        lines = [line(number) for number in range(20)] + [line(20, "nobody/nothing")]
        file = client.files.create(file=("ask.jsonl", as_file(lines)), purpose="batch")
        assert (file.filename, file.bytes, file.status) == ("ask.jsonl", len(as_file(lines)), "processed")
        assert client.files.content(file.id).read() == as_file(lines)
        batch = client.batches.create(
            input_file_id=file.id, endpoint=CHAT, completion_window="24h", metadata={"for": "me"}
        )
        deadline_s = time.monotonic() + 60
        while batch.status not in ("completed", "failed") and time.monotonic() < deadline_s:
            time.sleep(0.05)
            batch = client.batches.retrieve(batch.id)
        assert batch.status == "completed"
        assert batch.request_counts is not None
        assert batch.request_counts.to_dict() == {"total": 21, "completed": 20, "failed": 1}
        assert batch.output_file_id is not None
        assert batch.error_file_id is not None
        answers = [json.loads(text) for text in client.files.content(batch.output_file_id).iter_lines()]
        assert [answer["custom_id"] for answer in answers] == [f"c-{number}" for number in range(20)]
        said = answers[7]["response"]["body"]["choices"][0]["message"]["content"]
        assert (answers[7]["response"]["status_code"], said) == (200, "line 7")
        (refused,) = [json.loads(text) for text in client.files.content(batch.error_file_id).iter_lines()]
        assert refused["response"]["body"]["error"]["code"] == "model_not_found"
        assert next(each.id for each in client.batches.list(limit=1)) == batch.id
        assert {each.id for each in client.files.list(purpose="batch")} >= {file.id}
        assert client.files.delete(file.id).deleted
        with pytest.raises(openai.NotFoundError):
            client.files.retrieve(file.id)


@pytest.mark.parametrize(
    ("content", "code", "at"),
    [
        (b"{", "invalid_json_line", 1),
        (b"\n\n", "empty_file", None),
        (as_file([line(1), line(1)]), "duplicate_custom_id", 2),
        (as_file([line(1, url="/v1/embeddings")]), "mismatched_url", 1),
        (as_file([line(1, body=None)]), "missing_required_parameter", 1),
        (as_file([line(1, body={"stream": True})]), "invalid_request", 1),
    ],
)
def test_an_input_that_is_none_fails_with_the_line_and_the_reason(
    url: str, content: bytes, code: str, at: int | None
) -> None:
    with openai.OpenAI(base_url=f"{url}/v1", api_key=TOKEN, max_retries=0) as client:
        file = client.files.create(file=("x.jsonl", content), purpose="batch")
        batch = client.batches.create(input_file_id=file.id, endpoint=CHAT, completion_window="24h")
        deadline_s = time.monotonic() + 60
        while batch.status != "failed" and time.monotonic() < deadline_s:
            time.sleep(0.05)
            batch = client.batches.retrieve(batch.id)
        assert batch.errors is not None
        assert batch.errors.data is not None
        assert [(fault.code, fault.line) for fault in batch.errors.data] == [(code, at)]


async def test_files_and_batches_are_their_keys_own_and_cost_it(tmp_path: Path) -> None:
    async with open_house(tmp_path, batches={"files_bytes_max": 4096}) as house:
        alice, bob = await make(house, "alice"), await make(house, "bob")
        file = (await upload(house, alice, as_file([line(1), line(2)]))).json()["id"]
        asked = {"input_file_id": file, "endpoint": CHAT, "completion_window": "24h"}
        refused = await house.http.post("/v1/batches", json=asked, headers={"x-api-key": bob})
        assert (refused.status_code, refused.json()["error"]["param"]) == (404, "input_file_id")
        batch = (await house.http.post("/v1/batches", json=asked, headers={"x-api-key": alice})).json()
        for path in (f"files/{file}", f"files/{file}/content", f"batches/{batch['id']}"):
            assert (await house.http.get(f"/v1/{path}", headers={"x-api-key": bob})).status_code == 404, path
        assert (await house.http.get("/v1/files", headers={"x-api-key": bob})).json()["data"] == []
        assert (await house.http.get("/v1/files")).status_code == 401
        while batch["status"] != "completed":
            await trio.sleep(0.02)
            batch = (await house.http.get(f"/v1/batches/{batch['id']}", headers={"x-api-key": alice})).json()
        (spent,) = (await house.http.get("/api/gateway/usage")).json()["lines"]
        assert (spent["key"], spent["requests"]) == ("alice", 2)
        full = await upload(house, alice, b"x" * 4096)
        assert (full.status_code, full.json()["error"]["code"]) == (413, "storage_limit_exceeded")
        other = await upload(house, alice, b"x", "assistants")
        assert (other.status_code, other.json()["error"]["param"]) == (400, "purpose")


async def test_a_limit_of_the_upstream_is_waited_for(tmp_path: Path) -> None:
    async with open_house(tmp_path, retries={"rounds": 1}) as house:
        house.primary.break_with(Fault(kind="rate_limit", retry_after=0.01))
        file = (await upload(house, "", as_file([line(each) for each in range(3)]))).json()["id"]
        asked = {"input_file_id": file, "endpoint": CHAT, "completion_window": "24h"}
        batch = (await house.http.post("/v1/batches", json=asked)).json()
        await eventually(lambda: house.primary.tally.requests > 0)
        house.primary.heal()
        while batch["status"] != "completed":
            await trio.sleep(0.02)
            batch = (await house.http.get(f"/v1/batches/{batch['id']}")).json()
        assert batch["request_counts"] == {"total": 3, "completed": 3, "failed": 0}
