"""A handler can ask to be cancelled as soon as its client leaves."""

import pytest
import trio

from host.http.server.native import http1
from tests.host.http.serving import GET, answer, serving


@pytest.mark.parametrize(
    ("paths", "is_cancelled"), [([b"ask"], True), ([b"ask-answer"], False), ([b"ask-answer-end", b"other"], False)]
)
async def test_only_the_unanswered_request_that_asked_is_cancelled_at_once(monkeypatch, paths, is_cancelled):
    monkeypatch.setattr(http1, "LEAVE_S", 3600)
    waits, ended, scopes = trio.Event(), trio.Event(), []

    async def app(scope, receive, send):
        if "ask" in scope["path"]:
            scope["quartet.cancel_at_disconnect"]()
        if "answer" in scope["path"]:
            await answer(send, b"done")
        if "end" in scope["path"]:
            return
        waits.set()
        try:
            await trio.sleep(30 if is_cancelled else 0.2)
            scopes.append(scope)
        finally:
            ended.set()

    async with serving(app, engine_name="native") as server, await server.connect() as peer:
        await peer.send(b"".join(GET % path for path in paths))
        await waits.wait()
        await peer.send_eof()
        await ended.wait()
    assert len(scopes) == (not is_cancelled)
