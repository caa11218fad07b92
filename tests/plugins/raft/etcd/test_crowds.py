"""Many calls at once share batches and meet limits. Each still has its own outcome."""

import socket
import tracemalloc
from collections.abc import AsyncIterator
from contextlib import ExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio

from host.api import OutcomeUnknown
from plugins.raft.process.etcd.schema import CLASSES, METHODS
from plugins.raft.process.local import LocalGroup
from quartet_raft.callers import Callers
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner
from tests.host.http.server import http2_raw as raw
from tests.plugins.raft.etcd.served import Served, b64, served
from tests.waiting import eventually, wait_until

PATHS = {path.rpartition("/")[2]: path for path in METHODS if path.startswith("/etcdserverpb.")}
ALL = {"key": b"\0", "range_end": b"\0"}
PROCESS = "plugins.raft.process"


class Crowd(raw.RawClient):
    """Sends many calls in one write, and reads only when it is asked to."""

    async def start(self, method: str, requests: list[Any], flags: int = raw.END_STREAM) -> list[int]:
        numbers, frames = [self.next_number() for _ in requests], []
        for number, fields in zip(numbers, requests, strict=True):
            message = CLASSES[METHODS[PATHS[method]][1]](**fields).SerializeToString()
            body = len(message).to_bytes(5) + message
            frames.append(self.headers(number, raw.head(PATHS[method], ("content-type", "application/grpc"))))
            frames += [self.data(number, body[at : at + 16000]) for at in range(0, len(body), 16000)]
            frames.append(self.data(number, b"", flags))
        await self.send(*frames)
        return numbers

    async def call(self, method: str, requests: list[Any]) -> list[Any]:
        """Each answer, or its error message."""
        found = [await self.result(number) for number in await self.start(method, requests)]
        assert all(one.has_ended for one in found)
        parse = CLASSES[METHODS[PATHS[method]][2]].FromString
        return [one.headers.get("grpc-message") or parse(one.body[5:]) for one in found]

    async def cancel(self, numbers: list[int]) -> None:
        await self.send(*(raw.word(raw.RST_STREAM, number, raw.CANCEL) for number in numbers))
        await self.ping()


@asynccontextmanager
async def crowd_at(group: Served, number: int = 1) -> AsyncIterator[Crowd]:
    async with await trio.open_tcp_stream("127.0.0.1", httpx.URL(group.url("/", number)).port or 0) as stream:
        crowd = Crowd(stream, raw.Site())
        await crowd.send(raw.PREFACE, raw.frame(raw.SETTINGS, 0, 0))
        await crowd.ping()
        yield crowd


async def test_writes_of_a_batch_happen_once_and_fail_alone(tmp_path: Path, monkeypatch: Any) -> None:
    """The leader takes a part of each batch and refuses the rest, so the batch is sent again."""
    real = Callers.queue
    async with served(tmp_path, 3) as group:
        for number in group.nodes:
            async with crowd_at(group, number) as crowd:
                await crowd.call("Put", [{"key": b"warm"}])
                refused: set[bytes] = set()

                def queue(self: Any, command: bytes, *rest: Any, refused: set[bytes] = refused) -> Any:
                    if command.endswith(b"second half") and command not in refused:
                        return refused.add(command)
                    return real(self, command, *rest)

                with monkeypatch.context() as patch:
                    patch.setattr(Callers, "queue", queue)
                    patch.setattr(
                        NodeRunner,
                        "submit_all",
                        lambda self, items, sink: [self.submit(one, sink, tag) for tag, one in items],
                    )
                    keys = [b"%d/%02d" % (number, place) for place in range(20)]
                    puts = [{"key": key, "value": b"second half" * (key >= keys[10])} for key in keys]
                    wrong, *done = await crowd.call("Put", [{"key": b"a", "lease": 9}, *puts])
                assert (wrong, len(refused)) == ("etcdserver: requested lease not found", 10)
                found = [one.kvs[0] for one in await crowd.call("Range", [{"key": key} for key in keys])]
                assert [(one.version, one.mod_revision) for one in found] == [(1, one.header.revision) for one in done]


async def test_a_batch_that_is_partly_refused_has_an_unknown_outcome(tmp_path: Path) -> None:
    async with served(tmp_path) as group:
        runner = group.nodes[1].runner
        assert runner is not None
        large = bytes(runner.node.settings.entry_bytes_max + 1)
        for commands, error in (([b"a", large], OutcomeUnknown), ([large, large], NotTaken)):
            with pytest.raises(error):
                await runner.propose_all(commands, 30)


