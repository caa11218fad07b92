"""A host of 0.2.0 serves and compacts a board on which this version has brought a deleted mark back."""

from contextlib import contextmanager

import httpx
import psycopg
import pytest
import trio

from plugins.liveboard.core.properties import Attach
from tests.plugins.liveboard.api.test_revivals import LONG_AGO, do, erasing, notes, page
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.rooms.kit import words
from tests.released.releases import CHECKOUT, Installation
from tests.waiting import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]


@contextmanager
def serving(installation: Installation, version: str):
    program = installation.program(version)
    try:
        program.start()
        yield installation.url
        assert program.stop() == 0
    finally:
        program.kill()


def test_old_host_keeps_a_revived_mark_through_its_compaction_and_its_delete_history(postgres_url, redis_url, tmp_path):
    shared = {"postgres.url": postgres_url, "redis.url": redis_url, "overview.prove_at_start": False}
    shared |= {f"plugins.{name}.enabled": False for name in ("raft", "gateway", "frontrow")}
    eager = {"plugins.liveboard.compact_interval": "1s"}
    with (
        serving(Installation(tmp_path, "new", shared), CHECKOUT) as new,
        serving(Installation(tmp_path, "old", shared | eager), "0.2.0") as old,
        psycopg.connect(postgres_url, autocommit=True) as database,
    ):
        board = httpx.post(f"{new}/api/liveboard/rooms", json={}).json()
        room = board["room"]
        editor = {"x-liveboard-key": board["edit_key"]}
        author = page()

        async def delete_two() -> None:
            async with author.connected(new, room, key=board["edit_key"]):
                wanted, other = await notes(author, "wanted", "other")
                await do(author, Attach((wanted,), "comment", '{"text":"Agreed"}'), erasing(wanted, other))

        async def look_through_old_host() -> Client:
            async with Client(version=3).connected(old, room, key=board["edit_key"]) as client:
                return client

        trio.run(delete_two)
        assert words(trio.run(look_through_old_host)) == []
        wish = {"token": author.token.hex(), "marks": {author.site.hex(): [1]}}
        assert httpx.post(f"{old}/api/liveboard/revivals/{room}", json=wish, headers=editor).status_code == 404
        httpx.post(f"{new}/api/liveboard/revivals/{room}", json=wish, headers=editor).raise_for_status()

        database.execute(LONG_AGO)
        assert words(trio.run(look_through_old_host)) == ["wanted"]
        wait_until(lambda: database.execute("SELECT FROM liveboard.archive").rowcount, "the old host's compaction")
        owner = {"x-liveboard-key": board["owner_key"]}
        httpx.delete(f"{old}/api/liveboard/rooms/{room}/history", headers=owner).raise_for_status()

        client = trio.run(look_through_old_host)
        assert words(client) == ["wanted"]
        assert any(b"Agreed" in entry.data for entry in client.board)
        assert not any(b"other" in entry.data for entry in client.board)
        certificate = tmp_path / "certificate.json"
        certificate.write_bytes(httpx.get(f"{new}/api/liveboard/rooms/{room}/certificate", headers=editor).content)
    verdict = Installation(tmp_path, "old", shared).run("0.2.0", "liveboard", "verify", str(certificate))
    assert verdict.returncode == 0, verdict.stdout
