"""The channel between two workers, when clients leave and answers are late."""

from pathlib import Path
from typing import Any

import pytest
import trio
import trio.testing

from host.api import Message, Receive, Scope, Send, ServiceUnavailable, mount_app
from host.http.server.engine import bind
from host.workers.frames import Frames
from host.workers.link import ASK_TIMEOUT_S, Assignment, WorkerLink
from host.workers.relay import pass_on, serve_relayed


async def slow_answer(question: str, argument: Any) -> str:
    await trio.sleep(2 * ASK_TIMEOUT_S)
    return "late"


async def test_a_worker_always_waits_for_its_own_answer(autojump_clock: trio.testing.MockClock) -> None:
    link = WorkerLink(Assignment(1, 2, "", "", 0, "first"))
    assert await link.ask_all("overview", None, slow_answer) == {1: "late"}


async def test_a_client_that_leaves_cancels_the_handler(tmp_path: Path) -> None:
    link = WorkerLink(Assignment(1, 2, str(tmp_path), "", 0, "first"))
    errors, error = trio.open_memory_channel[type](1)

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        try:
            while True:
                await send({"type": "http.response.body", "body": b"x", "more_body": True})
        except BaseException as raised:
            errors.send_nowait(type(raised))
            raise

    async def receive() -> Message:
        return {"type": "http.request", "more_body": True}

    async def leave(message: Message) -> None:
        client.cancel()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(serve_relayed, app, slow_answer, link.listener())
        with trio.CancelScope() as client:
            await pass_on(link.path_of(1), {"type": "http", "headers": []}, receive, leave)
        assert await error.receive() is trio.Cancelled
        nursery.cancel_scope.cancel()


async def test_a_worker_that_ends_between_head_and_body_is_unavailable(tmp_path: Path) -> None:
    link = WorkerLink(Assignment(1, 2, str(tmp_path), "", 0, "first"))

    async def answer_half(stream: trio.SocketStream) -> None:
        frames = Frames(stream)
        await frames.receive()
        await frames.send({"type": "http.response.start", "status": 200, "headers": []})

    sent, unread = trio.open_memory_channel[Message](1)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(trio.serve_listeners, answer_half, [link.listener()])
        with pytest.raises(ServiceUnavailable):
            await pass_on(link.path_of(1), {"type": "http", "headers": []}, trio.sleep_forever, sent.send)
        nursery.cancel_scope.cancel()
    assert unread.statistics().current_buffer_used == 0


async def test_a_cancelled_send_leaves_the_channel_usable() -> None:
    ours, theirs = (trio.SocketStream(sock) for sock in trio.socket.socketpair())
    sender, receiver, large = Frames(ours), Frames(theirs), bytes(4_000_000)
    async with ours, theirs, trio.open_nursery() as nursery:
        async with trio.open_nursery() as cancelled:
            cancelled.start_soon(sender.send, large)
            await trio.testing.wait_all_tasks_blocked()
            cancelled.cancel_scope.cancel()
        nursery.start_soon(sender.send, "next")
        assert [await receiver.receive(), await receiver.receive()] == [large, "next"]


async def test_an_app_in_another_worker_has_the_path_prefix_and_its_own_cors(tmp_path, nursery) -> None:
    allowed, roots, sent = (b"access-control-allow-origin", b"https://friend.example"), [], []

    async def app(scope, receive, send) -> None:
        roots.append(scope["root_path"])
        await send({"type": "http.response.start", "status": 200, "headers": [allowed]})
        await send({"type": "http.response.body"})

    async def send(message) -> None:
        sent.append(message)

    [sock] = bind(f"unix:{tmp_path}/s", 0)
    listener = trio.SocketListener(trio.socket.from_stdlib_socket(sock))
    nursery.start_soon(serve_relayed, mount_app("/club", app).app, None, listener)
    scope = {"type": "http", "path": "/club/", "headers": [], "quartet.path_prefix": "/town"}
    await pass_on(f"{tmp_path}/s", scope, trio.sleep_forever, send, own_cors=True)
    assert (roots, tuple(sent[0]["headers"][0])) == (["/town/club"], allowed)
