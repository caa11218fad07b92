"""Files and results go piece by piece, and a batch's end survives an interruption and an upgrade."""

import json
import random
import time
import tracemalloc
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager
from hashlib import sha256
from pathlib import Path
from typing import Any

import pytest
import trio

import plugins.gateway
from host.api import Postgres
from host.services.migrations import migrate
from plugins.gateway.batch import lines, postgres_store, runner
from plugins.gateway.batch.records import ACTIVE, Batch, Counts, File, new_id
from plugins.gateway.batch.spool import Spool
from plugins.gateway.batch.store import BatchStore
from tests.plugins.gateway.batch.kit import CHAT, as_file, line, upload
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.kit import House, open_house

MB = 2**20
DAY_S = 86_400
TENANT = ""


@pytest.fixture(params=["local", "postgres"])
def storage(request: pytest.FixtureRequest) -> dict[str, Any]:
    if request.param == "local":
        return {}
    return {"use_postgres": True, "postgres_url": request.getfixturevalue("postgres_url")}


@pytest.fixture(autouse=True)
def _runner_waits(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(runner, "BATCHES_MAX", 0)


@contextmanager
def memory_below(bytes_max: int) -> Iterator[None]:
    tracemalloc.start()
    try:
        yield
        assert tracemalloc.get_traced_memory()[1] < bytes_max
    finally:
        tracemalloc.stop()


async def digest_of(house: House, file_id: str) -> bytes:
    digest = sha256()
    async with house.http.stream("GET", f"/v1/files/{file_id}/content") as answer:
        async for piece in answer.aiter_raw():
            digest.update(piece)
    return digest.digest()


async def held_batch(house: House, **fields: Any) -> Batch:
    """A batch that no runner takes until `end_of`. It was made two days ago."""
    store = house.gateway.batches.store
    made = int(time.time()) - 2 * DAY_S
    known = {"endpoint": CHAT, "input_file_id": "deleted", "completion_window": "24h", "status": "finalizing"}
    batch = Batch(id=new_id("batch_"), tenant=TENANT, created_at=made, expires_at=made + DAY_S, **known | fields)
    await store.add_batch(batch)
    return batch


async def end_of(house: House, batch: Batch) -> Any:
    runner.BATCHES_MAX = 1
    house.gateway.batches.runner.wake()
    while True:
        found = (await house.http.get(f"/v1/batches/{batch.id}")).json()
        if found["status"] not in ACTIVE:
            return found
        await trio.sleep(0.02)


async def keep(store: BatchStore, batch: Batch, outputs: list[bytes]) -> None:
    for number in reversed(range(len(outputs))):
        await store.keep_result(batch.id, number, True, outputs[number])


async def test_an_upload_and_a_download_need_less_memory_than_their_file(tmp_path: Path, storage: Any) -> None:
    piece = random.Random(1).randbytes(100_003)
    count = 300

    async def form() -> AsyncIterator[bytes]:
        yield b'--b\r\ncontent-disposition: form-data; name="file"; filename="a"\r\n\r\n'
        for _ in range(count):
            yield piece
        yield b'\r\n--b\r\ncontent-disposition: form-data; name="purpose"\r\n\r\nbatch\r\n--b--\r\n'

    expected = sha256(piece * count).digest()
    async with open_house(tmp_path, **storage) as house:
        with memory_below(15 * MB):
            headers = {"content-type": "multipart/form-data; boundary=b"}
            file = (await house.http.post("/v1/files", content=form(), headers=headers)).json()
            assert await digest_of(house, file["id"]) == expected
        assert file["bytes"] == len(piece) * count


async def test_a_finalizing_batch_completes_in_little_memory_even_after_its_window_and_without_its_input(
    tmp_path: Path, storage: Any
) -> None:
    outputs = [b"%d" % number * 900_000 for number in range(20)]
    expected = sha256(b"\n".join([*outputs, b""])).digest()
    async with open_house(tmp_path, **storage) as house:
        batch = await held_batch(house, request_counts=Counts(total=len(outputs)))
        await keep(house.gateway.batches.store, batch, outputs)
        with memory_below(15 * MB):
            ended = await end_of(house, batch)
            assert await digest_of(house, ended["output_file_id"]) == expected
    assert (ended["status"], ended["request_counts"]["completed"]) == ("completed", len(outputs))


async def test_an_interrupted_output_goes_on_from_its_last_piece(
    tmp_path: Path, postgres_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(postgres_store, "_OUTPUT_PIECE_BYTES", 2)
    async with open_house(tmp_path, use_postgres=True, postgres_url=postgres_url) as house:
        store, postgres = house.gateway.batches.store, house.gateway.ctx.postgres
        batch = await held_batch(house, request_counts=Counts(total=5))
        await keep(store, batch, [b"a", b"b", b"c", b"d", b"e"])
        file_id = f"file-{batch.id.removeprefix('batch_')}-output"
        await store.write_output(batch.id, True, file_id)
        assert await postgres.execute("DELETE FROM gateway.file_pieces WHERE start > 0") == 2
        await postgres.execute("UPDATE gateway.file_pieces SET content = %s", (b"A\nB\n",))
        await end_of(house, batch)
        assert (await house.http.get(f"/v1/files/{file_id}/content")).content == b"A\nB\nc\nd\ne\n"
        await store.sweep(int(time.time()) + 31 * DAY_S, 31 * DAY_S)
        left = "SELECT FROM gateway.file_pieces UNION ALL SELECT FROM gateway.batch_results"
        assert await postgres.fetch_all(left) == []


async def test_an_expired_batch_keeps_its_results_and_lists_the_other_lines(tmp_path: Path, storage: Any) -> None:
    async with open_house(tmp_path, **storage) as house:
        file = (await upload(house, "", as_file([line(number) for number in range(1000)]))).json()
        batch = await held_batch(
            house, status="in_progress", input_file_id=file["id"], request_counts=Counts(total=1000)
        )
        await keep(house.gateway.batches.store, batch, [b"{}"])
        ended = await end_of(house, batch)
        errors = (await house.http.get(f"/v1/files/{ended['error_file_id']}/content")).text.splitlines()
    assert (ended["status"], ended["request_counts"]) == ("expired", {"total": 1000, "completed": 1, "failed": 999})
    assert [json.loads(text)["custom_id"] for text in errors] == [f"c-{number}" for number in range(1, 1000)]


async def test_a_file_that_was_stored_as_one_value_opens(tmp_path: Path, postgres_url: str) -> None:
    for migration in Path(plugins.gateway.__file__).with_name("migrations").glob("*.sql"):
        if migration.name < "0038":
            migration.copy_into(tmp_path)
    content = b"".join(b"line %d\n" % number for number in range(300_000))
    file = File(id="file-1", tenant=TENANT, filename="a", purpose="batch", bytes=len(content), created_at=0)
    async with Postgres(postgres_url, name="test") as postgres:
        await migrate(postgres, "gateway", tmp_path)
        await postgres.execute(
            "INSERT INTO gateway.files (id, tenant, purpose, bytes, about, content) VALUES (%s, %s, %s, %s, %s, %s)",
            (file.id, file.tenant, file.purpose, file.bytes, file.model_dump_json(), content),
        )
    async with open_house(tmp_path / "data", use_postgres=True, postgres_url=postgres_url) as house:
        assert await digest_of(house, file.id) == sha256(content).digest()


async def test_both_stores_page_a_list_alike(tmp_path: Path, storage: Any) -> None:
    async with open_house(tmp_path, **storage) as house:
        key = await make(house, "lister")
        ids = [(await upload(house, key, b"x")).json()["id"] for _ in range(4)]

        async def page(**query: Any) -> tuple[list[str], bool]:
            listed = (await house.http.get("/v1/files", params=query, headers={"x-api-key": key})).json()
            return [each["id"] for each in listed["data"]], listed["has_more"]

        assert await page(limit=2) == ([ids[3], ids[2]], True)
        assert await page(limit=2, after=ids[2]) == ([ids[1], ids[0]], False)
        assert await page(limit=2, after=ids[0], order="asc") == (ids[1:3], True)


@pytest.mark.parametrize("size_bytes", range(4, 12))
async def test_lines_keep_their_numbers_wherever_a_piece_ends(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, size_bytes: int
) -> None:
    monkeypatch.setattr(lines, "_BYTES_PER_TURN", size_bytes)
    content = b"one\r\n\r\ntwo\rthree, which is long\n \nfour\r\r\nfive"
    found = []
    with Spool(tmp_path) as spool:
        await spool.append(content.decode().encode("utf-8-sig"))
        reader = lines.Input(spool)
        while (texts := await reader.next_texts()) is not None:
            found += texts
    assert found == [(number, text) for number, text in enumerate(content.splitlines()) if text.strip()]
