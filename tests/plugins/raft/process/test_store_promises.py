"""The promises of `/kv` and `/watch` on running nodes."""

import json
import time
from urllib.parse import urlsplit

import pytest
import trio

from quartet_raft.core.kv import Operation, encode_operation
from quartet_raft.core.store import encode_command
from quartet_raft.core.store.records import Put
from tests.plugins.raft.process.nodes import nodes_in


async def events(nodes, number, query, last_key):
    """The events of a watch, up to a reset or to a change of `last_key`."""
    found = []
    async with await trio.open_tcp_stream("127.0.0.1", urlsplit(nodes.processes[number].http_url).port) as stream:
        await stream.send_all(f"GET /watch?{query} HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n".encode())
        text = b""
        while last_key not in found and "reset" not in found:
            *lines, text = (text + await stream.receive_some()).split(b"\n")
            for line in lines:
                if line.startswith(b"data:"):
                    found += [change["key"] for change in json.loads(line[5:]).get("changes", [{"key": "reset"}])]
    return found


async def test_watch_delivers_every_change_across_a_snapshot_and_a_restart(tmp_path):
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1, snapshot_every=10)
        await nodes.insist(1, "PUT", "/kv/first", {"value": "1", "ttl_s": 600})
        index = (await nodes.insist(1, "GET", "/kv"))[1]["index"]
        keys = []
        while (await nodes.ask(1, "GET", "/status"))[1]["snapshot"] <= index + 10:
            keys.append(f"k{len(keys)}")
            await nodes.put(1, keys[-1], "1")
        await nodes.put(1, "last", "1")
        await nodes.stop(1)
        await nodes.start(1, snapshot_every=10)
        await nodes.get(1, "last")
        assert await events(nodes, 1, f"after={index}", "last") == [*keys, "last"]
        assert await events(nodes, 1, "after=1000000", "last") == ["reset"]


async def test_lifetime_does_not_follow_the_wall_clock(tmp_path, monkeypatch):
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.insist(1, "PUT", "/kv/lock", {"value": "mine", "ttl_s": 600})
        real = time.time_ns
        monkeypatch.setattr(time, "time_ns", lambda: real() + 3600 * 10**9)
        await nodes.insist(1, "PUT", "/kv/short", {"value": "1", "ttl_s": 0.1})
        while await nodes.get(1, "short"):  # noqa: ASYNC110
            await trio.sleep(0.02)
        assert await nodes.get(1, "lock") == "mine"


async def test_list_pages_through_keys_that_are_not_text(tmp_path):
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.insist(1, "PUT", "/kv/a", {"value": "2", "ttl_s": 600})
        for key, value in ((b"\0", b"0"), (b"\0ab", b"1"), (b"\x80", b"3"), (b"\x81", b"4"), (b"\xff", b"5")):
            await nodes.processes[1].propose(encode_command(Put(key, value)))
        # Releases up to 0.2.0 let clients write the empty key.
        await nodes.processes[1].propose(encode_operation(Operation("put", b"", b"-")))
        values, after = [], ""
        while after is not None and len(values) < 10:
            _, page = await nodes.ask(1, "GET", "/kv", params={"limit": 1, "after": after})
            values += [item["value"] for item in page["items"]]
            after = page["after"]
        assert values == list("-012345")
        assert (await nodes.insist(1, "DELETE", "/kv/"))[0] == 200


@pytest.mark.slow
async def test_stale_read_without_a_majority_never_denies_a_key_on_the_disk(tmp_path):
    async with nodes_in(tmp_path, 2) as nodes:
        await nodes.start(1, 2)
        await nodes.insist(1, "PUT", "/kv/a", {"value": "1", "ttl_s": 600})
        await nodes.put(1, "b", "1")
        assert await nodes.get(1, "b") == "1"
        await nodes.stop(1, 2)
        # A power cut may take the note of what was applied.
        (nodes.data_dir(1) / "applied").unlink(missing_ok=True)
        await nodes.start(1, among=(1, 2), timeout_s=0.2)
        while (await nodes.ask(1, "GET", "/status"))[1]["role"] == "starting":  # noqa: ASYNC110
            await trio.sleep(0.02)
        assert (await nodes.ask(1, "GET", "/kv/b?stale=1"))[0] == 503
        assert (await nodes.ask(1, "GET", "/kv?stale=1"))[0] == 503
        assert (await nodes.ask(1, "POST", "/v3/kv/range", {"key": "Yg==", "serializable": True}))[0] == 503
