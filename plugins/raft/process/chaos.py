"""Breaks a group of `quartet raft node` under load, and judges from outside what its clients saw.

`python -m plugins.raft.process.chaos --seconds 60` runs the nodes on this machine, and prints one JSON object. Nodes
are killed, stopped and paused, lose their disks, join and leave; the run goes on until each of these has happened.
Each key's history must be linearizable. A watch must deliver every revision or say that it cannot. A lease must never
end early. At the end all nodes are killed and started again, and every acknowledged write must be there once.
"""

import argparse
import json
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

from plugins.raft.process.judge.verdict import judge_group
from plugins.raft.process.local import LocalGroup

NODE_OPTIONS: Final = ("--snapshot-every", "200")
"""With frequent snapshots, a node that was away often has to catch up from one."""


def run_chaos(
    folder: Path, seconds: float, *, clients: int = 6, seed: int = 0, first_port: int = 0, options: Sequence[str] = ()
) -> dict[str, Any]:
    """Break a group in `folder` for at least so long, and judge it. `options` go to every node. Blocks."""
    with LocalGroup(folder, 3, (*NODE_OPTIONS, *options), spare=2, first_port=first_port) as group:
        return judge_group(group, seconds, clients, seed)


def main(arguments: Sequence[str] | None = None) -> int:
    """The command. Exit code 0 when the promises hold."""
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}.chaos", description=__doc__)
    parser.add_argument("--seconds", type=float, default=60.0)
    parser.add_argument("--clients", type=int, default=6, help="clients that get, put and compare-and-set")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--first-port", type=int, default=0, help="ten ports from here on; default: any that are free")
    parser.add_argument("--keep", type=Path, help="a new folder in which the nodes' data and logs stay")
    parser.add_argument("options", nargs="*", help="after --, options for every node: -- --election-timeout-ms 1000")
    chosen = parser.parse_args(arguments)
    if chosen.keep is not None:
        try:
            chosen.keep.mkdir(parents=True)
        except OSError as error:
            parser.error(f"--keep {chosen.keep}: {error.strerror}")
    with tempfile.TemporaryDirectory(prefix="quartet-raft-") as folder:
        found = run_chaos(
            chosen.keep or Path(folder),
            chosen.seconds,
            clients=chosen.clients,
            seed=chosen.seed,
            first_port=chosen.first_port,
            options=chosen.options,
        )
    sys.stdout.write(json.dumps(found) + "\n")
    return 0 if found["verdict"] == "holds" else 1


if __name__ == "__main__":
    sys.exit(main())
