"""`python -m benchmarks.raft_judge` runs the judge of `plugins.raft.process.chaos`, with this command's own output."""

import argparse
import json
import sys
import tempfile
from pathlib import Path
from typing import Any, Final

from plugins.raft.process.chaos import run_chaos
from plugins.raft.process.judge.faults import FAULTS
from plugins.raft.process.judge.registers import KEYS
from plugins.raft.process.judge.registers import OPERATIONS_PER_KEY as OPERATIONS_OF_A_KEY
from plugins.raft.process.judge.requests import REQUEST_TIMEOUT_S
from plugins.raft.process.local import START_TIMEOUT_S

__all__ = ["FAULTS", "KEYS", "OPERATIONS_OF_A_KEY", "REQUEST_TIMEOUT_S", "START_TIMEOUT_S", "main", "run"]

CLIENTS: Final = 6
NODES: Final = (1, 2, 3, 4, 5)
"""The numbers of the three first members and the two spare nodes."""


def run(folder: Path, seconds: float, seed: int, first_port: int = 0) -> dict[str, Any]:
    """Break a group for so long, and judge it. A key whose history is undecided does not count against the group."""
    found = run_chaos(folder, seconds, clients=CLIENTS, seed=seed, first_port=first_port)
    return found | {
        "verdict": "broke" if found["verdict"] == "broke" else "holds",
        "wrong": found["not_linearizable"],
        "undecided": len(found["undecided"]),
        "operations": {kind: found["counts"].get(kind, 0) for kind in ("get", "put", "cas", "unknown")},
    }


def main() -> int:
    """The command. Exit code 0 when the promises hold."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.raft_judge", description=__doc__)
    parser.add_argument("--seconds", type=float, default=60.0)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--first-port", type=int, default=0, help="ten ports from here on; default: any that are free")
    given = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="quartet-raft-judge-") as folder:
        found = run(Path(folder), given.seconds, given.seed, given.first_port)
    print(json.dumps(found))
    return 0 if found["verdict"] == "holds" else 1


if __name__ == "__main__":
    sys.exit(main())
