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
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from plugins.raft.process.judge import faults, registers, requests, trial
from plugins.raft.process.judge.verdict import judge_group
from plugins.raft.process.local import LocalGroup
from plugins.raft.sim.history import Seen
from plugins.raft.sim.linearizability import judge

NODE_OPTIONS: Final = ("--snapshot-every", "200")
"""With frequent snapshots, a node that was away often has to catch up from one."""

# These released names show the judge's settings.
ANSWER_TIMEOUT_S: Final = requests.REQUEST_TIMEOUT_S
KEYS: Final = registers.KEYS
THINK_S: Final = registers.THINK_S
WRITES_PER_KILL_MIN: Final = faults.WRITES_PER_FAULT_MIN
STALL_TIMEOUT_S: Final = trial.STALL_TIMEOUT_S


@dataclass(slots=True)
class Run:
    """A record of appends to shared keys, for `verdict_of`."""

    history: list[Seen] = field(default_factory=list)
    acknowledged: list[tuple[bytes, bytes]] = field(default_factory=list)
    """Key and token of each append that was acknowledged."""
    unknown: int = 0
    kills: int = 0
    kills_of_all: int = 0
    clients: int = 0


def run_chaos(
    folder: Path, seconds: float, *, clients: int = 6, seed: int = 0, first_port: int = 0, options: Sequence[str] = ()
) -> dict[str, Any]:
    """Break a group in `folder` for at least so long, and judge it. `options` go to every node. Blocks."""
    with LocalGroup(folder, 3, (*NODE_OPTIONS, *options), spare=2, first_port=first_port) as group:
        return judge_group(group, seconds, clients, seed)


def verdict_of(run: Run, values: dict[bytes, bytes]) -> dict[str, Any]:
    """Check that each acknowledged token appears once in its key and that the history is linearizable.

    This released function is for programs that record a run themselves.
    """
    lost = [token for key, token in run.acknowledged if values.get(key, b"").count(token) != 1]
    judged = judge(run.history)
    wrong = sorted(key.decode() for key, verdict in judged.items() if verdict == "illegal")
    undecided = sorted(key.decode() for key, verdict in judged.items() if verdict == "unknown")
    return {
        "verdict": "broke" if lost or wrong else "unknown" if undecided else "holds",
        "acknowledged": len(run.acknowledged),
        "lost": len(lost),
        "unknown": run.unknown,
        "operations": len(run.history),
        "kills": run.kills,
        "kills_of_all": run.kills_of_all,
        "not_linearizable": wrong,
        "undecided": undecided,
    }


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
