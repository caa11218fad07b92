"""Stale reads on a node whose log is ahead of its store."""

import pytest
import trio

from tests.plugins.raft.process.nodes import nodes_in


@pytest.mark.slow
async def test_serializable_range_reads_the_copy_and_a_stale_get_never_denies_a_key(tmp_path):
    async with nodes_in(tmp_path, 2) as nodes:
        note, notes = nodes.data_dir(1) / "applied", []
        for key in ("YQ==", "Yg=="):
            await nodes.start(1, 2)
            await nodes.insist(1, "POST", "/v3/kv/put", {"key": key})
            await nodes.stop(1, 2)
            notes.append(note.read_bytes())
        # The note is not synced, so a power cut may leave an earlier one.
        note.write_bytes(notes[0])
        await nodes.start(1, among=(1, 2), timeout_s=0.2)
        while not (await nodes.ask(1, "GET", "/status"))[1]["applied"]:  # noqa: ASYNC110
            await trio.sleep(0.02)
        for request, count in (
            ({"key": "YQ=="}, "1"),
            ({"key": "Yg=="}, None),
            ({"key": "YQ==", "range_end": "AA=="}, "1"),
        ):
            status, answer = await nodes.ask(1, "POST", "/v3/kv/range", request | {"serializable": True})
            assert (status, answer.get("count")) == (200, count)
        assert [(await nodes.ask(1, "GET", f"/kv/{key}?stale=1"))[0] for key in "ab"] == [200, 503]
