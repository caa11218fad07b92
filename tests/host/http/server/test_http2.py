"""HTTP/2, on both engines. `test_clients.py` has clients that nobody here wrote."""

import h2.events
import trio
import trio.testing

from host.descriptors import Receive, Scope, Send
from host.http.server.engine import AnswerAborted
from host.http.server.limits import MIB, Limits
from tests.host.http.server.http2_peer import h2_connected
from tests.host.http.serving import CERTIFICATE, answer, every_engine, read_all, serving

BIG = bytes(8 * MIB)


async def h2_app(scope: Scope, receive: Receive, send: Send) -> None:
    await read_all(receive)
    if scope["path"] == "/big":
        await answer(send, bytes(512 * 1024))
    elif scope["path"] == "/abort":
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await send({"type": "http.response.body", "body": b"half", "more_body": True})
        raise AnswerAborted("told elsewhere")
    else:
        await answer(send, scope["scheme"].encode())


@every_engine
async def test_tls_serves_http2(engine_name: str) -> None:
    async with serving(h2_app, tls=CERTIFICATE, engine_name=engine_name) as server, h2_connected(server) as peer:
        await peer.get("/")
        await peer.until(h2.events.StreamEnded)
        assert peer.body == b"https"
        peer.body = b""
        await peer.get("/big")
        await peer.until(h2.events.StreamEnded)
        assert len(peer.body) == 512 * 1024


@every_engine
async def test_http2_resets_an_aborted_answer(engine_name: str) -> None:
    """Plain hypercorn forgets the stream, and its client waits for ever."""
    async with serving(h2_app, tls=CERTIFICATE, engine_name=engine_name) as server, h2_connected(server) as peer:
        await peer.get("/abort")
        await peer.until(h2.events.StreamReset)
        await peer.get("/")
        await peer.until(h2.events.StreamEnded)


@every_engine
async def test_http2_early_answer_to_a_long_upload_spares_the_connection(engine_name: str) -> None:
    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        if scope["method"] == "POST" and scope["path"] == "/unread":
            await trio.sleep(0.05)
        await answer(send, b"too large", 413)

    async with serving(app, tls=CERTIFICATE, engine_name=engine_name) as server, h2_connected(server) as peer:
        for path in ("/unread", "/at-once"):
            stream_id = peer.connection.get_next_available_stream_id()
            headers = [(":method", "POST"), (":scheme", "https"), (":authority", "localhost"), (":path", path)]
            peer.connection.send_headers(stream_id, headers)
            for _ in range(40):
                peer.connection.send_data(stream_id, b"x")
            await peer.flush()
            await peer.until(h2.events.StreamEnded)
            peer.connection.send_data(stream_id, b"x" * 100)
            await peer.flush()
        await peer.get("/")
        await peer.until(h2.events.StreamEnded)
        assert server.engine.statistics().crashed_connections_total == 0


@every_engine
async def test_http2_stream_that_grants_no_window_is_reset(engine_name: str) -> None:
    async with serving(h2_app, Limits(write_stall_s=0.2), tls=CERTIFICATE, engine_name=engine_name) as server:
        async with h2_connected(server) as peer:
            await peer.get("/big")
            await peer.until(h2.events.StreamReset, acknowledge=False)
        assert server.engine.statistics().stalled_connections_total == 1


@every_engine
async def test_http2_app_waits_for_a_client_that_does_not_read(engine_name: str) -> None:
    part, sent_bytes = bytes(MIB // 16), 0

    async def app(scope: Scope, receive: Receive, send: Send) -> None:
        nonlocal sent_bytes
        await send({"type": "http.response.start", "status": 200, "headers": []})
        while sent_bytes < 8 * MIB:
            await send({"type": "http.response.body", "body": part, "more_body": True})
            sent_bytes += len(part)

    async with serving(app, tls=CERTIFICATE, engine_name=engine_name) as server, h2_connected(server) as peer:
        await peer.get("/")
        await peer.until(h2.events.DataReceived, acknowledge=False)
        await trio.testing.wait_all_tasks_blocked(0.1)
        assert sent_bytes < MIB


@every_engine
async def test_http2_announces_the_configured_limit_on_streams(engine_name: str) -> None:
    served = serving(h2_app, Limits(http2_streams_max=7), tls=CERTIFICATE, engine_name=engine_name)
    async with served as server, h2_connected(server) as peer:
        await peer.until(h2.events.RemoteSettingsChanged)
        assert peer.connection.remote_settings.max_concurrent_streams == 7
