"""Processor time of a WebSocket relay: one client sends, all others get it; the native engine against Node's ws.

    python -m benchmarks.fanout [--seconds N] [--rounds N] [--loads LOAD ...] [--clients N ...]

Messages have 200 bytes, and go to 100 and to 1,000 clients. Each relay has one core, and the clients have the other.
In `burst`, the sender stays up to 256 messages ahead of the average receiver. Our relay joins what has gathered, as
Liveboard does on a tick. In `single`, it waits until everybody has each message, so each delivery is one write, as for
a seat map. Deliveries are counted by their bytes. The relays take turns; `release` is the relay of the last release.
npm installs Node's ws into `benchmarks/.peers`; without Node the JSON says so. Prints a line per turn, then JSON.
"""

import argparse
import json
import os
import platform
import select
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from itertools import product
from pathlib import Path
from typing import Any

from benchmarks import release
from benchmarks.http_lane import on_core, pin, wait_until_served
from benchmarks.rounds import Rounds
from benchmarks.servers import tree_cpu_seconds

CLIENTS = (100, 1000)
MESSAGE_BYTES = 200
DELIVERY_BYTES = MESSAGE_BYTES + 4
# Messages that the sender sends at once, and that it may be ahead of the average receiver before it does.
LOADS = {"burst": (64, 256), "single": (1, 0)}
JOINED_MAX = 1024
PEERS = Path(__file__).with_name(".peers")
WS_VERSION = "8.18.3"
_HANDSHAKE = (
    b"GET / HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
    b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
)
# A masked frame whose mask is zero.
_MESSAGE = bytes((0x82, 0x80 | 126)) + MESSAGE_BYTES.to_bytes(2, "big") + bytes(4) + b"x" * MESSAGE_BYTES


def serve_native() -> None:
    """A relay as a plugin would write it."""
    import trio

    from host.api import WebSocket, WebSocketClosed, WebSocketFrame, WebSocketPolicy
    from host.http.server.engine import bind, engine_named
    from host.http.server.limits import Limits

    sockets: set[WebSocket] = set()

    async def relay(scope: Any, receive: Any, send: Any) -> None:
        # A client that reads too slowly is closed, so that nobody waits for it.
        scope["quartet.websocket"] = WebSocketPolicy(when_full="close")
        frames: list[WebSocketFrame] = []

        def gather(message: str | bytes) -> bool:
            assert isinstance(message, bytes)
            frames.append(WebSocketFrame.binary(message))
            if len(frames) == 1:
                nursery.start_soon(broadcast)
            return True

        async def broadcast() -> None:
            count = 1
            while count < len(frames) < JOINED_MAX:
                count = len(frames)
                # More bytes pass the engine's watch and the socket's reader, and Trio runs these in random order.
                for _ in range(3):
                    await trio.lowlevel.checkpoint()
            joined = WebSocketFrame.joined(frames, at_once=True)
            frames.clear()
            for other in sockets:
                if other is not socket:
                    other.send_nowait(joined)

        async with WebSocket(scope, receive, send) as socket, trio.open_nursery() as nursery:
            sockets.add(socket)
            try:
                with suppress(WebSocketClosed):
                    await socket.receive_unhandled(gather)
            finally:
                sockets.discard(socket)

    async def run() -> None:
        listeners = bind("127.0.0.1", 0)
        print(listeners[0].getsockname()[1], flush=True)
        await engine_named("native").serve(relay, listeners, Limits(), drain=trio.Event())

    trio.run(run)


def served(name: str) -> AbstractContextManager[tuple[int, int]]:
    """The port and process of a relay."""
    if name == "node_ws":
        return listening(["node", str(Path(__file__).with_name("fanout_node.mjs")), str(PEERS)])
    command = [sys.executable, "-m", "benchmarks.fanout", "--serve"]
    return listening(command, release.checkout() if name == "release" else None)


@contextmanager
def listening(command: list[str], folder: Path | None = None) -> Iterator[tuple[int, int]]:
    """Run a server that prints its port, on the first core. Gives the port and the process."""
    with subprocess.Popen([*on_core(0), *command], stdout=subprocess.PIPE, text=True, cwd=folder) as process:
        assert process.stdout is not None
        try:
            port = int(process.stdout.readline())
            wait_until_served(port)
            yield port, process.pid
            # Hocuspocus stores its boards before it ends.
            process.terminate()
            process.wait(30)
        finally:
            process.kill()


