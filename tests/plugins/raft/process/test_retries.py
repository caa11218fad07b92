"""A session tells a retry from another write, and answers a retry with the index of the entry that applied it."""

from pathlib import Path
from typing import Any

import httpx
import pytest

from plugins.raft.receipts import ReceiptSessions
from quartet_raft.core.messages import COMMAND, Entry
from quartet_raft.core.sessions import Sessions, register_command, session_command
from quartet_raft.core.store import Store
from tests.plugins.raft.process.mixed_kit import WAIT_S, MixedGroup
from tests.plugins.raft.process.nodes import nodes_in
from tests.released.releases import code_of
from tests.waiting import eventually, wait_until


async def test_retry_keeps_its_index_and_another_write_is_refused_also_after_a_snapshot(tmp_path: Path) -> None:
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1, snapshot_every=5)
        _, opened = await nodes.insist(1, "POST", "/kv/sessions")
        headers = {"Raft-Session": str(opened["session"]), "Raft-Sequence": "1"}
        _, first = await nodes.insist(1, "PUT", "/kv/a", {"value": "1"}, headers=headers)
        for _ in range(2):
            for count in range(10):
                await nodes.put(1, "a", f"later {count}")
            status, again = await nodes.insist(1, "PUT", "/kv/a", {"value": "1"}, headers=headers)
            assert (status, again | {"ms": 0}) == (200, first | {"ms": 0})
            for method, path, body in (
                ("PUT", "/kv/a", {"value": "2"}),
                ("PUT", "/kv/b", {"value": "1"}),
                ("DELETE", "/kv/a", None),
                ("POST", "/changes", {"writes": [{"key": "b", "value": "1"}]}),
            ):
                status, answer = await nodes.insist(1, method, path, body, headers=headers)
                assert (status, answer.get("type")) == (409, "sequence-used")
            await eventually(lambda: nodes.processes[1].runner.node.snapshot.index > first["index"])
            await nodes.stop(1)
            await nodes.start(1, snapshot_every=5)
        assert await nodes.get(1, "a") == "later 9"
        status, _ = await nodes.insist(1, "PUT", "/kv/b", {"value": "1"}, headers=headers | {"Raft-Sequence": "2"})
        assert (status, await nodes.get(1, "b")) == (200, "1")


def test_receipts_change_no_result_and_no_session() -> None:
    plain, keeping = Sessions(Store(), sessions_max=3), ReceiptSessions(Store())
    keeping.sessions_max = 3
    for _ in range(10):
        client = plain.applied_index + 1
        for data in (register_command(), session_command(client, 1, b"a"), session_command(client, 1, b"b")):
            entry = Entry(plain.applied_index + 1, 1, COMMAND, data)
            assert keeping.apply(entry) == plain.apply(entry)
    restored = Sessions(Store())
    restored.restore(keeping.snapshot())
    assert restored.snapshot() == plain.snapshot()


@pytest.mark.slow
def test_retry_of_a_write_in_a_snapshot_of_0_2_0_says_that_its_index_is_the_retrys(tmp_path: Path) -> None:
    with MixedGroup(tmp_path, code_of("0.2.0")) as group, httpx.Client(follow_redirects=True, timeout=WAIT_S) as client:

        def ask(method: str, path: str, body: Any = None, session: int = 0) -> httpx.Response:
            headers = {"Raft-Session": str(session), "Raft-Sequence": "1"} if session else {}

            def attempt() -> list[httpx.Response]:
                answer = client.request(method, group.urls[1] + path, json=body, headers=headers)
                return [] if answer.status_code == 503 else [answer]

            return wait_until(attempt)[0]

        def write_past_a_snapshot() -> None:
            for _ in range(150):
                ask("PUT", "/kv/filler", {"value": "x"})

        old_session = ask("POST", "/kv/sessions").json()["session"]
        ask("PUT", "/kv/old", {"value": "1"}, old_session)
        write_past_a_snapshot()
        group.upgrade_all()
        assert ask("PUT", "/kv/old", {"value": "1"}, old_session).json()["is_retry_index"]
