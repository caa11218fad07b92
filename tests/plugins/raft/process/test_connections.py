"""A connection that breaks, or that reaches something other than a node, harms no node."""

import socket
import struct
from pathlib import Path

import pytest
import trio

from quartet_raft.network.directory import Address
from quartet_raft.network.handshake import Greeting, call, new_nonce
from quartet_raft.network.options import NodeOptions
from quartet_raft.network.probing import probe_at
from quartet_raft.network.wire import encode_read, framed
from tests.plugins.raft.process.nodes import nodes_in


@pytest.mark.parametrize("ending", ["reset", "garbage"])
async def test_node_outlives_a_client_connection_that_ends_badly(tmp_path: Path, ending: str) -> None:
    """A follower that is killed while it forwards a command resets its connection to the leader."""
    async with nodes_in(tmp_path, 1) as nodes:
        await nodes.start(1)
        await nodes.put(1, "colour", "red")
        async with await trio.open_tcp_stream(*nodes.peers[1]) as stream:
            await call(stream, Greeting(kind="client", to=1, nonce=new_nonce()), b"")
            await stream.send_all(framed(encode_read(1, b"colour")))
            await stream.receive_some()
            if ending == "reset":
                stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            else:
                await stream.send_all(framed(b"?"))
                assert await stream.receive_some() == b""
        assert (await nodes.ask(1, "GET", "/livez"))[0] == 200
        await nodes.put(1, "colour", "blue")


async def test_port_that_only_closes_connections_is_not_counted_as_a_node(tmp_path: Path) -> None:
    """A proxy does this while its node is down. Counted as a new node, it would let a wiped node keep its vote."""
    listeners = await trio.open_tcp_listeners(0, host="127.0.0.1")
    address = Address(*listeners[0].socket.getsockname())
    async with trio.open_nursery() as nursery:
        await nursery.start(trio.serve_listeners, trio.aclose_forcefully, listeners)
        answer = await probe_at(NodeOptions(1, {1: address, 2: address}, tmp_path), 2, str(address))
        nursery.cancel_scope.cancel()
    assert answer is None
