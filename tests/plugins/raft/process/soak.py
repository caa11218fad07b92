"""Watches, leases and connections come and go on three real nodes. Memory, disk and descriptors must level off.

python -m tests.plugins.raft.process.soak [ROUNDS]
"""

import json
import socket
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

import httpx

from plugins.raft.process.local import LocalGroup

WATCHES = 250
LIMITS = ("--history-bytes=200000", "--snapshot-every=1000", "--election-timeout-ms=2000")
GROWTH_MAX = {"memory_mb": 4, "disk_mb": 17, "descriptors": 20}
"""From the peak of the first half to that of the second. The log grows and shrinks by segments of 16 MiB."""


def churn(client: httpx.Client, port: int, peer_port: int, name: str) -> None:
    """Open watches of both kinds, grant leases that run out or are revoked, and drop all connections."""
    with ExitStack() as stack:
        links = []

        def connect(port: int, text: str) -> socket.socket:
            link = stack.enter_context(socket.create_connection(("127.0.0.1", port), timeout=60))
            link.sendall(text.encode())
            links.append(link)
            return link

        for number in range(WATCHES // 2):
            body = json.dumps({"create_request": {"key": f"{name}{number:04}", "progress_notify": True}})
            connect(port, f"POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}")
            connect(port, f"GET /watch?prefix={name}{number} HTTP/1.1\r\nHost: localhost\r\n\r\n")
        assert all(b" 200 " in link.recv(999) for link in links)
        for number in range(4):
            connect(port, "POST /v3/kv/put HTTP/1.1\r\nHost: localhost\r\nContent-Length: 99\r\n\r\n{")
            connect(peer_port, "").close()
            url = f"http://127.0.0.1:{port}/v3"
            lease = client.post(f"{url}/lease/grant", json={"TTL": 2}).raise_for_status().json()["ID"]
            client.post(f"{url}/kv/put", json={"key": f"{name}{number:04}", "value": "eHh4" * 20_000, "lease": lease})
            client.post(f"{url}/lease/{'revoke' if number % 2 else 'keepalive'}", json={"ID": lease})


def figures_of(group: LocalGroup, number: int) -> dict[str, int]:
    process = Path(f"/proc/{group.pid(number)}")
    return {
        "memory_mb": int((process / "status").read_text().partition("VmRSS:")[2].split()[0]) >> 10,
        "disk_mb": sum(file.stat().st_size for file in group.data_dir(number).iterdir() if file.exists()) >> 20,
        "descriptors": len(list((process / "fd").iterdir())),
    }


def main(rounds: int = 200) -> bool:
    """Says whether anything kept growing."""
    with (
        tempfile.TemporaryDirectory() as folder,
        LocalGroup(Path(folder), 3, LIMITS) as group,
        httpx.Client(timeout=60, trust_env=False) as client,
    ):
        leader = group.leader()
        found: dict[int, list[dict[str, int]]] = {leader: [], leader % 3 + 1: []}
        for turn in range(rounds):
            for number, rows in found.items():
                rows.append(figures_of(group, number))
                churn(client, group.http[number].port, group.peers[number].port, f"{turn:08}")
            if turn % 10 == 9:
                print(
                    f"{(turn + 1) * WATCHES} watches, leader and follower:",
                    *(rows[-1] for rows in found.values()),
                    flush=True,
                )
    return any(
        max(row[name] for row in rows) > max(row[name] for row in rows[: rounds // 2]) + growth
        for rows in found.values()
        for name, growth in GROWTH_MAX.items()
    )


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