async def test_waiting_writes_are_limited_and_cancelled_ones_are_dropped(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(f"{PROCESS}.batches.WAITING_MAX", 3)
    async with served(tmp_path) as group, crowd_at(group) as crowd:
        runner = group.nodes[1].runner
        assert runner is not None
        # The first batch waits for its session.
        runner.pause()
        first, cancelled, third, late = await crowd.start("Put", [{"key": b"%d" % place} for place in range(4)])
        assert (await crowd.result(late)).headers["grpc-message"] == "etcdserver: too many requests"
        await crowd.cancel([cancelled])
        runner.resume()
        assert [(await crowd.result(one)).headers["grpc-status"] for one in (first, third)] == ["0", "0"]
        await group.put("4")
        assert [one.key for one in (await crowd.call("Range", [ALL]))[0].kvs] == [b"0", b"2", b"4"]


async def test_a_put_passes_any_number_of_streams(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(f"{PROCESS}.gate.STREAMS_MAX", 1010, raising=False)
    async with served(tmp_path) as group, crowd_at(group) as crowd:
        watch = {"create_request": {"key": b"quiet"}}
        numbers = await crowd.start("Watch", [watch] * 1010, 0)
        await crowd.until(lambda: all(one.body or one.resets for one in crowd.answers.values()))
        assert (await crowd.call("Put", [{"key": b"a"}]))[0].header.revision == 2
        assert (await crowd.call("LeaseGrant", [{"TTL": 60}]))[0].TTL == 60
        assert "1,010 open streams" in (await crowd.call("Watch", [watch]))[0]
        assert (await group.client.get(group.url("/watch"))).status_code == 503
        await crowd.cancel(numbers)
        await eventually(lambda: _is_answered(crowd, "LeaseKeepAlive", {}))


async def _is_answered(crowd: Crowd, method: str, request: Any) -> bool:
    return not isinstance((await crowd.call(method, [request]))[0], str)


async def test_unread_ranges_hold_no_copy_of_the_store(tmp_path: Path) -> None:
    async with served(tmp_path) as group, crowd_at(group) as crowd:
        await crowd.call("Put", [{"key": b"%d" % place, "value": bytes(50_000)} for place in range(100)])
        crowd.is_granting = False
        tracemalloc.start()
        try:
            numbers = await crowd.start("Range", [ALL] * 10)
            await crowd.until(lambda: all(crowd.answers[number].headers for number in numbers))
            assert tracemalloc.get_traced_memory()[1] < 10_000_000
        finally:
            tracemalloc.stop()


async def test_large_newcomers_are_refused_until_there_is_room(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(f"{PROCESS}.etcd.room.REQUESTS_BYTES_MAX", 150_000)
    monkeypatch.setattr(f"{PROCESS}.etcd.room.ANSWERS_BYTES_MAX", 350_000)
    large = {"key": b"a", "value": bytes(100_000)}
    async with served(tmp_path) as group, crowd_at(group) as crowd, crowd_at(group) as slow:
        assert await _is_answered(crowd, "Put", large)
        slow.is_granting = False
        numbers = await slow.start("Put", [large], 0) + await slow.start("Range", [ALL])
        await slow.until(lambda: slow.answers[numbers[1]].body)
        assert await crowd.call("Put", [large]) == ["etcdserver: too many requests"]
        assert "too many large answers" in (await crowd.call("Range", [ALL]))[0]
        assert (await group.ask("kv/put", {"key": b64("a"), "value": b64("x" * 100_000)}))[0] == 429
        assert (await group.ask("kv/range", {"key": b64("a")}))[0] == 429
        assert await _is_answered(crowd, "Put", {"key": b"b"})
        await group.put("c")
        await slow.cancel(numbers)
        await eventually(lambda: _is_answered(crowd, "Put", large))
        await eventually(lambda: _is_answered(crowd, "Range", ALL))


@pytest.mark.parametrize("path", ["/kv/a", "/kv"])
async def test_unread_native_answers_take_room(tmp_path: Path, monkeypatch: Any, path: str) -> None:
    monkeypatch.setattr(f"{PROCESS}.etcd.room.ANSWERS_BYTES_MAX", 150_000)
    async with served(tmp_path) as group, crowd_at(group) as slow:
        await group.put("a", "x" * 100_000)
        slow.is_granting = False
        await slow.send(slow.headers(number := slow.next_number(), raw.head(path, method="GET")))
        await slow.until(lambda: slow.answers[number].body)
        assert (await group.client.get(group.url(path))).status_code == 503
        assert (await group.client.get(group.url("/kv?prefix=b"))).status_code == 200
        await slow.cancel([number])
        while not (await group.client.get(group.url(path))).is_success:
            pass


@pytest.mark.parametrize(("method", "path", "status"), [("PUT", "/kv/a", "503"), ("POST", "/v3/kv/put", "429")])
async def test_bodies_take_room_before_they_end(
    tmp_path: Path, monkeypatch: Any, method: str, path: str, status: str
) -> None:
    monkeypatch.setattr(f"{PROCESS}.etcd.room.REQUESTS_BYTES_MAX", 30_000)
    async with served(tmp_path) as group, crowd_at(group) as crowd:
        for length in ([], [("content-length", "40000")]):
            head = raw.head(path, ("content-type", "application/json"), *length, method=method)
            number = crowd.next_number()
            await crowd.send(crowd.headers(number, head), *(crowd.data(number, b" " * 16_000) for _ in range(2)))
            assert (await crowd.result(number)).headers[":status"] == status
        assert (await group.client.put(group.url("/kv/a"), json={"value": "x" * 29_000})).is_success


class FewFiles(LocalGroup):
    def _command(self, number: int) -> list[str]:
        return ["sh", "-c", 'ulimit -n 128 && exec "$@"', "sh", *super()._command(number)]


@pytest.mark.slow
def test_clients_leave_the_node_descriptors_for_its_snapshots(tmp_path: Path) -> None:
    with FewFiles(tmp_path, 1, ("--snapshot-every", "10")) as group, ExitStack() as stack:
        client = stack.enter_context(httpx.Client(base_url=group.urls[group.leader()], timeout=30, trust_env=False))
        wait_until(lambda: client.get("/health").is_success)
        for _ in range(140):
            stack.enter_context(socket.create_connection(group.http[1]))
        for _ in range(40):
            client.post("/v3/kv/put", json={"key": b64("a")}).raise_for_status()
        wait_until(lambda: client.get("/status").json()["snapshot"] >= 30)
