"""Quiet watches resume after a restart, on one of our nodes and on one of etcd.

    python -m benchmarks.raft_watches [--rounds N] [--watches N] [--keys N] [--puts N] [--history-bytes N]

The watches begin before the puts, which push that revision out of our node's history. etcd keeps its whole history.
`cpu_ms` is the node's processor time until all watches have caught up. `slowest_event_ms` is the longest time from a
put to its event in another watch meanwhile.
"""

import argparse
import json
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Final

from benchmarks.http_load import ask, connect, post
from benchmarks.raft_etcd import ETCD_TIMING, TunedEtcdGroup, cpu_seconds_once_idle, ready_port
from benchmarks.rounds import Rounds
from plugins.raft.process.local import LocalGroup
from plugins.raft.process.watch import LINGER_S
from tests.plugins.raft.clients.installed import ETCD, GO_PROGRAMS

PROGRAM: Final = GO_PROGRAMS / "resume"


def _run(node: LocalGroup, *arguments: str) -> str:
    return subprocess.check_output([PROGRAM, f"-endpoint={node.http[1]}", *arguments], text=True)


def _has_dropped(node: LocalGroup, revision: int) -> bool:
    with connect(node.http[1].port) as sock:
        return b"compacted" in ask(sock, post("/v3/kv/range", b'{"key":"AA==","revision":%d}' % revision))[0]


def _resume(node: LocalGroup, revision: int, watches: int) -> dict[str, float]:
    node.kill(1)
    node.start(1)
    ready_port(node)
    # Until then, our node still holds the changes that it has read from its log.
    time.sleep(3 * LINGER_S)
    before_s = cpu_seconds_once_idle(node)
    slowest_s = float(_run(node, f"-revision={revision}", f"-watches={watches}"))
    used_s = cpu_seconds_once_idle(node) - before_s
    return {"cpu_ms": round(1000 * used_s), "slowest_event_ms": round(1000 * slowest_s, 1)}


def measure(options: argparse.Namespace) -> Rounds:
    """Fill both stores once, and restart them in turns."""
    figures = Rounds()
    history = (f"--history-bytes={options.history_bytes}",) if options.history_bytes else ()
    with ExitStack() as stack:

        def folder() -> Path:
            return Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="quartet-raft-")))

        nodes = {
            "etcd": stack.enter_context(TunedEtcdGroup(folder(), 1)),
            "ours": stack.enter_context(LocalGroup(folder(), 1, (*ETCD_TIMING, *history))),
        }
        quiet_from = {}
        for name, node in nodes.items():
            ready_port(node)
            quiet_from[name] = int(_run(node, f"-keys={options.keys}", f"-puts={options.puts}"))
        if not _has_dropped(nodes["ours"], quiet_from["ours"]):
            print("our node still has the watches' revision in its history, so it needs no proof", file=sys.stderr)
        for name in Rounds.turns(nodes, options.rounds):
            found = _resume(nodes[name], quiet_from[name], options.watches)
            figures.add_all(f"{name}.", found)
            print(f"{name}: {found}", file=sys.stderr, flush=True)
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--watches", type=int, default=300)
    parser.add_argument("--keys", type=int, default=50_000, help="each watch covers nearly all of them")
    parser.add_argument("--puts", type=int, default=100_000, help="of other keys, after the watches' revision")
    parser.add_argument("--history-bytes", type=int, help="of our node, in place of its default")
    options = parser.parse_args()
    if not (ETCD.exists() and PROGRAM.exists()):
        sys.exit(
            "etcd and its client need Go. Install it, then: python -m tests.plugins.raft.clients.installed --only-etcd"
        )
    print(json.dumps(measure(options).output()))


if __name__ == "__main__":
    main()