def connect(port: int) -> socket.socket:
    """A WebSocket whose handshake is done."""
    sock = socket.create_connection(("127.0.0.1", port))
    sock.sendall(_HANDSHAKE)
    answer = b""
    while not answer.endswith(b"\r\n\r\n"):
        answer += sock.recv(1)
    assert answer.startswith(b"HTTP/1.1 101 "), answer
    sock.setblocking(False)
    return sock


def measure(port: int, pid: int, load: str, clients: int, seconds: float) -> dict[str, float]:
    """The rate and the relay's processor time of deliveries to all clients but the sender."""
    at_once, window = LOADS[load]
    sender = connect(port)
    receivers = {sock.fileno(): sock for sock in (connect(port) for _ in range(clients - 1))}
    poll = select.epoll()
    for number in receivers:
        poll.register(number, select.EPOLLIN)
    poll.register(sender, select.EPOLLOUT)
    buffer = bytearray(1 << 20)
    outgoing = memoryview(_MESSAGE * at_once)
    sent_bytes = received_bytes = 0
    per_message_bytes = DELIVERY_BYTES * len(receivers)
    before_s = tree_cpu_seconds(pid)
    start = now = time.perf_counter()
    is_sending = True
    while True:
        now = time.perf_counter()
        if now > start + seconds:
            is_sending = False
            whole, part = divmod(sent_bytes, len(_MESSAGE))
            # What was begun must be finished before everything sent has also been delivered.
            if not part and received_bytes >= whole * per_message_bytes:
                break
            assert now < start + seconds + 30, "deliveries are missing"
        ahead = sent_bytes / len(_MESSAGE) - received_bytes / per_message_bytes
        part = sent_bytes % len(_MESSAGE)
        wants_out = (is_sending and ahead <= window) or bool(part)
        poll.modify(sender, select.EPOLLOUT if wants_out else 0)
        for number, _ in poll.poll(0.1):
            if number != sender.fileno():
                received_bytes += receivers[number].recv_into(buffer)
                continue
            part = sent_bytes % len(_MESSAGE)
            count = at_once if is_sending else 1
            sent_bytes += sender.send(outgoing[part : count * len(_MESSAGE)])
    elapsed_s, used_s = now - start, tree_cpu_seconds(pid) - before_s
    deliveries = received_bytes / DELIVERY_BYTES
    for sock in (sender, *receivers.values()):
        sock.close()
    poll.close()
    return {"deliveries_per_s": deliveries / elapsed_s, "cpu_us": used_s / deliveries * 1e6}


def install_ws() -> str:
    """Have Node's ws at hand; the reason why not, "" when it is."""
    if shutil.which("node") is None or shutil.which("npm") is None:
        return "Node is not installed"
    if (PEERS / "node_modules" / "ws").is_dir():
        return ""
    PEERS.mkdir(exist_ok=True)
    (PEERS / "package.json").write_text('{"private": true}\n')
    command = ["npm", "install", "--silent", "--no-audit", "--no-fund", f"ws@{WS_VERSION}"]
    done = subprocess.run(command, cwd=PEERS, capture_output=True, text=True, check=False)
    return "" if done.returncode == 0 else f"npm could not install ws: {done.stderr.strip()[:200]}"


def main() -> None:
    """Run the comparison and print it."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=0.5, help="how long each turn sends")
    parser.add_argument("--rounds", type=int, default=15)
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=list(LOADS))
    parser.add_argument("--clients", nargs="+", type=int, default=CLIENTS)
    parser.add_argument("--serve", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.serve:
        serve_native()
        return
    pin(1)
    missing = install_ws()
    relays = ["native", "release", *([] if missing else ["node_ws"])]
    rounds = Rounds()
    with ExitStack() as stack:
        running = {name: stack.enter_context(served(name)) for name in relays}
        for load, clients in product(options.loads, options.clients):
            for name in rounds.turns(relays, options.rounds):
                found = measure(*running[name], load, clients, options.seconds)
                rounds.add_all(f"{load}.{clients}.{name}.", found)
                print(f"{load} to {clients} clients, {name}: {found['cpu_us']:.3f} µs per delivery", flush=True)
    document: dict[str, Any] = {
        "benchmark": "fanout",
        "clients": options.clients,
        "message_bytes": MESSAGE_BYTES,
        "node_ws": missing or WS_VERSION,
        "rounds": options.rounds,
        "seconds": options.seconds,
        "python": platform.python_version(),
        "cores": os.cpu_count(),
    }
    print(json.dumps(rounds.output(document)))


if __name__ == "__main__":
    main()
